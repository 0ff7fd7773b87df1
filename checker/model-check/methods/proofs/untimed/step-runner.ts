/**
 * Computes the steps of a node whose election timer is unknown, by running the real step function
 * at several values of that timer and merging equal results.
 *
 * For example, a follower gets a MsgVote of a higher term, with CheckQuorum and a timeout of 10
 * ticks. At 1 and 9 ticks it ignores the request, and at 10 and 18 it votes. That makes two steps:
 * one is possible within the leader's lease, and the other after the lease.
 *
 * This is sound if no other timer value gives a third result. The built-in rules compare the timer
 * only with the timeouts, so we run the values on both sides of those. A user's module may do
 * anything, so it is run at every value.
 */

import { range } from "es-toolkit";

import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { extractRaftStepEffects } from "#model/cluster/member-transition.ts";
import { computeMaxElectionTimeout } from "#model/raft/election.ts";
import type { InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import { countImmediateRestartTicks } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { copyNode } from "#model/raft/update.ts";
import { keepsEntries } from "#checker/core/exhaustive/delivery-order.ts";
import { ProofFailure } from "#checker/core/findings/method.ts";
import {
  isMessageTrigger,
  type Trigger,
  type UntimedInterner,
  type UntimedNode,
  type UntimedStep,
} from "./interner.ts";
import {
  assertRegularTimer,
  assertRequestsAndResponses,
  type UntimedStepFunction,
} from "./step-assumptions.ts";
import type { StepAuditor, TimedCall } from "./step-auditor.ts";

export class StepRunner {
  constructor(
    private readonly memberRules: readonly RaftRules[],
    private readonly stepFunction: UntimedStepFunction,
    private readonly interner: UntimedInterner,
    private readonly auditor: StepAuditor,
  ) {}

  /**
   * Returns the distinct results of a trigger.
   *
   * @throws ProofFailure if a result breaks an assumption of the untimed model.
   */
  run(node: UntimedNode, trigger: Trigger): UntimedStep[] {
    const rules = this.memberRules[node.state.id - 1]!;
    const input = toInput(trigger, rules);
    this.auditor.checkOmittedTicks(node, rules);

    const steps: UntimedStep[] = [];
    for (const electionElapsed of listTimerValues(node, trigger, rules, this.auditor.isModule)) {
      const before = copyNode(node.state);
      before.electionElapsed = electionElapsed;
      const call = { before, input, rules };
      const step = this.#runOnce(call);
      if (isExpiry(trigger) && !step.resetsTimer)
        throw new ProofFailure(
          "it does not cover an election timer that keeps running after it expires",
        );
      if (onlySeemsToResetTimer(call, step, steps)) continue;

      const isNew = addOrMerge(steps, step);
      if (isNew) this.auditor.checkNewStep(node, trigger, call, step);
    }
    return steps;
  }

  #runOnce({ before, input, rules }: TimedCall): UntimedStep {
    const { interner } = this;
    const result = this.stepFunction(before, input, rules);
    const effects = extractRaftStepEffects(before, input, result, rules);
    const { node: after, campaigns, isElected, isDeposed } = effects;

    if (after === null) throw new ProofFailure("it cannot rule out that a member panics");
    const { electionElapsed } = result.node;
    assertRegularTimer(before, input, { electionElapsed, timeout: after.timeout }, rules);
    assertRequestsAndResponses(input, result.sent, effects);

    const sent = result.sent.map((message) => interner.internMessage(message));
    const node = interner.internNode(after);
    const wasLeader = before.role === "leader";
    return {
      node,
      sent,
      resetsTimer: electionElapsed === 0,
      isPossibleInLease: before.electionElapsed < rules.electionTick,
      isPossibleAfterLease: before.electionElapsed >= rules.electionTick,
      edgeLabels:
        (campaigns > 0 ? edgeLabelFlags.campaign : 0) |
        (isElected ? edgeLabelFlags.election : 0) |
        (isDeposed ? edgeLabelFlags.stepDown : 0),
      isMonotonic: wasLeader ? node === interner.internNode(before) : keepsEntries(before, after),
    };
  }
}

function toInput(trigger: Trigger, rules: RaftRules): InputWithoutTimeoutDraws {
  if (isMessageTrigger(trigger)) return { kind: "deliver", message: trigger.message };
  switch (trigger) {
    case "propose":
      return { kind: "propose" };
    case "restart":
      return { kind: "restart", advance: countImmediateRestartTicks(rules) };
    case "timeout":
      return { kind: "tick", fires: true };
    case "heartbeat":
    case "quorumCheck":
      return { kind: "tick", fires: false };
  }
}

/** Tests whether a trigger is the tick on which the election timer runs out. */
const isExpiry = (trigger: Trigger): boolean => trigger === "timeout" || trigger === "quorumCheck";

/** Lists the values of `electionElapsed` at which a step is run. */
function listTimerValues(
  { isLeader }: UntimedNode,
  trigger: Trigger,
  rules: RaftRules,
  isModule: boolean,
): readonly number[] {
  const { electionTick } = rules;
  // The argument in silence.ts relies on a heartbeat at every tick, so we run every value.
  if (trigger === "heartbeat") return range(electionTick - 1);

  const end = isLeader ? electionTick : computeMaxElectionTimeout(rules);
  // `onlySeemsToResetTimer` needs 0 to come last.
  const values = isExpiry(trigger) ? range(electionTick - 1, end) : [...range(1, end), 0];
  if (isModule) return values;
  const boundaries = [1, electionTick - 1, electionTick, end - 1];
  return values.filter((value) => boundaries.includes(value));
}

/**
 * Tests whether a result is an ambiguous duplicate. If the timer is 0 both before and after a step, we
 * cannot see whether the step has reset it. A run with the same effect at a higher value within the
 * lease settles that, and stands for both.
 */
function onlySeemsToResetTimer(
  { before, input }: TimedCall,
  step: UntimedStep,
  known: readonly UntimedStep[],
): boolean {
  const staysAtZero = input.kind !== "tick" && before.electionElapsed === 0 && step.resetsTimer;
  return (
    staysAtZero && known.some((other) => other.isPossibleInLease && hasSameEffect(other, step))
  );
}

/**
 * Adds a step to a list. If another timer value gave the same result, the two become one step, which is
 * possible whenever either of them is.
 *
 * @returns Whether the step was new.
 */
function addOrMerge(steps: UntimedStep[], step: UntimedStep): boolean {
  const position = steps.findIndex(
    (known) => known.resetsTimer === step.resetsTimer && hasSameEffect(known, step),
  );
  const known = steps[position];
  if (known === undefined) {
    steps.push(step);
    return true;
  }
  steps[position] = Object.assign(step, {
    isPossibleInLease: step.isPossibleInLease || known.isPossibleInLease,
    isPossibleAfterLease: step.isPossibleAfterLease || known.isPossibleAfterLease,
  });
  return false;
}

/** Compares two steps, apart from their timers. */
export const hasSameEffect = (a: UntimedStep, b: UntimedStep): boolean =>
  a.node === b.node &&
  a.edgeLabels === b.edgeLabels &&
  a.sent.length === b.sent.length &&
  a.sent.every((message, i) => message === b.sent[i]);
