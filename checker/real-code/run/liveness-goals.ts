/**
 * Defines the goals that a cluster must reach after it has converged.
 *
 * A fault can leave a library able to commit writes, but unable to do one other thing. For example, a flag
 * that says "a membership change is in progress" may never be cleared, so that every later change is
 * rejected. Each goal therefore makes one kind of request, and retries until it succeeds.
 *
 * Like `reachGoal`, these functions return false if the liveness check must stop without a violation.
 */

import { intersection } from "es-toolkit";

import { writeToAll } from "./convergence.ts";
import type { FaultFreeCluster } from "./fault-free-cluster.ts";
import { labelMember } from "./labels.ts";
import { rejoinAfterPartition, rejoinAfterReboot } from "./rejoin.ts";
import { writeDespiteRepeatedRequest } from "./repeated-request.ts";
import type { LivenessGoalName } from "./schedule.ts";
import { reachGoal, stableLeaderTimeouts } from "./wait-for-goal.ts";

export function pursueLivenessGoal(
  cluster: FaultFreeCluster,
  goal: LivenessGoalName,
): Promise<boolean> {
  switch (goal) {
    case "stay":
      return keepLeader(cluster);
    case "read":
      return readAtLeader(cluster);
    case "forward":
      return submitAtFollowers(cluster);
    case "change":
      return changeMembership(cluster);
    case "transfer":
      return transferLeadership(cluster, "leader");
    case "incident":
      return rejoinAfterPartition(cluster);
    case "reboot":
      return rejoinAfterReboot(cluster);
    case "repeat":
      return writeDespiteRepeatedRequest(cluster);
  }
}

/**
 * Checks EventuallyStableLeader. Usually the current leader simply survives one more election timeout.
 * A library may also move the leadership on its own, for example to a preferred member, but then some
 * later leader must last.
 */
async function keepLeader(cluster: FaultFreeCluster): Promise<boolean> {
  const { electionTicks, now: start } = cluster;
  const { livenessTimeouts } = cluster.run.options;

  while (cluster.now - start < (livenessTimeouts + stableLeaderTimeouts) * electionTicks) {
    await cluster.tick();
    if (cluster.mayLackQuorum) return cluster.abandon();
    if (cluster.leader === 0) continue;
    const ticksAsLeader = cluster.now - Math.max(start, cluster.leaderSince);
    const requiredTimeouts = cluster.leaderSince <= start ? 1 : stableLeaderTimeouts;
    if (ticksAsLeader > requiredTimeouts * electionTicks) return true;
  }
  cluster.run.fail(
    "EventuallyStableLeader",
    `in ${livenessTimeouts} election timeouts without any fault, no leader lasted for ${stableLeaderTimeouts} of them`,
  );
  return false;
}

function readAtLeader(cluster: FaultFreeCluster): Promise<boolean> {
  const { run } = cluster;
  const firstRead = run.nextRequest;
  return reachGoal(cluster, {
    name: "read",
    isReached: () => run.clients.lastAnsweredRead >= firstRead,
    submit: () => cluster.takeStep("read", cluster.leader, run.nextRequest),
    describeFailure: () => "no read was served",
  });
}

/** Submits each kind of request in the adapter's `forwards` to each member that should forward it. */
async function submitAtFollowers(cluster: FaultFreeCluster): Promise<boolean> {
  const { run } = cluster;
  const { forwards, ops } = run.options.hello;
  const isForwarded = (op: "propose" | "read" | "transfer"): boolean =>
    forwards?.includes(op) === true && (op === "propose" || ops?.includes(op) === true);
  const clients = (["read", "propose"] as const)
    .filter(isForwarded)
    .flatMap((op) =>
      listForwarders(cluster).map((member) => ({ op, member, requestIds: [] as number[] })),
    );

  const { chosen, answeredReads } = run.clients;
  const hasSucceeded = (id: number): boolean => answeredReads.has(id) || chosen.includes(id);
  // A membership change that was in progress may have removed or demoted a client's member since.
  const listUnserved = (): typeof clients =>
    clients.filter(
      ({ member, requestIds }) =>
        !requestIds.some(hasSucceeded) &&
        (member === cluster.leader || listForwarders(cluster).includes(member)),
    );

  const areServed = await reachGoal(cluster, {
    name: "forward",
    submitsWrites: isForwarded("propose"),
    isReached: () => listUnserved().length === 0,
    submit: async () => {
      for (const { op, member, requestIds } of listUnserved()) {
        requestIds.push(run.nextRequest);
        await cluster.takeStep(op, member, run.nextRequest);
      }
    },
    describeFailure: () => {
      const { op, member } = listUnserved()[0] ?? clients[0]!;
      return `no ${op === "read" ? "read" : "write"} on ${labelMember(member)} succeeded`;
    },
  });
  // The transfer comes last, because a new leader would reset the state in which forwarding is stuck.
  if (!areServed || !isForwarded("transfer")) return areServed;
  return transferLeadership(cluster, "follower");
}

