/**
 * Starts worker threads with memory and compiler settings that suit a search, and watches each for
 * a user's code that hangs (see endless-calls.ts).
 */

import { pathToFileURL } from "node:url";
import { setFlagsFromString } from "node:v8";
import { Worker } from "node:worker_threads";

import { observeNextThread } from "#checker/core/properties/user-code/user-calls.ts";
import { isRunningFromSource, resolvePackageFile } from "#traces/util/package-files.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { watchUserCalls } from "./endless-calls.ts";
import { readMemoryLimitMb } from "#checker/core/memory-limit.ts";

/**
 * How far V8's heap limit lies above ours. V8 may abort the whole process when a heap is full, so
 * our own limit must be reached first.
 */
const heapReserveMb = 256;

/**
 * A check runs hundreds of functions for a few milliseconds each. V8 would compile them all a second time, with its
 * slow optimizing compiler, and so spend a fifth of the CPU time. With 20 times its usual threshold, it takes only
 * the loops that are really hot.
 */
const lateOptimization = "--invocation-count-for-turbofan=60000";

/**
 * Starts a thread without Node's default heap limit of at most 4 GB. If memory allows, the young
 * generation is enlarged, because a search creates many short-lived objects. Both generations also begin
 * large, which spares the many collections by which they would grow.
 *
 * If a user's code hangs on it, the thread is ended, and emits a `UsageError` as its "error".
 */
export function startWorker(workerData: unknown): Worker {
  const limitMb = readMemoryLimitMb();
  const youngMb = Math.min(192, Math.floor(limitMb / 12));
  setFlagsFromString(
    `${lateOptimization} --initial-old-space-size=${youngMb} --min-semi-space-size=${Math.floor(youngMb / 6)}`,
  );
  const resourceLimits = {
    maxOldGenerationSizeMb: limitMb + heapReserveMb,
    maxYoungGenerationSizeMb: youngMb,
  };
  const readCall = observeNextThread();
  const worker = new Worker(locateEntryPoint(), { workerData, resourceLimits });

  const stopWatching = watchUserCalls(readCall, limitMb, (problem) => {
    void worker.terminate();
    // The thread is stuck and cannot throw, so emit the error for it, as if it were an uncaught
    // one.
    if (worker.listenerCount("error") > 0) worker.emit("error", new UsageError(problem));
  });
  worker.on("exit", stopWatching);
  return worker;
}

/**
 * A program that runs from the sources starts its threads from them too. The tests ask for the build
 * instead, which they keep current, because tsx needs seconds to start a thread.
 */
function locateEntryPoint(): URL {
  if (isRunningFromSource && process.env["QUORATE_BUILT_THREADS"] !== "1")
    return createTsxLoaderUrl(
      resolvePackageFile("checker/model-check/check/executors/task-worker.ts"),
    );
  return pathToFileURL(resolvePackageFile("dist/task-worker.js"));
}

/**
 * Returns a data URL that registers tsx and then imports a source file. The process may have been
 * started without that hook. A module in a data URL cannot import packages by name, so this thread
 * resolves the location of tsx.
 */
export function createTsxLoaderUrl(path: string): URL {
  const entry = JSON.stringify(pathToFileURL(path).href);
  const tsx = JSON.stringify(import.meta.resolve("tsx/esm/api"));
  const code = `import { register } from ${tsx}; register(); await import(${entry});`;
  return new URL(`data:text/javascript,${encodeURIComponent(code)}`);
}
