/**
 * Merges the log lines of all members into one sequence that respects the happened-before relation.
 * The order is derived from the messages that members exchanged, and from their timestamps after
 * correction for clock skew.
 */

import { difference, sortBy } from "es-toolkit";

import { estimateClockSkew, type ClockSkewEstimate } from "./clock-skew.ts";
import type {
  LogHistory,
  MemberHistory,
  RaftLogLine,
  ServerLogEvent,
  ServerLogLine,
} from "./history.ts";
import { findSendReceiveEdges, type SendReceiveEdge } from "./message-edges.ts";

/** A log line with its member and its position in the merged order. */
export interface HistoryEvent {
  readonly member: MemberHistory;
  readonly line: RaftLogLine | ServerLogLine;
  /** The line's timestamp in milliseconds, corrected for clock skew, or null if it is unknown. */
  readonly ms: number | null;
  /** The event's index in the merged order. */
  readonly position: number;
  /**
   * The time since the first line, in milliseconds. The value strictly increases along the merged
   * order: a line whose timestamp is missing or out of order is placed just after its predecessor.
   */
  readonly timeMs: number;
}

/** The minimum difference between the `timeMs` of two events. */
export const causalOrderTimeIncrementMs = 0.001;

export type ServerHistoryEvent<Kind = ServerLogEvent["kind"]> = HistoryEvent & {
  readonly line: ServerLogLine & { readonly event: { readonly kind: Kind } };
};

export interface RaftHistoryEvent extends HistoryEvent {
  readonly line: RaftLogLine;
}

export const isRaftHistoryEvent = (event: HistoryEvent): event is RaftHistoryEvent =>
  event.line.source === "raft";

export interface CausallyOrderedEvents {
  readonly all: readonly HistoryEvent[];
  /** The lines of each member, in the same order as in `all`. */
  readonly byMember: ReadonlyMap<string, readonly HistoryEvent[]>;
  readonly clocks: ClockSkewEstimate;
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
  const all = mergeQueues(queues, senderByLine);
  const byMember = new Map<string, HistoryEvent[]>(history.members.map(({ id }) => [id, []]));
  for (const event of all) byMember.get(event.member.id)?.push(event);
  return { all, byMember, clocks, senderByLine };
}

/** Timestamps in whole seconds can be this far apart even after their correction. */
const maxClockErrorMs = 2000;

/**
 * Pairs the line that records the receipt of a message with the line that records its sending.
 * Among the possible sending lines, it picks the latest one whose timestamp is not clearly after
 * the receipt.
 */
function findSendingLine(
  { from, to, sent, received, isCertain }: SendReceiveEdge,
  clocks: ClockSkewEstimate,
): readonly (readonly [RaftLogLine, RaftLogLine])[] {
  const arrivedMs = clocks.toReferenceMs(to, received.timestamp) ?? Number.NaN;
  const halfResolutionMs = ({ timestamp }: RaftLogLine): number =>
    (timestamp?.resolutionMs ?? 0) / 2;
  const isInTime = (line: RaftLogLine): boolean =>
    (clocks.toReferenceMs(from, line.timestamp) ?? Number.NaN) <=
    arrivedMs + halfResolutionMs(line) + halfResolutionMs(received);
  const line = sent.findLast(isInTime) ?? sent[0]!;
  // A candidate repeats its requests, and its log may begin after the one that was received.
  const sentMs = clocks.toReferenceMs(from, line.timestamp) ?? Number.NaN;
  return !isCertain && sentMs > arrivedMs + maxClockErrorMs ? [] : [[received, line]];
}

interface QueuedLine extends Omit<HistoryEvent, "position" | "timeMs"> {
  /** The sort key: the latest timestamp among this line and the member's earlier lines. */
  readonly rank: number;
}

function buildQueue(member: MemberHistory, clocks: ClockSkewEstimate): readonly QueuedLine[] {
  const lines = sortBy([...member.raft, ...member.server], ["order"]);
  let rank = -Infinity;
  return lines.map((line, i) => {
    const ms = clocks.toReferenceMs(member.id, line.timestamp);
    rank = ms === null ? rank : Math.max(rank, ms);
    // A rejected flag has no timestamp. After an unlogged exit, it must not preempt the peers' reports.
    const [before, own] = [member.processes[line.process - 1], member.processes[line.process]!];
    const isLate = ms === null && own.first === line.location && own.end && before?.end === null;
    if (!isLate || rank === -Infinity) return { member, line, ms, rank };
    const next = lines.slice(i).find(({ timestamp }) => timestamp !== null)?.timestamp ?? null;
    return { member, line, ms, rank: clocks.toReferenceMs(member.id, next) ?? Infinity };
  });
}

/**
 * Merges the members' queues. A line that records the receipt of a message is held back until the
 * line that records its sending has been placed.
 */
function mergeQueues(
  queues: readonly (readonly QueuedLine[])[],
  senderByLine: CausallyOrderedEvents["senderByLine"],
): readonly HistoryEvent[] {
  const heads = queues.map(() => 0);
  const done = new Set<HistoryEvent["line"]>();
  const all: HistoryEvent[] = [];
  let originMs: number | null = null;
  let timeMs = 0;
  for (;;) {
    const waiting = queues.flatMap((items, queue) => items[heads[queue]!] ?? []);
    if (waiting.length === 0) return all;
    const ready = waiting.filter(
      ({ line }) => !senderByLine.has(line) || done.has(senderByLine.get(line)!),
    );
    // If all lines are held back, the logs contradict each other, and timestamps decide.
    const earliest = (ready.length > 0 ? ready : waiting).reduce((a, b) =>
      isBefore(b, a) ? b : a,
    );
    // Which request a lease line answers is a guess, which must not hold a log back for long.
    const overdue = difference(waiting, ready).find(
      ({ line, ms }) =>
        line.source === "raft" &&
        line.parsed.kind === "leaseNotExpired" &&
        (ms ?? Infinity) + maxClockErrorMs < earliest.rank,
    );
    const next = overdue ?? earliest;
    const { member, line, ms } = next;
    heads[queues.findIndex((items, queue) => items[heads[queue]!] === next)]! += 1;
    done.add(line);
    originMs ??= ms;
    timeMs = Math.max(timeMs + causalOrderTimeIncrementMs, ms === null ? 0 : ms - originMs!);
    all.push({ member, line, ms, timeMs, position: all.length });
  }
}

function isBefore(a: QueuedLine, b: QueuedLine): boolean {
  if (a.rank !== b.rank) return a.rank < b.rank;
  const [first, second] = [a.line.location, b.line.location];
  // If one log merely follows the other in a file, that says nothing about their order in time.
  const isAbove =
    (a.member.raft.at(-1)?.location.line ?? 0) < (b.member.raft[0]?.location.line ?? 0);
  return first.file === second.file && first.line < second.line && !(isAbove && a.ms !== null);
}
