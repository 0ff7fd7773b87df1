/**
 * Defines what the untimed model (model.ts) keeps instead of an election timer.
 *
 * A member's `ticksSinceReset` counts the ticks of its *leader* since the member's own timer was reset,
 * usually by a heartbeat. It counts only up to a small limit. For example, the limit is 2 if one
 * message may be lost. A follower that misses one heartbeat has a count of 1, and cannot time out. If
 * its leader crashes, its count jumps to the limit, and it may time out at any moment.
 *
 * ## Soundness
 *
 * Let T be `electionTick` and S the skew. Every limit up to T - 2S is sound. A higher one rules out
 * more executions that no real cluster has, but it takes more states to count up to it.
 * - **Below the limit.** Clocks differ by at most S in either direction, so the member has ticked fewer
 *   than T times. It cannot time out, and its leader's *lease* holds: with CheckQuorum, it still
 *   ignores requests for votes.
 * - **At the limit,** nothing is assumed. The member may time out whenever the network is empty, and
 *   may treat a message as if the lease held or as if it had expired. A lease that has expired stays so
 *   until the timer is reset. We remember that only until the network is empty.
 * - A member whose leader is not a running leader is always at the limit. So is every member, if the
 *   timeout is as short as 2S.
 * - A leader is its own leader, and may check its quorum only at the limit.
 *
 * Every step of the exact model is therefore a step here, or a tick that changes only a timer.
 */

import type { ModelSetup } from "#model/cluster/setup.ts";
import { noNode } from "#model/raft/ids.ts";
import { countDeferredRestartTicks } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import type { UntimedMessage, UntimedStep } from "./interner.ts";
import { memberWithId, type UntimedMember } from "./state.ts";
import type { UntimedSteps } from "./steps.ts";

/** What stays the same in all states of one untimed model. */
export interface UntimedCluster {
  readonly memberRules: readonly RaftRules[];
  readonly steps: UntimedSteps;
  readonly tickLimit: number;
  /** Whether only a leader gets writes (writes.ts). */
  readonly omitsForwarding: boolean;
}

/**
 * Chooses the lowest limit at which a connected follower does not time out under a running leader, if
 * that is sound.
 */
export function chooseTickLimit(setup: ModelSetup, memberRules: readonly RaftRules[]): number {
  const { loss, skew } = setup.searchConfig.network;
  const shortestTimeout = Math.min(...memberRules.map(({ electionTick }) => electionTick));
  const highestSoundLimit = Math.max(0, shortestTimeout - Math.max(1, 2 * Number(skew)));
  // A connected follower misses at most `loss` heartbeats in a row, so it never reaches a limit of `loss` + 1
  // while the network is empty. But it does reach it while the next heartbeat is in flight. That matters if
  // a member restarts while it is partitioned, because its tick advance can start a campaign at such a moment.
  // The followers would seem to have lost their leases, and would elect it.
  const { restarts, heals } = setup.scenario.budgets;
  const defersAdvance = memberRules.some((rules) => countDeferredRestartTicks(rules) > 0);
  const mayRaceHeartbeat = defersAdvance && restarts > 0 && heals > 0;
  return Math.min(loss + (mayRaceHeartbeat ? 2 : 1), highestSoundLimit);
}

/** Lists the steps by which a member can handle a message, given what is known about its lease. */
export function listHandlingSteps(
  cluster: UntimedCluster,
  member: UntimedMember,
  message: UntimedMessage,
): readonly UntimedStep[] {
  const steps = cluster.steps.list(member.node, message);
  // Most messages have the same effect at every value of the timer.
  if (steps.length === 1) return steps;
  if (member.isLeaseExpired) return steps.filter((step) => step.isPossibleAfterLease);
  if (member.ticksSinceReset === cluster.tickLimit) return steps;
  return steps.filter((step) => step.isPossibleInLease);
}

/**
 * Tests whether the member's leader still leads. A crash ends a leadership, so such a leader is also
 * running.
 */
export const hasRunningLeader = (
  { node }: UntimedMember,
  members: readonly UntimedMember[],
): boolean => node.lead !== noNode && memberWithId(members, node.lead).node.isLeader;
