/**
 * Runs the explicit-state searches of one command on worker threads. Workers let the searches use
 * several cores. A worker can also have a larger heap than Node gives the main thread, and can be
 * interrupted even during a synchronous analysis.
 */

import { Worker } from "node:worker_threads";

import { Semaphore } from "es-toolkit";

import { resolveWorkerUrl } from "../sweep/worker-entry.ts";
import { UsageError } from "../usage-error.ts";
import { runPlannedSearch } from "./evaluate.ts";
import type { SearchJobResult, SearchRunner } from "./evaluate.ts";
import { computeWorkerResourceLimits } from "./search-context.ts";
import { allocateTimeShare, splitRemainingSearchTime } from "../explore/search-context.ts";
import type { SearchContext } from "../explore/search-context.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";

/** The input of search-worker.ts. */
export interface SearchWorkerInput {
  readonly setup: ModelSetup;
  readonly propertyNames: readonly string[];
  readonly maxStates: number;
  /**
   * The deadline in milliseconds since the epoch. It is absolute so that the worker's startup time
   * counts against the time limit.
   */
  readonly deadlineMs: number;
  /** A shared flag, set to 1 to stop the search. */
  readonly interrupted: Int32Array;
}

export type SearchWorkerMessage =
  | { readonly kind: "progress" | "notice" | "usageError"; readonly text: string }
  | { readonly kind: "violation"; readonly property: string; readonly depth: number }
  | { readonly kind: "done"; readonly outcome: SearchJobResult };

/**
 * Creates a runner that executes up to `size` searches concurrently. All searches stop when
 * `signal` is aborted or any search fails.
 */
export function createSearchPool(size: number, signal: AbortSignal): SearchRunner {
  const workerSlots = new Semaphore(size);
  const interrupted = new Int32Array(new SharedArrayBuffer(4));
  const interrupt = (): void => void Atomics.store(interrupted, 0, 1);
  signal.addEventListener("abort", interrupt, { once: true });
  let unfinished = 0;

  return async (setup, requested, given) => {
    unfinished += 1;
    await workerSlots.acquire();
    try {
      const context = {
        ...allocateTimeShare(Math.ceil(unfinished / size), given),
        isInterrupted: () => Atomics.load(interrupted, 0) === 1,
      };
      const { maxStates, maxSeconds } = splitRemainingSearchTime(context);
      // A user-defined property is a function, which cannot be sent to a worker.
      const hasUserCode = requested.properties.some(({ kind }) => kind === "user");
      if (hasUserCode || maxSeconds === 0 || context.isInterrupted())
        return await runPlannedSearch(setup, requested, context);
      const propertyNames = [...requested.properties, ...requested.progress].map(
        ({ name }) => name,
      );
      const deadlineMs = Date.now() + 1000 * maxSeconds;
      return await runInWorker(
        { setup, propertyNames, maxStates, deadlineMs, interrupted },
        context,
      );
    } catch (error) {
      interrupt();
      throw error;
    } finally {
      unfinished -= 1;
      workerSlots.release();
    }
  };
}

/**
 * Runs a search on a new worker thread. Workers are not reused, so that a search's memory is
 * released as soon as it ends.
 */
async function runInWorker(
  workerData: SearchWorkerInput,
  { progress, onViolation }: SearchContext,
): Promise<SearchJobResult> {
  const worker = new Worker(resolveWorkerUrl("check/search-worker"), {
    workerData,
    resourceLimits: computeWorkerResourceLimits(),
  });
  try {
    return await new Promise((resolve, reject) => {
      worker.on("error", reject);
      worker.on("exit", () => reject(new Error("a search thread exited without a result")));
      worker.on("message", (message: SearchWorkerMessage) => {
        switch (message.kind) {
          case "progress":
            return progress.note(message.text);
          case "notice":
            return progress.print(message.text);
          case "violation":
            return onViolation?.(message.property, message.depth);
          case "usageError":
            return reject(new UsageError(message.text));
          case "done":
            return resolve(message.outcome);
        }
      });
    });
  } finally {
    await worker.terminate();
  }
}

/**
 * Tests whether a model is so small that its searches are expected to take only a second or two,
 * which is about the time that it takes to start a worker.
 */
export function isSmallModel({ scenario, searchConfig: { network } }: ModelSetup): boolean {
  const { members, electionTick, budgets, broken, flappingLinks } = scenario;
  const hasFaults =
    [network.loss, network.dup, broken?.length, flappingLinks?.length].some(Boolean) ||
    Object.values(budgets).some(Boolean);
  return (
    network.delay === "sync" &&
    network.skew === 1 &&
    members <= 3 &&
    electionTick <= 5 &&
    !hasFaults
  );
}
