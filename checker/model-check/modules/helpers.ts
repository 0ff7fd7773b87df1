/**
 * The helpers that a variant module can import from "quorate". All are pure. Those that take the
 * result of a step return a new result, which keeps the messages and events so far. That lets a
 * module add to what its base does:
 *
 *     const result = base(node, input, rules);
 *     return send(result, 2, "MsgTimeoutNow");
 *
 * Nothing type-checks a module, so each helper validates its arguments (see step/helper-calls.ts).
 * The casts convert between the public types, which have plain numbers, and the model's branded
 * ones.
 */

import { isPlainObject } from "es-toolkit";

import { becomeFollower, startElection } from "#model/raft/election.ts";
import { noNode, type LogIndex } from "#model/raft/ids.ts";
import { runStepUnfrozen, type RaftHandlerContext } from "#model/raft/inputs.ts";
import { announceCommit } from "#model/raft/leader.ts";
import * as logs from "#model/raft/log.ts";
import { logMembershipAt, membershipOf } from "#model/raft/membership.ts";
import { createMessage } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { applyCommitted, logLeaderChange } from "#model/raft/step.ts";
import { copyWith } from "#model/raft/update.ts";
import {
  assertArgument,
  assertMessageType,
  rejectCall,
  runningModule,
  type HelperName,
} from "./step/helper-calls.ts";
import {
  assertChangeableRules,
  assertEffectiveElectionTick,
  assertKnownRules,
} from "./step/known-rules.ts";
import type { VariantNode, VariantRules, VariantStepInput, VariantStepResult } from "./types.ts";

type Result = VariantStepResult<unknown>;
type Message = Result["sent"][number];
type MessageType = Message["type"];
type AnyInput = VariantStepInput<string>;

/** Tests whether an input delivers a message of one of these types. */
export function isMessage<Input extends AnyInput, Type extends MessageType>(
  input: Input,
  ...types: Type[]
): input is Input & { kind: "deliver"; message: { type: Type } } {
  assertArgument("isMessage", "input", input);
  for (const type of types) assertMessageType("isMessage", type);
  return (
    "message" in input && input.kind === "deliver" && types.includes(input.message.type as Type)
  );
}

/**
 * Returns the IDs of the voters and learners that are in effect at a member, in ascending order. As
 * in etcd, a change counts once the member has applied it; with `+append-time`, once it is appended.
 * In joint consensus, `outgoing` describes the membership that is being left.
 */
export function appliedMembership(
  node: Pick<VariantNode, "log" | "applied" | "membership">,
  rules: VariantRules,
): NonNullable<Message["membership"]> {
  assertArgument("appliedMembership", "node", node);
  assertArgument("appliedMembership", "rules", rules);
  assertChangeableRules(rules);
  return membershipOf(node as NodeState, rules as RaftRules);
}

/** Returns the membership after the entries up to an index, or else the earliest that the log has. */
export function membershipAt(
  node: Pick<VariantNode, "log">,
  index: number,
  rules: VariantRules,
): NonNullable<Message["membership"]> {
  assertArgument("membershipAt", "node", node);
  if (!Number.isInteger(index)) rejectCall("membershipAt", "index must be a number");
  assertArgument("membershipAt", "rules", rules);
  const found = logMembershipAt(node.log as NodeState["log"], index as LogIndex);
  return found ?? { voters: rules.members, learners: [] };
}

/** Returns the log without the entries after an index. Compacted entries stay. */
export function truncateLog(node: Pick<VariantNode, "log">, index: number): VariantNode["log"] {
  assertArgument("truncateLog", "node", node);
  if (!Number.isInteger(index)) rejectCall("truncateLog", "index must be a number");
  return logs.truncateAfter(
    node.log as NodeState["log"],
    Math.max(index, node.log.base.last) as LogIndex,
  );
}

/**
 * Returns the entries after an index, in the form in which a `MsgApp` with that `index` carries
 * them: as _runs_ of consecutive entries with one term. The entries must not have been compacted.
 */
export function entriesAfter(node: Pick<VariantNode, "log">, index: number): Message["entries"] {
  assertArgument("entriesAfter", "node", node);
  if (!Number.isInteger(index) || index < node.log.base.last)
    rejectCall("entriesAfter", "index must be a number, and not before the last compacted entry");
  return logs.runsAfter(node.log as NodeState["log"], index as LogIndex);
}

/**
 * Returns the log with `entries` appended after `index`. Entries that the log already has are kept.
 * An entry with a different term is replaced, and all that follow it are dropped (Raft §5.3).
 *
 * @param index - It must be in the log, or be the last compacted index. The caller is responsible
 *   for checking that the entry there matches.
 */