/** Lists the followers, and also the learners unless the adapter has declared that they do not forward. */
function listForwarders(cluster: FaultFreeCluster): number[] {
  const { run, leader } = cluster;
  const others = cluster.listLeaderAndFollowers().filter((id) => id !== leader);
  if (!run.options.hello.limits?.includes("no-learner-forwarding")) return others;
  return intersection(others, run.votersOf(leader));
}

/** @param submittedTo - "follower" prefers a learner if one forwards, since that path is tested least. */
async function transferLeadership(
  cluster: FaultFreeCluster,
  submittedTo: "leader" | "follower",
): Promise<boolean> {
  const { run, random } = cluster;
  const otherVoters = cluster.listOtherVoters();
  if (otherVoters.length === 0) return true;
  const transferee = random.pick(otherVoters);

  const preferenceOrder = submittedTo === "follower" ? random.shuffle(cluster.running) : [];
  const selectRecipient = (): number => {
    const { learners } = run.states[cluster.leader]!;
    const forwarders = intersection(preferenceOrder, listForwarders(cluster));
    return forwarders.find((id) => learners?.includes(id)) ?? forwarders[0] ?? cluster.leader;
  };

  // The transferee may pass the leadership on within the same tick, so we must look at every response.
  let checkedCount = run.observations.length;
  const hasTransfereeLed = (): boolean => {
    const unchecked = run.observations.slice(checkedCount);
    checkedCount += unchecked.length;
    return unchecked.some(({ member, after }) => member === transferee && after.isLeader);
  };

  const isTransferred = await reachGoal(cluster, {
    name: "transfer",
    isReached: hasTransfereeLed,
    submit: () => cluster.takeStep("transfer", selectRecipient(), transferee),
    describeFailure: () => `no leadership transfer to ${labelMember(transferee)} succeeded`,
  });
  return isTransferred && writeToAll(cluster);
}

async function changeMembership(cluster: FaultFreeCluster): Promise<boolean> {
  const { run } = cluster;
  const change = pickChange(cluster);
  if (change === null) return true;
  const { op, target } = change;

  const isChanged = await reachGoal(cluster, {
    name: "change",
    isReached: () =>
      run.votersOf(cluster.leader).includes(target) === (op === "add") &&
      !run.states[cluster.leader]!.outgoing?.length,
    submit: () => {
      if (op === "add") cluster.switchOn(target);
      return cluster.takeStep(op, cluster.leader, target);
    },
    describeFailure: () => `no request to ${op} ${labelMember(target)} succeeded`,
  });
  return isChanged && writeToAll(cluster);
}

/** Picks a membership change that any library should accept, or returns null if there is none. */
function pickChange(cluster: FaultFreeCluster): { op: "add" | "remove"; target: number } | null {
  const { run, down } = cluster;
  const { voters } = run.states[cluster.leader]!;
  const { ops, sizes } = run.options.hello;
  if (voters === undefined) return null;
  // A library may refuse to shrink below the smallest cluster that it supports.
  const mayShrink = ops?.includes("remove") && voters.length > Math.min(...(sizes ?? [1]));

  // While a member is down, any change other than removing it could cost the cluster its quorum.
  if (down.length > 0) {
    const deadVoter = down.find((id) => voters.includes(id));
    return deadVoter !== undefined && mayShrink ? { op: "remove", target: deadVoter } : null;
  }

  const nonVoter = run.members.find((id) => !voters.includes(id) && !run.removed.has(id));
  if (nonVoter !== undefined && ops?.includes("add")) return { op: "add", target: nonVoter };

  const followers = cluster.listOtherVoters();
  if (!mayShrink || voters.length < 3 || followers.length === 0) return null;
  return { op: "remove", target: cluster.random.pick(followers) };
}
