/**
 * Asks whether the logs would show something if it had happened.
 *
 * That the leader logged no step-down means nothing if its log was rotated an hour earlier. So a
 * conclusion from the absence of a line first asks one of these questions. A *blind spot* is a period in
 * which a member's log visibly lacks lines, as when its term jumps without a reason.
 */

import {
  compareByStartTime,
  intervalsOverlap,
  type TimeInterval,
} from "#traces/logs/history/intervals.ts";
import { hasLeaderExited, type LeaderTenure } from "./leadership.ts";
import type { LogEvidence } from "./lifecycle.ts";

/** Lists the blind spots of all logs that touch a period. Whatever cut one log may have cut the others. */
export const listBlindSpots = (period: TimeInterval, { summaries }: LogEvidence): TimeInterval[] =>
  [...summaries.values()]
    .flatMap(({ blindSpots }) =>
      blindSpots.filter((blindSpot) => intervalsOverlap(blindSpot, period)),
    )
    .sort(compareByStartTime);

/** Lists the voters at a time or, if no line does, every member that the logs mention. */
export const listKnownVoters = (timeMs: number, logs: LogEvidence): readonly string[] =>
  logs.listVoters(timeMs) ?? logs.memberIds;

/** Tests whether a member's log has all lines that Raft wrote at a time. */
export const showsMemberAt = (member: string, timeMs: number, logs: LogEvidence): boolean =>
  logs.coverage.shows(member, { startMs: timeMs, endMs: timeMs });

/** Tests whether the log of every voter has all lines that Raft wrote in a period. */
export const showsAllVoters = (period: TimeInterval, logs: LogEvidence): boolean =>
  listKnownVoters(period.startMs, logs).every((id) => logs.coverage.shows(id, period));

/** Tests whether a leader's own log shows it in office, and would show a step-down at a time. */
export function showsLeaderAt(leader: string, timeMs: number, logs: LogEvidence): boolean {
  if (!showsMemberAt(leader, timeMs, logs)) return false;
  const ownSightings = logs.summaries
    .get(leader)!
    .sightings.filter((sighting) => sighting.leader === leader);
  return ownSightings.some(({ kind, event }) => kind === "initial" || event.timeMs <= timeMs);
}

/** Tests whether a leader's own log, or a closed connection, shows what became of it at `endMs`. */
export const showsFateOfLeader = (
  tenure: LeaderTenure,
  endMs: number,
  logs: LogEvidence,
): boolean =>
  showsLeaderAt(tenure.leader, endMs, logs) || hasLeaderExited({ ...tenure, endMs }, logs);
