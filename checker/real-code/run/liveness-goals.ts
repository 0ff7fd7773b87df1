/** What a cluster must manage once it has recovered. A fault may have left a library unable to do just one of these. */

import { intersection, without } from "es-toolkit";

import { evenChancePercent } from "#checker/core/random.ts";
import type { FaultFreeCluster } from "./fault-free-cluster.ts";
import { lastingTimeouts, reachGoal } from "./wait-for-goal.ts";
import type { LivenessGoalName } from "./schedule.ts";
import { limitRounds, awaitStableLeader, writeToAll } from "./convergence.ts";

/** Long enough for any follower to campaign twice, so that its term is ahead of the others'. */
const cutOffTimeouts = 2;

/** Returns false if nothing more can be demanded, as `reachGoal` does. */
export function pursueLivenessGoal(
  cluster: FaultFreeCluster,
  task: LivenessGoalName,
): Promise<boolean> {
  switch (task) {
    case "stay":
      return keepLeader(cluster);
    case "read":
      return readAtLeader(cluster);
    case "forward":
      return askFollowers(cluster);
    case "change":
      return changeMembers(cluster);
    case "transfer":
      return transferLeadership(cluster);
    case "incident":
    case "reboot":
      return stageIncident(cluster);
  }
}

function listOtherVoters({ run, running, leader }: FaultFreeCluster): number[] {
  return running.filter((id) => id !== leader && run.votersOf(leader).includes(id));
}

/** A library may hand over once, for example to a preferred leader. But some leader must last. */
async function keepLeader(cluster: FaultFreeCluster): Promise<boolean> {
  const { electionTicks } = cluster;
  const start = cluster.now;
  const { livenessTimeouts } = cluster.run.options;

  while (cluster.now - start < (livenessTimeouts + lastingTimeouts) * electionTicks) {
    await cluster.tick();
    if (cluster.mayLackQuorum) return cluster.abandon();
    const reign = cluster.leader === 0 ? 0 : cluster.now - Math.max(start, cluster.leaderSince);
    const neededTimeouts = cluster.leaderSince <= start ? 1 : lastingTimeouts;
    if (reign > neededTimeouts * electionTicks) return true;
  }
  cluster.run.fail(
    "EventuallyStableLeader",
    `without any fault, no leader lasts for ${lastingTimeouts} election timeouts, within ${livenessTimeouts}`,
  );
  return false;
}

function readAtLeader(cluster: FaultFreeCluster): Promise<boolean> {
  const { run } = cluster;
  const first = run.nextRequest;
  return reachGoal(cluster, {
    name: "read",
    isReached: () => run.clients.lastAnsweredRead >= first,
    ask: () => cluster.takeStep("read", cluster.leader, run.nextRequest),
    describeLack: () => "no read is answered",
  });
}

/** Makes the requests that the adapter lists in `forwards`. A transfer comes last, since a new leader mends much. */
async function askFollowers(cluster: FaultFreeCluster): Promise<boolean> {
  const { run } = cluster;
  const { forwards, ops } = run.options.hello;
  const isForwarded = (op: "propose" | "read" | "transfer"): boolean =>
    forwards?.includes(op) === true && (op === "propose" || ops?.includes(op) === true);
  const followers = cluster.listLeaderAndFollowers().filter((id) => id !== cluster.leader);
  const clients = (["read", "propose"] as const)
    .filter(isForwarded)
    .flatMap((op) => followers.map((member) => ({ op, member, attempts: [] as number[] })));

  const { chosen, answeredReads } = run.clients;
  const hasSucceeded = (id: number): boolean => answeredReads.has(id) || chosen.includes(id);
  // A change that was under way may have removed a member since.
  const listUnserved = (): typeof clients =>
    clients.filter(
      ({ member, attempts }) =>
        !attempts.some(hasSucceeded) && cluster.listLeaderAndFollowers().includes(member),
    );

  const areServed = await reachGoal(cluster, {
    name: "forward",
    asksForWrite: isForwarded("propose"),
    isReached: () => listUnserved().length === 0,
    ask: async () => {
      for (const { op, member, attempts } of listUnserved()) {
        attempts.push(run.nextRequest);
        await cluster.takeStep(op, member, run.nextRequest);
      }
    },
    describeLack: () => {
      const { op, member } = listUnserved()[0] ?? clients[0]!;
      return `no ${op === "read" ? "read" : "write"} at member ${member} succeeds`;
    },
  });
  if (!areServed || !isForwarded("transfer")) return areServed;
  return transferLeadership(cluster, true);
}

