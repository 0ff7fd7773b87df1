/**
 * Checks what the proof of a bound on election rounds (relaxed-cluster.ts) assumes of a model, and
 * derives how late a message can arrive.
 *
 * A member's *deadline* is the tick on which its election timer reaches `electionTick`. A leader then
 * checks its quorum, and a follower's lease ends. For example, with an `electionTick` of 7 and a delay
 * of 1, a new message is sure to arrive before the deadline if the receiver's timer is at 5, but not if
 * it is at 6.
 */

import { invariant } from "es-toolkit";

import { assertCovered } from "#checker/core/findings/method.ts";
import { assertAnyStateProofApplies } from "#checker/model-check/methods/proofs/any-state/applicability.ts";
import { getMaxMessageDelayTicks } from "#model/cluster/config.ts";
import { featureGroups } from "#model/cluster/features.ts";
import type { Member } from "#model/cluster/member.ts";
import { type ModelSetup, resolveSetupRules } from "#model/cluster/setup.ts";
import type { RaftRules } from "#model/raft/rules.ts";

/** The facts about a model that has passed {@link checkAssumptions}. */
export interface Assumptions {
  readonly rules: RaftRules;
  /** Whether a message may be dropped, by the network or by a new partition. */
  readonly mayLose: boolean;
  /** Whether a client may submit a write. */
  readonly mayWrite: boolean;
  /** The most ticks that a receiver takes while a message is in flight. */
  readonly delay: number;
  /** The most ticks that a follower takes until the next heartbeat arrives. Less than `electionTick`. */
  readonly maxTicksToHeartbeat: number;
  /**
   * The most ticks that a leader takes until it gets the reply to its next heartbeat. Less than
   * `electionTick`.
   */
  readonly maxTicksToResponse: number;
}

/**
 * @throws ProofFailure unless the model has etcd's own rules with PreVote, FIFO links, a majority that stays
 * connected, and an election timeout that is longer than a heartbeat's round trip.
 */
export function checkAssumptions(setup: ModelSetup): Assumptions {
  assertCovered(setup, [...featureGroups.memberFaults, "proposals", "loss", "delay"]);
  assertAnyStateProofApplies(setup);

  // The two checks above have declined every model that would break an invariant below.
  const { network } = setup.searchConfig;
  const { skew, loss } = network;
  const delay = getMaxMessageDelayTicks(network);
  invariant(delay !== null && typeof skew === "number", "delay and skew must be bounded");
  const rules = resolveSetupRules(setup);

  // A leader sends heartbeats on every tick. While one member's clock stands still, another's can go from
  // `skew` ticks behind to `skew` ticks ahead. Each message then adds its delay.
  const maxTicksToHeartbeat = 2 * skew + delay;
  const maxTicksToResponse = maxTicksToHeartbeat + delay;
  invariant(
    maxTicksToResponse < rules.electionTick,
    "a round trip must fit in an election timeout",
  );

  const { partitions, proposals } = setup.scenario.budgets;
  const mayLose = loss > 0 || partitions > 0;
  const mayWrite = proposals > 0;
  return { rules, mayLose, mayWrite, delay, maxTicksToHeartbeat, maxTicksToResponse };
}

export const countTicksToDeadline = ({ node }: Member, { rules }: Assumptions): number =>
  rules.electionTick - node.electionElapsed;

/** Tests whether a message that has been in flight for `age` ticks must arrive in time, unless it is lost. */
export function arrivesBeforeDeadline(
  receiver: Member,
  age: number,
  assumptions: Assumptions,
): boolean {
  // The ticks by which etcd fast-forwards a restarted member do not count toward the delay.
  const maxTicksToArrival = assumptions.delay - age + receiver.pendingAdvanceTicks;
  return maxTicksToArrival < countTicksToDeadline(receiver, assumptions);
}

/** Tests whether an append or a heartbeat from the member's leader is due before the lease ends. */
export const isLeaseRenewalDue = (member: Member, assumptions: Assumptions): boolean =>
  member.inbox.some(
    ({ message: { type, term, from }, age }) =>
      (type === "MsgApp" || type === "MsgHeartbeat") &&
      term === member.node.term &&
      from === member.node.lead &&
      arrivesBeforeDeadline(member, age, assumptions),
  );
