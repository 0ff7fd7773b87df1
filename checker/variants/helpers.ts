/**
 * The functions that a variant module can import from "quorate". All are pure. Those that take a
 * result return a new one, which keeps the messages and events so far.
 */

import { becomeFollower, startElection } from "../../model/raft/election.ts";
import { noNode, type LogIndex } from "../../model/raft/ids.ts";
import { runStepUnfrozen, type RaftHandlerContext } from "../../model/raft/inputs.ts";
import { termAt as findTerm } from "../../model/raft/log.ts";
import { membershipOf } from "../../model/raft/membership.ts";
import { createMessage, type MessageType } from "../../model/raft/message.ts";
import type { NodeState } from "../../model/raft/node.ts";
import type { RaftRules } from "../../model/raft/rules.ts";
import { logLeaderChange } from "../../model/raft/step.ts";
import { assertArgument, assertMessageType, rejectCall, type HelperName } from "./helper-calls.ts";
import type { VariantNode, VariantRules, VariantStepInput, VariantStepResult } from "./types.ts";

type Result = VariantStepResult<unknown>;
type Message = Result["sent"][number];

/** Tests whether an input delivers a message of one of these types. */
export function isMessage<Input extends VariantStepInput, Type extends MessageType>(
  input: Input,
  ...types: Type[]
): input is Input & { kind: "deliver"; message: { type: Type } } {
  assertArgument("isMessage", "input", input);
  for (const type of types) assertMessageType("isMessage", type);
  return input.kind === "deliver" && types.includes(input.message.type as Type);
}

/**
 * Returns the IDs of the voters and learners that are in effect at a member, in ascending order. As
 * in etcd, a change counts once the member has applied it.
 */
export function appliedMembership(
  node: Pick<VariantNode, "log" | "applied">,
  rules: VariantRules,
): NonNullable<Message["membership"]> {
  assertArgument("appliedMembership", "node", node);
  assertArgument("appliedMembership", "rules", rules);
  return membershipOf(node as NodeState, rules as RaftRules);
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
  return findTerm(node.log as NodeState["log"], index as LogIndex);
}

/** Returns the result of a step that does nothing. */
export function ignore<Own>(node: VariantNode<Own>): VariantStepResult<Own> {
  assertArgument("ignore", "node", node);
  return { node, sent: [], events: [] };
}

const optionalFields = ["applied", "isApplyPaused", "reads", "own", "membership"];

function assertFields(name: HelperName, fields: object, known: object): void {
  if (typeof fields !== "object") rejectCall(name, "fields must be an object");
  for (const field in fields)
    if (!(field in known) && !optionalFields.includes(field))
      rejectCall(name, `unknown field "${field}"`);
}

/** Replaces fields of a result's node. */
export function update<R extends { node: object }>(result: R, fields: Partial<R["node"]>): R {
  assertArgument("update", "result", result);
  assertFields("update", fields, result.node);
  return Object.assign({}, result, { node: Object.assign({}, result.node, fields) });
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
  assertMessageType("send", type);
  const create = createMessage as (...args: unknown[]) => Message;
  const message = create(to, type, result.node);
  assertFields("send", fields, message);
  return { ...result, sent: [...result.sent, Object.assign(message, fields)] };
}

/**
 * Starts an election as if the timeout had expired: with a pre-vote if `rules.preVote` is set. As in
 * etcd, a leader, a non-voter and a member with an unapplied membership change do not campaign.
 */
export const campaign = <R extends Result>(
  result: R,
  input: VariantStepInput,
  rules: VariantRules,
): R =>
  continueStep("campaign", result, input, rules, (raft) => {
    if (raft.node.role === "leader") return;
    raft.node.electionElapsed = 0;
    startElection(raft, "timeout");
  });

/** Becomes a follower in the same term, with no leader and a new election timeout. */
export const stepDown = <R extends Result>(
  result: R,
  input: VariantStepInput,
  rules: VariantRules,
): R =>
  continueStep("stepDown", result, input, rules, (raft) =>
    becomeFollower(raft, raft.node.term, noNode),
  );

function continueStep<R extends Result>(
  name: HelperName,
  result: R,
  input: VariantStepInput,
  rules: VariantRules,
  handler: (raft: RaftHandlerContext) => void,
): R {
  assertArgument(name, "result", result);
  assertArgument(name, "input", input);
  assertArgument(name, "rules", rules);
  const before = result.node as NodeState;
  const { node, sent, events, panic } = runStepUnfrozen(before, rules as RaftRules, (raft) => {
    handler(raft);
    logLeaderChange(raft, before, { kind: "tick", fires: false, draws: "open" });
    // A change of role leaves the new timeout undrawn.
    if (raft.node.timeoutOpen)
      Object.assign(raft.node, { timeout: input.draws[0], timeoutOpen: false });
  });
  return {
    ...result,
    node,
    sent: [...result.sent, ...sent],
    events: [...result.events, ...events],
    panic: result.panic ?? panic,
  };
}
