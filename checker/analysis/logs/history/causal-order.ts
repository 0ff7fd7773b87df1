/**
 * Merges the log lines of all members into one sequence that respects the happened-before relation.
 * Timestamps alone cannot, because clocks differ and may count only whole seconds:
 *
 *     a1.log   05:51:10  a1 […] sent MsgVote request to b2 at term 8
 *     b2.log   05:51:09  b2 […] cast MsgVote for a1 […] at term 8
 *
 * So a line that reports a message is held back until the sender's line for it has been placed. Other
 * lines are ordered by their timestamps, after a correction for clock skew.
 */

import { partition, sortBy } from "es-toolkit";

import { estimateClockSkew, type ClockSkewEstimate } from "./clock-skew.ts";
import { chooseDisplayClock, type DisplayClock } from "./display-clock.ts";
import type { LogHistory, MemberHistory, RaftLogLine, ServerLogLine } from "./history.ts";
import type { SourceLocation } from "#traces/files/location.ts";
import { findSendReceiveEdges, type SendReceiveEdge } from "./message-edges.ts";

/** A log line with its member and its position in the merged order. */
export interface HistoryEvent {
  readonly member: MemberHistory;
  readonly line: RaftLogLine | ServerLogLine;
  /** The line's timestamp in milliseconds, corrected for clock skew, or null if it is unknown. */
  readonly ms: number | null;
  /** How far the member's logged times are ahead of the report's clock. Omitted if they agree with it. */
  readonly clockAheadMs?: number | undefined;
  /** The event's index in the merged order. */
  readonly position: number;
  /**
   * The time since the first line, in milliseconds. The value strictly increases along the merged
   * order: a line whose timestamp is missing or out of order is placed just after its predecessor.
   */
  readonly timeMs: number;
}

/** The minimum difference between the `timeMs` of two events. */
const causalOrderTimeIncrementMs = 0.001;

export interface CausallyOrderedEvents {
  readonly all: readonly HistoryEvent[];
  /** The lines of each member, in the same order as in `all`. */
  readonly byMember: ReadonlyMap<string, readonly HistoryEvent[]>;
  readonly clocks: ClockSkewEstimate;
  readonly displayClock: DisplayClock;
  /** Maps a line that records the receipt of a message to the line that records its sending. */
  readonly senderByLine: ReadonlyMap<HistoryEvent["line"], RaftLogLine>;
}

/**
 * Orders the lines of all members. The sending of a message is placed before its receipt. Other
 * lines are ordered by timestamp, and ties are broken by their position in the file.
 */
export function computeCausalOrder(history: LogHistory): CausallyOrderedEvents {
  const edges = findSendReceiveEdges(history);
  const clocks = estimateClockSkew(history, edges);
  const senderByLine = new Map(edges.flatMap((edge) => findSendingLine(edge, clocks)));
  const queues = history.members.map((member) => buildQueue(member, clocks));
  const displayClock = chooseDisplayClock(history.members, clocks);
  const all = mergeQueues(queues, senderByLine, displayClock);
  const byMember = new Map<string, HistoryEvent[]>(history.members.map(({ id }) => [id, []]));
  for (const event of all) byMember.get(event.member.id)?.push(event);
  return { all, byMember, clocks, displayClock, senderByLine };
}

/** Timestamps in whole seconds can be this far apart even after their correction. */
const maxRoundingErrorMs = 2000;

/**
 * Pairs the line that records the receipt of a message with the line that records its sending.
 * Among the possible sending lines, it picks the latest one whose timestamp is not clearly after
 * the receipt.
 */
function findSendingLine(
  { from, to, sent, received, isCertain }: SendReceiveEdge,
  clocks: ClockSkewEstimate,
): readonly (readonly [RaftLogLine, RaftLogLine])[] {
  /** Returns how long after the receipt a line seems to have been written, or null if that is unknown. */
  function measureLatenessMs({ timestamp }: RaftLogLine): number | null {
    const sentMs = clocks.toReferenceMs(from, timestamp);
    const arrivedMs = clocks.toReferenceMs(to, received.timestamp);
    return sentMs === null || arrivedMs === null ? null : sentMs - arrivedMs;
  }
  function isInTime(line: RaftLogLine): boolean {
    const latenessMs = measureLatenessMs(line);
    return latenessMs !== null && latenessMs <= halfResolutionMs(line) + halfResolutionMs(received);
  }
  const line = sent.findLast(isInTime) ?? sent[0]!;

  // A candidate repeats its requests, and its log may begin after the one that was received.
  const latenessMs = measureLatenessMs(line);
  const isOtherRequest = !isCertain && latenessMs !== null && latenessMs > maxRoundingErrorMs;
  return isOtherRequest ? [] : [[received, line]];
}

const halfResolutionMs = ({ timestamp }: RaftLogLine): number => (timestamp?.resolutionMs ?? 0) / 2;

interface QueuedLine extends Omit<HistoryEvent, "position" | "timeMs"> {
  /** The time by which the line is sorted. It can be infinite, to put the line first or last. */
  readonly sortMs: number;
}

