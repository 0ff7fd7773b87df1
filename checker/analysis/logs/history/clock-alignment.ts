/**
 * Detects clock offsets from events that two members log at nearly the same time. These lines suggest
 * that b2's clock is a minute ahead:
 *
 *     a1.log   10:00:05  raft.node: a1 elected leader c3 at term 8
 *     b2.log   10:01:05  raft.node: b2 elected leader c3 at term 8
 *
 * A single pair of such lines can be misleading, because a paused or restarted member learns of
 * events late. An offset is therefore accepted only if several separate events support it and far
 * fewer events suggest that the clocks are in sync. An event that can happen only once has the
 * weight of several ordinary events.
 */

import { maxBy, median } from "es-toolkit";

import type { LogTimestamp, MemberHistory } from "./history.ts";

/** A log line that describes an event that other members also log. */
interface ClockAlignmentEvent {
  /**
   * Identifies the event. Lines of different members that have the same key may describe the same
   * event.
   */
  readonly key: string;
  readonly timestamp: LogTimestamp;
  /** True if the event happens only once, so that one pair of lines establishes an offset. */
  readonly isUnique: boolean;
}

/**
 * The maximum expected difference between the times at which two members log the same event, not
 * counting timestamp resolution.
 */
export const sharedEventToleranceMs = 600;

/**
 * The maximum number of lines per member and key that are paired with the lines of other members.
 * Only the last lines are used, which limits the work for a long log.
 */
const maxLinesPerKey = 20;

/**
 * A member's clock offset, as estimated from one pair of lines. `ownMs` is the timestamp of that
 * member's line.
 */
interface OffsetSample {
  readonly offsetMs: number;
  readonly ownMs: number;
  readonly toleranceMs: number;
  readonly isUnique: boolean;
}

/**
 * Returns the milliseconds to add to each member's timestamps to align them with the clocks of the
 * majority. Members whose offset cannot be determined are omitted.
 */
export function estimateOffsetsFromAlignmentEvents(
  members: readonly MemberHistory[],
): Map<string, number> {
  const logs = new Map(members.map((member) => [member.id, indexSharedEvents(member)]));
  const first = maxBy([...logs], ([, byKey]) => byKey.size)?.[0];
  if (first === undefined) return new Map();

  // Align one member at a time against all those that are already aligned.
  const offsets = new Map<string, number>();
  const unaligned = new Map([...logs.keys()].map((member) => [member, [] as OffsetSample[]]));
  let next: MemberOffset | undefined = { member: first, offsetMs: 0 };
  while (next !== undefined) {
    offsets.set(next.member, next.offsetMs);
    unaligned.delete(next.member);
    for (const [member, samples] of unaligned) {
      for (const sample of pairEvents(logs.get(member)!, logs.get(next.member)!, next.offsetMs))
        samples.push(sample);
    }
    next = findBestSupportedOffset(unaligned, findMajorityOffsetMs(offsets));
  }

  const majorityMs = findMajorityOffsetMs(offsets);
  return new Map([...offsets].map(([member, ms]) => [member, ms - majorityMs]));
}

interface MemberOffset {
  readonly member: string;
  readonly offsetMs: number;
}

function findBestSupportedOffset(
  samplesByMember: ReadonlyMap<string, readonly OffsetSample[]>,
  majorityMs: number,
): MemberOffset | undefined {
  const estimates = [...samplesByMember].flatMap(([member, samples]) => {
    const estimate = estimateOffset(samples, majorityMs);
    return estimate === null ? [] : [{ member, ...estimate }];
  });
  return maxBy(estimates, ({ support }) => support);
}

/** If a majority of the clocks agree, the median is one of them. */
const findMajorityOffsetMs = (offsets: ReadonlyMap<string, number>): number =>
  [...offsets.values()].sort((a, b) => a - b)[Math.floor(offsets.size / 2)]!;

type EventsByKey = ReadonlyMap<string, readonly ClockAlignmentEvent[]>;

/**
 * Finds the events that several etcd members log at nearly the same time. Both peers log a new
 * stream between them, and every connected member logs a new leader.
 */
