/**
 * Measures whether a member that returns from an outage disrupts a healthy cluster.
 *
 * For example, a partitioned follower without PreVote keeps campaigning, and returns with a higher term that
 * forces the leader to step down. A rebooted member can do the same, even with PreVote, if it acts on the
 * role that it had before. Raft allows such a disruption, so it is reported in the summary and is not a
 * failure, unless the cluster then gets stuck or needs more elections than `--max-rounds` allows.
 *
 * Like `reachGoal`, these functions return false if the liveness check must stop without a violation.
 */

import { evenChancePercent } from "#checker/core/random.ts";
import { awaitStableLeader, checkElectionCount } from "./convergence.ts";
import type { FaultFreeCluster } from "./fault-free-cluster.ts";
import { labelMember } from "./labels.ts";
import type { RejoinResult } from "./liveness-record.ts";

/** Long enough for any follower to campaign twice, so that its term gets ahead of the others'. */
const partitionTimeouts = 2;

/** Partitions a follower for a few election timeouts, and then lets it return. */
export async function rejoinAfterPartition(cluster: FaultFreeCluster): Promise<boolean> {
  if (!canSpareOneVoter(cluster)) return true;
  const { random, electionTicks, leaderSince } = cluster;
  const follower = random.pick(cluster.listOtherVoters());
  const name = labelMember(follower);

  cluster.mark(`${name} is partitioned from the others`);
  cluster.partitioned = follower;
  await cluster.loseMessages(follower);
  if (random.chance(evenChancePercent)) await cluster.write();
  await wait(cluster, partitionTimeouts * electionTicks + random.drawInteger(electionTicks));

  await cluster.loseMessages(follower);
  cluster.partitioned = 0;
  cluster.mark(`${name} is reachable again`);
  return measureReturn(cluster, {
    kind: "partition",
    leaderSince,
    description: `after ${name} returned from a partition`,
  });
}

/** Powers off the leader or a follower, lets the others go on without it, and then reboots it. */
export async function rejoinAfterReboot(cluster: FaultFreeCluster): Promise<boolean> {
  if (!canSpareOneVoter(cluster)) return true;
  const { random, electionTicks } = cluster;
  const rebootsLeader = random.chance(evenChancePercent);
  const member = rebootsLeader ? cluster.leader : random.pick(cluster.listOtherVoters());
  const name = labelMember(member);

  cluster.mark(`${name} goes down`);
  await cluster.powerOff(member);
  if ((await awaitStableLeader(cluster)) === null) return false;
  await wait(cluster, random.drawInteger(electionTicks));

  const { leaderSince } = cluster;
  return measureReturn(cluster, {
    kind: rebootsLeader ? "leaderReboot" : "followerReboot",
    leaderSince,
    description: `after ${name} rebooted`,
    begin: () => cluster.reboot(member),
  });
}

/** Tests whether the cluster would keep its majority without any one of its running voters. */
export function canSpareOneVoter(cluster: FaultFreeCluster): boolean {
  const { run, leader } = cluster;
  if (run.options.hello.limits?.includes("own-quorums")) return false;
  const voters = run.votersOf(leader);
  const isJoint = Boolean(run.states[leader]!.outgoing?.length);
  return (
    !isJoint && voters.includes(leader) && 2 * cluster.listOtherVoters().length > voters.length
  );
}

interface MemberReturn {
  readonly kind: RejoinResult["kind"];
  /** Identifies the leadership that the return should not disturb. */
  readonly leaderSince: number;
  /** Begins the message of a violation. */
  readonly description: string;
  /** Takes the steps that bring the member back, if there are any. */
  readonly begin?: () => Promise<void>;
}

async function measureReturn(
  cluster: FaultFreeCluster,
  { kind, leaderSince, description, begin }: MemberReturn,
): Promise<boolean> {
  const { run } = cluster;
  // If the leader changed during the outage, the return is not to blame for what follows.
  const wasHealthy = cluster.leader !== 0 && cluster.leaderSince === leaderSince;

  // A member may campaign as soon as it starts, and that election must count too.
  const firstObservation = run.observations.length;
  await begin?.();
  const cost = await awaitStableLeader(cluster, firstObservation);
  if (cost === null) return false;

  if (wasHealthy)
    run.recovery!.incident = { ...cost, kind, hasDeposed: cluster.leaderSince !== leaderSince };
  checkElectionCount(cluster, cost, description);
  return true;
}

async function wait(cluster: FaultFreeCluster, ticks: number): Promise<void> {
  for (let i = 0; i < ticks; i += 1) await cluster.tick();
}
