/**
 * Records a path of the model as a trace, and replays traces. The model is passed in as a `StateMachine`, because
 * `traces/` runs nothing of the model itself.
 */

import { overrideConfig } from "../../model/cluster/config.ts";
import type { Action, Environment } from "../../model/cluster/environment.ts";
import type { Member } from "../../model/cluster/member.ts";
import type { SearchConfig } from "../../model/cluster/config.ts";
import type { MemberIdentity, Scenario } from "../../model/cluster/scenarios.ts";
import type { RaftEvent } from "../../model/raft/events.ts";
import type { Message } from "../../model/raft/message.ts";
import type { Log, NodeId, Progress, EntryRun } from "../../model/raft/node.ts";
import type { VersionRules } from "../../model/raft/rules.ts";
import { formatRaftEvent } from "../logs/etcd/raft-lines.ts";
import type {
  FieldChanges,
  StateChanges,
  InitialState,
  Trace,
  TraceKind,
  TraceStep,
} from "../schema/documents.ts";
import type { EnvironmentFields, MemberFields, TraceMessage } from "../schema/model-schema.ts";
import { findJsonDifference, isJsonEqual } from "../schema/parse-json.ts";

/** A system that can be stepped, as far as recording and replaying need it. */
export interface StateMachine {
  /** In the order of `parts`. */
  readonly members: readonly MemberIdentity[];
  readonly initial: MachineState;
  readonly successors: (state: MachineState) => readonly MachineStep[];
  /** 12 hex digits that stand for the whole state. */
  readonly hashOf: (state: MachineState) => string;
  /** Equal for states that differ only by a shift of terms and log positions. */
  readonly canonicalKey: (state: MachineState) => string;
  /** The bounds that refuse steps here. */
  readonly refusals: (state: MachineState) => readonly string[];
}

export interface MachineState {
  readonly parts: readonly Member[];
  readonly shared: Environment;
}

export interface MachineStep {
  readonly action: Action;
  readonly events: readonly RaftEvent[];
  readonly sent: readonly Message[];
  readonly after: MachineState;
}

/** What was asked, and what the path shows. A setup (checker/check/setup.ts) has the first three fields. */
export interface TraceHeader {
  readonly variant: { readonly name: string; readonly rules: VersionRules };
  readonly scenario: Scenario;
  readonly regime: SearchConfig;
  readonly kind: TraceKind;
  readonly property: string;
  readonly reason: string;
}

/** `loop`: for a lasso, the index in `path` at which the cycle starts, which must follow twice. */
export function recordTrace(
  header: TraceHeader,
  machine: StateMachine,
  path: readonly MachineStep[],
  loop: number | null = null,
): Trace {
  const { variant, scenario, regime, kind, property, reason } = header;
  const { wording } = variant.rules;
  return {
    format: "quorate-trace",
    version: 2,
    kind,
    variant: variant.name,
    rules: variant.rules,
    scenario: scenario.name,
    scenarioSettings: scenario,
    ...overrideConfig(regime),
    property,
    reason,
    members: machine.members,
    initial: recordInitialState(machine),
    steps: path.map((step, at) =>
      recordStep(path[at - 1]?.after ?? machine.initial, step, machine, wording),
    ),
    ...(loop === null ? {} : { loop, loopIterations: 2 }),
  };
}

export function recordInitialState({ members, initial, hashOf }: StateMachine): InitialState {
  const nameOf = createNameLookup(members);
  const fields = initial.parts.map((part) => [nameOf(part.node.id), toMemberFields(part, nameOf)]);
  return {
    members: Object.fromEntries(fields) as InitialState["members"],
    environment: environmentFields(initial.shared),
    hash: hashOf(initial),
  };
}

export function recordStep(
  before: MachineState,
  { action, events, sent, after }: MachineStep,
  { members, hashOf }: StateMachine,
  wording: VersionRules["wording"],
): TraceStep {
  const nameOf = createNameLookup(members);
  const idOf = (node: NodeId): string => (node === 0 ? "0" : identityOf(members, node).id);
  const lines = events.flatMap((event) => formatRaftEvent(event, wording, idOf) ?? []);
  return {
    action,
    member: nameOf(action.member),
    log: lines.filter(({ level }) => level !== "D").map(({ text }) => text),
    changes: changesBetween(before, after, nameOf),
    sent: sent.map((message) => toTraceMessage(message, nameOf)),
    hash: hashOf(after),
  };
}

