/**
 * Sets the limits at which a search gives up: states, time and memory.
 *
 * A state space can outgrow any machine. A search that runs out of memory would crash and lose all of
 * its results, so it watches the memory and stops early, with the verdict "unknown".
 */

import { getHeapStatistics } from "node:v8";

import { Limits, type MemoryLimit } from "./explore/limits.ts";
import { readHeapCapacity } from "#traces/util/heap.ts";
import { bytesPerMb, collectGarbage, measureMemoryMb, readMemoryLimitMb } from "./memory-limit.ts";

/** Limits on a check. When one is reached, undecided properties get the verdict "unknown". */
export interface SearchLimitOptions {
  /** The maximum number of states in each search. */
  readonly maxStates?: number;
  /**
   * The time for the whole check, in seconds. Default: 60 for each search without a built-in state
   * limit.
   */
  readonly maxSeconds?: number;
}

/** The time limit of a search without a built-in state limit, unless the user sets one. */
export const defaultMaxSeconds = 60;

/** Conditions that stop all tasks at once. Their undecided properties are then unknown. */
export interface StopConditions {
  /** In milliseconds since the epoch. */
  readonly deadlineMs?: number;
  /** Signals a cancellation, for example by Ctrl-C. */
  readonly signal?: { readonly aborted: boolean } | undefined;
}

/** Returns the time at which a task that begins now must stop. */
export const computeDeadlineMs = (
  { maxSeconds = Infinity }: SearchLimitOptions,
  { deadlineMs = Infinity }: StopConditions = {},
): number => Math.min(deadlineMs, Date.now() + 1000 * maxSeconds);

/**
 * A search stops if more than this fraction of the memory limit is still in use after a garbage
 * collection. Otherwise it would reach the limit again at once, and keep collecting.
 */
const liveShare = 0.9;

/** Starts the limits of a command or a job, with the default time limit and the memory limit. */
export function startLimits(asked: SearchLimitOptions): Limits {
  const maxMb = readMemoryLimitMb();
  const findFullMemory = (tableBytes: number): MemoryLimit | null => {
    if (tableBytes > maxMb * bytesPerMb) return "machine";
    if (measureMemoryMb() <= maxMb) return isHeapFull() ? "heap" : null;
    // The tables of an earlier search must not count against this one.
    collectGarbage();
    return measureMemoryMb() > liveShare * maxMb ? "machine" : null;
  };
  // `computeDeadlineMs` sets deadlines by this clock, so they must be tested by it too.
  const nowMs = () => Date.now();
  const limits = new Limits({ maxStates: asked.maxStates ?? Infinity, findFullMemory, nowMs });
  return limits.within(1000 * (asked.maxSeconds ?? defaultMaxSeconds));
}

/**
 * The fraction of the heap limit at which a search stops. V8 collects garbage before it has used
 * half of the remaining headroom, so a heap this full consists mostly of live data.
 */
const heapShare = 0.85;

const isHeapFull = (): boolean =>
  getHeapStatistics().used_heap_size > heapShare * readHeapCapacity();

/** Returns the memory limit that would be more than `share` full after allocating `bytes`, or null. */
export function findMemoryLimitInReach(bytes: number, share: number): MemoryLimit | null {
  if (getHeapStatistics().used_heap_size + bytes > share * readHeapCapacity()) return "heap";
  return measureMemoryMb() + bytes / bytesPerMb > share * readMemoryLimitMb() ? "machine" : null;
}
