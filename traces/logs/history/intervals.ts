/**
 * Helpers for time intervals and for lists sorted by time. All times are corrected for clock skew
 * between members (see `HistoryEvent.timeMs`).
 */

export interface TimeInterval {
  /** The start time, or -Infinity if the interval began before the logs. */
  readonly startMs: number;
  /** The end time, or Infinity if the interval is ongoing when the logs end. */
  readonly endMs: number;
}

export const isIntervalOngoing = ({ endMs }: TimeInterval): boolean => endMs === Infinity;

export const compareByStartTime = (a: TimeInterval, b: TimeInterval): number =>
  a.startMs - b.startMs;

export const containsTime = ({ startMs, endMs }: TimeInterval, timeMs: number): boolean =>
  startMs <= timeMs && timeMs <= endMs;

/** Intervals that only touch at an end count as overlapping. */
export const intervalsOverlap = (a: TimeInterval, b: TimeInterval): boolean =>
  a.startMs <= b.endMs && b.startMs <= a.endMs;

interface Timed {
  readonly timeMs: number;
}

/** Counts the items that are not later than `timeMs`, by binary search. */
export function countUpTo(sorted: readonly Timed[], timeMs: number): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]!.timeMs <= timeMs) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the first item that is later than `timeMs`. The items must be sorted by time. */
export const findFirstAfterTime = <Item extends Timed>(
  sorted: readonly Item[],
  timeMs: number,
): Item | undefined => sorted[countUpTo(sorted, timeMs)];

/** Returns the last item that is not later than `timeMs`. The items must be sorted by time. */
export const findLastUpToTime = <Item extends Timed>(
  sorted: readonly Item[],
  timeMs: number,
): Item | undefined => sorted[countUpTo(sorted, timeMs) - 1];

/** Returns the items from `startMs` to `endMs`, both inclusive. */
export function sliceByTime<Item extends Timed>(
  sorted: readonly Item[],
  startMs: number,
  endMs: number,
): Item[] {
  let first = countUpTo(sorted, startMs);
  while (sorted[first - 1]?.timeMs === startMs) first -= 1;
  return sorted.slice(first, countUpTo(sorted, endMs));
}
