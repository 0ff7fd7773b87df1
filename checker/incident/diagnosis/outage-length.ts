/**
 * Measures an outage, and decides whether it may have been longer than the logs show.
 *
 * Take an excerpt in which b wins an election 2 s after c deposed a, and which ends there. If c goes
 * on to depose b as well, the outage is far from over. So its length is "at least 2 s". It has an upper
 * bound only if the logs show both that it began and that it ended.
 */

import type { LoggedOutage, OutageCause } from "#traces/logs/findings.ts";
import { isIntervalOngoing, type TimeInterval } from "#traces/logs/history/intervals.ts";
import type { LogAnalysis } from "./analysis.ts";
import { hasLeaderExited, type LeaderOutage, type LeaderTenure } from "./leadership.ts";
import { findLogEndMs } from "./log-extent.ts";
import {
  listBlindSpots,
  listKnownVoters,
  showsAllVoters,
  showsFateOfLeader,
  showsLeaderAt,
} from "./visibility.ts";

export type OutageLength = Pick<LoggedOutage, "durationMs" | "maxDurationMs" | "ongoing">;

type CauseKind = OutageCause["kind"];

export function measureOutage(
  outage: LeaderOutage,
  cause: CauseKind,
  logs: LogAnalysis,
): OutageLength {
  const endMs = findProvedEndMs(outage, logs);
  const ongoing = isIntervalOngoing(outage);
  const isBounded =
    !ongoing && outage.earliestStartMs > -Infinity && showsWholeOutage(outage, cause, logs);
  return {
    durationMs: Math.round(endMs - outage.startMs),
    maxDurationMs: isBounded ? Math.round(endMs - outage.earliestStartMs) : null,
    ongoing,
  };
}

/** Returns the last time at which the logs show that an outage lasted. */
export function findProvedEndMs(outage: LeaderOutage, logs: LogAnalysis): number {
  let endMs = Math.min(outage.endMs, logs.lastMs);
  if (isIntervalOngoing(outage) && logs.leader.state === "unknown") {
    // An election may be missing from the logs, so count only as far as a member had no leader.
    const lastLeaderlessMs = logs.leaderless.reduce((latestMs, loss) => {
      const logEndMs = logs.summaries.get(loss.member)!.lastMs;
      return Math.max(latestMs, Math.min(loss.endMs, logEndMs));
    }, outage.startMs);
    endMs = Math.min(endMs, lastLeaderlessMs);
  }
  return Math.max(outage.startMs, endMs);
}

function showsWholeOutage(outage: LeaderOutage, cause: CauseKind, logs: LogAnalysis): boolean {
  const { coverage, maxTimeoutMs } = logs;
  const nearby = { startMs: outage.startMs - maxTimeoutMs, endMs: outage.endMs + maxTimeoutMs };
  if (listBlindSpots(nearby, logs).length > 0) return false;
  if (outage.observers.some(coverage.isFiltered) && !beginsWithOwnExit(outage, logs)) return false;
  // A step-down is dated back by the election timeout, which may be five times the guess.
  if (cause === "leaderLostQuorum" && areTimersGuessed(outage, logs)) return false;
  return showsStart(outage, cause, logs) && showsEnd(outage, cause, logs);
}

/** Tests whether neither the logs nor the options state the timers of a period. */
export const areTimersGuessed = (period: TimeInterval, logs: LogAnalysis): boolean =>
  logs.getTimers(period).alternatives !== undefined;

/** Tests whether the outage is one member's, and began when that member went down. */
function beginsWithOwnExit(outage: LeaderOutage, { downtimes }: LogAnalysis): boolean {
  if (outage.isClusterWide) return false;
  return downtimes.some(
    ({ member, startMs }) => outage.observers.includes(member) && startMs === outage.startMs,
  );
}

/** These causes can strike one leader after another within one outage. */
const recurringCauses: readonly CauseKind[] = ["higherTerm", "leaderStalled", "leaderSilent"];

/** Tests whether the logs rule out that an outage began before its `earliestStartMs`. */
function showsStart(outage: LeaderOutage, cause: CauseKind, logs: LogAnalysis): boolean {
  const { previous, startMs, earliestStartMs } = outage;
  if (previous === null) return false;
  if (beginsWithOwnExit(outage, logs)) return true;
  // With these causes, no line marks the fault itself.
  if (cause === "unknown" || cause === "peersUnreachable") return false;
  // The leader may have failed before its followers exited, unless `earliestStartMs` allows for that.
  if (cause === "quorumDown" && earliestStartMs === startMs)
    return showsFateOfLeader(previous, startMs, logs);

  // The previous leader may have been just an interruption of an older outage.
  if (!recurringCauses.includes(cause) || isSeenStable(previous, logs)) return true;
  return previous.startMs > -Infinity && showsAllVoters(previous, logs);
}

/** Tests whether the logs rule out that the same outage went on after the next leader was elected. */
function showsEnd(outage: LeaderOutage, cause: CauseKind, logs: LogAnalysis): boolean {
  const { previous, startMs, endMs } = outage;
  if (outage.next === null) return outage.isEndUnseen !== true;

  // The outage of one member knows only when the next tenure began, so look up the whole tenure.
  const { leader, term } = outage.next;
  const next =
    logs.tenures.findLast((own) => own.leader === leader && own.term === term) ?? outage.next;
  if (cause === "transfer" || term === previous?.term || isSeenStable(next, logs)) return true;
  if (!isIntervalOngoing(next))
    return showsAllVoters({ startMs, endMs: next.endMs }, logs) || hasLeaderExited(next, logs);

  // The logs end with the election. Only a member that does not follow the winner can depose it.
  if (!recurringCauses.includes(cause)) return true;
  return listKnownVoters(endMs, logs).every(
    (id) => id === previous?.leader || logs.summaries.get(id)?.sightings.at(-1)?.term === term,
  );
}

/** Tests whether the logs show that a leader served for long enough to separate two outages. */
function isSeenStable({ leader, startMs, endMs }: LeaderTenure, logs: LogAnalysis): boolean {
  const logEnds = [...logs.summaries.keys()].map((id) => findLogEndMs(id, logs));
  // The logs begin at time 0.
  const seenFromMs = Math.max(0, startMs);
  const seenUntilMs = Math.min(endMs, Math.max(logs.lastMs, ...logEnds));
  // Followers notice the end of a tenure up to two timeouts late.
  const errorMs = showsLeaderAt(leader, seenUntilMs, logs) ? 0 : logs.maxTimeoutMs;
  return seenUntilMs - seenFromMs >= logs.maxTimeoutMs + errorMs;
}
