/**
 * Replays a recording of etcd's Raft library (see recording.ts) in the model, one action at a time,
 * and reports the first difference between the two.
 */

import { asLogIndex, addToIndex, noIndex, asNodeId } from "../../model/raft/ids.ts";
import { stepWithoutOutput } from "../../model/raft/inputs.ts";
import type { NodeInput, RaftStepResult } from "../../model/raft/inputs.ts";
import type { Message } from "../../model/raft/message.ts";
import type {
  ConfChange,
  RaftLog,
  NodeState,
  PeerProgress,
  ReadIndexQueue,
  Role,
  LogEntryRun,
} from "../../model/raft/node.ts";
import { confChangeTypeNames, compactLog, membershipOf } from "../../model/raft/membership.ts";
import type { RaftRules, ClusterSettings, VersionRules } from "../../model/raft/rules.ts";
import { createSnapshotStatusMessage, stepNode } from "../../model/raft/step.ts";
import { formatRaftEventAsLogLine } from "../../traces/logs/etcd/raft-lines.ts";
import { findJsonDifference } from "../../traces/util/json-diff.ts";
import { isRecordedNodeAction, findRaftRulesForLibraryVersion } from "./recording.ts";
import type {
  RecordedAction,
  RecordedNetworkAction,
  RecordingHeader,
  JsonValue,
  JsonObject,
  RecordedNodeAction,
  RecordedConfChange,
  RecordedLogEntry,
  RecordedInitialState,
  RecordedMessage,
  RecordedPeerProgress,
  RecordedNodeState,
} from "./recording.ts";
import { createNode } from "../../model/raft/restart.ts";
import { mergeEntryRuns, expandEntryTerms } from "../../model/raft/log.ts";
import { etcd3_1_4RaftRules, etcd3_6RaftRules } from "../../model/cluster/variants.ts";

/** A field whose recorded value differs from the value that the model computes. */
export interface RecordingMismatch {
  /** The path of the field, such as `after.prs["2"].next`. */
  readonly field: string;
  /** The value in the recording, or undefined if the recording lacks the field. */
  readonly recorded: JsonValue | undefined;
  /** The value in the model, or undefined if the model lacks the field. */
  readonly computed: JsonValue | undefined;
}

export interface RecordingReplayer {
  /** Replays one action. Returns the first mismatch, or null if the model agrees. */
  readonly replay: (line: RecordedAction) => RecordingMismatch | null;
  /** The first mismatch in the initial states, or null. */
  readonly initialMismatch: RecordingMismatch | null;
}

/** The state of the replayed cluster. Message IDs start at 1. */
interface ReplayState {
  readonly nodes: Map<number, NodeState>;
  readonly inFlight: Map<number, Message>;
  lastMessageId: number;
}

/** Puts a message in flight and returns its ID. */
function addMessage(cluster: ReplayState, message: Message): number {
  cluster.lastMessageId += 1;
  cluster.inFlight.set(cluster.lastMessageId, message);
  return cluster.lastMessageId;
}

/**
 * Creates a replayer for the recording that begins with `header`.
 *
 * @param rules - The rules to replay with. They default to the rules of the recorded version.
 */
export function createRecordingReplayer(
  header: RecordingHeader,
  rules: RaftRules = deriveRulesFromRecordingHeader(header),
): RecordingReplayer {
  const nodes = header.initial.map((recorded) => fromRecordedNodeState(recorded, rules));
  const cluster: ReplayState = {
    nodes: new Map(nodes.map((node) => [node.id, node])),
    inFlight: new Map(),
    lastMessageId: 0,
  };
  for (const message of header.inFlight ?? []) addMessage(cluster, fromRecordedMessage(message));
  const states = nodes.map((node) => ({
    id: node.id,
    ...toRecordedNodeState(node, header.raft, rules),
  }));
  const byId = (members: readonly { readonly id: number }[]): JsonObject =>
    Object.fromEntries(members.map((member) => [member.id, member as unknown as JsonObject]));
  let steps = 0;
  return {
    initialMismatch: findFirstMismatch(byId(header.initial), byId(states), "initial"),
    replay: (line) => {
      steps += 1;
      const stepMismatch = findFirstMismatch(line.step, steps, "step");
      if (stepMismatch !== null) return stepMismatch;
      return isRecordedNodeAction(line)
        ? replayOnNode(line, cluster, rules, header.raft)
        : replayOnNetwork(line.action, cluster);
    },
  };
}

