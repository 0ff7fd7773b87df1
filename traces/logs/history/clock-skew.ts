/** Estimates the offsets between members' clocks from the bounds that their messages prove. */

import type { History, MemberHistory, Timestamp, TimestampBasis } from "./history.ts";
import { findMessageEdges } from "./message-edges.ts";
import type { MessageEdge } from "./message-edges.ts";

/** A member's clock, compared with the reference's. */
export interface ClockOffset {
  readonly member: string;
  readonly reference: string;
  /** To be added to the member's timestamps; null: unknown, and the timestamps are of two kinds. */
  readonly aheadMs: number | null;
  /** Half the width of the possible range, or null if it is unbounded. */
  readonly uncertaintyMs: number | null;
  /** Whether no constant offset fits all messages, as after a clock adjustment. */
  readonly isContradictory: boolean;
  /** Whether messages rule out an offset of 0. */
  readonly shown: "apart" | "none shown" | "unknown";
}

export interface ClockSkewEstimate {
  readonly differences: readonly ClockOffset[];
  /** Converts a timestamp to the reference clock, using the middle of its range. */
  readonly msOf: (member: string, timestamp: Timestamp | null) => number | null;
}

export function estimateClockSkew(
  history: History,
  causes: readonly MessageEdge[] = findMessageEdges(history),
): ClockSkewEstimate {
  const { members } = history;
  const longest = members.toSorted((one, other) => other.raft.length - one.raft.length)[0];
  const reference = longest?.id ?? "";
  const bases = new Map(members.map((member) => [member.id, basisOf(member)]));
  const delays = causes.flatMap((cause) => delayOf(cause, bases));
  const atMost = boundsOf(reference, delays);
  const atLeast = boundsOf(
    reference,
    delays.map(({ from, to, ms }) => ({ from: to, to: from, ms })),
  );
  const differences = members
    .filter(({ id }) => id !== reference)
    .map(({ id: member }): ClockOffset => {
      const basis = bases.get(member) ?? null;
      const isSameKind = basis !== null && basis === bases.get(reference);
      const bounds = [-(atLeast.get(member) ?? Infinity), atMost.get(member) ?? Infinity] as const;
      return { member, reference, ...differenceWithin(bounds, isSameKind) };
    });
  const ahead = new Map(differences.map(({ member, aheadMs }) => [member, aheadMs]));
  return {
    differences,
    msOf: (member, timestamp) => {
      if (timestamp === null || timestamp.basis !== bases.get(member)) return null;
      const middle = timestamp.ms + timestamp.resolutionMs / 2;
      const ms = member === reference ? 0 : (ahead.get(member) ?? null);
      return ms === null ? null : middle + ms;
    },
  };
}

/**
 * Returns the kind of timestamp that most of a member's raft lines have; others cannot be compared
 * with it.
 */
function basisOf({ raft, server }: MemberHistory): TimestampBasis | null {
  const counts = new Map<TimestampBasis, number>();
  for (const { timestamp } of raft.length > 0 ? raft : server) {
    if (timestamp !== null) counts.set(timestamp.basis, (counts.get(timestamp.basis) ?? 0) + 1);
  }
  return [...counts].toSorted(([, one], [, other]) => other - one)[0]?.[0] ?? null;
}

/** An upper bound on a message's apparent delay. Its real delay is positive. */
interface Delay {
  readonly from: string;
  readonly to: string;
  readonly ms: number;
}

function delayOf(
  { from, to, sent: [first], received, isCertain }: MessageEdge,
  bases: ReadonlyMap<string, TimestampBasis | null>,
): readonly Delay[] {
  const [sent, arrived] = [first?.timestamp ?? null, received.timestamp];
  if (!isCertain || sent === null || arrived === null) return [];
  if (sent.basis !== bases.get(from) || arrived.basis !== bases.get(to)) return [];
  return [{ from, to, ms: arrived.ms + arrived.resolutionMs - sent.ms }];
}

/**
 * Returns how far each member's clock can be behind the reference's at most, over any chain of
 * messages.
 */
function boundsOf(reference: string, delays: readonly Delay[]): ReadonlyMap<string, number> {
  const shortest = new Map<string, Delay>();
  for (const delay of delays) {
    const pair = `${delay.from} ${delay.to}`;
    if (delay.ms < (shortest.get(pair)?.ms ?? Infinity)) shortest.set(pair, delay);
  }
  const bounds = new Map([[reference, 0]]);
  // A shortest chain has no member twice, unless clocks contradict each other.
  for (let rounds = new Set(delays.map(({ from }) => from)).size; rounds > 0; rounds -= 1) {
    for (const { from, to, ms } of shortest.values()) {
      const bound = (bounds.get(to) ?? Infinity) + ms;
      if (from !== reference && bound < (bounds.get(from) ?? Infinity)) bounds.set(from, bound);
    }
  }
  return bounds;
}

function differenceWithin(
  [atLeast, atMost]: readonly [atLeast: number, atMost: number],
  isSameKind: boolean,
): Omit<ClockOffset, "member" | "reference"> {
  // A timestamp is before its end, and a message takes time, so the bounds themselves are impossible.
  const mayBeZero = atLeast < 0 && atMost > 0;
  const isBounded = Number.isFinite(atLeast) && Number.isFinite(atMost);
  const middle = isBounded ? (atLeast + atMost) / 2 : Number.isFinite(atMost) ? atMost : atLeast;
  const isKnown = Number.isFinite(middle);
  return {
    aheadMs: isSameKind && (mayBeZero || !isKnown) ? 0 : isKnown ? middle : null,
    uncertaintyMs: isBounded ? Math.abs(atMost - atLeast) / 2 : null,
    isContradictory: atLeast > atMost,
    shown: !isKnown ? "unknown" : mayBeZero ? "none shown" : "apart",
  };
}
