/**
 * Starts worker threads, from a source file under tsx or otherwise from a bundle, and watches them.
 *
 * An entry point is a file under `checker/` whose name ends in `-worker.ts`. `checker/bundler/bundle.js` bundles
 * each one next to the other entry points.
 */

import { totalmem } from "node:os";
import { basename, join } from "node:path";
import { pathToFileURL } from "node:url";
import { getEnvironmentData, Worker, type WorkerOptions } from "node:worker_threads";

type WorkerName = `${string}-worker`;

/** Returns half of the memory of the machine or its container. A search stops at that size. */
export const computeMemoryLimitBytes = (): number =>
  Math.min(process.constrainedMemory() || Infinity, totalmem()) / 2;

/**
 * Starts a thread without Node's default heap limit of at most 4 GB. The young generation is
 * enlarged because a search creates many short-lived objects.
 */
export function startWorker(name: WorkerName, options: WorkerOptions = {}): Worker {
  const resourceLimits = {
    maxOldGenerationSizeMb: Math.floor(computeMemoryLimitBytes() / 2 ** 20),
    maxYoungGenerationSizeMb: 192,
  };
  return new Worker(resolveWorkerUrl(name), { ...options, resourceLimits });
}

/** The time that a command has to stop by itself. A debugger or a test may need more. */
export const graceMs = Number(process.env["QUORATE_GRACE_MS"]) || 1300;

const msBetweenWatches = 20;

/**
 * Calls `onOverrun` once `isDue` has stayed true for `toleranceMs`.
 *
 * @returns A function that cancels the watch.
 */
export function watchForOverrun(
  isDue: () => boolean,
  toleranceMs: number,
  onOverrun: () => void,
): () => void {
  let dueSinceMs = Infinity;
  const timer = setInterval(() => {
    dueSinceMs = isDue() ? Math.min(dueSinceMs, performance.now()) : Infinity;
    if (performance.now() - dueSinceMs < toleranceMs) return;
    clearInterval(timer);
    onOverrun();
  }, msBetweenWatches);
  return () => clearInterval(timer);
}

/** Returns the URL to pass to `new Worker`, for a name such as "plan/threads/job-worker". */
export function resolveWorkerUrl(name: WorkerName): URL {
  const file = `${basename(name)}.js`;
  const cachedBundle = getEnvironmentData("quorate bundle") as string | undefined;
  if (cachedBundle !== undefined) return pathToFileURL(join(cachedBundle, file));
  return import.meta.url.endsWith(".ts")
    ? createTsxLoaderUrl(name)
    : new URL(file, import.meta.url);
}

/**
 * Returns a data URL that registers tsx and imports the entry point. In Node 20, threads do not
 * inherit `--import` hooks. A module that is loaded from a data URL cannot import packages by name,
 * so the parent thread resolves the location of tsx.
 */
function createTsxLoaderUrl(name: WorkerName): URL {
  const entry = JSON.stringify(new URL(`../../${name}.ts`, import.meta.url).href);
  const tsx = JSON.stringify(import.meta.resolve("tsx/esm/api"));
  const code = `import { register } from ${tsx}; register(); await import(${entry});`;
  return new URL(`data:text/javascript,${encodeURIComponent(code)}`);
}
