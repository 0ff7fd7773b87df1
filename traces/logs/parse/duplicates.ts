/**
 * Removes the lines that were collected twice. Left in, a second copy of a start-up would look like a
 * restart, and a second copy of an old term like a member that lost its data.
 *
 * A *duplicate* repeats another file in a different format, as when both etcd's own log and the
 * journal were collected. An *overlap* is what two copies of one log share, as when `kubectl logs` was
 * run twice, a minute apart.
 */

import type { LogTimestamp } from "#traces/logs/history/history.ts";
import { maxJournalDelayMs } from "./line-order.ts";
import type { FileNote, LogRecord, MemberLogRecords } from "./record.ts";

/** Drops each of a member's logs that duplicates another. The one with the finer timestamps is kept. */
export function dropDuplicateLogs(logs: readonly MemberLogRecords[]): {
  readonly logs: readonly MemberLogRecords[];
  readonly notes: readonly FileNote[];
} {
  const finestFirst = logs.toSorted(
    (a, b) => findResolutionMs(a) - findResolutionMs(b) || b.records.length - a.records.length,
  );

  const kept: MemberLogRecords[] = [];
  const notes: FileNote[] = [];
  for (const log of finestFirst) {
    const original = kept.find((other) => isDuplicateOf(log, other));
    if (original === undefined) kept.push(log);
    else notes.push({ file: log.file, message: `ignored lines that duplicate ${original.file}` });
  }
  return { logs: logs.filter((log) => kept.includes(log)), notes };
}

/** A log whose Raft lines have no timestamps counts as the coarsest. */
function findResolutionMs({ records }: MemberLogRecords): number {
  const timed = records.find(({ source, timestamp }) => source === "raft" && timestamp !== null);
  return timed?.timestamp?.resolutionMs ?? Number.MAX_VALUE;
}

/** A member can log the same sequence of fewer lines than this on different occasions. */
const minDistinctiveLines = 4;

/** Tests whether `original` contains every Raft line of `copy`, in order. */
function isDuplicateOf(copy: MemberLogRecords, original: MemberLogRecords): boolean {
  const wanted = copy.records.filter(({ source }) => source === "raft");
  if (wanted.length === 0) return false;

  // A short log is dropped only if its times match exactly, and no server line is lost with it.
  const isShort = wanted.length < minDistinctiveLines;
  if (isShort && wanted.length < copy.records.length) return false;
  const timesMatch = isShort ? isSameTime : mayBeSameTime;

  let found = 0;
  for (const { source, text, timestamp } of original.records) {
    const next = wanted[found];
    if (source === "raft" && text === next?.text && timesMatch(timestamp, next.timestamp))
      found += 1;
  }
  return found === wanted.length;
}

const isSameTime = (a: LogTimestamp | null, b: LogTimestamp | null): boolean =>
  a !== null && a.ms === b?.ms;

/** Time zones differ by multiples of 15 minutes, so timestamps are compared modulo 15 minutes. */
const zoneStepMs = 15 * 60_000;

/**
 * Tests whether two timestamps may belong to copies of the same line. Equal text is not enough,
 * because a pre-candidate repeats identical lines for as long as it has no quorum.
 */
function mayBeSameTime(a: LogTimestamp | null, b: LogTimestamp | null): boolean {
  if (a === null || b === null) return true;
  if ((a.basis === "uptime") !== (b.basis === "uptime")) return true;

  const differenceMs = Math.abs(a.ms - b.ms) % zoneStepMs;
  const toleranceMs = Math.max(a.resolutionMs, b.resolutionMs) + maxJournalDelayMs;
  return Math.min(differenceMs, zoneStepMs - differenceMs) <= toleranceMs;
}

/**
 * Joins parts of one log. If a part begins with a line that an earlier part has, its lines are dropped
 * up to and including the last repeated one.
 */
export function joinWithoutOverlap(parts: readonly (readonly LogRecord[])[]): readonly LogRecord[] {
  if (parts.length === 1) return parts[0]!;

  const seen = new Set<string>();
  return parts.flatMap((records) => {
    // Only a line with a timestamp can be recognized.
    const timed = records.flatMap(({ timestamp, origin, text, event }, index) =>
      timestamp === null ? [] : { index, key: JSON.stringify([timestamp.ms, origin, text, event]) },
    );
    const repeated = timed.filter(({ key }) => seen.has(key));
    for (const { key } of timed) seen.add(key);

    const lastRepeated = repeated.at(-1);
    if (lastRepeated === undefined || repeated[0] !== timed[0]) return records;
    const hasNewLines = lastRepeated !== timed.at(-1);
    return hasNewLines ? records.slice(lastRepeated.index + 1) : [];
  });
}
