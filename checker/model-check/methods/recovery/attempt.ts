/**
 * Runs a cluster without faults from a given state, and tests whether it recovers.
 *
 * To recover, the cluster must reach a list of *goals* in order (core/properties/recovery.ts): elect a
 * leader, catch up, commit a write, and so on. For example, a module forgets to resume a paused
 * follower. The attempt elects a leader, ticks for 16 election timeouts, and returns the goal "catchUp"
 * as missed.
 *
 * A correct cluster can also miss a goal, if its random timeouts keep splitting the vote. So a failed
 * attempt proves nothing, and trap-search.ts has to examine the state.
 */

import {
  listLeadersWithQuorum,
  listMembersLinkedToLeader,
} from "#checker/core/properties/leaders.ts";
import {
  isExemptFromRecovery,
  isRemovedLeader,
  mustRecover,
} from "#checker/core/properties/must-recover.ts";
import {
  followerReadGoal,
  isGoalRequired,
  listTransferTargets,
  recoveryGoals,
  transferGoal,
  type RecoveryGoal,
} from "#checker/core/properties/recovery.ts";
import { maxDraws } from "#model/cluster/keys/step-cache.ts";
import type { Member } from "#model/cluster/member.ts";
import { noNode } from "#model/raft/ids.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { listMembers, RandomRun } from "./random-run.ts";

/** How long a cluster may take for all goals, in election timeouts. */
export const timeoutsPerAttempt = 16;

/** Leadership transfer gets a separate attempt, because a new leader would hide a bug of the old one. */
const usualGoals = recoveryGoals.filter((goal) => goal !== transferGoal);

/** The cluster before one tick, and the first goal that it had not reached then. */
interface Observation {
  readonly members: readonly Member[];
  readonly goal: RecoveryGoal;
}

/** The goal that was still unmet when an attempt ran out of time. */
interface MissedGoal {
  readonly goal: RecoveryGoal;
  /** Whether the attempt has asked for a membership change on the way. */
  readonly hasRequestedChange: boolean;
}

/**
 * Continues a run until it has reached all goals, or its time is up.
 *
 * @returns The goal that the cluster should have reached but did not, or null if there is none. If a
 *   goal is returned, `run` is left in the state that should be searched for a recovery path.
 */
export function attemptRecovery(run: RandomRun, goals = usualGoals): RecoveryGoal | null {
  const { quorum } = run.runner;
  const start = { execution: run.execution, down: run.down };

  const miss = pursueInBothOrders(run, selectApplicableGoals(run, goals));
  if (miss === null) return null;
  const members = run.listMembers();
  if (isGoalRequired(miss.goal, members, quorum)) return miss.goal;

  // The final state does not have to reach the goal, typically because no majority is running. We
  // accept that if this attempt may have caused it, by a membership change or by stopping a member.
  // Otherwise, we accept it only in the states from which etcd itself cannot recover.
  const hasIntervened = miss.hasRequestedChange || run.down.length > start.down.length;
  const isExempt = hasIntervened
    ? !mustRecover(members, quorum)
    : isExemptFromRecovery(members, quorum);
  const hadToRecover = mustRecover(listMembers(start.execution, start.down), quorum);
  if (isExempt || !hadToRecover) return null;

  // The cluster has spoiled its own recovery, for example by promoting a learner that is down. So the
  // state to search is the one in which the attempt began.
  run.execution = start.execution;
  run.down = start.down;
  return miss.goal;
}

/** Drops the goals that do not apply to this cluster. */
function selectApplicableGoals(run: RandomRun, goals: readonly RecoveryGoal[]): RecoveryGoal[] {
  const members = run.listMembers();
  // An execution has reads only if its scenario has a budget for them.
  const hasReads = run.execution.clients !== undefined;
  return goals
    .filter(({ request }) => request !== "read" || hasReads)
    .filter((goal) => goal.isApplicable?.(members) !== false);
}

/**
 * Pursues the goals in order, and then tries the reads again from the state before the first write.
 *
 * Each kind of request can hide a bug in the other. A write can unblock a read, such as one that waits
 * because the log is compacted up to its end. A read sends heartbeats, which can unblock a write. So we
 * test each of them without the other before it.
 */
function pursueInBothOrders(run: RandomRun, goals: readonly RecoveryGoal[]): MissedGoal | null {
  let beforeWrite: RandomRun | undefined;
  const miss = pursueGoals(run, goals, () => {
    beforeWrite ??= new RandomRun(run.runner, run.random, run.execution, run.down);
  });
  const asksForReads = goals.some(({ request }) => request === "read");
  if (miss !== null || run.execution.violated !== null || !asksForReads || !beforeWrite)
    return miss;

  const withoutWrites = goals.filter(({ request }) => request === undefined || request === "read");
  const earlyMiss = pursueGoals(beforeWrite, withoutWrites);
  if (earlyMiss !== null || beforeWrite.execution.violated !== null) {
    run.execution = beforeWrite.execution;
    run.down = beforeWrite.down;
  }
  return earlyMiss;
}

/**
 * Works on the first unmet goal, tick by tick. An earlier goal can become unmet again, as when the
 * leader steps down.
 *
 * @param onWrite - Called before each write.
 * @returns Null if all goals are reached, an invariant is violated, or the leader refuses every
 *   transfer.
 */