function replayOnNetwork(
  action: RecordedNetworkAction["action"],
  cluster: ReplayState,
): RecordingMismatch | null {
  switch (action.type) {
    case "drop": {
      const missing = action.msgIds.find((id) => !cluster.inFlight.delete(id));
      return missing === undefined ? null : createNotInFlightMismatch("action.msgIds", missing);
    }
    case "duplicate": {
      const message = cluster.inFlight.get(action.msgId);
      if (message === undefined) return createNotInFlightMismatch("action.msgId", action.msgId);
      return findFirstMismatch(action.newId, addMessage(cluster, message), "action.newId");
    }
    case "partition":
    case "heal":
      return null;
  }
}

const createNotInFlightMismatch = (field: string, id: number): RecordingMismatch => ({
  field,
  recorded: id,
  computed: "not in flight",
});

function replayOnNode(
  line: RecordedNodeAction,
  cluster: ReplayState,
  rules: RaftRules,
  version: string,
): RecordingMismatch | null {
  const { action } = line;
  const node = cluster.nodes.get(action.node);
  if (node === undefined) {
    const members = rules.members.join(" or ");
    return { field: "action.node", recorded: action.node, computed: members };
  }
  if (action.type === "compact") {
    const after = { ...node, log: compactLog(node.log, asLogIndex(action.index)) };
    cluster.nodes.set(action.node, after);
    return compareOutcome(line, stepWithoutOutput(after), [], rules, version);
  }
  const input = toInput(action, node, cluster);
  if (input === null)
    return createNotInFlightMismatch("action.msgId", "msgId" in action ? action.msgId : 0);
  if (input.kind === "deliver" && action.type === "deliver") {
    const { message } = input;
    const computed = { node: message.to, msg: toRecordedMessage(message, action.msgId, rules) };
    const recorded = { node: action.node, msg: action.msg as JsonValue };
    const mismatch = findFirstMismatch(recorded, computed, "action");
    if (mismatch !== null) return mismatch;
  }
  const result = stepNode(node, input, rules, action.hold);
  cluster.nodes.set(action.node, result.node);
  const sent = result.sent.map((message) =>
    toRecordedMessage(message, addMessage(cluster, message), rules),
  );
  return compareOutcome(line, result, sent, rules, version);
}

/** Converts an action to a model input. Returns null if its message is not in flight. */
function toInput(
  action: Exclude<RecordedNodeAction["action"], { readonly type: "compact" }>,
  node: NodeState,
  { inFlight }: ReplayState,
): NodeInput | null {
  const { draws = [] } = action;
  switch (action.type) {
    case "tick":
      return { kind: "tick", fires: false, draws };
    case "propose":
      return { kind: "propose", draws };
    case "proposeChange":
      return { kind: "propose", change: fromRecordedConfChange(action.change), draws };
    case "reportSnapshot": {
      const message = createSnapshotStatusMessage(
        node,
        asNodeId(action.of),
        action.reject === true,
      );
      return { kind: "deliver", message, draws };
    }
    case "transferLeader":
      return { kind: "transferLeader", to: asNodeId(action.to), draws };
    case "restart":
      return { kind: "restart", advance: action.advance, draws };
    case "readIndex":
      return { kind: "readIndex", context: action.context, draws };
    case "deliver": {
      const message = inFlight.get(action.msgId);
      inFlight.delete(action.msgId);
      return message === undefined ? null : { kind: "deliver", message, draws };
    }
  }
}

/** Compares a recorded result with the model's, starting with the most informative fields. */
function compareOutcome(
  line: RecordedNodeAction,
  { events, node, panic, error, drawn, readStates = [] }: RaftStepResult,
  sent: readonly JsonObject[],
  rules: RaftRules,
  version: string,
): RecordingMismatch | null {
  const { wording } = rules;
  const logLines = events.flatMap(
    (event) => formatRaftEventAsLogLine(event, wording, (id) => id.toString(16)) ?? [],
  );
  const raftLines = logLines.filter(({ source }) => source === "raft");
  const nodeLines = logLines.filter(({ source }) => source === "node" && panic === null);
  const compared: readonly (readonly [string, unknown, JsonValue | undefined])[] = [
    ["node", line.node, line.action.node],
    ["panic", line.panic ?? null, panic],
    ["err", line.err ?? null, error],
    ["log", line.log ?? [], raftLines.map(({ level, text }) => [level, text])],
    ["after", line.after, panic === null ? toRecordedNodeState(node, version, rules) : undefined],
    ["sent", line.sent ?? [], sent],
    ["readStates", line.readStates ?? [], readStates.map((state) => ({ ...state }))],
    ["nodeLog", line.nodeLog ?? [], nodeLines.map(({ text }) => text)],
    // Timeouts drawn before a panic have no effect, so they are not compared.
    ["draws", panic === null ? (line.action.draws?.length ?? 0) : drawn, drawn],
  ];
  for (const [field, recorded, computed] of compared) {
    const mismatch = findFirstMismatch(recorded as JsonValue | undefined, computed, field);
    if (mismatch !== null) return mismatch;
  }
  return null;
}

