/**
 * Records for which members, times and kinds of line the logs are complete.
 *
 * A diagnosis often argues from silence: "b2 logged no campaign, so it still had a leader". That is false
 * if b2's log went through `grep`, begins later, ends earlier, or has a *blind spot*, which is a period
 * whose lines are visibly missing. Every such argument must first ask {@link LogCoverage}.
 */

import { isRaftHistoryEvent, type HistoryEvent } from "./causal-order.ts";
import type { FileParseReport, LogHistory } from "./history.ts";
import { intervalsOverlap, type TimeInterval } from "./intervals.ts";
import type { MemberLogSummary } from "./member-summary.ts";
import { detectFilter, findUnloggedMessages, type LineTopic } from "./missing-lines.ts";

export interface LogCoverage {
  /** The kinds of line that a filter has removed from some log. */
  readonly filteredTopics: readonly LineTopic[];
  /** Tests whether a member's log lacks whole kinds of Raft's lines, or has unreadable ones. */
  readonly isFiltered: (member: string) => boolean;
  /** Tests whether the lines that a log lacks may include those that report a message from a peer. */
  readonly hidesMessages: (member: string) => boolean;
  /** Whether Raft's lines show a start that the server's do not. Exits and stalls may then be hidden. */
  readonly lacksServerLines: boolean;
  /** The members whose logs end although their peers heard from them in a later term. */
  readonly endedEarly: readonly string[];
  /** Tests whether a member's log has begun, has not ended, and has no blind spot in a period. */
  readonly spans: (member: string, period: TimeInterval) => boolean;
  /** Tests whether a member's log has every line that Raft wrote in a period, as far as is visible. */
  readonly shows: (member: string, period: TimeInterval) => boolean;
}

/** Tests whether a line reports a message whose sender logs that it sends it. */
const isLoggedBySender = (event: HistoryEvent): boolean =>
  isRaftHistoryEvent(event) && ["receivedVote", "castVote"].includes(event.line.parsed.kind);

/** A copy of a running server's log may end within a line, so one cut line does not count. */
export const hasCutRaftLines = ({ cutLines, unknownCount }: FileParseReport): boolean =>
  cutLines > 1 && unknownCount > 0;

/** Tests whether a member is known to have logged nothing of interest before its log's first line. */
function coversEarlierTime(
  { member, events, sightings }: MemberLogSummary,
  summaries: readonly MemberLogSummary[],
  electionMs: number,
): boolean {
  // A peer may have got a vote or a request from it, for which the log would have had a line.
  const cutoffMs = events[0]!.timeMs - electionMs;
  const contacts = summaries.flatMap((peer) => peer.listContacts(member.id));
  if (contacts.some((event) => isLoggedBySender(event) && event.timeMs < cutoffMs)) return false;

  // A member logs nothing while it has a leader, or while it is down.
  return sightings[0]?.kind === "initial" || member.processes[0]?.begins === true;
}

export function measureCoverage(
  { members, sources }: LogHistory,
  summaries: readonly MemberLogSummary[],
  electionMs: number,
): LogCoverage {
  const damagedFiles = sources.filter(hasCutRaftLines).map(({ file }) => file);
  const { topics: filteredTopics, filtered } = detectFilter(members);
  const endedEarly = [...new Set(findUnloggedMessages(members).values())];

  const logs = new Map(
    summaries
      .filter(({ events }) => events.length > 0)
      .map((summary) => {
        const { member, events, blindSpots } = summary;
        const [first, last] = [events[0]!, events.at(-1)!];
        const log = {
          startMs: coversEarlierTime(summary, summaries, electionMs) ? -Infinity : first.timeMs,
          endMs: endedEarly.includes(member.id) ? last.timeMs : Infinity,
          blindSpots,
          isFiltered:
            filtered.includes(member) ||
            events.some(({ line }) => damagedFiles.includes(line.location.file)),
        };
        return [member.id, log];
      }),
  );

  const isFiltered = (member: string) => logs.get(member)?.isFiltered === true;
  function spans(member: string, period: TimeInterval): boolean {
    const log = logs.get(member);
    return (
      log !== undefined &&
      log.startMs <= period.startMs &&
      period.endMs <= log.endMs &&
      !log.blindSpots.some((blindSpot) => intervalsOverlap(blindSpot, period))
    );
  }

  return {
    filteredTopics,
    lacksServerLines: members.some(
      ({ raft, server }) =>
        raft.some(({ parsed }) => parsed.kind === "newRaft") &&
        !server.some(({ event }) => event.kind === "started"),
    ),
    // A tally only repeats the votes that the lines before it report.
    hidesMessages: (member) =>
      isFiltered(member) &&
      (damagedFiles.length > 0 || filteredTopics.some((topic) => topic !== "tallies")),
    isFiltered,
    endedEarly,
    spans,
    shows: (member, period) => spans(member, period) && !isFiltered(member),
  };
}
