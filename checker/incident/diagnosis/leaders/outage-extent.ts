/**
 * Finds how far an outage reached: which members it affected, and how early it may have begun.
 *
 *     10:00:00  b: raft.node: b lost leader a at term 2
 *     10:05:00  b: raft.node: b elected leader c at term 3
 *
 * From b's log alone, this is an outage of b. The others may have elected c at once, while b was cut
 * off. We call it an outage of the whole cluster only if the logs rule out such an unseen leader.
 */

import { uniq } from "es-toolkit";

import { leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import {
  beginsInOwnLog,
  hasLeaderExited,
  type LeaderOutage,
  type LeaderTenure,
} from "#checker/incident/diagnosis/leadership.ts";
import { listMembers, type LogEvidence } from "#checker/incident/diagnosis/lifecycle.ts";
import {
  causalOrderTimeIncrementMs,
  type HistoryEvent,
} from "#traces/logs/history/causal-order.ts";
import { containsTime } from "#traces/logs/history/intervals.ts";
import { findOnlyLeader } from "#traces/logs/history/member-summary.ts";
import { processOf } from "#traces/logs/history/settings.ts";
import { toComparableVersion } from "#traces/logs/history/versions.ts";
import { listRestartsWithoutLeader, type Loss } from "./tenure-evidence.ts";

/** The time of an outage, and the leaders' tenures before and after it. */
export type OutagePeriod = Pick<
  LeaderOutage,
  "startMs" | "endMs" | "previous" | "next" | "isBootstrap"
>;

export function addExtent(period: OutagePeriod, logs: LogEvidence): LeaderOutage {
  return {
    ...period,
    earliestStartMs: findEarliestStartMs(period, logs),
    observers: uniq(listMembers(listCertainLosses(logs), period.startMs, period.endMs)),
    isClusterWide:
      wouldShowOtherLeader(period, logs) ||
      endsJustAfterExit(period, logs) ||
      lacksQuorum(period, logs),
  };
}

/**
 * Lists the periods in which members had no leader. It leaves out those in which a member just stopped
 * logging campaigns, since that member must have found a leader that its log does not show.
 */
export const listCertainLosses = ({ leaderless }: LogEvidence): Loss[] =>
  leaderless.filter(({ endedSilently }) => !endedSilently);

/** No other member can have led if the logs show every election, or if the leader kept its term. */
function wouldShowOtherLeader(period: OutagePeriod, logs: LogEvidence): boolean {
  const { previous, next, endMs } = period;
  if (next === null || !beginsInOwnLog(next)) return false;
  // Logs without a line of Raft state no term, but may still show that one member led throughout.
  if (next.term === null && findOnlyLeader(logs.history) === null) return false;

  const hasKeptTerm = next.term === previous?.term;
  return hasKeptTerm ? logs.coverage.spans(next.leader, period) : logs.hasAllLogs(endMs);
}

/** Tests whether the logs end after the exit of the leader, before any follower has to time out. */
function endsJustAfterExit({ previous, next, startMs }: OutagePeriod, logs: LogEvidence): boolean {
  if (previous === null || next !== null || !logs.hasAllLogs(startMs)) return false;
  return logs.lastMs < startMs + logs.maxTimeoutMs && hasLeaderExited(previous, logs);
}

/** Tests whether so many members were down or leaderless that the others cannot have had a leader. */
function lacksQuorum({ startMs, endMs }: OutagePeriod, logs: LogEvidence): boolean {
  // Members that were leaderless at different times may have left a quorum throughout. So a member
  // counts as leaderless only if it was near the start.
  const onsetEndMs = Math.min(endMs, startMs + logs.staleLogMs);
  const leaderless = listMembers(listCertainLosses(logs), startMs, onsetEndMs);
  const down = listMembers(logs.downtimes, startMs, endMs);
  return leavesNoQuorum([...leaderless, ...down], logs, onsetEndMs);
}

/** Returns the earliest time at which the previous leader may have stopped serving clients. */
function findEarliestStartMs(period: OutagePeriod, logs: LogEvidence): number {
  const { previous, startMs } = period;
  if (previous === null) return -Infinity;

  const downtime = logs.downtimes.find(
    ({ member, earliestStartMs, endMs }) =>
      member === previous.leader && earliestStartMs <= startMs && startMs <= endMs,
  );
  if (downtime === undefined) return findEarliestUnseenFailureMs(previous, logs);
  if (downtime.exit === "stopped")
    return rejectsClientsInShutdown(downtime.exitLine!) ? downtime.startMs : startMs;

  // Unless a follower timed out, the leader may have exited right after writing its last line.
  const wasNoticed = logs.leaderless.some(
    (loss) =>
      !loss.isStart && loss.lostLeader === previous.leader && containsTime(period, loss.startMs),
  );
  return wasNoticed ? startMs : downtime.earliestStartMs;
}

/** From etcd 3.3 on, a leader rejects client requests during its shutdown, although it still leads. */
function rejectsClientsInShutdown(exitLine: HistoryEvent): boolean {
  const version = toComparableVersion(processOf(exitLine).version);
  return version !== null && version >= toComparableVersion("3.3")!;
}

/**
 * If all followers went down, as in a power cut, nobody saw the leader fail. Returns the exit of the
 * first follower in that case, and otherwise the end of the tenure.
 */
function findEarliestUnseenFailureMs(tenure: LeaderTenure, logs: LogEvidence): number {
  const { leader, startMs, endMs } = tenure;
  const lastLineMs = logs.summaries.get(leader)?.lastMs ?? -Infinity;
  const hasLoggedUntilEnd = lastLineMs > endMs - causalOrderTimeIncrementMs;
  if (hasLoggedUntilEnd) return endMs;

  const exitTimes = listRestartsWithoutLeader(tenure, logs).map((restart) => {
    const downtime = logs.downtimes.findLast(
      (down) => down.member === restart.member && down.startMs <= restart.startMs,
    );
    return downtime?.earliestStartMs ?? -Infinity;
  });
  return Math.max(startMs, Math.min(endMs, ...exitTimes));
}
