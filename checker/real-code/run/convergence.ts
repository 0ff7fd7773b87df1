/**
 * Defines what every liveness check requires: the cluster elects a leader, the followers catch up, all
 * apply a new write, and no client is left waiting.
 *
 * The order matters, because a new write repairs a lot. For example, a leader that never resends a lost
 * append still brings its follower up to date with the next write, although an idle cluster would stay
 * stuck. So we first require everything that must happen without a write.
 *
 * Like `reachGoal`, these functions return false or null if the check must stop without a violation.
 */

import { isSubset } from "es-toolkit";

import { formatCountWithNoun } from "#traces/util/format.ts";
import type { ClientRequest } from "./client-checks.ts";
import type { FaultFreeCluster } from "./fault-free-cluster.ts";
import { labelMember, labelMembers, labelValue } from "./labels.ts";
import type { RecoveryCost } from "./liveness-record.ts";
import { hasOpenEntry, reportedTermAt, type MemberState } from "./member-state.ts";
import { countRounds } from "./rounds.ts";
import { isSameSet } from "./voter-checks.ts";
import { reachGoal } from "./wait-for-goal.ts";

/**
 * Waits for a leader whose write all running members apply, and returns what that took.
 *
 * @param firstObservation - The position in `run.observations` from which to count elections.
 */
export async function awaitStableLeader(
  cluster: FaultFreeCluster,
  firstObservation = cluster.run.observations.length,
): Promise<RecoveryCost | null> {
  const startTick = cluster.now;
  await cluster.tick();
  const hasConverged =
    (await commitWithoutWrite(cluster)) &&
    (await catchUpWithoutWrite(cluster)) &&
    (await finishReadsWithoutWrite(cluster)) &&
    (await writeToAll(cluster));
  if (!hasConverged) return null;

  return {
    elections: countRounds(cluster.run.observations.slice(firstObservation)),
    ticks: Math.max(0, cluster.leaderSince - startTick),
  };
}

/** Checks ElectionRounds. `when` begins the message, as in "after the faults stopped". */
export function checkElectionCount(
  { run }: FaultFreeCluster,
  { elections }: RecoveryCost,
  when: string,
): void {
  const { maxRounds = Infinity } = run.options;
  if (elections > maxRounds)
    run.fail(
      "ElectionRounds",
      `${when}, the cluster needed ${formatCountWithNoun(elections, "election")} to recover, and the limit is ${maxRounds}`,
    );
}

async function commitWithoutWrite(cluster: FaultFreeCluster): Promise<boolean> {
  const isReached = (): boolean => !hasOpenEntry(cluster.run.states[cluster.leader]!);
  if (isReached()) return true;

  return reachGoal(cluster, {
    name: "commit",
    isReached,
    describeFailure: () => "the leader did not commit its last entry",
  });
}

async function catchUpWithoutWrite(cluster: FaultFreeCluster): Promise<boolean> {
  const { run } = cluster;
  const listLagging = (): number[] => {
    const { log, commit = 0, term } = run.states[cluster.leader]!;
    // A leader need not find out how far its followers are until it has committed an entry in its term.
    if (log === undefined || reportedTermAt(log, commit) !== term) return [];
    return cluster.listLeaderAndFollowers().filter((id) => {
      const state = run.states[id]!;
      return state.commit! < commit || state.applied.length < run.clients.chosen.length;
    });
  };
  if (run.options.hello.limits?.includes("own-quorums") || listLagging().length === 0) return true;

  return reachGoal(cluster, {
    name: "catch up",
    isReached: () => listLagging().length === 0,
    describeFailure: () =>
      `${labelMembers(listLagging())} did not catch up with the leader's commit index`,
  });
}

/** A read that waits for a log index which only a later write will fill would hang in an idle cluster. */
async function finishReadsWithoutWrite(cluster: FaultFreeCluster): Promise<boolean> {
  const reads = listOwedResults(cluster).filter(({ op }) => op === "read");
  if (reads.length === 0) return true;

  return reachGoal(cluster, {
    name: "answer",
    property: "ClientsGetAnswers",
    forbidsExtraWrites: true,
    isReached: () => findWaiting(cluster, reads) === undefined,
    describeFailure: () => describeWaiting(findWaiting(cluster, reads) ?? reads[0]!),
  });
}

