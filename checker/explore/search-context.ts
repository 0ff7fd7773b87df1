/** The limits, clock and progress reporting that the searches of one check share. */

import type { SearchLimits, SearchProgress } from "./explore.ts";

/** The limits, clock and callbacks with which a search runs. */
export interface SearchContext {
  readonly limits: SearchLimits;
  /**
   * The value of `nowMs` from which elapsed time is measured. If it is absent, the clock starts
   * with the next search.
   */
  readonly startMs?: number;
  readonly progress: ProgressReporter;
  readonly nowMs: () => number;
  readonly isInterrupted: () => boolean;
}

/**
 * Reports progress on standard error. On a terminal it rewrites one line; otherwise it prints a
 * line every few seconds.
 */
export interface ProgressReporter {
  readonly show: (label: string, current: SearchProgress) => void;
  /** Shows a transient status message, such as the name of the current phase. */
  readonly note: (text: string) => void;
  /** Prints a line that later updates do not overwrite. */
  readonly print: (text: string) => void;
  /** Clears the progress line. */
  readonly done: () => void;
}

export function formatSearchProgress({
  states,
  statesPerSecond,
  depth,
  frontier,
  bytes,
}: SearchProgress): string {
  const formatRounded = (value: number): string => Math.round(value).toLocaleString("en");
  return (
    `${formatRounded(states)} states, ${formatRounded(statesPerSecond)} states/s, depth ${depth}, ` +
    `${formatRounded(frontier)} queued, ${Math.round(bytes / 2 ** 20)} MiB`
  );
}

const ignore = (): void => undefined;

export const silentProgressReporter: ProgressReporter = {
  show: ignore,
  note: ignore,
  print: ignore,
  done: ignore,
};

/** Creates a context that reports no progress and is never interrupted. */
export const createSilentSearchContext = (limits: SearchLimits): SearchContext => ({
  limits,
  progress: silentProgressReporter,
  nowMs: () => performance.now(),
  isInterrupted: () => false,
});

/** Starts measuring elapsed time against the time limit, unless the clock is already running. */
export const startSearchClock = (context: SearchContext): SearchContext => ({
  startMs: context.nowMs(),
  ...context,
});

/** Returns the limits of a search that may use this fraction of the remaining time. */
export function splitRemainingSearchTime(
  { limits, startMs, nowMs }: SearchContext,
  fraction = 1,
): SearchLimits {
  const elapsedMs = startMs === undefined ? 0 : nowMs() - startMs;
  return { ...limits, maxSeconds: Math.max(0, limits.maxSeconds - elapsedMs / 1000) * fraction };
}

/** Returns the context for a search that starts now, with this fraction of the remaining time. */
export const allocateTimeShare = (fraction: number, context: SearchContext): SearchContext => ({
  ...context,
  startMs: context.nowMs(),
  limits: splitRemainingSearchTime(context, fraction),
});

/** Thrown to abandon a synchronous analysis when its time is up or the check is interrupted. */
export class AnalysisAborted extends Error {}

/** @throws AnalysisAborted if no time remains or the check was interrupted. */
export function throwIfOutOfTime(context: SearchContext): void {
  if (context.isInterrupted() || splitRemainingSearchTime(context).maxSeconds === 0)
    throw new AnalysisAborted();
}
