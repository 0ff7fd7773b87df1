/**
 * The functions that a variant module can import from "quorate". All are pure. Those that take a
 * result return a new one, which keeps the messages and events so far.
 */

import { becomeFollower, startElection } from "../../model/raft/election.ts";
import { noNode, type LogIndex } from "../../model/raft/ids.ts";
import { runStepUnfrozen, type RaftHandlerContext } from "../../model/raft/inputs.ts";
import { termAt as findTerm } from "../../model/raft/log.ts";
import { createMessage, type MessageType } from "../../model/raft/message.ts";
import type { NodeState } from "../../model/raft/node.ts";
import type { RaftRules } from "../../model/raft/rules.ts";
import { logLeaderChange } from "../../model/raft/step.ts";
import type { VariantNode, VariantRules, VariantStepInput, VariantStepResult } from "./types.ts";

type Result = VariantStepResult<unknown>;
type Message = Result["sent"][number];

/** Tests whether an input delivers a message of one of these types. */
export const isMessage = <Input extends VariantStepInput, Type extends MessageType>(
  input: Input,
  ...types: Type[]
): input is Input & { kind: "deliver"; message: { type: Type } } =>
  input.kind === "deliver" && types.includes(input.message.type as Type);

/** Returns the term and index of the last entry, even if it has been compacted. Both are 0 if there is none. */
export function lastEntry({ log }: Pick<VariantNode, "log">): { term: number; index: number } {
  const { term, last } = log.runs.at(-1) ?? log.base;
  return { term, index: last };
}

/** Returns the term at an index, or 0 if that is before the last compacted entry or after the log. */
export const termAt = ({ log }: Pick<VariantNode, "log">, index: number): number =>
  findTerm(log as NodeState["log"], index as LogIndex);

/** Returns the result of a step that does nothing. */
export const ignore = <Own>(node: VariantNode<Own>): VariantStepResult<Own> => ({
  node,
  sent: [],
  events: [],
});

/** Replaces fields of a result's node. */
export const update = <R extends { node: object }>(result: R, fields: Partial<R["node"]>): R =>
  Object.assign({}, result, { node: Object.assign({}, result.node, fields) });

/** Adds a message in the node's term. Its other fields default to zero, false or empty. */
export function send<R extends Result>(
  result: R,
  to: number,
  type: MessageType,
  fields: Partial<Message> = {},
): R {
  const create = createMessage as (...args: unknown[]) => Message;
  // A misspelled field must reach the validation of the result, but `createMessage` would drop it.
  const message = Object.assign(create(to, type, result.node), fields);
  return { ...result, sent: [...result.sent, message] };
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
  continueStep(result, input, rules, (raft) => {
    if (raft.node.role === "leader") return;
    raft.node.electionElapsed = 0;
    startElection(raft, "timeout");
  });

/** Becomes a follower in the same term, with no leader and a new election timeout. */
export const stepDown = <R extends Result>(
  result: R,
  input: VariantStepInput,
  rules: VariantRules,
): R => continueStep(result, input, rules, (raft) => becomeFollower(raft, raft.node.term, noNode));

function continueStep<R extends Result>(
  result: R,
  input: VariantStepInput,
  rules: VariantRules,
  handler: (raft: RaftHandlerContext) => void,
): R {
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