function changesBetween(
  before: MachineState,
  after: MachineState,
  nameOf: MemberNameLookup,
): StateChanges {
  const ofMember = (part: Member, slot: number): readonly [string, object][] => {
    const earlier = before.parts[slot];
    if (earlier === undefined || earlier === part) return [];
    const changed = changedFields(toMemberFields(earlier, nameOf), toMemberFields(part, nameOf));
    return Object.keys(changed).length === 0 ? [] : [[nameOf(part.node.id), changed]];
  };
  return {
    members: Object.fromEntries(after.parts.flatMap(ofMember)),
    environment: changedFields(environmentFields(before.shared), environmentFields(after.shared)),
  };
}

function changedFields<Fields extends object>(before: Fields, after: Fields): FieldChanges<Fields> {
  const names = [...new Set([...Object.keys(before), ...Object.keys(after)])] as (keyof Fields)[];
  const changed = names.filter((name) => !isJsonEqual(before[name], after[name]));
  const pairs: Readonly<Record<string, unknown>> = Object.fromEntries(
    changed.map((name) => [name, [before[name] ?? null, after[name] ?? null]]),
  );
  return pairs as FieldChanges<Fields>;
}

export const createNameLookup =
  (members: readonly MemberIdentity[]): MemberNameLookup =>
  (node) =>
    identityOf(members, node).name;

function identityOf(members: readonly MemberIdentity[], node: NodeId): MemberIdentity {
  const found = members.find((member) => member.node === node);
  if (found === undefined) throw new Error(`the machine has no member ${node}`);
  return found;
}

export type MemberNameLookup = (node: NodeId) => string;

