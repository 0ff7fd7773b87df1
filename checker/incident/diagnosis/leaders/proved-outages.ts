/**
 * Shrinks each outage to the part that the logs prove. Outages are first derived as if the logs were
 * whole, and so may include time for which lines are missing:
 *
 *     10:00:01  b is starting a new election at term 2
 *               (a blind spot: b's next line shows term 7, and no line shows how it got there)
 *     10:05:00  b is starting a new election at term 7
 *
 * The cluster may have had a leader for most of those five minutes. So these are two short outages,
 * and not one long one. Below, a *loss* is a period in which one member logged that it had no leader.
 */

import { difference, intersection } from "es-toolkit";

import { leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import type { LeaderOutage } from "#checker/incident/diagnosis/leadership.ts";
import {
  findStall,
  listMembers,
  type LogEvidence,
  type MemberInterval,
} from "#checker/incident/diagnosis/lifecycle.ts";
import {
  listBlindSpots,
  listKnownVoters,
  showsFateOfLeader,
} from "#checker/incident/diagnosis/visibility.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import {
  intervalsOverlap,
  isIntervalOngoing,
  type TimeInterval,
} from "#traces/logs/history/intervals.ts";
import type { MemberLeaderlessInterval } from "#traces/logs/history/member-summary.ts";

/** Cuts out of an outage each time in which a leader could have served without a line that shows it. */
export function splitAtBlindSpots(outage: LeaderOutage, logs: LogEvidence): LeaderOutage[] {
  const blindSpots = listBlindSpots(outage, logs);
  if (blindSpots.length === 0) return [outage];
  const losses = logs.leaderless.filter((loss) => intervalsOverlap(loss, outage));
  const isProved = (timeMs: number) => provesOutageAt(timeMs, outage, losses, logs);

  const parts: LeaderOutage[] = [];
  let rest = outage;
  for (const blindSpot of blindSpots) {
    const unseenMs = Math.max(blindSpot.startMs, rest.startMs);
    if (unseenMs > blindSpot.endMs || isProved(unseenMs)) continue;

    // The outage is proved again from the first loss that leaves too few members with a leader.
    const resumption = losses.find(({ startMs }) => startMs > unseenMs && isProved(startMs));
    // No leader can have become stable in a shorter time.
    if ((resumption?.startMs ?? rest.endMs) - unseenMs < logs.maxTimeoutMs) continue;

    parts.push(cutOffAt(unseenMs, rest, losses));
    // The missing lines hide how the next part began, and which leader it followed.
    rest = { ...rest, earliestStartMs: -Infinity, previous: null, isBootstrap: false };
    if (resumption === undefined) return [...parts, ...findLoneRemainder(unseenMs, rest, losses)];
    rest = { ...rest, startMs: resumption.startMs };
  }
  return [...parts, rest];
}

/**
 * Tests whether the logs show that an outage was under way at a time. For the whole cluster, the
 * available voters must be fewer than a quorum. Otherwise, one member without a leader is enough.
 */
function provesOutageAt(
  timeMs: number,
  { isClusterWide }: LeaderOutage,
  losses: readonly MemberLeaderlessInterval[],
  logs: LogEvidence,
): boolean {
  const leaderless = listMembers(losses, timeMs);
  if (!isClusterWide) return leaderless.length > 0;
  const voters = listKnownVoters(timeMs, logs);
  const available = difference(voters, [...leaderless, ...listMembers(logs.downtimes, timeMs)]);
  return available.length < quorumSize(voters.length);
}

/** Returns the part of an outage before the time from which lines are missing. */
function cutOffAt(
  endMs: number,
  outage: LeaderOutage,
  losses: readonly MemberLeaderlessInterval[],
): LeaderOutage {
  const part = { ...outage, endMs, next: null, isEndUnseen: true };
  if (outage.isClusterWide) return part;
  const observers = intersection(outage.observers, listMembers(losses, outage.startMs, endMs));
  return { ...part, observers };
}

/** A member that campaigns to the end of the logs has an outage of its own, whatever the others do. */
function findLoneRemainder(
  sinceMs: number,
  outage: LeaderOutage,
  losses: readonly MemberLeaderlessInterval[],
): LeaderOutage[] {
  const loss = losses.find(isIntervalOngoing);
  if (loss === undefined || !isIntervalOngoing(outage)) return [];
  const startMs = Math.max(sinceMs, loss.startMs);
  return [{ ...outage, startMs, isClusterWide: false, observers: [loss.member] }];
}

/**
 * A follower that misses its leader may merely be cut off. Unless the logs show what became of the
 * leader, the cluster's outage is certain only once too many members are without one. If that is much
 * later, the outage either begins then, or counts only as that of its first observers.
 */
export function confineToProvedStart(outage: LeaderOutage, logs: LogEvidence): LeaderOutage {
  const { previous, startMs, endMs } = outage;
  if (!outage.isClusterWide || outage.isBootstrap) return outage;
  if (previous !== null) {
    const hasStalled = findStall(previous.leader, startMs, logs) !== undefined;
    if (hasStalled || showsFateOfLeader(previous, startMs, logs)) return outage;
  }

  const provedMs = findFirstProofMs(outage, logs);
  // Followers notice the same failure up to two election timeouts apart.
  const onsetEndMs = startMs + logs.maxTimeoutMs;
  if ((provedMs ?? endMs) <= onsetEndMs) return outage;
  if (provedMs !== undefined && canBeginAt(provedMs, outage, logs))
    return { ...outage, startMs: provedMs, earliestStartMs: -Infinity };

  const early = listMembers(listAbsences(outage, logs), startMs, onsetEndMs);
  return { ...outage, isClusterWide: false, observers: intersection(outage.observers, early) };
}

const listAbsences = (period: TimeInterval, logs: LogEvidence): MemberInterval[] =>
  [...logs.leaderless, ...logs.downtimes].filter((absence) => intervalsOverlap(absence, period));

/** Returns when the leader, or too many members for a quorum, were first down or leaderless. */
function findFirstProofMs(outage: LeaderOutage, logs: LogEvidence): number | undefined {
  const absences = listAbsences(outage, logs);
  // A leader serves on while it shuts down, and only the server's lines show for how long.
  const dated = logs.coverage.lacksServerLines
    ? logs.leaderless.filter((loss) => intervalsOverlap(loss, outage))
    : absences;
  const times = dated.map(({ startMs }) => Math.max(startMs, outage.startMs)).sort((a, b) => a - b);
  return times.find((timeMs) => {
    const absent = listMembers(absences, timeMs);
    const isLeaderAbsent = outage.previous !== null && absent.includes(outage.previous.leader);
    return isLeaderAbsent || leavesNoQuorum(absent, logs, timeMs);
  });
}

/** Tests whether it makes sense to report an outage as beginning at a later time. */
function canBeginAt(timeMs: number, { previous, endMs }: LeaderOutage, logs: LogEvidence): boolean {
  // A log that only begins at that time shows no leader before it, and must not shorten the outage.
  const isStartOfLog = [...logs.summaries.values()].some(
    ({ sightings, leaderless }) =>
      sightings[0]?.kind !== "initial" && leaderless[0]?.startMs === timeMs,
  );
  // More must be left of the outage than the election that ends it.
  const minLengthMs = previous === null ? logs.failoverMs : logs.roundTripMs;
  return !isStartOfLog && timeMs <= endMs - minLengthMs;
}
