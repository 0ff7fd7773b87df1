/**
 * Merges all members' lines into one order that respects happened-before, using message edges and
 * estimated clock offsets.
 */

import { estimateClockSkew } from "./clock-skew.ts";
import type { ClockSkewEstimate } from "./clock-skew.ts";
import type { History, MemberHistory, RaftLine, ServerEvent, ServerLine } from "./history.ts";
import { findMessageEdges } from "./message-edges.ts";
import type { MessageEdge } from "./message-edges.ts";

export interface HistoryEvent {
  readonly member: MemberHistory;
  readonly line: RaftLine | ServerLine;
  /** The time on the reference clock, or null if it is unknown. */
  readonly ms: number | null;
  /** Its position in the order. */
  readonly position: number;
  /**
   * Milliseconds since the first line, strictly increasing in the order. A line without a timestamp,
   * or with an earlier one, comes just after its predecessor.
   */
  readonly timeMs: number;
}

/** The least distance between the `timeMs` of two events. */
export const minEventSpacingMs = 0.001;

export type ServerHistoryEvent<Kind = ServerEvent["kind"]> = HistoryEvent & {
  readonly line: ServerLine & { readonly event: { readonly kind: Kind } };
};

export interface RaftHistoryEvent extends HistoryEvent {
  readonly line: RaftLine;
}

export const isRaftEvent = (moment: HistoryEvent): moment is RaftHistoryEvent =>
  moment.line.source === "raft";

export interface CausalOrder {
  readonly all: readonly HistoryEvent[];
  /** Each member's own lines, in the same order. */
  readonly own: ReadonlyMap<string, readonly HistoryEvent[]>;
  readonly clocks: ClockSkewEstimate;
  /** For a line that received a message: the line that sent it. */
  readonly sentBy: ReadonlyMap<HistoryEvent["line"], RaftLine>;
}

/**
 * Orders all lines. Message edges take precedence, then timestamps, then the order within a file.
 */
export function computeCausalOrder(history: History): CausalOrder {
  const causes = findMessageEdges(history);
  const clocks = estimateClockSkew(history, causes);
  const sentBy = new Map(causes.flatMap((cause) => senderOf(cause, clocks)));
  const all = mergeQueues(
    history.members.map((member) => queueOf(member, clocks)),
    sentBy,
  );
  const own = new Map<string, HistoryEvent[]>(history.members.map(({ id }) => [id, []]));
  for (const moment of all) own.get(moment.member.id)?.push(moment);
  return { all, own, clocks, sentBy };
}

/**
 * Returns the latest line that may have sent a message and is not clearly later than its receipt.
 */
function senderOf(
  { from, to, sent, received }: MessageEdge,
  clocks: ClockSkewEstimate,
): readonly (readonly [RaftLine, RaftLine])[] {
  const arrivedMs = clocks.msOf(to, received.timestamp) ?? Number.NaN;
  const halfOf = ({ timestamp }: RaftLine): number => (timestamp?.resolutionMs ?? 0) / 2;
  const isInTime = (line: RaftLine): boolean =>
    (clocks.msOf(from, line.timestamp) ?? Number.NaN) <=
    arrivedMs + halfOf(line) + halfOf(received);
  const line = sent.findLast(isInTime) ?? sent[0];
  return line === undefined ? [] : [[received, line]];
}

interface Queued extends Omit<HistoryEvent, "position" | "timeMs"> {
  /** Its own time, or the last one known before it. */
  readonly rank: number;
}

function queueOf(member: MemberHistory, clocks: ClockSkewEstimate): readonly Queued[] {
  const lines: readonly HistoryEvent["line"][] = [...member.raft, ...member.server].toSorted(
    (one, other) => one.order - other.order,
  );
  let rank = -Infinity;
  return lines.map((line) => {
    const ms = clocks.msOf(member.id, line.timestamp);
    rank = ms === null ? rank : Math.max(rank, ms);
    return { member, line, ms, rank };
  });
}

/** Merges queues. If the head of one waits for a line in another queue, that queue goes first. */
function mergeQueues(
  queues: readonly (readonly Queued[])[],
  sentBy: CausalOrder["sentBy"],
): readonly HistoryEvent[] {
  const heads = queues.map(() => 0);
  const done = new Set<HistoryEvent["line"]>();
  const all: HistoryEvent[] = [];
  let originMs: number | null = null;
  let timeMs = 0;
  for (;;) {
    let best: (Candidate & { readonly queue: number }) | null = null;
    for (const [queue, items] of queues.entries()) {
      const head = items[heads[queue] ?? 0];
      if (head === undefined) continue;
      const sender = sentBy.get(head.line);
      const candidate = { queue, head, isFree: sender === undefined || done.has(sender) };
      if (best === null || isBefore(candidate, best)) best = candidate;
    }
    if (best === null) return all;
    const {
      queue,
      head: { member, line, ms },
    } = best;
    heads[queue] = (heads[queue] ?? 0) + 1;
    done.add(line);
    originMs ??= ms;
    timeMs = Math.max(timeMs + minEventSpacingMs, ms === null ? 0 : ms - originMs!);
    all.push({ member, line, ms, timeMs, position: all.length });
  }
}

interface Candidate {
  readonly head: Queued;
  readonly isFree: boolean;
}

/** Prefers a line whose sender is already placed. If there is none, the logs are contradictory. */
function isBefore(one: Candidate, other: Candidate): boolean {
  if (one.isFree !== other.isFree) return one.isFree;
  if (one.head.rank !== other.head.rank) return one.head.rank < other.head.rank;
  const [first, second] = [one.head.line.place, other.head.line.place];
  return first.file === second.file && first.line < second.line;
}
