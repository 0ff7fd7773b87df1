/**
 * Runs the real step function for the proof of a stable leader from any state, and checks what that
 * proof assumes of every step. For example, no step may lower a term. If a check fails, the proof gives
 * up.
 *
 * The nodes here are the representatives of an abstract member (representatives.ts). The *campaigner*
 * is the member whose election is being explored. The labels F1 to F5 refer to the facts in README.md.
 */

import { noNode, type NodeId } from "#model/raft/ids.ts";
import {
  withTimeoutDraws,
  type InputWithoutTimeoutDraws,
  type RaftStepResult,
} from "#model/raft/inputs.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import { announcesLeader, createMessage, type Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import type { stepNodeUnfrozen } from "#model/raft/step.ts";
import { ProofFailure } from "#checker/core/findings/method.ts";
import { campaignerLog, peerOf, representativeTerms } from "./representatives.ts";

/** The rules of all members, and the step function that interprets them. */
export interface Protocol {
  readonly rules: RaftRules;
  readonly step: typeof stepNodeUnfrozen;
}

/** Gives up on the proof unless a statement is true. Its text completes the sentence "it cannot show that …". */
export function assertProved(isTrue: boolean, statement: string): void {
  const argument = "checker/model-check/methods/proofs/any-state/README.md in quorate's repository";
  if (!isTrue) throw new ProofFailure(`it cannot show that ${statement}; see ${argument}`);
}

export function runInput(
  node: NodeState,
  input: InputWithoutTimeoutDraws,
  { rules, step }: Protocol,
): RaftStepResult {
  const result = step(node, withTimeoutDraws(input, "open"), rules);
  const isSane = result.panic === null && result.node.term >= node.term;
  assertProved(isSane, "no step panics or lowers a term");
  return result;
}

/**
 * Delivers a message to a node. By default, it comes from `peerOf(node)`, and carries the end of the
 * campaigner's log.
 */
export function deliver(
  node: NodeState,
  fields: Pick<Message, "type" | "term"> & Partial<Message>,
  protocol: Protocol,
): RaftStepResult {
  // A log that ends in its owner's term stands for one that equals the campaigner's.
  const endsInOwnTerm = lastTerm(node.log) >= representativeTerms.lower[0]!;
  const message = createMessage(node.id, fields.type, node, {
    from: peerOf(node, protocol.rules),
    logTerm: lastTerm(endsInOwnTerm ? node.log : campaignerLog),
    index: lastIndex(campaignerLog),
    ...fields,
  });

  const result = runInput(node, { kind: "deliver", message }, protocol);
  const followsLeader = result.node.lead === findExpectedLeader(node, message, result.node);
  assertProved(followsLeader, "members follow only leaders (F5)");
  return result;
}

/** Returns the leader that a node should know after a message, according to F2 and F5. */
function findExpectedLeader(before: NodeState, message: Message, after: NodeState): NodeId {
  if (after.role === "leader") return before.id;
  if (announcesLeader(message.type) && message.term >= before.term) return message.from;
  return after.term === before.term ? before.lead : noNode;
}

/** Tests whether two nodes agree in everything that an election reads. */
export const isUnchanged = (a: NodeState, b: NodeState): boolean =>
  a.term === b.term &&
  a.vote === b.vote &&
  a.lead === b.lead &&
  a.role === b.role &&
  a.electionElapsed === b.electionElapsed &&
  a.timeout === b.timeout &&
  a.votes.length === b.votes.length &&
  a.log === b.log;

/** Tests whether a node sent exactly one message to each other member. */
export function reachesAll(sent: readonly Message[], { id }: NodeState, rules: RaftRules): boolean {
  const others = rules.members.filter((other) => other !== id);
  return sent.length === others.length && sent.every(({ to }, i) => to === others[i]);
}
