/** What all searches of a command share: limits, clock, progress, interrupts, and where traces go. */

import { totalmem } from "node:os";
import { join } from "node:path";
import { getHeapStatistics } from "node:v8";
import { resourceLimits } from "node:worker_threads";
import type { ResourceLimits } from "node:worker_threads";

import type { Trace, Verdict } from "../../traces/schema/documents.ts";
import { formatTraceFileName, writeDocument } from "../../traces/schema/write.ts";
import type { SearchLimits, SearchProgress } from "../explore/explore.ts";
import { unwrap } from "../usage-error.ts";

export interface SearchContext {
  readonly limits: SearchLimits;
  /** When the time limit started, by `nowMs`. If absent, it starts with the next search. */
  readonly startMs?: number;
  readonly progress: ProgressReporter;
  readonly nowMs: () => number;
  readonly isInterrupted: () => boolean;
  /** Called for each violation while the search goes on. */
  readonly onViolation?: (property: string, depth: number) => void;
}

export interface LimitOptions {
  readonly maxStates?: number;
  readonly maxSeconds?: number;
}

/** A search stops before it fills the machine's memory. */
const memoryShare = 0.5;

/** Returns the memory of the machine or its container, whichever is smaller, in bytes. */
function memory(): number {
  const granted = process.constrainedMemory();
  return granted > 0 ? Math.min(granted, totalmem()) : totalmem();
}

export const resolveLimits = ({ maxStates, maxSeconds }: LimitOptions): SearchLimits => ({
  maxStates: maxStates ?? Infinity,
  maxSeconds: maxSeconds ?? Infinity,
  maxBytes: memory() * memoryShare,
  isHeapFull,
  isMachineFull: () => process.memoryUsage.rss() > memory() * memoryShare,
});

/**
 * Lifts Node's default heap limit of at most 4 GB for a worker thread. The larger young generation suits a
 * search, which creates many short-lived objects.
 */
export const workerResourceLimits = (): ResourceLimits => ({
  maxOldGenerationSizeMb: Math.floor((memory() * memoryShare) / 2 ** 20),
  maxYoungGenerationSizeMb: 192,
});

/** The part of the heap limit that is reserved for the young generation. */
const youngBytes = (resourceLimits.maxYoungGenerationSizeMb ?? 48) * 2 ** 20;

/**
 * V8 collects before the heap grows halfway to its limit, so a heap this full is mostly live data.
 */
const heapShare = 0.85;

function isHeapFull(): boolean {
  const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics();
  return used > heapShare * (limit - youngBytes);
}

/**
 * Progress on standard error: one line that changes on a terminal, otherwise a new line every few seconds.
 */
export interface ProgressReporter {
  readonly show: (label: string, now: SearchProgress) => void;
  /** Shows a phase without numbers, such as an analysis. */
  readonly note: (text: string) => void;
  /** Prints a permanent line. */
  readonly say: (text: string) => void;
  /** Clears the line. */
  readonly done: () => void;
}

const nothing = (): void => undefined;
export const silentProgress: ProgressReporter = {
  show: nothing,
  note: nothing,
  say: nothing,
  done: nothing,
};

/** Starts the clock of the time limit, unless it is already running. */
export const startSearchClock = (run: SearchContext): SearchContext => ({
  startMs: run.nowMs(),
  ...run,
});

/** Returns the limits for one of `count` searches that share the remaining time. */
export function remainingLimits(
  { limits, startMs, nowMs }: SearchContext,
  count = 1,
): SearchLimits {
  const elapsedMs = startMs === undefined ? 0 : nowMs() - startMs;
  return { ...limits, maxSeconds: Math.max(0, limits.maxSeconds - elapsedMs / 1000) / count };
}

/** Returns the context for the next of `count` searches that share the remaining time. */
export const allocateTimeShare = (count: number, run: SearchContext): SearchContext => ({
  ...run,
  startMs: run.nowMs(),
  limits: remainingLimits(run, count),
});

