/**
 * Records an execution of the model as a trace. The checker supplies the model as a
 * `RecordableClusterModel`.
 */

import { overrideSearchConfig } from "../../model/cluster/config.ts";
import type { ClusterEnvironment } from "../../model/cluster/environment.ts";
import type { ClusterAction } from "../../model/cluster/actions.ts";
import type { Member } from "../../model/cluster/member.ts";
import type { SearchConfig } from "../../model/cluster/config.ts";
import type { MemberIdentity, Scenario } from "../../model/cluster/scenarios.ts";
import type { RaftEvent } from "../../model/raft/events.ts";
import type { Message } from "../../model/raft/message.ts";
import type { RaftLog, PeerProgress, LogEntryRun } from "../../model/raft/node.ts";
import type { NodeId } from "../../model/raft/ids.ts";
import type { VersionRules } from "../../model/raft/rules.ts";
import { formatRaftEventAsLogLine } from "./raft-lines.ts";
import type {
  FieldChanges,
  TraceStateChanges,
  TraceInitialState,
  Trace,
  TraceKind,
  TraceStep,
} from "./documents.ts";
import type { TraceEnvironmentState, TraceMemberState, TraceMessage } from "./model-schema.ts";
import { isJsonEqual } from "../util/json-diff.ts";

/** The operations that recording and replay need from the model. */
export interface RecordableClusterModel {
  /** The members, in the same order as their local states. */
  readonly members: readonly MemberIdentity[];
  readonly initial: ModelClusterState;
  readonly successors: (state: ModelClusterState) => readonly ClusterStepWithOutputs[];
  /** Hashes the entire state to 12 hexadecimal digits. */
  readonly hashOf: (state: ModelClusterState) => string;
  /**
   * Returns a key that is equal for states that differ only by a shift of terms and log indexes.
   */
  readonly canonicalKey: (state: ModelClusterState) => string;
  /** Returns the names of the bounds that disable steps in this state. */
  readonly limitingBounds: (state: ModelClusterState) => readonly string[];
}

/** The state of the whole cluster. */
export interface ModelClusterState {
  readonly localStates: readonly Member[];
  readonly shared: ClusterEnvironment;
}

/** A transition of the cluster, with the events and messages that it produces. */
export interface ClusterStepWithOutputs {
  readonly action: ClusterAction;
  readonly events: readonly RaftEvent[];
  readonly sent: readonly Message[];
  readonly after: ModelClusterState;
}

/**
 * The metadata of a trace, which consists of the model's configuration and the result that the
 * trace demonstrates.
 */
export interface TraceHeader {
  readonly variant: { readonly name: string; readonly rules: VersionRules };
  readonly scenario: Scenario;
  readonly searchConfig: SearchConfig;
  readonly kind: TraceKind;
  readonly property: string;
  readonly reason: string;
}

/**
 * Converts a path that starts at the model's initial state into a trace.
 *
 * @param loop - The index in `path` at which the cycle starts, or null if the path is not a lasso.
 *   The rest of the path must be exactly two iterations of the cycle.
 */
export function recordTrace(
  header: TraceHeader,
  machine: RecordableClusterModel,
  path: readonly ClusterStepWithOutputs[],
  loop: number | null = null,
): Trace {
  const { variant, scenario, searchConfig, kind, property, reason } = header;
  const { wording } = variant.rules;
  return {
    format: "quorate-trace",
    version: 2,
    kind,
    variant: variant.name,
    rules: variant.rules,
    scenario: scenario.name,
    scenarioSettings: scenario,
    ...overrideSearchConfig(searchConfig),
    property,
    reason,
    members: machine.members,
    initial: toTraceInitialState(machine),
    steps: path.map((step, i) =>
      toTraceStep(path[i - 1]?.after ?? machine.initial, step, machine, wording),
    ),
    ...(loop === null ? {} : { loop, loopIterations: 2 }),
  };
}

/** Converts the model's initial state to the trace format. */
export function toTraceInitialState({
  members,
  initial,
  hashOf,
}: RecordableClusterModel): TraceInitialState {
  const nameOf = createNameLookupByNodeNumber(members);
  const fields = initial.localStates.map((localState) => [
    nameOf(localState.node.id),
    toTraceMemberState(localState, nameOf),
  ]);
  return {
    members: Object.fromEntries(fields) as TraceInitialState["members"],
    environment: toEnvironmentFields(initial.shared),
    hash: hashOf(initial),
  };
}

/** Converts a step to the trace format. `wording` selects the etcd version of the log lines. */
export function toTraceStep(
  before: ModelClusterState,
  { action, events, sent, after }: ClusterStepWithOutputs,
  { members, hashOf }: RecordableClusterModel,
  wording: VersionRules["wording"],
): TraceStep {
  const nameOf = createNameLookupByNodeNumber(members);
  const idOf = (node: NodeId): string => (node === 0 ? "0" : identityOf(members, node).id);
  const lines = events.flatMap((event) => formatRaftEventAsLogLine(event, wording, idOf) ?? []);
  return {
    action,
    member: nameOf(action.member),
    log: lines.filter(({ level }) => level !== "D").map(({ text }) => text),
    changes: diffStates(before, after, nameOf),
    sent: sent.map((message) => toTraceMessage(message, nameOf)),
    hash: hashOf(after),
  };
}

