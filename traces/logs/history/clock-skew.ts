/**
 * Estimates the offsets between members' clocks. A message cannot arrive before it is sent, so each
 * logged message bounds the offset. If these bounds are wide or missing, the offset is estimated
 * from events that several members log.
 */

import { clamp, maxBy } from "es-toolkit";

import { groupToMap } from "#traces/util/group.ts";
import { estimateOffsetsFromAlignmentEvents, sharedEventToleranceMs } from "./clock-alignment.ts";
import type { LogHistory, MemberHistory, LogTimestamp, TimestampCompleteness } from "./history.ts";
import type { SendReceiveEdge } from "./message-edges.ts";

/** The offset of a member's clock from that of the reference member. */
export interface ClockOffset {
  readonly member: string;
  readonly reference: string;
  /**
   * The milliseconds to add to the member's timestamps. Null if the offset is unknown and the two
   * members use different timestamp formats.
   */
  readonly offsetMs: number | null;
  /** Half the width of the range of possible offsets, or null if that range is unbounded. */
  readonly uncertaintyMs: number | null;
  /**
   * Whether the messages contradict every constant offset, which can happen after a clock
   * adjustment.
   */
  readonly isContradictory: boolean;
  /** Whether the logs rule out an offset of 0. */
  readonly isSkewed: boolean;
}

export interface ClockSkewEstimate {
  readonly offsets: readonly ClockOffset[];
  /** Converts a timestamp to the reference clock, or returns null if it cannot be compared. */
  readonly toReferenceMs: (member: string, timestamp: LogTimestamp | null) => number | null;
}

/**
 * Compares each member's clock with the reference clock, which is the clock of the member with the
 * most Raft lines.
 */
export function estimateClockSkew(
  { members }: LogHistory,
  edges: readonly SendReceiveEdge[],
): ClockSkewEstimate {
  const reference = maxBy(members, ({ raft }) => raft.length)?.id ?? "";
  const bases = new Map(members.map((member) => [member.id, findMainBasis(member)]));
  const delays = edges.flatMap((edge) => measureDelay(edge, bases));
  const upperBounds = boundOffsets(reference, delays);
  const reversed = delays.map(({ from, to, ms }) => ({ from: to, to: from, ms }));
  const lowerBounds = boundOffsets(reference, reversed);
  const aligned = estimateOffsetsFromAlignmentEvents(members);
  const clockOffsets = members
    .filter(({ id }) => id !== reference)
    .map(({ id: member }): ClockOffset => {
      const basis = bases.get(member) ?? null;
      const isSameBasis = basis !== null && basis === bases.get(reference);
      const minMs = -(lowerBounds.get(member) ?? Infinity);
      const maxMs = upperBounds.get(member) ?? Infinity;
      const bounded = { member, reference, ...chooseOffset(minMs, maxMs, isSameBasis) };
      const alignedMs = (aligned.get(member) ?? 0) - (aligned.get(reference) ?? 0);
      const uncertaintyMs = sharedEventToleranceMs;
      const isUsable =
        isSameBasis && minMs - uncertaintyMs < alignedMs && alignedMs < maxMs + uncertaintyMs;
      if (!isUsable || maxMs - minMs <= 2 * uncertaintyMs || alignedMs === 0) return bounded;
      const offsetMs = clamp(alignedMs, minMs, maxMs);
      return { ...bounded, offsetMs, uncertaintyMs, isSkewed: true };
    });
  const offsets = new Map(clockOffsets.map(({ member, offsetMs }) => [member, offsetMs]));
  return {
    offsets: clockOffsets,
    toReferenceMs: (member, timestamp) => {
      if (timestamp === null || timestamp.basis !== bases.get(member)) return null;
      const offsetMs = member === reference ? 0 : (offsets.get(member) ?? null);
      return offsetMs === null ? null : timestamp.ms + timestamp.resolutionMs / 2 + offsetMs;
    },
  };
}

/**
 * Returns the most common timestamp format in a member's log. Timestamps in different formats
 * cannot be compared.
 */
function findMainBasis({ raft, server }: MemberHistory): TimestampCompleteness | null {
  const bases = (raft.length > 0 ? raft : server).flatMap(
    ({ timestamp }) => timestamp?.basis ?? [],
  );
  return maxBy([...groupToMap(bases, (basis) => basis)], ([, all]) => all.length)?.[0] ?? null;
}

/**
 * An upper bound on a message's receive timestamp minus its send timestamp. The real delay is
 * positive, so this bounds the offset between the two clocks.
 */
interface Delay {
  readonly from: string;
  readonly to: string;
  readonly ms: number;
}

function measureDelay(
  { from, to, sent: [first], received, isCertain }: SendReceiveEdge,
  bases: ReadonlyMap<string, TimestampCompleteness | null>,
): readonly Delay[] {
  const [sent, arrived] = [first?.timestamp ?? null, received.timestamp];
  if (!isCertain || sent === null || arrived === null) return [];
  if (sent.basis !== bases.get(from) || arrived.basis !== bases.get(to)) return [];
  return [{ from, to, ms: arrived.ms + arrived.resolutionMs - sent.ms }];
}

/**
 * Returns an upper bound on how far each clock is behind the reference clock. The bound is the
 * shortest path to the reference in the graph of message delays.
 */
function boundOffsets(reference: string, delays: readonly Delay[]): ReadonlyMap<string, number> {
  const shortest = new Map<string, Delay>();
  for (const delay of delays) {
    const pair = `${delay.from} ${delay.to}`;
    if (delay.ms < (shortest.get(pair)?.ms ?? Infinity)) shortest.set(pair, delay);
  }
  const bounds = new Map([[reference, 0]]);
  // Run Bellman-Ford with a limited number of passes, because contradictory timestamps form a
  // negative cycle.
  for (let rounds = new Set(delays.map(({ from }) => from)).size; rounds > 0; rounds -= 1) {
    for (const { from, to, ms } of shortest.values()) {
      const bound = (bounds.get(to) ?? Infinity) + ms;
      if (from !== reference && bound < (bounds.get(from) ?? Infinity)) bounds.set(from, bound);
    }
  }
  return bounds;
}

/**
 * Chooses an offset from its exclusive bounds. The offset is 0 if the bounds allow that and both
 * members use the same timestamp format. Otherwise it is the midpoint of the finite bounds, or null
 * if there are none.
 */
function chooseOffset(
  minMs: number,
  maxMs: number,
  isSameBasis: boolean,
): Omit<ClockOffset, "member" | "reference"> {
  const bounds = [minMs, maxMs].filter(Number.isFinite);
  const range = {
    uncertaintyMs: bounds.length === 2 ? Math.abs(maxMs - minMs) / 2 : null,
    isContradictory: minMs > maxMs,
    isSkewed: minMs >= 0 || maxMs <= 0,
  };
  if (bounds.length === 0) return { ...range, offsetMs: isSameBasis ? 0 : null };
  const middleMs = (bounds[0]! + bounds.at(-1)!) / 2;
  return { ...range, offsetMs: isSameBasis && !range.isSkewed ? 0 : middleMs };
}
