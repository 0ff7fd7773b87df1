/**
 * Notices a call of a user's code that does not return, such as a module's step with `while (true)`.
 *
 * The stuck thread can check nothing itself. But it records in shared memory which call it is in
 * (user-calls.ts), and the thread that started it polls that record. A call counts as endless if it takes
 * too long, or if the process grows too much meanwhile: a loop that allocates may exhaust the memory first.
 */

import { runInNewContext } from "node:vm";

import {
  readUserCall,
  type observeNextThread,
} from "#checker/core/properties/user-code/user-calls.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { measureMemoryMb, threadMb } from "#checker/core/memory-limit.ts";

/** The time that one call may take. A debugger or a test may need more. */
export const maxCallMs = Number(process.env["QUORATE_MAX_CALL_MS"]) || 10_000;

const pollIntervalMs = 20;

/** The number of threads that this process has started. Each has one watch. */
let startedThreads = 0;

interface WatchedCall {
  readonly id: number;
  /** The size of the process when the call was first seen. */
  readonly startMb: number;
  /** The number of threads that had started by then. */
  readonly earlierThreads: number;
  elapsedMs: number;
}

/**
 * Calls `onEndless` once, with a message for the user, if a call seems endless.
 *
 * @param limitMb - The memory limit of the whole process.
 * @returns A function that cancels the watch.
 */
export function watchUserCalls(
  readCall: ReturnType<typeof observeNextThread>,
  limitMb: number,
  onEndless: (problem: string) => void,
): () => void {
  startedThreads += 1;
  let watched: WatchedCall | undefined;
  const timer = setInterval(() => {
    const call = readCall();
    if (call === null) return;
    if (watched?.id !== call.id)
      watched = {
        id: call.id,
        startMb: measureMemoryMb(),
        earlierThreads: startedThreads,
        elapsedMs: 0,
      };
    // Unlike a clock, counting the polls leaves out the time for which the process was suspended.
    watched.elapsedMs += pollIntervalMs;

    const problem = findExcessiveGrowth(watched, limitMb) ?? findExcessiveTime(watched);
    if (problem === null) return;
    clearInterval(timer);
    onEndless(`${call.file}: ${problem}`);
  }, pollIntervalMs).unref();
  return () => clearInterval(timer);
}

function findExcessiveTime({ elapsedMs }: WatchedCall): string | null {
  if (elapsedMs < maxCallMs) return null;
  return `${maxCallMs / 1000} s passed during one call of its code. Look for an endless loop, or one over terms or indexes, which can lie billions apart.`;
}

/** However small the process is, it may grow by this much while it is within its limit. */
const minAllowedGrowthMb = 512;

/**
 * Returns a message if the process has grown too much during one call. We can measure only the
 * whole process, so the call is blamed only for growth that other threads cannot explain.
 */
function findExcessiveGrowth(
  { startMb, earlierThreads }: WatchedCall,
  limitMb: number,
): string | null {
  const usedMb = measureMemoryMb();
  const growthMb = usedMb - startMb;
  const describe = (allowedMb: number) =>
    `the memory in use grew by ${allowedMb} MB during one call of its code. Look for an endless loop`;

  // Other threads allocate too, but they do not double a large process during one call.
  const doublingMb = Math.round(Math.max(minAllowedGrowthMb, startMb));
  // Once the process is over its limit, there may be no room to wait until it has doubled.
  const quarterOfLimitMb = Math.round(limitMb / 4);
  if (usedMb > limitMb && quarterOfLimitMb < doublingMb) {
    if (growthMb <= quarterOfLimitMb) return null;
    // Under a small limit, a correct module that builds a large table gets here too.
    return `${describe(quarterOfLimitMb)}, or raise the memory limit of ${limitMb}MB.`;
  }
  // Subtract the threads that have started since, because those alone can double the process.
  const newThreadsMb = (startedThreads - earlierThreads) * threadMb;
  return growthMb - newThreadsMb > doublingMb ? `${describe(doublingMb)}.` : null;
}

/** Loading gets more time than one call, because it includes many calls and a compilation. */
const maxLoadingMs = 3 * maxCallMs;

/**
 * Loads modules, or plans their check, on the main thread, which no other thread watches.
 *
 * @throws UsageError if that does not end. No `finally` block has run then, so the process should exit.
 */
export function loadWithTimeout<Value>(load: () => Value): Value {
  try {
    return runInNewContext(
      "load()",
      { load },
      { timeout: maxLoadingMs, displayErrors: false },
    ) as Value;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error;
    const file = readUserCall()?.file ?? "the input";
    throw new UsageError(
      `${file} was still loading after ${maxLoadingMs / 1000} s. Look for an endless loop.`,
    );
  }
}