export function toMemberFields(
  { node, inbox, broken, ...server }: Member,
  nameOf: MemberNameLookup,
): MemberFields {
  const { id, log, ...state } = node;
  const nameOrNull = (other: NodeId): string | null => (other === 0 ? null : nameOf(other));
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

const environmentFields = ({ left, ...counts }: Environment): EnvironmentFields => ({
  ...counts,
  ...left,
});

/** The base, where etcd has compacted the log, is in brackets. */
function describeLog({ base, runs }: Log, nameOf: MemberNameLookup): string {
  const changes = { addVoter: "adds", addLearner: "adds the learner", remove: "removes" };
  const run = ({ term, last, change }: EntryRun): string =>
    `term ${term} up to ${last}` +
    (change === undefined ? "" : `, which ${changes[change.kind]} ${nameOf(change.member)}`);
  return [`(${run(base)})`, ...runs.map(run)].join(", ");
}

function describeProgress(peer: Progress, nameOf: MemberNameLookup): string {
  const { id, match, next, state, paused, recentActive, inflights } = peer;
  const flags = [state, ...(paused ? ["paused"] : []), ...(recentActive ? ["active"] : [])];
  const flight = inflights.length === 0 ? "" : `, in flight up to ${inflights.join(" ")}`;
  return `${nameOf(id)}: match ${match}, next ${next}, ${flags.join(", ")}${flight}`;
}

/** With members' names, without fields that are zero, false or empty. */
export function toTraceMessage(message: Message, nameOf: MemberNameLookup): TraceMessage {
  const { type, from, to, reject, entries, context, ...counts } = message;
  const given = Object.entries(counts).filter(([, count]) => count !== 0);
  return {
    type,
    from: nameOf(from),
    to: nameOf(to),
    ...(Object.fromEntries(given) as Partial<TraceMessage>),
    ...(reject ? { reject } : {}),
    ...(entries.length > 0 ? { entries } : {}),
    ...(context === "" ? {} : { context }),
  };
}

/* Replays a trace, and refuses it at the first step that does not fit. */

export type StepReplayResult =
  /** `states`: the initial one and one per step, so that the property can be evaluated again. */
  | { readonly ok: true; readonly steps: number; readonly states: readonly MachineState[] }
  | ({ readonly ok: false } & Invalid);

interface Invalid {
  /** The index of the step; -1: the initial state, or the header before it, does not fit. */
  readonly step: number;
  readonly why: string;
}

/** The machine must be built from the trace's own rules, scenarioSettings and regime. */
export function replaySteps(trace: Trace, machine: StateMachine): StepReplayResult {
  const start = invalidStart(trace, machine);
  if (start !== null) return { ok: false, step: -1, why: start };
  const states = [machine.initial];
  for (const [at, step] of trace.steps.entries()) {
    const before = states[at] ?? machine.initial;
    const next = retake(step, before, machine, trace.rules.wording);
    if (!next.ok) return { ok: false, step: at, why: `steps[${at}]${next.why}` };
    states.push(next.after);
  }
  const cycle = invalidCycle(trace, machine, states);
  if (cycle !== null) return { ok: false, ...cycle };
  const historyError = findHistoryError(trace);
  if (historyError !== null) return { ok: false, step: -1, why: historyError };
  return { ok: true, steps: trace.steps.length, states };
}

/** Returns how `history` contradicts the steps, or null. Reports take their times and titles from it. */
function findHistoryError({ history, steps, members, scenarioSettings }: Trace): string | null {
  if (history === undefined) return null;
  const { matchedLines, lines, stepTimesMs, toleranceMs } = history;
  if (matchedLines !== lines.length)
    return `history.matchedLines: is ${matchedLines}, but history.lines has ${lines.length} entries.`;
  const unprinted = lines.findIndex(({ step }) => step >= steps.length);
  if (unprinted !== -1) return `history.lines[${unprinted}].step: the trace has no such step.`;
  if (stepTimesMs.length !== steps.length)
    return `history.stepTimesMs: has ${stepTimesMs.length} times for ${steps.length} steps.`;
  const backwards = stepTimesMs.findIndex((ms, i) => ms < (stepTimesMs[i - 1] ?? 0));
  if (backwards !== -1) return `history.stepTimesMs[${backwards}]: is before the previous step.`;
  const { tickMs } = scenarioSettings;
  for (const { name } of members) {
    const phases = stepTimesMs
      .filter((_, i) => steps[i]?.member === name && steps[i].action.kind === "tick")
      .map((ms, tick) => ms - tick * tickMs);
    if (phases.some((phase) => Math.abs(phase - phases[0]!) > toleranceMs))
      return `history.stepTimesMs: ${name} does not tick every ${tickMs} ms.`;
  }
  return null;
}

function invalidStart(
  { scenario, scenarioSettings: { name }, members, initial }: Trace,
  machine: StateMachine,
): string | null {
  const computed = {
    scenario: name,
    members: machine.members,
    initial: recordInitialState(machine),
  };
  return differsFrom({ scenario, members, initial }, computed)?.slice(1) ?? null;
}

type Retaken =
  | { readonly ok: true; readonly after: MachineState }
  | { readonly ok: false; readonly why: string };

/** Takes one step again. If an action has several outcomes, the hash tells them apart. */
function retake(
  recorded: TraceStep,
  before: MachineState,
  machine: StateMachine,
  wording: Trace["rules"]["wording"],
): Retaken {
  const successors = machine.successors(before);
  const taken = successors.filter(({ action }) => isJsonEqual(action, recorded.action));
  const step = taken.find(({ after }) => machine.hashOf(after) === recorded.hash) ?? taken[0];
  if (step === undefined) {
    const refusals = machine.refusals(before);
    return { ok: false, why: `.action: ${notEnabled(recorded, successors, refusals)}` };
  }
  const why = differsFrom(recorded, recordStep(before, step, machine, wording));
  return why === null ? { ok: true, after: step.after } : { ok: false, why };
}

/** A lasso's cycle must return to its start in every lap, and time must pass in each. */
function invalidCycle(
  trace: Trace,
  machine: StateMachine,
  states: readonly MachineState[],
): Invalid | null {
  const { kind, loop, loopIterations, steps } = trace;
  if (kind !== "lasso" && loop === undefined) return null;
  if (loop === undefined || loopIterations === undefined) {
    return { step: -1, why: 'loop: a lasso has "loop" and "laps"; add them.' };
  }
  const length = (steps.length - loop) / loopIterations;
  if (length <= 0 || !Number.isInteger(length)) {
    return {
      step: -1,
      why: `loop: the steps from it on are not ${loopIterations} laps of one length.`,
    };
  }
  const keyAt = (at: number): string => machine.canonicalKey(states[at] ?? machine.initial);
  for (let lap = 1; lap <= loopIterations; lap += 1) {
    const [from, to] = [loop + (lap - 1) * length, loop + lap * length];
    if (keyAt(from) !== keyAt(to)) {
      const where = `after lap ${lap} (steps[${to - 1}])`;
      return { step: to - 1, why: `loop: ${where} the cluster is not where the lap began.` };
    }
    const idle = withoutTick(trace, machine, states[from] ?? machine.initial, from, to);
    if (idle !== null) {
      return { step: from, why: `loop: ${idle} does not tick in lap ${lap}: its time stands.` };
    }
  }
  return null;
}

/**
 * The name of a member that is up at the start of a lap and never ticks in it, or null. Time also passes for
 * a member that stands still.
 */
function withoutTick(
  { steps }: Trace,
  { members }: StateMachine,
  start: MachineState,
  from: number,
  to: number,
): string | null {
  const lap = steps.slice(from, to);
  const ticked = new Set(
    lap
      .filter(({ action: { kind } }) => kind === "tick" || kind === "pause")
      .map(({ action }) => action.member),
  );
  const up = start.parts.filter((part) => part.up).map(({ node }) => node.id);
  const idle = up.find((id) => !ticked.has(id));
  return members.find(({ node }) => node === idle)?.name ?? null;
}

/** Like `.term[1]: recorded 153, computed 152.`; null if they are equal. */
function differsFrom(recorded: unknown, computed: unknown): string | null {
  const found = findJsonDifference(recorded, computed);
  if (found === null) return null;
  return `${found.path}: recorded ${asJson(found.left)}, computed ${asJson(found.right)}.`;
}

/** Cut to a length that fits a line. */
function asJson(value: unknown): string {
  if (value === undefined) return "nothing";
  const text = JSON.stringify(value);
  return text.length > 160 ? `${text.slice(0, 160)}…` : text;
}

/** Why an action cannot be taken: the nearest one that can, and the bounds that refuse steps. */
function notEnabled(
  { action, member }: TraceStep,
  successors: readonly MachineStep[],
  refusals: readonly string[],
): string {
  const enabled = successors.map((step) => step.action);
  const own = enabled.filter((other) => other.member === action.member);
  const ofSameKind = own.filter(({ kind }) => kind === action.kind);
  const message = messageOf(action);
  const why =
    message !== null &&
    !ofSameKind.some((other) => findJsonDifference(messageOf(other), message) === null)
      ? `${member} has no such ${message.type} to ${action.kind}`
      : `${member} cannot ${action.kind} here`;
  const nearest = nearestTo(action, ofSameKind);
  const bounds = [...new Set(refusals)].join(", ");
  const refused = bounds === "" ? "" : `; bounds that refuse steps here: ${bounds}`;
  return `${why}${nearest ?? whatItCan(member, own)}${refused}.`;
}

/** The enabled action of the same kind with the most equal fields, and the first difference. */
function nearestTo(action: Action, ofSameKind: readonly Action[]): string | null {
  const scored = ofSameKind
    .map((other) => ({ other, shared: sharedFields(action, other) }))
    .sort((a, b) => b.shared - a.shared);
  const nearest = scored[0]?.other;
  if (nearest === undefined) return null;
  const difference = findJsonDifference(action, nearest);
  if (difference === null) return null;
  const { path, left, right } = difference;
  const values = `recorded ${asJson(left)}, enabled ${asJson(right)}`;
  return ` as recorded; the nearest differs in ${path.slice(1)}: ${values}`;
}

function sharedFields(action: Action, other: Action): number {
  const [fields, others] = [flat(action), flat(other)];
  return [...fields].filter(([name, value]) => others.get(name) === value).length;
}

/** The action's fields and its message's together, so that each counts the same. */
const flat = (action: Action): ReadonlyMap<string, string> =>
  new Map(
    Object.entries({ ...action, ...messageOf(action) }).map(([name, value]) => [
      name,
      JSON.stringify(value),
    ]),
  );

const messageOf = (action: Action): Message | null => ("message" in action ? action.message : null);

function whatItCan(member: string, own: readonly Action[]): string {
  const kinds = [...new Set(own.map(({ kind }) => kind))];
  return kinds.length === 0
    ? `; nothing can happen to ${member}`
    : `; what can happen to ${member}: ${kinds.join(", ")}`;
}