/** Requires that the leader commits a new write, that all its followers apply it, and that they share its configuration. */
export async function writeToAll(cluster: FaultFreeCluster): Promise<boolean> {
  const { run } = cluster;
  const firstValue = run.nextRequest;
  const hasNewWrite = (id: number): boolean =>
    run.states[id]!.applied.some((value) => value >= firstValue);

  const isCommitted = await reachGoal(cluster, {
    name: "write",
    submitsWrites: true,
    isReached: () => hasNewWrite(cluster.leader),
    submit: () => cluster.write(),
    describeFailure: () => "no new write was applied",
  });
  if (!isCommitted) return false;

  cluster.isMembershipSettled = true;
  const listLagging = (): number[] =>
    cluster.listLeaderAndFollowers().filter((id) => !hasNewWrite(id));
  const isApplied = await reachGoal(cluster, {
    name: "catch up",
    isReached: () => listLagging().length === 0,
    describeFailure: () => `${labelMembers(listLagging())} did not apply a new write`,
  });
  return isApplied && agreeOnConfiguration(cluster);
}

/** Finds the same bugs as SameLogSameVoters, though later, if the adapter does not report `votersIndex`. */
async function agreeOnConfiguration(cluster: FaultFreeCluster): Promise<boolean> {
  const { states } = cluster.run;
  const listDisagreeing = (): number[] =>
    cluster.listLeaderAndFollowers().filter((id) => !agrees(states[id]!, states[cluster.leader]!));

  return reachGoal(cluster, {
    name: "voters",
    isReached: () => listDisagreeing().length === 0,
    describeFailure: () =>
      `${labelMembers(listDisagreeing())} did not adopt the leader's voters and learners`,
  });
}

/** A library may keep its learners out of the log, so a follower may know fewer of them than the leader. */
function agrees(follower: MemberState, leader: MemberState): boolean {
  if (follower.voters === undefined || leader.voters === undefined) return true;
  return (
    isSameSet(follower.voters, leader.voters) &&
    isSubset(leader.learners ?? [], follower.learners ?? [])
  );
}

/**
 * Requires a result for each request that still waits. Unlike a read, a write may need help from further
 * writes: a former leader can tell that its entry was lost only once another entry is committed at that index.
 */
export async function awaitClientResults(cluster: FaultFreeCluster): Promise<boolean> {
  const requests = listOwedResults(cluster);

  // Each waiting write occupies one index, so the first attempt submits enough writes to fill them all.
  let writeCount = requests.length;
  return reachGoal(cluster, {
    name: "answer",
    property: "ClientsGetAnswers",
    submitsWrites: true,
    isReached: () => findWaiting(cluster, requests) === undefined,
    submit: async () => {
      for (let i = 0; i < writeCount; i += 1) await cluster.write();
      writeCount = 1;
    },
    describeFailure: () => describeWaiting(findWaiting(cluster, requests) ?? requests[0]!),
  });
}

/** Lists the waiting requests for which the adapter has promised a result, by listing their kind in `answers`. */
const listOwedResults = ({ run }: FaultFreeCluster): ClientRequest[] =>
  [...run.clients.waiting].filter(({ op }) => run.options.hello.answers?.includes(op));

/** Ignores the requests at members outside the configuration, since those never hear from the leader again. */
function findWaiting(
  cluster: FaultFreeCluster,
  requests: readonly ClientRequest[],
): ClientRequest | undefined {
  const members = cluster.listLeaderAndFollowers();
  const { waiting } = cluster.run.clients;
  return requests.find((request) => waiting.has(request) && members.includes(request.member));
}

function describeWaiting({ op, id, member }: ClientRequest): string {
  const request = op === "read" ? "a read" : `the write of ${labelValue(id)}`;
  return `${labelMember(member)} returned no result for ${request}`;
}
