/**
 * What each recovery demands: the cluster elects a leader, its followers catch up, all apply a new write, and no client
 * is left waiting. A function returns false or null if nothing more can be demanded, as `reachGoal` does.
 */

import { isSubset } from "es-toolkit";

import { formatCountWithNoun } from "#traces/util/format.ts";
import type { FaultFreeCluster } from "./fault-free-cluster.ts";
import type { ClientRequest } from "./client-checks.ts";
import { formatMemberIds, reachGoal } from "./wait-for-goal.ts";
import { hasOpenEntry, reportedTermAt, type MemberState } from "./member-state.ts";
import { countRounds } from "./rounds.ts";
import type { RecoveryCost } from "./run.ts";
import { isSameSet } from "./voter-checks.ts";

/** Waits for a leader whose write all voters apply, and returns what that took. */
export async function awaitStableLeader(cluster: FaultFreeCluster): Promise<RecoveryCost | null> {
  const [start, commands] = [cluster.now, cluster.run.observations.length];
  await cluster.tick();
  const hasSettled =
    (await commitWithoutWrite(cluster)) &&
    (await catchUpWithoutWrite(cluster)) &&
    (await writeToAll(cluster));
  if (!hasSettled) return null;
  const ticks = Math.max(0, cluster.leaderSince - start);
  return { elections: countRounds(cluster.run.observations.slice(commands)), ticks };
}

/** A new write would hide that the client of an earlier one waits for ever. */
async function commitWithoutWrite(cluster: FaultFreeCluster): Promise<boolean> {
  const isReached = (): boolean => !hasOpenEntry(cluster.run.states[cluster.leader]!);
  if (isReached()) return true;

  return reachGoal(cluster, {
    name: "commit",
    isReached,
    describeLack: () => "the leader does not commit its last entry",
  });
}

/** A new write would hide that a follower gets what it has missed only together with that. */
async function catchUpWithoutWrite(cluster: FaultFreeCluster): Promise<boolean> {
  const { run } = cluster;
  const listLaggards = (): number[] => {
    const { log, commit = 0, term } = run.states[cluster.leader]!;
    // A leader need not know where its followers stand until it has committed in its own term.
    if (log === undefined || reportedTermAt(log, commit) !== term) return [];
    return cluster.listLeaderAndFollowers().filter((id) => {
      const state = run.states[id]!;
      return state.commit! < commit || state.applied.length < run.clients.chosen.length;
    });
  };
  if (run.options.hello.limits?.includes("own-quorums") || listLaggards().length === 0) return true;

  return reachGoal(cluster, {
    name: "catch up",
    isReached: () => listLaggards().length === 0,
    describeLack: () =>
      `what the leader has committed does not reach ${formatMemberIds(listLaggards())}`,
  });
}

export function limitRounds(
  cluster: FaultFreeCluster,
  { elections }: RecoveryCost,
  when: string,
): void {
  const { maxRounds = Infinity } = cluster.run.options;
  if (elections > maxRounds)
    cluster.run.fail(
      "ElectionRounds",
      `${when}, the recovery took ${formatCountWithNoun(elections, "election")}, and the limit is ${maxRounds}`,
    );
}

export async function writeToAll(cluster: FaultFreeCluster): Promise<boolean> {
  const { run } = cluster;
  const first = run.nextRequest;
  const hasWrite = (id: number): boolean => run.states[id]!.applied.some((each) => each >= first);

  const isCommitted = await reachGoal(cluster, {
    name: "write",
    asksForWrite: true,
    isReached: () => hasWrite(cluster.leader),
    ask: () => cluster.write(),
    describeLack: () => "no new write is applied",
  });
  if (!isCommitted) return false;

  const listLaggards = (): number[] =>
    cluster.listLeaderAndFollowers().filter((id) => !hasWrite(id));
  cluster.isMembershipSettled = true;
  const isApplied = await reachGoal(cluster, {
    name: "catch up",
    isReached: () => listLaggards().length === 0,
    describeLack: () => `a new write is not applied by ${formatMemberIds(listLaggards())}`,
  });
  return isApplied && agreeOnVoters(cluster);
}

/** This finds what SameLogSameVoters does, although later, if the adapter reports no `votersIndex`. */
async function agreeOnVoters(cluster: FaultFreeCluster): Promise<boolean> {
  const { states } = cluster.run;
  const listDissenters = (): number[] =>
    cluster.listLeaderAndFollowers().filter((id) => dissents(states[id]!, states[cluster.leader]!));

  return reachGoal(cluster, {
    name: "voters",
    isReached: () => listDissenters().length === 0,
    describeLack: () =>
      `the leader's voters and learners are not adopted by ${formatMemberIds(listDissenters())}`,
  });
}

/** A library may keep its learners out of the log, so that only the leader knows them. */
function dissents(follower: MemberState, { voters, learners = [] }: MemberState): boolean {
  if (follower.voters === undefined || voters === undefined) return false;
  return !isSameSet(follower.voters, voters) || !isSubset(learners, follower.learners ?? []);
}

/**
 * A deposed leader may answer a client only once the index of its write is taken by another. So there are new
 * writes for as long as an old request waits. A member that is no longer part of the cluster learns nothing.
 */
export async function awaitClientResults(cluster: FaultFreeCluster): Promise<boolean> {
  const { run } = cluster;
  const { waiting } = run.clients;
  const promised = [...waiting].filter(({ op }) => run.options.hello.answers?.includes(op));
  const findUnanswered = (): ClientRequest | undefined => {
    const members = cluster.listLeaderAndFollowers();
    return promised.find((request) => waiting.has(request) && members.includes(request.member));
  };

  let burst = promised.length;
  return reachGoal(cluster, {
    name: "answer",
    property: "ClientsGetAnswers",
    asksForWrite: true,
    isReached: () => findUnanswered() === undefined,
    ask: async () => {
      for (let i = 0; i < burst; i += 1) await cluster.write();
      burst = 1;
    },
    describeLack: () => {
      const { op, id, member } = findUnanswered() ?? promised[0]!;
      return `member ${member} does not answer the client of ${op === "read" ? "read" : "write"} ${id}`;
    },
  });
}