/** @param isForwarded - Whether a learner is asked, or else a follower, and not the leader. */
async function transferLeadership(
  cluster: FaultFreeCluster,
  isForwarded = false,
): Promise<boolean> {
  const heirs = listOtherVoters(cluster);
  if (heirs.length === 0) return true;

  const heir = cluster.random.pick(heirs);
  const drawn = isForwarded ? cluster.random.shuffle(cluster.running) : [];
  const findAsked = (): number => {
    const { learners } = cluster.run.states[cluster.leader]!;
    const followers = without(cluster.listLeaderAndFollowers(), cluster.leader);
    const candidates = intersection(drawn, followers);
    return candidates.find((id) => learners?.includes(id)) ?? candidates[0] ?? cluster.leader;
  };
  // The heir may hand over again within the same tick.
  let checked = cluster.run.observations.length;
  const hasLed = (): boolean => {
    const news = cluster.run.observations.slice(checked);
    checked += news.length;
    return news.some(({ member, after }) => member === heir && after.isLeader);
  };
  const isTransferred = await reachGoal(cluster, {
    name: "transfer",
    isReached: hasLed,
    ask: () => cluster.takeStep("transfer", findAsked(), heir),
    describeLack: () => `no transfer to member ${heir} succeeds`,
  });
  return isTransferred && writeToAll(cluster);
}

async function changeMembers(cluster: FaultFreeCluster): Promise<boolean> {
  const { run } = cluster;
  const change = pickChange(cluster);
  if (change === null) return true;

  const { op, target } = change;

  const isChanged = await reachGoal(cluster, {
    name: "change",
    isReached: () =>
      run.votersOf(cluster.leader).includes(target) === (op === "add") &&
      !run.states[cluster.leader]!.outgoing?.length,
    ask: () => {
      if (op === "add") cluster.switchOn(target);
      return cluster.takeStep(op, cluster.leader, target);
    },
    describeLack: () => `no request to ${op} member ${target} succeeds`,
  });
  return isChanged && writeToAll(cluster);
}

/** Picks a member that is down to remove, a spare or a learner to add, or else a follower of three or more voters. */
function pickChange(cluster: FaultFreeCluster): { op: "add" | "remove"; target: number } | null {
  const { run } = cluster;
  const { voters } = run.states[cluster.leader]!;
  const { ops, sizes } = run.options.hello;
  const { down } = run.recovery!.plan;
  if (voters === undefined) return null;

  const mayShrink = ops?.includes("remove") && voters.length > Math.min(...(sizes ?? [1]));
  const dead = down.find((id) => voters.includes(id));
  if (dead !== undefined && mayShrink) return { op: "remove", target: dead };
  if (down.length > 0) return null;

  const spare = run.members.find((id) => !voters.includes(id) && !run.removed.has(id));
  if (spare !== undefined && ops?.includes("add")) return { op: "add", target: spare };
  const followers = listOtherVoters(cluster);
  if (!mayShrink || voters.length < 3 || followers.length === 0) return null;
  return { op: "remove", target: cluster.random.pick(followers) };
}

/** The incident: a follower is cut off and campaigns, while the others may go on writing. Then it returns. */
async function stageIncident(cluster: FaultFreeCluster): Promise<boolean> {
  const { run } = cluster;
  const { leader, leaderSince } = cluster;
  const voters = run.votersOf(leader);
  const followers = listOtherVoters(cluster);
  const othersHaveQuorum = voters.includes(leader) && 2 * followers.length > voters.length;
  if (!othersHaveQuorum || run.options.hello.limits?.includes("own-quorums")) return true;

  const follower = cluster.random.pick(followers);
  await cutOffFollower(cluster, follower);
  // If the leader has changed meanwhile, the return would not be to blame for what follows.
  const isUndisturbed = cluster.leaderSince === leaderSince;

  const cost = await awaitStableLeader(cluster);
  if (cost === null) return false;
  if (isUndisturbed)
    run.recovery!.incident = {
      ...cost,
      kind: "partition",
      hasDeposed: cluster.leaderSince !== leaderSince,
    };
  limitRounds(cluster, cost, `after member ${follower} had been cut off and returned`);
  return true;
}

async function cutOffFollower(cluster: FaultFreeCluster, follower: number): Promise<void> {
  const { electionTicks } = cluster;
  cluster.mark(`${follower} is cut off`);
  cluster.cutOff = follower;
  await cluster.loseMessages(follower);
  if (cluster.random.chance(evenChancePercent)) await cluster.write();

  const ticks = cutOffTimeouts * electionTicks + cluster.random.drawInteger(electionTicks);
  for (let i = 0; i < ticks; i += 1) await cluster.tick();
  await cluster.loseMessages(follower);
  cluster.cutOff = 0;
  cluster.mark(`${follower} returns`);
}
