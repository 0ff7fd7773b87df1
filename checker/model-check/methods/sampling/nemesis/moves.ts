/**
 * Generates random executions, in the style of Jepsen: members restart, the network is partitioned, and
 * messages are delayed, duplicated and reordered.
 *
 * Raft's bugs need several elections and writes that each stop halfway, and independent faults rarely
 * line up like that. So an execution is a sequence of *operations*, each of which takes several actions
 * of the model and reaches only some members. For example:
 *
 *     elect        member 1 wins with the vote of member 2, which also gets its first entry
 *     propose      member 1 gets a write, and its messages reach nobody
 *     elect        member 2 wins with the vote of member 3
 *     deliverLate  member 3 gets the write that member 1 sent in the old term
 *
 * The probabilities throughout this directory are rough on purpose (see random.ts). They only ensure
 * that some executions take each branch. Changing one changes what every seed finds, but not what a
 * verdict means.
 */

import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import {
  Random,
  lowChancePercent,
  evenChancePercent,
  highChancePercent,
} from "#checker/core/random.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import type { ScheduleState } from "#checker/model-check/methods/sampling/schedule.ts";
import { drawStart, type SamplingOptions } from "#checker/model-check/methods/sampling/starts.ts";
import { pickDraw } from "#checker/model-check/methods/timeout-draws.ts";
import { noNode, type NodeId } from "#model/raft/ids.ts";
import type { ConcreteTimeoutStepFunction } from "#model/raft/inputs.ts";
import { deliverLate, exchangeWithFaults } from "./deliveries.ts";
import { contestElection, electSomeone } from "./election-moves.ts";
import { pickGroup, pickMember } from "./groups.ts";
import { divideJoint, leaveBehind } from "./membership-moves.ts";
import { ModelNemesis } from "./nemesis.ts";
import { isRare } from "./network.ts";
import type { NemesisOperation, RequestOperation } from "./profile.ts";
import { request } from "./requests.ts";

export interface RandomExecution {
  readonly runner: ScheduleRunner;
  /** The state after each operation. */
  readonly states: readonly ScheduleState[];
}

/**
 * Yields executions without end. They depend only on the arguments.
 *
 * @param invariants - An execution ends where it violates one of these.
 */
export function* generateExecutions(
  options: SamplingOptions,
  step: ConcreteTimeoutStepFunction,
  invariants: readonly ClusterInvariant[] = [],
): Generator<RandomExecution, never> {
  const random = new Random(options.seed);
  for (;;) {
    const runner = new ScheduleRunner(drawStart(options, random), step, invariants);
    const nemesis = new ModelNemesis(runner, random);
    // Operations assume that every member is up. Restarting one right away excludes no behavior,
    // because it can then stay idle for any length of time.
    for (const { node } of runner.initial.members.filter(({ up }) => !up)) {
      nemesis.draw = pickDraw(random);
      nemesis.act("restart", node.id);
    }
    yield { runner, states: runRandomOperations(nemesis, pickOperationCount(random)) };
  }
}

/** Draws the number of operations in an execution from an initial state. */
export const pickOperationCount = (random: Random): number => 6 + random.drawInteger(20);

/** Returns the state after each operation. */
export function runRandomOperations(nemesis: ModelNemesis, count: number): ScheduleState[] {
  return Array.from({ length: count }, () => {
    runRandomOperation(nemesis);
    return nemesis.execution;
  });
}

/** Picks one operation from the execution's fault mix, and runs it. */
export function runRandomOperation(nemesis: ModelNemesis): void {
  const { random, profile, network } = nemesis;
  network.delayPending();
  network.loseExcessMessages(random);
  nemesis.draw = random.chance(profile.randomTimeouts) ? pickDraw(random) : 0;

  const operation = random.pick(profile.operations);
  if (operation === "elect") return electSomeone(nemesis);
  if (operation === "contest") return contestElection(nemesis);
  if (operation === "deliverLate") return deliverOldMessages(nemesis);

  const member = pickMember(nemesis, getLeaderPercent(operation));
  if (member === undefined) return electSomeone(nemesis);
  waitOutTransfer(nemesis, member);
  if (operation === "leaveBehind") return leaveBehind(nemesis, member);
  if (operation === "divideJoint") return divideJoint(nemesis, member);
  return requestAndDeliver(nemesis, operation, member);
}

/** Returns the probability, in percent, with which an operation targets a leader instead of any member. */
function getLeaderPercent(operation: NemesisOperation): number {
  if (operation === "tick" || operation === "restart" || operation === "pauseApply")
    return lowChancePercent;
  return operation === "input" ? evenChancePercent : highChancePercent;
}

/**
 * Ticks a leader through most of a pending leadership transfer, which blocks all other requests until
 * it times out.
 */
function waitOutTransfer(nemesis: ModelNemesis, member: NodeId): void {
  for (let left = nemesis.rules.electionTick; left > 0; left -= 1) {
    if (nemesis.node(member).leadTransferee === noNode) return;
    if (nemesis.random.chance(highChancePercent)) nemesis.act("tick", member);
  }
}

/** Gives a member a request, and usually delivers the resulting messages within a random group. */
function requestAndDeliver(
  nemesis: ModelNemesis,
  operation: RequestOperation,
  member: NodeId,
): void {
  const { random } = nemesis;
  request(nemesis, operation, member);
  if (random.chance(lowChancePercent)) return;
  if (random.chance(lowChancePercent)) deliverLate(nemesis, member);

  // A follower forwards requests, so the group forms around its leader.
  const { lead } = nemesis.node(member);
  exchangeWithFaults(nemesis, [member, ...pickGroup(nemesis, lead === noNode ? member : lead)]);
}

/** The operation "deliverLate". It prefers the receiver of a rare message, and then a leader. */
function deliverOldMessages(nemesis: ModelNemesis): void {
  const { random, network, rules } = nemesis;
  const rare = random.chance(evenChancePercent) ? network.delayed.findLast(isRare) : undefined;
  const member = rare?.to ?? pickMember(nemesis, evenChancePercent) ?? random.pick(rules.members);
  deliverLate(nemesis, member);
  if (random.chance(evenChancePercent)) exchangeWithFaults(nemesis, pickGroup(nemesis, member));
}