function pursueGoals(
  run: RandomRun,
  goals: readonly RecoveryGoal[],
  onWrite?: () => void,
): MissedGoal | null {
  const { rules, quorum } = run.runner;
  const allowedTicks = timeoutsPerAttempt * rules.electionTick;
  const openGoals = new Set(goals);
  const past: Observation[] = [];
  let deadline = allowedTicks;
  run.forgetWrites();

  for (;;) {
    run.resumeApplying();
    stopRemovedLeaders(run);
    const members = run.listMembers();
    const goal = [...openGoals].find(({ isMet }) => !isMet?.(members, quorum, run.write));
    if (goal === undefined || run.execution.violated !== null) return null;
    // A variant need not serve reads at followers. We ask only before our first read, because a
    // follower that still holds one may ignore the next, which would look like a refusal.
    const isFirstRead = goal === followerReadGoal && !past.some((each) => each.goal === goal);
    if (isFirstRead && followersRefuseReads(run, members)) {
      openGoals.delete(goal);
      continue;
    }
    const now = { members, goal };

    if (past.length === deadline) {
      const secondHalf = past.slice(-allowedTicks / 2);
      if (!keepsPaceWithLeader(now, secondHalf, quorum))
        return { goal, hasRequestedChange: past.some((each) => each.goal.request === "change") };
      // The followers lag only because the log keeps growing, so the goal counts as reached. Finding
      // that out took all the time, so the later goals get a new deadline.
      openGoals.delete(goal);
      deadline += allowedTicks;
    }

    if (goal.request === "propose") onWrite?.();
    const outcome = requestAndTick(run, now);
    if (outcome === "refused") return null;
    if (outcome === "served") openGoals.delete(goal);
    past.push(now);
  }
}

/**
 * Tests whether each of the leader's followers would return an error for a read, or do nothing about it.
 * The reads are not submitted, because a server that still waits for an earlier one may not send another.
 */
function followersRefuseReads({ runner }: RandomRun, members: readonly Member[]): boolean {
  const { rules, quorum, step } = runner;
  const draws = Array<number>(maxDraws).fill(rules.electionTick);
  const followers = listMembersLinkedToLeader(members, quorum).filter(
    ({ node }) => node.role !== "leader",
  );

  return followers.every(({ node }) => {
    const result = step(node, { kind: "readIndex", context: `${node.id}.0`, draws }, rules);
    if (result.panic !== null || result.readStates?.length) return false;
    return result.error !== null || (result.sent.length === 0 && isJsonEqual(result.node, node));
  });
}

/** etcd's library relies on the server to stop a leader that has removed itself. */
function stopRemovedLeaders(run: RandomRun): void {
  const removed = run.listRunning().filter(isRemovedLeader);
  run.down = [...run.down, ...removed.map(({ id }) => id)];
}

/**
 * Tests whether a goal is unmet only because the leader's log keeps growing.
 *
 * If a leader appends entries of its own, its followers may never have its whole log. It is then enough that
 * they have what the leader had when a recent period began, provided that nothing else was wrong since.
 */
function keepsPaceWithLeader(
  now: Observation,
  period: readonly Observation[],
  quorum: QuorumRule | undefined,
): boolean {
  if (![...period, now].every(({ goal }) => goal.chasesLog)) return false;

  const withEarlierLeaderLog = now.members.map((member, i) => {
    const earlier = period[0]!.members[i]!.node;
    const isSameLeader = earlier.role === "leader" && earlier.term === member.node.term;
    return isSameLeader ? { ...member, node: { ...member.node, log: earlier.log } } : member;
  });
  return now.goal.isMet?.(withEarlierLeaderLog, quorum) === true;
}

/**
 * Makes the goal's request, if it has one, and lets one tick pass. The client thus retries on every
 * tick.
 */
function requestAndTick(
  run: RandomRun,
  { goal, members }: Observation,
): "served" | "waiting" | "refused" {
  const { request, askedRole = "leader", isServed } = goal;
  if (request === "propose" || request === "read") run.submit(request, askedRole);
  if (request === "change") run.requestChange(run.runner.rules.members);
  if (request === "transfer" && requestTransfer(run, members) === "refused") return "refused";

  run.tickAll();
  const hasServed = run.listMembers().some((after, i) => isServed?.(members[i]!, after));
  return hasServed ? "served" : "waiting";
}

/**
 * Asks the leader for a transfer to one follower after another, until the leader sends a message or changes
 * its state. A design may have no transfers, so a leader that ignores every request is not at fault.
 */
function requestTransfer(run: RandomRun, members: readonly Member[]): "accepted" | "refused" {
  const { quorum } = run.runner;
  const leader = listLeadersWithQuorum(members, quorum)[0]!.node;
  // Another request would abort the pending one.
  if (leader.leadTransferee !== noNode) return "accepted";

  for (const { node: target } of run.random.shuffle(listTransferTargets(members, quorum))) {
    run.apply({ kind: "transfer", member: leader.id, to: target.id, draw: run.drawTimeouts() });
    const hasSent = run.hasMessagesInFlight;
    run.deliverAll();
    if (hasSent || !isJsonEqual(leader, run.execution.nodes[leader.id - 1])) return "accepted";
  }
  return "refused";
}
