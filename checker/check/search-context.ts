/**
 * Provides the limits, clock, progress reporting, interrupt handling and trace output that a
 * command's searches share.
 */

import { totalmem } from "node:os";
import { join } from "node:path";
import { getHeapStatistics } from "node:v8";
import { resourceLimits } from "node:worker_threads";
import type { ResourceLimits } from "node:worker_threads";

import type { Trace, Verdict } from "../../traces/format/documents.ts";
import { formatTraceFileName, writeQuorateDocument } from "../../traces/format/write.ts";
import type { SearchLimits, SearchProgress } from "../explore/explore.ts";
import {
  allocateTimeShare,
  createSilentSearchContext,
  silentProgressReporter,
  startSearchClock,
} from "../explore/search-context.ts";
import type { ProgressReporter, SearchContext } from "../explore/search-context.ts";
import { unwrapOrThrowUsageError } from "../usage-error.ts";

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

/** Fills in the default state and time limits, and adds the memory limits for this machine. */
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
 * Returns the resource limits of a worker thread, which replace Node's default heap limit of at
 * most 4 GB. The young generation is enlarged because a search creates many short-lived objects.
 */
export const computeWorkerResourceLimits = (): ResourceLimits => ({
  maxOldGenerationSizeMb: Math.floor((availableMemoryBytes() * memoryShare) / 2 ** 20),
  maxYoungGenerationSizeMb: 192,
});

/** The part of the heap limit that is reserved for the young generation. */
const youngBytes = (resourceLimits.maxYoungGenerationSizeMb ?? 48) * 2 ** 20;

/**
 * The fraction of the heap limit at which a search stops. V8 collects garbage before it has used
 * half of the remaining headroom, so a heap this full consists mostly of live data.
 */
const heapShare = 0.85;

function isHeapFull(): boolean {
  const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics();
  return used > heapShare * (limit - youngBytes);
}

/**
 * Runs `task` on each item, with at most `concurrency` tasks running concurrently, and returns the
 * results in order. Each task is given an equal share of the time that remains when it starts.
 */
export async function mapWithSharedTimeBudget<Item, Result>(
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

const plainLineIntervalMs = 5000;

/** Creates a reporter that writes to standard error, or a silent reporter if `isQuiet` is set. */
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
    `${formatRounded(states)} states, ${formatRounded(statesPerSecond)} states/s, depth ${depth}, ` +
    `${formatRounded(frontier)} queued, ${Math.round(bytes / 2 ** 20)} MiB`
  );
}

/**
 * Signals that arrive within this interval count as a single Ctrl-C. npm and tsx forward SIGINT, so
 * the process may receive it more than once.
 */
const repeatedSignalWindowMs = 500;

/**
 * Runs `search` and reports its progress on standard error. The first Ctrl-C triggers the
 * `AbortSignal` passed to `search`, so that the command can stop and print partial results. A
 * second Ctrl-C terminates the process.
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
 * Creates a writer that saves traces in `subdirectory` of `directory`. Returned names are relative
 * to `directory`.
 */
export const createTraceWriter =
  (directory: string, subdirectory = ""): TraceWriter =>
  (trace) => {
    unwrapOrThrowUsageError(
      writeQuorateDocument(join(directory, subdirectory), formatTraceFileName(trace), trace),
    );
    return join(subdirectory, formatTraceFileName(trace));
  };