function diffStates(
  before: ModelClusterState,
  after: ModelClusterState,
  nameOf: MemberNameLookup,
): TraceStateChanges {
  const diffMember = (localState: Member, processIndex: number): readonly [string, object][] => {
    const previous = before.localStates[processIndex];
    if (previous === undefined || previous === localState) return [];
    const changed = diffFields(
      toTraceMemberState(previous, nameOf),
      toTraceMemberState(localState, nameOf),
    );
    return Object.keys(changed).length === 0 ? [] : [[nameOf(localState.node.id), changed]];
  };
  return {
    members: Object.fromEntries(after.localStates.flatMap(diffMember)),
    environment: diffFields(toEnvironmentFields(before.shared), toEnvironmentFields(after.shared)),
  };
}

function diffFields<Fields extends object>(before: Fields, after: Fields): FieldChanges<Fields> {
  const names = [...new Set([...Object.keys(before), ...Object.keys(after)])] as (keyof Fields)[];
  const changed = names.filter((name) => !isJsonEqual(before[name], after[name]));
  const pairs: Readonly<Record<string, unknown>> = Object.fromEntries(
    changed.map((name) => [name, [before[name] ?? null, after[name] ?? null]]),
  );
  return pairs as FieldChanges<Fields>;
}

/**
 * Returns a function that maps a member's number to its name. That function throws if the number is
 * unknown.
 */
export const createNameLookupByNodeNumber =
  (members: readonly MemberIdentity[]): MemberNameLookup =>
  (node) =>
    identityOf(members, node).name;

function identityOf(members: readonly MemberIdentity[], node: NodeId): MemberIdentity {
  const identity = members.find((member) => member.node === node);
  if (identity === undefined) throw new Error(`the cluster has no member ${node}`);
  return identity;
}

type MemberNameLookup = (node: NodeId) => string;

/**
 * Converts a member's state to the flat record that a trace stores. Member numbers are replaced
 * with names, and the Raft log with a textual description.
 */
export function toTraceMemberState(
  { node, inbox, broken, ...server }: Member,
  nameOf: MemberNameLookup,
): TraceMemberState {
  const { id, log, ...state } = node;
  const nameOrNull = (peer: NodeId): string | null => (peer === 0 ? null : nameOf(peer));
  const last = log.runs.at(-1) ?? log.base;
  return {
    ...server,
    ...state,
    ...(broken && { broken: broken.map(({ to, oneWay }) => ({ to: nameOf(to), oneWay })) }),
    inbox: inbox.length,
    vote: nameOrNull(node.vote),
    lead: nameOrNull(node.lead),
    leadTransferee: nameOrNull(node.leadTransferee),
    votes: node.votes.map(({ from, granted }) => ({ from: nameOf(from), granted })),
    logTerm: last.term,
    index: last.last,
    log: describeLog(log, nameOf),
    progress: node.progress.map((peer) => describeProgress(peer, nameOf)),
  };
}

const toEnvironmentFields = ({
  remainingBudget,
  ...counts
}: ClusterEnvironment): TraceEnvironmentState => ({
  ...counts,
  ...remainingBudget,
});

/** Describes a Raft log, with its compacted prefix in parentheses. */
function describeLog({ base, runs }: RaftLog, nameOf: MemberNameLookup): string {
  const changes = { addVoter: "adds", addLearner: "adds the learner", remove: "removes" };
  const run = ({ term, last, change }: LogEntryRun): string =>
    `term ${term} up to ${last}` +
    (change === undefined ? "" : `, which ${changes[change.kind]} ${nameOf(change.member)}`);
  return [`(${run(base)})`, ...runs.map(run)].join(", ");
}

function describeProgress(peer: PeerProgress, nameOf: MemberNameLookup): string {
  const { id, match, next, state, paused, recentActive, inflights } = peer;
  const flags = [state, ...(paused ? ["paused"] : []), ...(recentActive ? ["active"] : [])];
  const inFlightClause = inflights.length === 0 ? "" : `, in flight up to ${inflights.join(" ")}`;
  return `${nameOf(id)}: match ${match}, next ${next}, ${flags.join(", ")}${inFlightClause}`;
}

/**
 * Converts a message to the trace format: member numbers become names, and fields that are zero,
 * false or empty are omitted.
 */
export function toTraceMessage(message: Message, nameOf: MemberNameLookup): TraceMessage {
  const { type, from, to, reject, entries, context, ...counts } = message;
  const nonZero = Object.entries(counts).filter(([, count]) => count !== 0);
  return {
    type,
    from: nameOf(from),
    to: nameOf(to),
    ...(Object.fromEntries(nonZero) as Partial<TraceMessage>),
    ...(reject ? { reject } : {}),
    ...(entries.length > 0 ? { entries } : {}),
    ...(context === "" ? {} : { context }),
  };
}