export function appendEntries(
  node: Pick<VariantNode, "log">,
  index: number,
  entries: Message["entries"],
): VariantNode["log"] {
  assertArgument("appendEntries", "node", node);
  const log = node.log as NodeState["log"];
  if (!Number.isInteger(index) || index < log.base.last || index > logs.lastIndex(log))
    rejectCall("appendEntries", "index must be that of an entry in the log");
  if (!isListOfRuns(entries))
    rejectCall("appendEntries", "entries must be a list of runs such as { term: 2, last: 7 }");
  // To `termAt`, the term 0 means that there is no entry, so such a run would silently not be appended.
  if (entries.some(({ term }) => term < 1))
    rejectCall("appendEntries", "the term of each run must be at least 1");
  if (!logs.hasAscendingIndexes(index, entries))
    rejectCall(
      "appendEntries",
      "the last index of each run must be above index, and above that of the run before it",
    );
  const firstNew = logs.findFirstConflictIndex(log, index as LogIndex, entries);
  return firstNew === null ? log : logs.replaceEntries(log, firstNew, entries);
}

function isListOfRuns(entries: unknown): entries is NodeState["log"]["runs"] {
  if (!Array.isArray(entries)) return false;
  // Unlike `every`, a spread does not skip the holes of a sparse array.
  const runs = [...(entries as readonly (Partial<Message["entries"][number]> | null)[])];
  return runs.every((run) => Number.isInteger(run?.term) && Number.isInteger(run?.last));
}

/** Returns the term and index of the last entry, even if it has been compacted. Both are 0 if there is none. */
export function lastEntry(node: Pick<VariantNode, "log">): { term: number; index: number } {
  assertArgument("lastEntry", "node", node);
  const { term, last } = node.log.runs.at(-1) ?? node.log.base;
  return { term, index: last };
}

/** Returns the term at an index, or 0 if that is before the last compacted entry or after the log. */
export function termAt(node: Pick<VariantNode, "log">, index: number): number {
  assertArgument("termAt", "node", node);
  if (typeof index === "object") rejectCall("termAt", "index must be a number");
  return logs.logTermAt(node.log as NodeState["log"], index as LogIndex);
}

/** Returns the result of a step that does nothing. */
export function ignore<Own>(node: VariantNode<Own>): VariantStepResult<Own> {
  assertArgument("ignore", "node", node);
  return { node, sent: [], events: [] };
}

/** The fields that a node or a message may lack, and that a module may still set. */
const optionalFields = ["applied", "isApplyPaused", "reads", "own", "membership"];

function assertFields(
  name: HelperName,
  fields: object,
  known: object,
  optional = optionalFields,
): void {
  if (typeof fields !== "object") rejectCall(name, "fields must be an object");
  for (const field in fields)
    if (!(field in known) && !optional.includes(field))
      rejectCall(name, `unknown field "${field}"`);
}

/** Replaces fields of a result's node. */
export function update<R extends { node: object }>(result: R, fields: Partial<R["node"]>): R {
  assertArgument("update", "result", result);
  assertFields("update", fields, result.node);
  return replaceNode(result, fields);
}

/** Replaces fields of what a leader knows of the member `id`, such as `match` and `next`. */
export function updateProgress<R extends Result>(
  result: R,
  id: number,
  fields: Partial<VariantNode["progress"][number]>,
): R {
  assertArgument("updateProgress", "result", result);
  const { progress } = result.node;
  const peer = progress.find((each) => each.id === id);
  if (peer === undefined)
    rejectCall("updateProgress", "id must be that of a member in node.progress");
  assertFields("updateProgress", fields, peer, ["pendingSnapshot", "sentCommit"]);
  const changed = progress.map((each) => (each === peer ? copyWith(peer, fields) : each));
  return replaceNode(result, { progress: changed });
}

function replaceNode<R extends { node: object }>(result: R, fields: object): R {
  const copy = copyWith(result);
  copy.node = copyWith(result.node, fields);
  return copy;
}

/** Adds a message in the node's term. Its other fields default to zero, false or empty. */
export function send<R extends Result>(
  result: R,
  to: number,
  type: MessageType,
  fields: Partial<Message> = {},
): R {
  assertArgument("send", "result", result);
  if (typeof to !== "number") rejectCall("send", "to must be the ID of a member");
  const copy = copyWith(result);
  copy.sent = [...result.sent, buildMessage("send", result, to, type, fields)];
  return copy;
}

function buildMessage(
  name: HelperName,
  { node }: Result,
  to: number,
  type: MessageType,
  fields: Partial<Message>,
): Message {
  assertMessageType(name, type);
  const message = (createMessage as (...args: unknown[]) => Message)(to, type, node);
  assertFields(name, fields, message);
  return Object.assign(message, fields);
}

