/**
 * Decides whether a leader that lasted only a moment fell to a new fault, or to the same fault as the
 * leader before it. The report has one outage for each fault.
 *
 *     10:00:00  a: received a MsgAppResp message with higher term from c
 *     10:00:02  b: became leader at term 3
 *     10:00:02  b: received a MsgAppResp message with higher term from c
 *     10:00:04  a: became leader at term 5
 *
 * Here one fault, the higher term of c, strikes twice, so a single outage lasts four seconds. Had b been
 * killed instead, that would be a new fault and a second outage. In doubt, we assume the same fault.
 */

import {
  beginsInOwnLog,
  hasLeaderExited,
  type LeaderTenure,
} from "#checker/incident/diagnosis/leadership.ts";
import { findStall, listMembers, type LogEvidence } from "#checker/incident/diagnosis/lifecycle.ts";
import { containsTime, sliceByTime } from "#traces/logs/history/intervals.ts";
import { filterElectionEventsByKind, isTransferEvent } from "#traces/logs/history/observations.ts";

/** @param previous - The tenure whose end began the outage, or null if the logs show none. */
export function endsByNewFault(
  brief: LeaderTenure,
  previous: LeaderTenure | null,
  logs: LogEvidence,
): boolean {
  const downtime = logs.downtimes.find(
    (down) => down.member === brief.leader && containsTime(down, brief.endMs),
  );
  if (downtime !== undefined) {
    const isCrashLoop = downtime.exit === "crashed" && brief.leader === previous?.leader;
    return !isCrashLoop;
  }
  if (!beginsInOwnLog(brief)) return followersShowNewFault(brief, previous, logs);
  return previous !== null && leaderShowsNewFault(brief, previous, logs);
}

/** Decides for a brief leader whose own log is missing. Closed connections still show an exit. */
function followersShowNewFault(
  brief: LeaderTenure,
  previous: LeaderTenure | null,
  logs: LogEvidence,
): boolean {
  if (hasLeaderExited(brief, logs)) return true;

  // A member that never accepted the brief leader may have deposed it, with a term from the same outage.
  const midTenureMs = (brief.startMs + brief.endMs) / 2;
  if (listMembers(logs.leaderless, midTenureMs).length > 0) return false;

  // If the first fault was an exit, it cannot have struck a second leader.
  return previous !== null && hasLeaderExited(previous, logs);
}

/** Decides for a brief leader that kept running, by the reason that its own log gives for the end. */
function leaderShowsNewFault(
  brief: LeaderTenure,
  previous: LeaderTenure,
  logs: LogEvidence,
): boolean {
  // Two tenures in one term are those of a single leader, before and after a stall.
  if (previous.term === brief.term) return false;
  if (mayLackReasonForEnd(brief, logs)) return false;

  const deposer = findDeposer(brief, logs);
  if (deposer !== undefined) {
    // Any outage leaves members with higher terms behind. Such a term is a new fault only if its member
    // was away before the outage, and if the outage did not itself begin with a higher term.
    return wasAwayAtEnd(deposer, previous, logs) && findDeposer(previous, logs) === undefined;
  }

  // One slow disk or host can stall one leader after another.
  const haveBothStalled = [previous, brief].every(
    ({ leader, endMs }) => findStall(leader, endMs, logs) !== undefined,
  );
  return !haveBothStalled;
}

/** Tests whether the line that says who deposed a leader, or that the leader stalled, may be missing. */
function mayLackReasonForEnd({ leader, endMs }: LeaderTenure, logs: LogEvidence): boolean {
  const after = sliceByTime(logs.electionEvents, endMs, endMs + logs.maxTimeoutMs);
  const hasOtherReason = after.some(
    (event) => event.kind === "lostQuorum" || isTransferEvent(event),
  );
  if (hasOtherReason) return false;

  const [stepDown] = filterElectionEventsByKind("deposed", after);
  const isDeposerUnknown = stepDown?.by === null;
  return isDeposerUnknown || logs.coverage.isFiltered(leader);
}

/** Returns the member whose higher term ended a tenure. The target of a transfer does not count. */
function findDeposer({ leader, endMs }: LeaderTenure, logs: LogEvidence): string | undefined {
  const events = sliceByTime(logs.electionEvents, endMs - logs.reactionMs, endMs);
  if (events.some(isTransferEvent)) return undefined;
  const stepDowns = filterElectionEventsByKind("deposed", events);
  return stepDowns.findLast(({ member }) => member === leader)?.by?.from;
}

/** Tests whether a member was down or leaderless as a tenure ended, and an election timeout earlier. */
function wasAwayAtEnd(member: string, { endMs }: LeaderTenure, logs: LogEvidence): boolean {
  const absences = [...logs.leaderless, ...logs.downtimes];
  return [endMs - logs.electionMs, endMs].every((ms) => listMembers(absences, ms).includes(member));
}