function indexSharedEvents({ id, raft, server }: MemberHistory): EventsByKey {
  const events: ClockAlignmentEvent[] = [];
  const isNew = server.some(
    ({ event, process }) => process === 0 && event.kind === "started" && event.mode === "new",
  );
  const seenPeers = new Set<string>();
  for (const { event, timestamp, process } of server) {
    if (event.kind !== "streamUp" || timestamp === null) continue;
    // Two new members connect for the first time only once.
    const isUnique = isNew && process === 0 && !seenPeers.has(event.peer);
    events.push({ key: `stream ${[id, event.peer].sort().join(" ")}`, timestamp, isUnique });
    seenPeers.add(event.peer);
  }
  for (const { parsed, timestamp } of raft) {
    if (timestamp === null) continue;
    if (parsed.kind === "electedLeader" || parsed.kind === "changedLeader")
      events.push({ key: `leader ${parsed.fields.term}`, timestamp, isUnique: false });
  }
  return Map.groupBy(events, ({ key, timestamp }) => `${timestamp.basis} ${key}`);
}

function* pairEvents(
  own: EventsByKey,
  aligned: EventsByKey,
  alignedOffsetMs: number,
): Generator<OffsetSample> {
  const middleMs = ({ ms, resolutionMs }: LogTimestamp): number => ms + resolutionMs / 2;
  for (const [key, events] of own) {
    for (const a of events.slice(-maxLinesPerKey)) {
      for (const b of aligned.get(key)?.slice(-maxLinesPerKey) ?? []) {
        yield {
          offsetMs: middleMs(b.timestamp) + alignedOffsetMs - middleMs(a.timestamp),
          ownMs: a.timestamp.ms,
          toleranceMs:
            sharedEventToleranceMs + (a.timestamp.resolutionMs + b.timestamp.resolutionMs) / 2,
          isUnique: a.isUnique && b.isUnique,
        };
      }
    }
  }
}

/**
 * The extra support given to a unique event, so that it outweighs two events that match by chance.
 */
const uniqueEventBonus = 4;

/**
 * Returns the support for an offset: the number of separate events among its samples, plus a bonus
 * if any of them is unique.
 */
function measureSupport(samples: readonly OffsetSample[]): number {
  let support = samples.some(({ isUnique }) => isUnique) ? uniqueEventBonus : 0;
  let previousMs = -Infinity;
  for (const { ownMs, toleranceMs } of samples.toSorted((a, b) => a.ownMs - b.ownMs)) {
    if (ownMs - previousMs <= toleranceMs) continue;
    support += 1;
    previousMs = ownMs;
  }
  return support;
}

/**
 * The maximum number of samples that are tried as the offset. Samples of unique events are
 * preferred, followed by the latest samples.
 */
const maxCandidateOffsets = 200;

/** One ordinary event is not enough, because a member may have learned of it late. */
const minSupport = 2;
/** An offset needs more than this many times the support for clocks that are in sync. */
const minSupportRatio = 2;
/** Up to this offset, one pair of lines can be within the tolerance of both the offset and zero. */
const minMeasurableOffsetMs = 2 * sharedEventToleranceMs;

/**
 * Returns the best supported offset, preferring `defaultMs`, or null if no offset has enough
 * support.
 */
function estimateOffset(
  samples: readonly OffsetSample[],
  defaultMs: number,
): { offsetMs: number; support: number } | null {
  const selectNear = (ms: number): OffsetSample[] =>
    samples.filter(({ offsetMs, toleranceMs }) => Math.abs(offsetMs - ms) <= toleranceMs);
  const defaultSupport = measureSupport(selectNear(defaultMs));
  const candidates = samples
    .toSorted((a, b) => Number(a.isUnique) - Number(b.isUnique) || a.ownMs - b.ownMs)
    .slice(-maxCandidateOffsets)
    .map(({ offsetMs }) => selectNear(offsetMs));
  const best = maxBy(candidates, measureSupport) ?? [];
  const support = measureSupport(best);

  const isConvincing = support >= minSupport && support > minSupportRatio * defaultSupport;
  if (!isConvincing)
    return defaultSupport > 0 ? { offsetMs: defaultMs, support: defaultSupport } : null;

  const offsetMs = median(best.map((sample) => sample.offsetMs));
  const isMeasurable = Math.abs(offsetMs - defaultMs) > minMeasurableOffsetMs;
  return { offsetMs: isMeasurable ? offsetMs : defaultMs, support };
}
