/** Provides the limits, clock, progress reporting, interrupt handling and trace output that a command's searches share. */

import { totalmem } from "node:os";
import { join } from "node:path";
import { getHeapStatistics } from "node:v8";
import { resourceLimits } from "node:worker_threads";
import type { ResourceLimits } from "node:worker_threads";

import type { Trace, Verdict } from "../../traces/schema/documents.ts";
import { formatTraceFileName, writeDocument } from "../../traces/schema/write.ts";
import type { SearchLimits, SearchProgress } from "../explore/explore.ts";
import { unwrapOrThrowUsageError } from "../usage-error.ts";

export interface SearchContext {
  readonly limits: SearchLimits;
  /** The value of `nowMs` when the time limit started. If absent, the limit starts with the next search. */
  readonly startMs?: number;
  readonly progress: ProgressReporter;
  readonly nowMs: () => number;
  readonly isInterrupted: () => boolean;
  /** Called for each violation while the search continues. */
  readonly onViolation?: (property: string, depth: number) => void;
}

export interface SearchLimitOptions {
  readonly maxStates?: number;
  readonly maxSeconds?: number;
}

/** The fraction of the machine's memory at which a search stops. */
const memoryShare = 0.5;

/** Returns the memory of the machine or its container, whichever is smaller, in bytes. */
function availableMemoryBytes(): number {
  const containerBytes = process.constrainedMemory();
  return containerBytes > 0 ? Math.min(containerBytes, totalmem()) : totalmem();
}

export const resolveSearchLimits = ({
  maxStates,
  maxSeconds,
}: SearchLimitOptions): SearchLimits => ({
  maxStates: maxStates ?? Infinity,
  maxSeconds: maxSeconds ?? Infinity,
  maxBytes: availableMemoryBytes() * memoryShare,
  isHeapFull,
  isMachineFull: () => process.memoryUsage.rss() > availableMemoryBytes() * memoryShare,
});

/**
 * Lifts Node's default heap limit of at most 4 GB for a worker thread. The larger young generation suits a
 * search, which creates many short-lived objects.
 */
export const workerResourceLimits = (): ResourceLimits => ({
  maxOldGenerationSizeMb: Math.floor((availableMemoryBytes() * memoryShare) / 2 ** 20),
  maxYoungGenerationSizeMb: 192,
});

/** The part of the heap limit that is reserved for the young generation. */
const youngBytes = (resourceLimits.maxYoungGenerationSizeMb ?? 48) * 2 ** 20;

/**
 * The fraction of the heap limit at which a search stops. V8 collects garbage before using half of
 * the remaining headroom, so a heap this full is mostly live data.
 */
const heapShare = 0.85;

function isHeapFull(): boolean {
  const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics();
  return used > heapShare * (limit - youngBytes);
}

/**
 * Reports progress on standard error. On a terminal it rewrites one line; otherwise it prints a line every few seconds.
 */
export interface ProgressReporter {
  readonly show: (label: string, current: SearchProgress) => void;
  /** Shows a phase without numbers, such as an analysis. */
  readonly note: (text: string) => void;
  /** Prints a permanent line. */
  readonly print: (text: string) => void;
  /** Clears the line. */
  readonly done: () => void;
}

const ignore = (): void => undefined;
export const silentProgressReporter: ProgressReporter = {
  show: ignore,
  note: ignore,
  print: ignore,
  done: ignore,
};

/** Starts the clock of the time limit, unless it is already running. */
export const startSearchClock = (context: SearchContext): SearchContext => ({
  startMs: context.nowMs(),
  ...context,
});

/** Returns the limits for one of `count` searches that share the remaining time. */
export function remainingSearchLimits(
  { limits, startMs, nowMs }: SearchContext,
  count = 1,
): SearchLimits {
  const elapsedMs = startMs === undefined ? 0 : nowMs() - startMs;
  return { ...limits, maxSeconds: Math.max(0, limits.maxSeconds - elapsedMs / 1000) / count };
}

/** Returns the context for the next of `count` searches that share the remaining time. */
export const allocateTimeShare = (count: number, context: SearchContext): SearchContext => ({
  ...context,
  startMs: context.nowMs(),
  limits: remainingSearchLimits(context, count),
});

