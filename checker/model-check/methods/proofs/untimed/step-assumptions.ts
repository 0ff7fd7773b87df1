/**
 * Checks on single steps what the untimed model (model.ts) assumes about the rules.
 *
 * For example, the model has no step for a follower's tick on which no timeout expires. If a variant
 * made such a follower send a message, the model would miss that, and could prove something false.
 * So each function here throws a `ProofFailure`, which ends the proof without a verdict.
 */

import { range, uniq } from "es-toolkit";

import { isRequest } from "#checker/core/exhaustive/delivery-order.ts";
import { ProofFailure } from "#checker/core/findings/method.ts";
import { stepResultKey } from "#checker/core/variant-steps/step-call.ts";
import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import type { extractRaftStepEffects } from "#model/cluster/member-transition.ts";
import { computeMaxElectionTimeout } from "#model/raft/election.ts";
import type { InputWithoutTimeoutDraws, RaftStepResult } from "#model/raft/inputs.ts";
import { isResponseType, type Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import {
  invertPermutation,
  relabelInput,
  relabelNode,
  relabelResult,
  type MemberPermutation,
} from "#model/reductions/relabel.ts";

/** Thrown when a step depends on member IDs. The proof can be repeated without symmetry. */
export class SymmetryBroken extends ProofFailure {}

/** A step function for a node whose random timeout is unknown. A tick says whether that expires. */
export type UntimedStepFunction<Result = RaftStepResult> = (
  node: NodeState,
  input: InputWithoutTimeoutDraws,
  rules: RaftRules,
) => Result;

/** Checks that a running node's timer and timeout are in the ranges in which steps are run. */
export function assertTimerInRange(node: NodeState, rules: RaftRules): void {
  const { role, electionElapsed, timeout, maxTimeout } = node;
  const longest = computeMaxElectionTimeout(rules);
  const isRegular = timeout >= rules.electionTick && timeout <= longest && maxTimeout === undefined;
  if (!isRegular || electionElapsed >= (role === "leader" ? rules.electionTick : longest))
    throw new ProofFailure(
      "it does not cover election timeouts that are shorter or longer than etcd's",
    );
}

/** Checks that a non-leader's tick changes only its timer, unless its timeout expires. */
export function assertQuietTicks(
  step: UntimedStepFunction,
  node: NodeState,
  rules: RaftRules,
): void {
  for (const electionElapsed of range(computeMaxElectionTimeout(rules) - 1)) {
    // This is the shortest timeout that does not expire on this tick.
    const timeout = Math.max(rules.electionTick, electionElapsed + 2);
    const before = { ...node, electionElapsed, timeout, timeoutOpen: false };
    const expected = { ...before, electionElapsed: electionElapsed + 1 };

    const { node: after, sent, panic } = step(before, { kind: "tick", fires: false }, rules);
    if (panic !== null || sent.length > 0 || nodeStateKey(after) !== nodeStateKey(expected))
      throw new ProofFailure(
        "it does not cover a member that acts on a tick before its election timeout",
      );
  }
}

/** Checks that a timer only counts ticks or is reset, as silence.ts assumes. A restart may set any value. */
export function assertRegularTimer(
  before: NodeState,
  input: InputWithoutTimeoutDraws,
  { electionElapsed, timeout }: Pick<NodeState, "electionElapsed" | "timeout">,
  rules: RaftRules,
): void {
  const counted = before.electionElapsed + (input.kind === "tick" ? 1 : 0);
  const isRegular =
    electionElapsed === 0 || electionElapsed === counted || input.kind === "restart";
  if (!isRegular || timeout < rules.electionTick)
    throw new ProofFailure(
      "it does not cover a step that shortens the election timeout, or sets the timer to a value other than 0",
    );
}

/**
 * Checks who may send what, as partial-order.ts assumes: a request causes only a response to its
 * sender, a response causes only requests, and a restart causes no message.
 */
export function assertRequestsAndResponses(
  input: InputWithoutTimeoutDraws,
  sent: readonly Message[],
  { campaigns, isElected }: ReturnType<typeof extractRaftStepEffects>,
): void {
  if (input.kind === "restart" && sent.length > 0)
    throw new ProofFailure("it does not cover a member that sends messages as it restarts");
  if (input.kind !== "deliver") return;

  const { type, from } = input.message;
  if (isRequest(input.message)) {
    if (campaigns > 0)
      throw new ProofFailure(
        `it does not cover a member that campaigns when it receives a ${type}`,
      );
    const onlyReplies = sent.every((reply) => isResponseType(reply.type) && reply.to === from);
    if (!onlyReplies || isElected)
      throw new ProofFailure(
        `it does not cover a member that does more than reply when it receives a ${type}`,
      );
  } else if (isResponseType(type) && !sent.every(isRequest)) {
    throw new ProofFailure(`it does not cover a member that replies to a ${type}, or passes it on`);
  }
}

/** Checks that a step is the same when the member IDs are rotated, so that each member takes it once. */
export function assertSymmetric(
  step: UntimedStepFunction,
  ...[node, input, rules]: Parameters<UntimedStepFunction>
): void {
  const size = rules.members.length;
  const results = range(size).map((by) => {
    const rotation = range(size).map((i) => (i + by) % size);
    return stepResultKey(stepRenamed(step, rotation, node, input, rules));
  });
  if (uniq(results).length > 1) throw new SymmetryBroken("a step depends on member IDs");
}

/** Runs a step with other member IDs, and restores the IDs in its node and its messages. */
export function stepRenamed(
  step: UntimedStepFunction,
  permutation: MemberPermutation,
  ...[node, input, rules]: Parameters<UntimedStepFunction>
): RaftStepResult {
  const relabeling = { permutation };
  const renamed = step(relabelNode(node, relabeling), relabelInput(input, relabeling), rules);
  const result = relabelResult(renamed, { permutation: invertPermutation(permutation) });
  return Object.assign(result, { sent: result.sent.toSorted((a, b) => a.to - b.to) });
}