/** Maps items with up to `lanes` tasks at once. A task gets an equal share of the time that is left when it starts. */
export async function mapWithTimeShares<Item, Result>(
  items: readonly Item[],
  lanes: number,
  given: SearchContext,
  task: (item: Item, context: SearchContext) => Promise<Result>,
): Promise<Result[]> {
  const context = startSearchClock(given);
  const results: Result[] = [];
  const waiting = items.entries();
  const runLane = async (): Promise<void> => {
    for (const [i, item] of waiting) {
      results[i] = await task(
        item,
        allocateTimeShare(Math.ceil((items.length - i) / lanes), context),
      );
    }
  };
  await Promise.all(Array.from({ length: Math.min(lanes, items.length) }, runLane));
  return results;
}

/** Creates a context that reports no progress and is never interrupted. */
export const createSilentContext = (limits: SearchLimits): SearchContext => ({
  limits,
  progress: silentProgress,
  nowMs: () => performance.now(),
  isInterrupted: () => false,
});

const msBetweenPlainLines = 5000;

export function createProgressReporter(isQuiet: boolean): ProgressReporter {
  if (isQuiet) return silentProgress;
  const stream = process.stderr;
  let lastMs = performance.now();
  let isShown = false;
  const note = (text: string): void => {
    if (stream.isTTY) {
      stream.write(`\r\u001b[2K${text.slice(0, Math.max(20, (stream.columns || 100) - 1))}`);
      isShown = true;
    } else if (performance.now() - lastMs >= msBetweenPlainLines) {
      stream.write(`${text}\n`);
      lastMs = performance.now();
    }
  };
  const done = (): void => {
    if (isShown) stream.write("\r\u001b[2K");
    isShown = false;
  };
  return {
    show: (label, now) => note(`${label}: ${formatProgress(now)}`),
    note,
    say: (text) => {
      done();
      stream.write(`${text}\n`);
    },
    done,
  };
}

export function formatProgress({
  states,
  statesPerSecond,
  depth,
  frontier,
  bytes,
}: SearchProgress): string {
  const grouped = (value: number): string => Math.round(value).toLocaleString("en");
  return (
    `${grouped(states)} states, ${grouped(statesPerSecond)}/s, depth ${depth}, ` +
    `queue ${grouped(frontier)}, ${Math.round(bytes / 2 ** 20)} MiB`
  );
}

/** npm and tsx repeat Ctrl-C, so one press arrives several times within this time. */
const msOfOneInterrupt = 500;

/**
 * Runs searches with progress on standard error. The first Ctrl-C aborts the signal: searches stop, and the
 * command prints what is known. The second one ends the process.
 */
export async function runWithProgress<Result>(
  options: LimitOptions & { readonly quiet: boolean },
  search: (run: SearchContext, signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const progress = createProgressReporter(options.quiet);
  const interrupt = new AbortController();
  const { signal } = interrupt;
  let firstMs = Infinity;
  const onSignal = (): void => {
    if (performance.now() - firstMs > msOfOneInterrupt) process.exit(130);
    firstMs = Math.min(firstMs, performance.now());
    interrupt.abort();
  };
  const names = ["SIGINT", "SIGTERM"] as const;
  for (const name of names) process.on(name, onSignal);
  try {
    const run = {
      ...createSilentContext(resolveLimits(options)),
      progress,
      isInterrupted: () => signal.aborted,
    };
    return await search(run, signal);
  } finally {
    progress.done();
    for (const name of names) process.off(name, onSignal);
  }
}

/** Writes a trace and returns its file name, or null if it was not written. */
export type TraceWriter = (trace: Trace, verdict?: Verdict) => string | null;

/**
 * Creates a writer for the subfolder `below` of `folder`. Returned names are relative to `folder`.
 */
export const createTraceWriter =
  (folder: string, below = ""): TraceWriter =>
  (trace) => {
    unwrap(writeDocument(join(folder, below), formatTraceFileName(trace), trace));
    return join(below, formatTraceFileName(trace));
  };