/** Lists a member's lines. One whose time is missing or goes back is sorted with the line before it. */
function buildQueue(member: MemberHistory, clocks: ClockSkewEstimate): readonly QueuedLine[] {
  const lines = sortBy([...member.raft, ...member.server], ["order"]);
  let latestMs: number | null = null;
  return lines.map((line, i) => {
    const ms = clocks.toReferenceMs(member.id, line.timestamp);
    if (ms !== null) latestMs = Math.max(latestMs ?? ms, ms);
    if (latestMs === null) return { member, line, ms, sortMs: -Infinity };
    if (ms !== null || !isFailedStartAfterUnloggedExit(member, line))
      return { member, line, ms, sortMs: latestMs };

    const next = lines.slice(i).find(({ timestamp }) => timestamp !== null)?.timestamp ?? null;
    return { member, line, ms, sortMs: clocks.toReferenceMs(member.id, next) ?? Infinity };
  });
}

/**
 * Recognizes a line without a timestamp that must be sorted with the next line instead:
 *
 *     cedar.log   10:00:02  c3 became leader at term 2
 *     ash.log     10:00:10  lost the TCP streaming connection with peer c3
 *     cedar.log             flag provided but not defined: -x
 *
 * cedar was killed without a word, and only ash's line shows when. If the failed start were placed at
 * 10:00:02, that report would come too late to count.
 */
function isFailedStartAfterUnloggedExit(
  { processes }: MemberHistory,
  line: HistoryEvent["line"],
): boolean {
  const own = processes[line.process]!;
  return (
    own.first === line.location && own.end !== null && processes[line.process - 1]?.end === null
  );
}

/** Merges the members' queues, each of which keeps its order. */
function mergeQueues(
  queues: readonly (readonly QueuedLine[])[],
  senderByLine: CausallyOrderedEvents["senderByLine"],
  displayClock: DisplayClock,
): readonly HistoryEvent[] {
  const cursors = queues.map((lines) => ({ lines, index: 0 }));
  const placed = new Set<HistoryEvent["line"]>();
  function isReady({ line }: QueuedLine): boolean {
    const sending = senderByLine.get(line);
    return sending === undefined || placed.has(sending);
  }

  const all: HistoryEvent[] = [];
  let originMs: number | null = null;
  let timeMs = 0;
  for (;;) {
    const heads = cursors.flatMap(({ lines, index }) => lines[index] ?? []);
    if (heads.length === 0) return all;

    const next = chooseNextLine(heads, isReady);
    cursors.find(({ lines, index }) => lines[index] === next)!.index += 1;
    const { member, line, ms } = next;
    placed.add(line);

    timeMs += causalOrderTimeIncrementMs;
    if (ms !== null) {
      originMs ??= ms;
      timeMs = Math.max(timeMs, ms - originMs);
    }
    const clockAheadMs = displayClock.aheadMs.get(member.id);
    all.push({ member, line, ms, clockAheadMs, timeMs, position: all.length });
  }
}

/** Chooses among the next lines of all members. A line is ready unless it waits for its sender's. */
function chooseNextLine(
  heads: readonly QueuedLine[],
  isReady: (line: QueuedLine) => boolean,
): QueuedLine {
  const [ready, heldBack] = partition(heads, isReady);
  // If all lines are held back, the logs contradict each other, and timestamps decide.
  const candidates = ready.length > 0 ? ready : heldBack;
  const earliest = candidates.reduce((best, line) => (isBefore(line, best) ? line : best));

  // Which request a line about a lease refers to is a guess, which must not hold a log back for long.
  const overdue = heldBack.find(
    ({ line, ms }) =>
      line.source === "raft" &&
      line.parsed.kind === "leaseNotExpired" &&
      ms !== null &&
      ms + maxRoundingErrorMs < earliest.sortMs,
  );
  return overdue ?? earliest;
}

/** Of lines with the same time, the order in a shared file counts, as a collector wrote them. */
function isBefore(a: QueuedLine, b: QueuedLine): boolean {
  if (a.sortMs !== b.sortMs) return a.sortMs < b.sortMs;

  const [first, second] = [a.line.location, b.line.location];
  if (first.file !== second.file || !isAbove(first, second)) return false;
  // In `cat a.log b.log`, all of a's lines are above b's, which says nothing about their order in time.
  // A line without a timestamp has nothing else to go by.
  return a.ms === null || !isWhollyAbove(a.member, b.member);
}

const isWhollyAbove = (upper: MemberHistory, lower: MemberHistory): boolean =>
  isAbove(upper.raft.at(-1)?.location, lower.raft[0]?.location);

/** A missing line counts as the top of the file. */
const isAbove = (a: SourceLocation | undefined, b: SourceLocation | undefined): boolean =>
  ((a?.line ?? 0) - (b?.line ?? 0) || (a?.entry ?? 0) - (b?.entry ?? 0)) < 0;
