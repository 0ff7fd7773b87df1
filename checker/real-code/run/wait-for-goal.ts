/**
 * Waits for a calm cluster to reach one goal of a recovery, such as "a read is answered".
 *
 * A client asks each new leader at once, and again after every election timeout. Nothing that takes time is
 * demanded of the first attempt, so only a cluster that is stuck can fail.
 */

import { evenChancePercent } from "#checker/core/random.ts";
import { formatList } from "#traces/util/format.ts";
import type { FaultFreeCluster } from "./fault-free-cluster.ts";
import { describeGaps, findGaps } from "./gaps.ts";
import type { PropertyName } from "./properties.ts";
import { hasStrandedVoter } from "./quorums.ts";
import type { Run } from "./run.ts";

/** Something that the cluster must achieve while it has a leader. */
export interface RunGoal {
  /** Tells this failure from those of other goals. */
  readonly name: string;
  /** Default: EventuallyRecovers. */
  readonly property?: PropertyName;
  readonly isReached: () => boolean;
  /** Makes the request. */
  readonly ask?: () => Promise<void>;
  /** Whether that request is a write. None of those is lost on purpose, since their elections are counted. */
  readonly asksForWrite?: boolean;
  /** Says what is missing, as a clause. */
  readonly describeLack: () => string;
}

/** A leader that has been deposed without a fault must then last for this many election timeouts. */
export const lastingTimeouts = 5;

const election = { name: "leader", describeLack: () => "no leader is elected" };

/**
 * Lets time pass until there is a leader and the goal is reached.
 *
 * @returns False if the cluster has lost its quorum, or is stuck and the user has excused that.
 */
export async function reachGoal(cluster: FaultFreeCluster, goal: RunGoal): Promise<boolean> {
  const { run, electionTicks } = cluster;
  const { livenessTimeouts, hello } = run.options;
  const end = cluster.now + livenessTimeouts * electionTicks;
  // A tick in which members answer each other without end costs as much as a whole timeout.
  const lastFlood = cluster.floodedTicks + livenessTimeouts;

  const client = new Client(cluster, goal);
  let ledAt = -Infinity;
  let doubtedAt: number | undefined;
  for (; cluster.now < end && cluster.floodedTicks < lastFlood; await cluster.tick()) {
    if (cluster.mayLackQuorum) doubtedAt ??= cluster.now;
    if (doubtedAt !== undefined && !mayOutlastDoubt(cluster, doubtedAt)) break;
    if (cluster.leader === 0) continue;
    if (goal.isReached()) return true;
    ledAt = cluster.now;
    if (client.mustWrite) await client.write();
    if (client.mustAsk) await client.ask();
  }
  if (doubtedAt !== undefined) return cluster.abandon();

  const wait =
    cluster.now < end
      ? `${livenessTimeouts} ticks full of messages`
      : `${livenessTimeouts} election timeouts`;
  const hasLeader = cluster.now - ledAt < lastingTimeouts * electionTicks;
  const isStranded = hello.limits?.includes("two-voters") && hasStrandedVoter(run);
  if (hasLeader) reportStuck(run, goal, wait);
  else if (!isStranded) reportStuck(run, election, wait);
  run.recovery!.isExcused = true;
  return false;
}

/**
 * A cluster also seems to lack its quorum while a follower has yet to hear of a change of members. So its leader gets
 * one election timeout to reach the goal all the same. If it does not, the recovery is not judged.
 */
const mayOutlastDoubt = (
  { leader, now, electionTicks }: FaultFreeCluster,
  doubtedAt: number,
): boolean => leader !== 0 && now - doubtedAt < electionTicks;

class Client {
  #attempts = 0;
  #askedAt = -Infinity;
  #wroteAt: number;

  constructor(
    private readonly cluster: FaultFreeCluster,
    private readonly goal: RunGoal,
  ) {
    this.#wroteAt = cluster.now;
  }

  /** A leader without an entry of its term may refuse reads and changes, and commit nothing (§5.4.2, §8). */
  get mustWrite(): boolean {
    const { run, leader, leaderSince, now, electionTicks } = this.cluster;
    const { log, term } = run.states[leader]!;
    const mayLackEntry = log === undefined || log.terms.at(-1) !== term;
    const hasWaited = now - Math.max(this.#wroteAt, leaderSince) >= electionTicks;
    return mayLackEntry && hasWaited && !this.goal.asksForWrite;
  }

  write(): Promise<void> {
    this.#wroteAt = this.cluster.now;
    return this.cluster.write();
  }

  get mustAsk(): boolean {
    if (this.goal.ask === undefined) return false;
    const { leaderSince, now, electionTicks } = this.cluster;
    // The pause varies, so that the retries do not all meet the same phase of a library's timer.
    const pause = electionTicks + ((this.#attempts - 1) % 3);
    return this.#askedAt < leaderSince || now - this.#askedAt >= pause;
  }

  async ask(): Promise<void> {
    const { cluster, goal } = this;
    await goal.ask!();
    // A retry must work too, so what the first attempt sends may be lost.
    if (this.#attempts === 0 && !goal.asksForWrite && cluster.random.chance(evenChancePercent)) {
      cluster.mark(`what ${cluster.leader} sends for that is lost, and the client tries again`);
      await cluster.loseMessages(cluster.leader);
    }
    this.#attempts += 1;
    this.#askedAt = cluster.now;
  }
}

function reportStuck(run: Run, goal: Omit<RunGoal, "isReached">, wait: string): void {
  const { down } = run.recovery!.plan;
  const absence = down.length > 0 ? `, with ${formatMemberIds(down)} down` : "";
  const running = run.members.filter((id) => !down.includes(id));
  const [gap] = describeGaps(findGaps(new Map(running.map((id) => [id, run.states[id]!]))));
  run.fail(
    goal.property ?? "EventuallyRecovers",
    `${goal.describeLack()} within ${wait} after the last fault${absence}${gap ? `; ${gap}` : ""}`,
    goal.name,
  );
}

export const formatMemberIds = (ids: readonly number[]): string =>
  `${ids.length === 1 ? "member" : "members"} ${formatList(ids.map(String))}`;