/** Maps items with up to `concurrency` tasks at once. A task gets an equal share of the time that is left when it starts. */
export async function mapWithTimeShares<Item, Result>(
  items: readonly Item[],
  concurrency: number,
  parentContext: SearchContext,
  task: (item: Item, context: SearchContext) => Promise<Result>,
): Promise<Result[]> {
  const context = startSearchClock(parentContext);
  const results: Result[] = [];
  const pending = items.entries();
  const runWorker = async (): Promise<void> => {
    for (const [i, item] of pending) {
      results[i] = await task(
        item,
        allocateTimeShare(Math.ceil((items.length - i) / concurrency), context),
      );
    }
  };
  await Promise.all(Array.from({ length: Math.min(concurrency, items.length) }, runWorker));
  return results;
}

/** Creates a context that reports no progress and is never interrupted. */
export const createSilentSearchContext = (limits: SearchLimits): SearchContext => ({
  limits,
  progress: silentProgressReporter,
  nowMs: () => performance.now(),
  isInterrupted: () => false,
});

const plainLineIntervalMs = 5000;

export function createProgressReporter(isQuiet: boolean): ProgressReporter {
  if (isQuiet) return silentProgressReporter;
  const stream = process.stderr;
  let lastMs = performance.now();
  let isShown = false;
  const note = (text: string): void => {
    if (stream.isTTY) {
      stream.write(`\r\u001b[2K${text.slice(0, Math.max(20, (stream.columns || 100) - 1))}`);
      isShown = true;
    } else if (performance.now() - lastMs >= plainLineIntervalMs) {
      stream.write(`${text}\n`);
      lastMs = performance.now();
    }
  };
  const done = (): void => {
    if (isShown) stream.write("\r\u001b[2K");
    isShown = false;
  };
  return {
    show: (label, current) => note(`${label}: ${formatSearchProgress(current)}`),
    note,
    print: (text) => {
      done();
      stream.write(`${text}\n`);
    },
    done,
  };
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
    `${formatRounded(states)} states, ${formatRounded(statesPerSecond)}/s, depth ${depth}, ` +
    `queue ${formatRounded(frontier)}, ${Math.round(bytes / 2 ** 20)} MiB`
  );
}

/** npm and tsx forward SIGINT, so signals within this interval count as one Ctrl-C. */
const repeatedSignalWindowMs = 500;

/**
 * Runs searches with progress on standard error. The first Ctrl-C aborts the signal: searches stop,
 * and the command prints its partial results. A second Ctrl-C ends the process.
 */
export async function runInterruptibleSearch<Result>(
  options: SearchLimitOptions & { readonly quiet: boolean },
  search: (context: SearchContext, signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const progress = createProgressReporter(options.quiet);
  const interrupt = new AbortController();
  const { signal } = interrupt;
  let firstMs = Infinity;
  const onSignal = (): void => {
    if (performance.now() - firstMs > repeatedSignalWindowMs) process.exit(130);
    firstMs = Math.min(firstMs, performance.now());
    interrupt.abort();
  };
  const names = ["SIGINT", "SIGTERM"] as const;
  for (const name of names) process.on(name, onSignal);
  try {
    const context = {
      ...createSilentSearchContext(resolveSearchLimits(options)),
      progress,
      isInterrupted: () => signal.aborted,
    };
    return await search(context, signal);
  } finally {
    progress.done();
    for (const name of names) process.off(name, onSignal);
  }
}

/** Writes a trace and returns its file name, or null if it was not written. */
export type TraceWriter = (trace: Trace, verdict?: Verdict) => string | null;

/**
 * Creates a writer that saves traces in `subfolder` of `folder`. Returned names are relative to `folder`.
 */
export const createTraceWriter =
  (folder: string, subfolder = ""): TraceWriter =>
  (trace) => {
    unwrapOrThrowUsageError(
      writeDocument(join(folder, subfolder), formatTraceFileName(trace), trace),
    );
    return join(subfolder, formatTraceFileName(trace));
  };
