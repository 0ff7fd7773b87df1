/**
 * Estimates the offsets between members' clocks. A message cannot arrive before it is sent, so each
 * logged message bounds an offset. These lines show that b2's clock is 2.9 to 3.0 s behind a1's:
 *
 *     a1.log   10:00:05.000  a1 […] sent MsgVote request to b2 at term 8
 *     b2.log   10:00:02.100  b2 […] cast MsgVote for a1 […] at term 8
 *     a1.log   10:00:05.100  a1 received MsgVoteResp from b2 at term 8
 *
 * If the bounds are wide or missing, we also use the estimate of clock-alignment.ts.
 *
 * A timestamp's *basis* says which parts of a date it has. Timestamps with different bases, such as one
 * with a year and one without, can be related only through messages.
 */

import { clamp, maxBy } from "es-toolkit";

import { estimateOffsetsFromAlignmentEvents, sharedEventToleranceMs } from "./clock-alignment.ts";
import type { LogHistory, MemberHistory, LogTimestamp, TimestampCompleteness } from "./history.ts";
import type { SendReceiveEdge } from "./message-edges.ts";

/** The offset of a member's clock from that of the reference member. */
export interface ClockOffset {
  /**
   * The milliseconds to add to the member's timestamps. Null if the offset is unknown and the two
   * members use different timestamp formats.
   */
  readonly offsetMs: number | null;
  /** Half the width of the range of possible offsets, or null if that range is unbounded. */
  readonly uncertaintyMs: number | null;
}

export interface ClockSkewEstimate {
  /** By member ID. The reference member has none. */
  readonly offsets: ReadonlyMap<string, ClockOffset>;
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
  const maxBehindMs = boundOffsets(reference, delays);
  const reversed = delays.map(({ from, to, ms }) => ({ from: to, to: from, ms }));
  const maxAheadMs = boundOffsets(reference, reversed);
  const aligned = estimateOffsetsFromAlignmentEvents(members);

  const offsets = new Map<string, ClockOffset>();
  for (const [member, basis] of bases) {
    if (member === reference) continue;
    const offset = chooseOffset({
      minMs: -(maxAheadMs.get(member) ?? Infinity),
      maxMs: maxBehindMs.get(member) ?? Infinity,
      alignedMs: (aligned.get(member) ?? 0) - (aligned.get(reference) ?? 0),
      isSameBasis: basis !== null && basis === bases.get(reference),
    });
    offsets.set(member, offset);
  }

  return {
    offsets,
    toReferenceMs: (member, timestamp) => {
      if (timestamp === null || timestamp.basis !== bases.get(member)) return null;
      const offsetMs = member === reference ? 0 : (offsets.get(member)?.offsetMs ?? null);
      return offsetMs === null ? null : timestamp.ms + timestamp.resolutionMs / 2 + offsetMs;
    },
  };
}

/** Returns the most common basis of the timestamps in a member's log. */
function findMainBasis({ raft, server }: MemberHistory): TimestampCompleteness | null {
  const bases = (raft.length > 0 ? raft : server).flatMap(
    ({ timestamp }) => timestamp?.basis ?? [],
  );
  return maxBy([...Map.groupBy(bases, (basis) => basis)], ([, all]) => all.length)?.[0] ?? null;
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

/** What the logs show about one clock's offset from the reference clock. */
interface OffsetEvidence {
  /** The exclusive bounds that messages prove. A missing bound is infinite. */
  readonly minMs: number;
  readonly maxMs: number;
  /** The estimate of clock-alignment.ts, which is 0 if it has found no offset. */
  readonly alignedMs: number;
  readonly isSameBasis: boolean;
}

/** Bounds are proof, so the estimate counts only if it agrees with them and is more precise. */
function chooseOffset(evidence: OffsetEvidence): ClockOffset {
  const { minMs, maxMs, alignedMs, isSameBasis } = evidence;
  const fromBounds = chooseOffsetFromBounds(evidence);
  if (!isSameBasis || alignedMs === 0) return fromBounds;

  const uncertaintyMs = sharedEventToleranceMs;
  const agreesWithBounds = minMs - uncertaintyMs < alignedMs && alignedMs < maxMs + uncertaintyMs;
  const isMorePrecise = 2 * uncertaintyMs < maxMs - minMs;
  if (!agreesWithBounds || !isMorePrecise) return fromBounds;

  return { offsetMs: clamp(alignedMs, minMs, maxMs), uncertaintyMs };
}

/** Assumes that the clocks agree if that is possible, and otherwise takes the middle of the bounds. */
function chooseOffsetFromBounds({ minMs, maxMs, isSameBasis }: OffsetEvidence): ClockOffset {
  const bounds = [minMs, maxMs].filter(Number.isFinite);
  const uncertaintyMs = bounds.length === 2 ? Math.abs(maxMs - minMs) / 2 : null;
  if (bounds.length === 0) return { offsetMs: isSameBasis ? 0 : null, uncertaintyMs };

  const mayAgree = isSameBasis && minMs < 0 && maxMs > 0;
  const middleMs = (bounds[0]! + bounds.at(-1)!) / 2;
  return { offsetMs: mayAgree ? 0 : middleMs, uncertaintyMs };
}