/** Returns the first difference, with its path prefixed by `field`, or null if there is none. */
function findFirstMismatch(
  recorded: JsonValue | undefined,
  computed: JsonValue | undefined,
  field: string,
): RecordingMismatch | null {
  const mismatch = findJsonDifference(recorded, computed);
  if (mismatch === null) return null;
  const [left, right] = [mismatch.left, mismatch.right] as (JsonValue | undefined)[];
  return { field: `${field}${mismatch.path}`, recorded: left, computed: right };
}

/* Conversions between the model's types and the recording format. */

/** Returns the rules of a recording's library version, combined with the settings in its header. */
export function deriveRulesFromRecordingHeader({
  raft,
  config: { ids, maxSizePerMsg, ...settings },
}: RecordingHeader): RaftRules {
  const version = findRaftRulesForLibraryVersion(raft);
  if (version === null) throw new Error(`no rules are defined for raft version ${raft}`);
  return { ...version, ...settings, members: ids, oneEntryPerAppend: maxSizePerMsg === 0 };
}

/** Converts a recorded state to a node of the model. */
export function fromRecordedNodeState(recorded: RecordedInitialState, rules: RaftRules): NodeState {
  const { id, term, vote, commit, lead, electionElapsed, heartbeatElapsed, leadTransferee } =
    recorded;
  const persistent = { term, vote, commit, log: fromRecordedLog(recorded) };
  const fresh = createNode(id, persistent, rules, recorded.randomizedElectionTimeout);
  return {
    ...fresh,
    lead,
    electionElapsed,
    heartbeatElapsed,
    leadTransferee,
    role: roles.find((role) => roleNames[role] === recorded.state) ?? fresh.role,
    votes: Object.entries(recorded.votes).map(([from, granted]) => ({
      from: asNodeId(Number(from)),
      granted,
    })),
    pendingConfIndex: recorded.pendingConfIndex ?? noIndex,
    progress: Object.entries(recorded.prs ?? {}).map(([peerId, peer]) =>
      fromRecordedProgress(peerId, peer),
    ),
    ...(recorded.reads && { reads: fromRecordedReads(recorded.reads) }),
  };
}

const fromRecordedReads = ({
  pending,
  postponed,
}: NonNullable<RecordedNodeState["reads"]>): ReadIndexQueue => ({
  pending: pending.map((read) => ({ ...read, number: 0 })),
  postponed,
  count: 0,
});

const toRecordedReads = ({ pending, postponed }: ReadIndexQueue): JsonObject => ({
  pending: pending.map(({ context, from, index, acks }) => ({ context, from, index, acks })),
  postponed: postponed.map((read) => ({ ...read })),
});

const fromRecordedLog = ({ base: [term, last], baseConf, log }: RecordedNodeState): RaftLog => ({
  base: { term, last, ...(baseConf === undefined ? {} : { membership: baseConf }) },
  runs: toEntryRuns(log),
});

const toEntryRuns = (entries: readonly RecordedLogEntry[]): readonly LogEntryRun[] =>
  mergeEntryRuns(
    entries.map(([term, last, change]) => ({
      term,
      last,
      ...(change === undefined ? {} : { change: fromRecordedConfChange(change) }),
    })),
  );

const changeKinds = Object.keys(confChangeTypeNames) as readonly ConfChange["kind"][];

function fromRecordedConfChange({ type, node }: RecordedConfChange): ConfChange {
  const kind = changeKinds.find((kind) => confChangeTypeNames[kind] === type);
  if (kind === undefined) throw new Error(`unknown configuration change ${type}`);
  return { kind, member: node };
}