/**
 * Starts an election as if the timeout had expired: with a pre-vote if `rules.preVote` is set. As in
 * etcd, a leader, a non-voter and a member with an unapplied membership change do not campaign.
 */
export const campaign = <R extends Result>(result: R, input: AnyInput, rules: VariantRules): R =>
  continueStep("campaign", result, input, rules, (raft) => {
    if (raft.node.role === "leader") return;
    raft.node.electionElapsed = 0;
    startElection(raft, "timeout");
  });

/** Becomes a follower in the same term, with no leader and a new election timeout. */
export const stepDown = <R extends Result>(result: R, input: AnyInput, rules: VariantRules): R =>
  continueStep("stepDown", result, input, rules, (raft) =>
    becomeFollower(raft, raft.node.term, noNode),
  );

/**
 * Raises the commit index, and does what etcd then does: a leader tells its peers and serves postponed
 * reads, and the entries are applied. A lower index has no effect.
 */
export const commitTo = <R extends Result>(
  result: R,
  index: number,
  input: AnyInput,
  rules: VariantRules,
): R =>
  continueStep("commitTo", result, input, rules, (raft) => {
    const { node } = raft;
    if (!Number.isInteger(index) || index > logs.lastIndex(node.log))
      rejectCall("commitTo", "index must be that of an entry in the log");
    if (index <= node.commit) return;
    node.commit = index as LogIndex;
    if (node.role === "leader") announceCommit(raft);
    if (!node.isApplyPaused) applyCommitted(raft);
  });

/** Takes another step from a result's node, unless that has panicked. The outputs of both are kept. */
export function andThen<R extends Result>(result: R, step: (node: R["node"]) => R): R {
  assertArgument("andThen", "result", result);
  if (typeof step !== "function") rejectCall("andThen", "step must be a function of a node");
  if (result.panic != null) return result;
  const next = step(result.node);
  if (!(next as Partial<R> | undefined)?.node)
    rejectCall("andThen", "step must return the result of a step");
  const readStates = [...(result.readStates ?? []), ...(next.readStates ?? [])];
  return {
    ...next,
    sent: [...result.sent, ...next.sent],
    // A result that a module has built itself may lack its events.
    events: [...(result.events ?? []), ...(next.events ?? [])],
    error: next.error ?? result.error ?? null,
    ...(readStates.length > 0 && { readStates }),
  };
}

/**
 * Lets `base` handle a message at once, without the network. It comes from the member itself and has its
 * term, unless `message` says otherwise. Its other fields default as in {@link send}.
 */
export function deliverToSelf<R extends Result>(
  result: R,
  message: Partial<Message> & { readonly type: MessageType },
  input: AnyInput,
  rules: VariantRules,
  base: (node: R["node"], input: VariantStepInput, rules: VariantRules) => R,
): R {
  assertArgument("deliverToSelf", "result", result);
  assertArgument("deliverToSelf", "input", input);
  assertArgument("deliverToSelf", "rules", rules);
  if (typeof base !== "function") rejectCall("deliverToSelf", "base must be the base of a step");
  if (!isPlainObject(message)) rejectCall("deliverToSelf", "message must be an object with a type");
  const built = buildMessage("deliverToSelf", result, result.node.id, message.type, message);
  return andThen(result, (node) =>
    base(node, { kind: "deliver", message: built, draws: input.draws }, rules),
  );
}

/** Runs a handler of the built-in protocol on a result's node, and adds its output to that result. */
function continueStep<R extends Result>(
  name: HelperName,
  result: R,
  input: AnyInput,
  rules: VariantRules,
  handler: (raft: RaftHandlerContext) => void,
): R {
  assertArgument(name, "result", result);
  assertArgument(name, "input", input);
  assertArgument(name, "rules", rules);
  if (rules !== runningModule.rules) assertKnownRules(rules);
  assertChangeableRules(rules);
  assertEffectiveElectionTick(rules as RaftRules, input.draws, null);
  const takeStep = (before: NodeState) =>
    runStepUnfrozen(before, rules as RaftRules, (raft) => {
      handler(raft);
      logLeaderChange(raft, before, { kind: "tick", fires: false, draws: "open" });
      // A change of role resets the election timeout, but leaves its value open. Use the input's
      // first random timeout.
      if (raft.node.timeoutOpen)
        Object.assign(raft.node, { timeout: input.draws[0], timeoutOpen: false });
    });
  return andThen(result, (node) => takeStep(node as NodeState) as Result as R);
}
