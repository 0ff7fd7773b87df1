/**
 * Lets a fault-free cluster run until it reaches one goal of the liveness check, such as "a read is served".
 *
 * Only a cluster that is stuck should fail, so the goal's request is made by a persistent client. For
 * example, a leader may reject a membership change while another is in progress. The client therefore
 * submits its request to each new leader at once, and again after every election timeout.
 */

import { evenChancePercent } from "#checker/core/random.ts";
import type { FaultFreeCluster } from "./fault-free-cluster.ts";
import { describeFirstGap, findGaps } from "./gaps.ts";
import { labelMember, labelMembers } from "./labels.ts";
import type { PropertyName } from "./properties.ts";
import { isWaitingForRemovedVoter } from "./quorums.ts";

/** Something that the cluster must achieve while it has a leader. */
export interface RunGoal {
  /** Distinguishes this goal's failures from those of other goals. Saved runs store it as `variety`, so never rename it. */
  readonly name: string;
  /** The property that a failure violates. The default is EventuallyRecovers. */
  readonly property?: PropertyName;
  readonly isReached: () => boolean;
  /** Submits the request, if the goal needs one. */
  readonly submit?: () => Promise<void>;
  /** Set this if `submit` submits writes. The client then neither drops their messages nor adds writes of its own. */
  readonly submitsWrites?: boolean;
  /** Set this to call `submit` in every tick, instead of once per election timeout. */
  readonly submitsInEveryTick?: true;
  /** Set this if the goal must be reached while no client writes at all. */
  readonly forbidsExtraWrites?: true;
  /** Returns a clause such as "no read was served". */
  readonly describeFailure: () => string;
}

/** A leadership counts as stable after this many election timeouts. */
export const stableLeaderTimeouts = 5;

const electionGoal = { name: "leader", describeFailure: () => "no leader was elected" };

/**
 * Ticks the cluster until it has a leader and has reached the goal.
 *
 * @returns False if the liveness check must stop without a violation. Either the cluster may need a member
 *   that is down, or it is stuck in a way that `--skip` or the adapter's `limits` allow.
 * @throws RunViolation if the time runs out.
 */
export async function reachGoal(cluster: FaultFreeCluster, goal: RunGoal): Promise<boolean> {
  const { run, electionTicks } = cluster;
  const { livenessTimeouts, hello } = run.options;
  const deadline = cluster.now + livenessTimeouts * electionTicks;
  // A tick that is flooded with messages costs as many commands as a whole timeout, so it counts as one.
  const maxFloodedTicks = cluster.floodedTicks + livenessTimeouts;

  const client = new RetryingClient(cluster, goal);
  let lastTickWithLeader = -Infinity;
  let quorumDoubtedAt: number | undefined;
  for (; cluster.now < deadline && cluster.floodedTicks < maxFloodedTicks; await cluster.tick()) {
    if (cluster.mayLackQuorum) quorumDoubtedAt ??= cluster.now;
    if (quorumDoubtedAt !== undefined && !isWithinGracePeriod(cluster, quorumDoubtedAt)) break;
    if (cluster.leader === 0) continue;
    if (goal.isReached()) return true;
    lastTickWithLeader = cluster.now;
    if (client.needsExtraWrite) await client.submitExtraWrite();
    if (client.isAttemptDue) await client.attempt();
  }
  if (quorumDoubtedAt !== undefined) return cluster.abandon();

  const timeWaited =
    cluster.now < deadline
      ? `${livenessTimeouts} ticks full of messages`
      : `${livenessTimeouts} election timeouts`;
  const hadLeaderRecently = cluster.now - lastTickWithLeader < stableLeaderTimeouts * electionTicks;
  const isKnownLimitation = hello.limits?.includes("two-voters") && isWaitingForRemovedVoter(run);
  if (hadLeaderRecently) reportStuck(cluster, goal, timeWaited);
  else if (!isKnownLimitation) reportStuck(cluster, electionGoal, timeWaited);
  run.recovery!.isExcused = true;
  return false;
}

/**
 * A cluster can seem to lack a quorum for a moment, while a membership change is still spreading. So a
 * leader gets one more election timeout to reach the goal before we abandon the check.
 */
const isWithinGracePeriod = (
  { leader, now, electionTicks }: FaultFreeCluster,
  quorumDoubtedAt: number,
): boolean => leader !== 0 && now - quorumDoubtedAt < electionTicks;

class RetryingClient {
  #attempts = 0;
  #lastAttemptTick = -Infinity;
  #lastWriteTick: number;

  constructor(
    private readonly cluster: FaultFreeCluster,
    private readonly goal: RunGoal,
  ) {
    this.#lastWriteTick = cluster.now;
  }

  /**
   * Some libraries append no empty entry after an election. Until a client writes, their leader may commit
   * nothing, and may reject reads and membership changes (Raft paper, §5.4.2 and §8).
   */
  get needsExtraWrite(): boolean {
    if (this.goal.submitsWrites || this.goal.forbidsExtraWrites) return false;
    const { run, leader, leaderSince, now, electionTicks } = this.cluster;
    const { log, term } = run.states[leader]!;
    const mayLackEntryOfTerm = log === undefined || log.terms.at(-1) !== term;
    return mayLackEntryOfTerm && now - Math.max(this.#lastWriteTick, leaderSince) >= electionTicks;
  }

  submitExtraWrite(): Promise<void> {
    this.#lastWriteTick = this.cluster.now;
    return this.cluster.write();
  }

  get isAttemptDue(): boolean {
    if (this.goal.submit === undefined) return false;
    if (this.goal.submitsInEveryTick) return true;
    const { leaderSince, now, electionTicks } = this.cluster;
    // With a fixed pause, every retry could hit the same phase of one of the library's timers.
    const pauseTicks = electionTicks + ((this.#attempts - 1) % 3);
    return this.#lastAttemptTick < leaderSince || now - this.#lastAttemptTick >= pauseTicks;
  }

  async attempt(): Promise<void> {
    const { cluster, goal } = this;
    await goal.submit!();
    // To test retries too, sometimes drop the messages of the first attempt. We never do that for a write,
    // because it could cause an election that would count toward --max-rounds.
    if (this.#attempts === 0 && !goal.submitsWrites && cluster.random.chance(evenChancePercent)) {
      cluster.mark(
        `the messages that ${labelMember(cluster.leader)} sends for this request are lost, so the client will retry`,
      );
      await cluster.loseMessages(cluster.leader);
    }
    this.#attempts += 1;
    this.#lastAttemptTick = cluster.now;
  }
}

/** For example, "n2 did not apply a new write within 300 election timeouts after the last fault, with n3 down". */
function reportStuck(
  { run, down }: FaultFreeCluster,
  goal: Omit<RunGoal, "isReached">,
  timeWaited: string,
): void {
  let reason = `${goal.describeFailure()} within ${timeWaited} after the last fault`;
  if (down.length > 0) reason += `, with ${labelMembers(down)} down`;

  const running = run.members.filter((id) => !down.includes(id));
  const gap = describeFirstGap(findGaps(new Map(running.map((id) => [id, run.states[id]!]))));
  if (gap !== undefined) reason += `; ${gap}`;

  run.fail(goal.property ?? "EventuallyRecovers", reason, goal.name);
}