const fromRecordedProgress = (
  id: string,
  { state, pendingSnapshot, ...peer }: RecordedPeerProgress,
): PeerProgress => ({
  ...peer,
  id: asNodeId(Number(id)),
  state: progressStates.find((name) => state.endsWith(progressNames[name])) ?? "probe",
  ...(pendingSnapshot === undefined || pendingSnapshot === noIndex ? {} : { pendingSnapshot }),
});

/** Converts a recorded message to a message of the model. */
export const fromRecordedMessage = ({
  id,
  entries,
  snapshot,
  ...fields
}: RecordedMessage): Message => ({
  ...fields,
  entries: toEntryRuns(entries).filter(({ last, change }) => last > 0 || change !== undefined),
  ...(snapshot && { logTerm: snapshot.term, index: snapshot.index, membership: snapshot.conf }),
});

const roleNames: { readonly [Name in Role]: string } = {
  follower: "StateFollower",
  candidate: "StateCandidate",
  preCandidate: "StatePreCandidate",
  leader: "StateLeader",
};

const roles = Object.keys(roleNames) as readonly Role[];

const progressNames = {
  probe: "StateProbe",
  replicate: "StateReplicate",
  snapshot: "StateSnapshot",
} as const;
const progressStates = Object.keys(progressNames) as readonly PeerProgress["state"][];

/** Converts a node to the recording format of the given library version. */
export function toRecordedNodeState(
  node: NodeState,
  version: string,
  settings: ClusterSettings,
): JsonObject {
  const {
    id,
    role,
    timeout,
    timeoutOpen,
    votes,
    pendingConfIndex,
    log,
    progress,
    reads,
    ...fields
  } = node;
  const { term, last, membership } = log.base;
  const rules = findRaftRulesForLibraryVersion(version);
  return {
    ...fields,
    applied: node.applied ?? node.commit,
    state: roleNames[role],
    randomizedElectionTimeout: timeout,
    votes: Object.fromEntries(votes.map(({ from, granted }) => [from, granted])),
    ...(rules === etcd3_1_4RaftRules ? { pendingConf: false } : { pendingConfIndex }),
    ...(membership && { conf: { ...membershipOf(node, settings) }, baseConf: { ...membership } }),
    base: [term, last],
    log: toRecordedEntries(log.runs, last),
    ...(role === "leader"
      ? {
          prs: Object.fromEntries(
            progress.map((peer) => [peer.id, toRecordedProgress(peer, rules)]),
          ),
        }
      : {}),
    ...(reads && { reads: toRecordedReads(reads) }),
  };
}

function toRecordedProgress(peer: PeerProgress, version: VersionRules | null): JsonObject {
  const { id, state, pendingSnapshot = 0, sentCommit = 0, ...fields } = peer;
  return {
    ...fields,
    pendingSnapshot,
    state: `${version === etcd3_1_4RaftRules ? "Progress" : ""}${progressNames[state]}`,
    ...(version === etcd3_6RaftRules ? { sentCommit } : {}),
  };
}

function toRecordedEntries(
  entries: readonly LogEntryRun[],
  after: LogEntryRun["last"],
): JsonObject[string] {
  return expandEntryTerms(entries, after).map((term, offset) => {
    const index = addToIndex(after, offset + 1);
    const change = entries.find(({ last }) => last === index)?.change;
    return [term, index, ...(change === undefined ? [] : [toRecordedConfChange(change)])];
  });
}

export const toRecordedConfChange = ({ kind, member }: ConfChange): RecordedConfChange => ({
  type: confChangeTypeNames[kind],
  node: member,
});

/** Converts a message to the recording format. The entry of a proposal has term and index 0. */
export function toRecordedMessage(
  message: Message,
  id: number,
  settings: ClusterSettings,
): JsonObject {
  const { entries, membership, ...fields } = message;
  const { type, logTerm, index } = fields;
  const proposed = entries.flatMap(({ change }) =>
    change === undefined ? [] : [toRecordedConfChange(change)],
  );
  const conf = { voters: settings.members, learners: [], ...membership };
  return {
    id,
    ...fields,
    entries: type === "MsgProp" ? [[0, 0, ...proposed]] : toRecordedEntries(entries, index),
    ...(type === "MsgSnap"
      ? { logTerm: 0, index: 0, snapshot: { term: logTerm, index, conf } }
      : {}),
  };
}
