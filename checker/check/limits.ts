/** Derives the limits of a check from its options and from the memory of this machine. */

import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { resourceLimits, type ResourceLimits } from "node:worker_threads";

import {
  searchLimitOptionSchemas,
  toFlagName,
  type SearchLimitOptions,
} from "../../traces/format/options.ts";
import { Budget, type BudgetLimits, type MemoryLimit } from "../explore/budget.ts";
import type { Question } from "../methods/method.ts";
import { isLibraryVariant } from "../variants/load.ts";
import { createOptionsValidator } from "./options/options-validator.ts";

/** Returns its argument, or throws `UsageError` if a limit is malformed. */
export const validateSearchLimits = createOptionsValidator(
  "limits",
  searchLimitOptionSchemas,
  [],
  (name) => `--${toFlagName(name)}`,
);

/** The fraction of the machine's memory at which a search stops. */
const memoryShare = 0.5;

/** Returns the memory of the machine or its container, whichever is smaller, in bytes. */
function availableMemoryBytes(): number {
  const containerBytes = process.constrainedMemory();
  return containerBytes > 0 ? Math.min(containerBytes, totalmem()) : totalmem();
}

/** The time limit of a check, unless the user sets one. */
export const defaultMaxSeconds = 60;

/** etcd's library gets more time, because its default check needs most of a minute. */
export const getDefaultMaxSeconds = (questions: readonly Question[]): number =>
  (questions.some(({ setup }) => isLibraryVariant(setup.variant)) ? 3 : 1) * defaultMaxSeconds;

/**
 * Starts the budget of a command or a job, with the default time limit and the memory limits of
 * this machine.
 *
 * @param memoryFraction - The part of the memory limit that the tables of one search may use.
 */
export function startBudget(limits: SearchLimitOptions | BudgetLimits, memoryFraction = 1): Budget {
  const maxBytes = availableMemoryBytes() * memoryShare;
  const findFullMemory = (tableBytes: number): MemoryLimit | null => {
    if (tableBytes > maxBytes * memoryFraction || process.memoryUsage.rss() > maxBytes)
      return "machine";
    return isHeapFull() ? "heap" : null;
  };
  const budget = new Budget({ maxStates: limits.maxStates ?? Infinity, findFullMemory });
  if ("deadlineMs" in limits) return budget.with(limits);
  return budget.within(1000 * (limits.maxSeconds ?? defaultMaxSeconds));
}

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
