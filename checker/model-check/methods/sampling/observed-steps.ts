/**
 * Lets the built-in invariants check one member's step, without the cluster around it.
 *
 * For example, "a leader never removes an entry" needs only a node before and after a step, which is
 * all that some proofs have. The invariants expect running members, so these functions wrap the nodes
 * as such.
 */

import { castsVote, type ObservedStep } from "#checker/core/properties/history.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import {
  createMember,
  toObservableMemberState,
  type ObservableMemberState,
  type Member,
} from "#model/cluster/member.ts";
import type { InputWithoutTimeoutDraws, RaftStepResult } from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { Writable } from "#model/raft/update.ts";

export type ObservedTransition = ObservedStep & { readonly before: ObservableMemberState };

/** A placeholder for the shared state, which the safety invariants never read. */
export const unreadSharedState = { campaigns: 0, stepDowns: 0 };

export const observeNode = (node: NodeState): ObservableMemberState =>
  toObservableMemberState(createMember(node));

/**
 * Tests whether a step changes nothing that an invariant reads, as with most ticks. Such a step needs
 * no check.
 */
function isInvisible(before: NodeState, after: NodeState, sent: readonly Message[]): boolean {
  const isSameLog = after.log === before.log && after.commit === before.commit;
  const isSameTerm = after.term === before.term && after.vote === before.vote;
  const isUnchanged = isSameLog && isSameTerm && after.role === before.role;
  return isUnchanged && after.disk === before.disk && !sent.some(castsVote);
}

/** Returns a member's step in the form that invariants read, or null if it cannot affect any of them. */
export function observeMemberStep(
  before: Member,
  after: Member,
  sent: readonly Message[],
): ObservedTransition | null {
  if (before.up === after.up && isInvisible(before.node, after.node, sent)) return null;
  return { before: toObservableMemberState(before), after: toObservableMemberState(after), sent };
}

/**
 * Like {@link observeMemberStep}, but for a call of the step function, which has nodes instead of
 * members.
 */
export function observeStep(
  before: NodeState,
  input: InputWithoutTimeoutDraws,
  { node, sent, panic }: RaftStepResult,
): ObservedTransition | null {
  if (panic === null && isInvisible(before, node, sent)) return null;

  const earlier: Writable<ObservableMemberState> = observeNode(before);
  const after: Writable<ObservableMemberState> = observeNode(node);
  earlier.up = input.kind !== "restart";
  after.panic = panic;
  return { before: earlier, after, sent };
}

/** Tests whether one member's step violates an invariant by itself, whatever came before it. */
export function isViolatedByStep(
  { checkTransition, checkState, history }: ClusterInvariant,
  { before, after }: ObservedTransition,
): boolean {
  const violation = checkTransition?.(before, after) ?? null;
  if (violation !== null) return Boolean(violation);
  // An invariant with a history relates several members, so one member alone says nothing about it.
  if (history !== undefined) return false;
  return Boolean(checkState?.({ localStates: [after], shared: unreadSharedState }));
}
