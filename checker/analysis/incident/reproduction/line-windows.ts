/**
 * Works out when each line may have been printed. A line's *window* is the range of times, on its
 * member's clock, at which the step that printed it may have happened. With whole seconds, that is ten
 * ticks of 100 ms, and the search would have to try each. But a member's timeouts constrain each other:
 *
 *     10:00:00  a1 is starting a new election at term 7       between 10:00:00.000 and 10:00:00.999
 *     10:00:02  a1 is starting a new election at term 8
 *
 * A timeout has at most 19 ticks, so the first one cannot have been before 10:00:00.100. We carry such
 * bounds backward from a member's last timeout to its first.
 */

import type { LogLineToReproduce } from "./expected-lines.ts";

/** In whole milliseconds, both inclusive. The window of a line without a timestamp is unbounded. */
export type TimeWindow = readonly [earliestMs: number, latestMs: number];

/** The possible values of a random election timeout, in ticks. */
export interface TimeoutRange {
  readonly min: number;
  readonly max: number;
}

export interface TimingAssumptions {
  readonly tickMs: number;
  /** The maximum delay with which a server may process a tick or write a line. */
  readonly toleranceMs: number;
  /** The election timeout of each member. */
  readonly electionTicks: readonly number[];
  /**
   * Whether the clocks are taken to agree unless the logs show otherwise, and the time of a
   * member's first tick is read from its first timeout. That is usually true, and makes predictions exact.
   */
  readonly assumesPreciseClocks: boolean;
}

/** Returns the window that a line's own timestamp allows. */
export function readWindow(
  { line: { timestamp }, notBeforeMs }: LogLineToReproduce,
  { assumesPreciseClocks, toleranceMs }: TimingAssumptions,
): TimeWindow {
  if (timestamp === null) return [-Infinity, Infinity];
  const stampedMs = Math.floor(timestamp.ms);
  const latestMs = stampedMs + Math.ceil(timestamp.resolutionMs) - 1;

  const hasFinerBound =
    assumesPreciseClocks &&
    notBeforeMs !== undefined &&
    stampedMs < notBeforeMs &&
    notBeforeMs <= latestMs;
  const writtenMs = hasFinerBound ? Math.floor(notBeforeMs) : stampedMs;
  return [writtenMs - toleranceMs, latestMs];
}

/** What the timestamps show about one member's lines. */
export interface LineTiming {
  readonly windows: readonly TimeWindow[];
  /** The random timeouts that can expire in a line, by its index, if they are not simply all. */
  readonly timeouts: ReadonlyMap<number, TimeoutRange>;
}

/** For each value that the random timeout may have, the window of an expiry, or null if there is none. */
type WindowsByTimeout = readonly (TimeWindow | null)[];

export function computeLineTiming(
  lines: readonly LogLineToReproduce[],
  electionTick: number,
  assumptions: TimingAssumptions,
): LineTiming {
  const { tickMs, toleranceMs } = assumptions;
  const values = Array.from({ length: electionTick }, (_, extra) => electionTick + extra);
  const windows = lines.map((line) => readWindow(line, assumptions));
  const timeouts = new Map<number, TimeoutRange>();

  /** The windows of the following expiry, by the timeout that ran up to it. */
  let following: WindowsByTimeout = [];
  for (const { index, runsUntilNextExpiry, drawsNewTimeout } of listExpiries(lines).reverse()) {
    const own = windows[index]!;
    const byTimeout = values.map((ticks, i) =>
      runsUntilNextExpiry ? intersectBefore(own, following[i] ?? null, ticks * tickMs) : own,
    );
    const possible = values.filter((_, i) => byTimeout[i] !== null);
    if (possible.length === 0) {
      // No timeout fits the interval, so the member must have been paused in it.
      following = values.map(() => own);
      continue;
    }

    const hull = findHull(byTimeout);
    // The tick itself may have been processed late.
    windows[index] = [hull[0], Math.min(own[1], hull[1] + toleranceMs)];
    if (drawsNewTimeout) {
      following = values.map(() => hull);
    } else {
      // A pre-vote keeps its timeout, so the one that expired here is the one that ran afterwards.
      timeouts.set(index, { min: Math.min(...possible), max: Math.max(...possible) });
      following = byTimeout;
    }
  }
  return { windows, timeouts };
}

/** Returns the part of a window that lies `intervalMs` before another, or null if there is none. */
function intersectBefore(
  own: TimeWindow,
  later: TimeWindow | null,
  intervalMs: number,
): TimeWindow | null {
  if (later === null) return null;
  const earliestMs = Math.max(own[0], later[0] - intervalMs);
  const latestMs = Math.min(own[1], later[1] - intervalMs);
  return earliestMs <= latestMs ? [earliestMs, latestMs] : null;
}

function findHull(windows: WindowsByTimeout): TimeWindow {
  const bounds = windows.flatMap((window) => window ?? []);
  return [Math.min(...bounds), Math.max(...bounds)];
}

/** A line in which a member's election timer expires, and so starts again. */
interface Expiry {
  readonly index: number;
  /** Whether the timer then runs undisturbed until the member's next campaign. */
  readonly runsUntilNextExpiry: boolean;
  /** Whether the member becomes a candidate before its next expiry. */
  readonly drawsNewTimeout: boolean;
}

function listExpiries(lines: readonly LogLineToReproduce[]): Expiry[] {
  const indexes = lines.flatMap(({ kind }, i) =>
    kind === "startingElection" || kind === "quorumNotActive" ? i : [],
  );
  return indexes.map((index, i) => {
    const nextIndex = indexes[i + 1] ?? lines.length;
    const stretch = lines.slice(index, nextIndex);
    const isDisturbed = stretch.some((line, j) => mayResetTimer(line, stretch[j - 1]));
    return {
      index,
      runsUntilNextExpiry: lines[nextIndex]?.kind === "startingElection" && !isDisturbed,
      drawsNewTimeout: stretch.some(({ kind }) => kind === "becameCandidate"),
    };
  });
}

/** Tests whether a line may show a reset of the election timer at some other time than an expiry. */
function mayResetTimer(
  { kind, fields }: LogLineToReproduce,
  previous: LogLineToReproduce | undefined,
): boolean {
  switch (kind) {
    case "becameCandidate":
      // With PreVote, the timer is reset when the pre-vote succeeds, and not when it begins.
      return previous?.kind !== "startingElection";
    case "becameFollower":
    case "castVote":
    case "electedLeader":
    case "changedLeader":
      return fields.type !== "MsgPreVote" && previous?.kind !== "quorumNotActive";
    default:
      return false;
  }
}
