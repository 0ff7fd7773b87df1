/** Runs analysis jobs, either on the calling thread or on a pool of worker threads. */

import { Worker } from "node:worker_threads";

import type { SweepJobResult } from "../../traces/format/sweep.ts";
import { resolveWorkerUrl } from "./worker-entry.ts";
import { computeWorkerResourceLimits } from "../check/search-context.ts";
import type { SearchContext } from "../explore/search-context.ts";
import { runModelAnalysisJob } from "./jobs.ts";
import type { ModelAnalysisJobOptions, ModelAnalysisJob } from "./jobs.ts";

/** The result of a job, or the reason why it failed. */
export interface JobOutcome {
  readonly result: SweepJobResult | null;
  readonly error?: string;
  /** Whether the job failed because of the user's input, such as a variant module that throws. */
  readonly isUsageError?: boolean;
}

/**
 * Runs jobs. The promise resolves when every job has an outcome, or soon after `signal` is aborted.
 */
export type JobExecutor = (
  jobs: Iterable<ModelAnalysisJob>,
  onOutcome: (job: ModelAnalysisJob, outcome: JobOutcome, elapsedMs: number) => void,
  signal: AbortSignal,
) => Promise<void>;

/** Creates an executor that runs jobs sequentially on the calling thread. */
export const createInlineExecutor =
  (context: SearchContext, out: string | undefined): JobExecutor =>
  async (jobs, onOutcome) => {
    for (const job of jobs) {
      const startMs = performance.now();
      onOutcome(
        job,
        { result: await runModelAnalysisJob(job, context, { out }) },
        performance.now() - startMs,
      );
    }
  };

interface ThreadOptions extends ModelAnalysisJobOptions {
  /** Receives progress messages. */
  readonly note?: (text: string) => void;
}

/**
 * Creates an executor with `count` threads. If `signal` is aborted, running searches return partial
 * results.
 */
export const createThreadPoolExecutor =
  (count: number, options: ThreadOptions = {}): JobExecutor =>
  async (jobs, onOutcome, signal) => {
    const threads = Array.from({ length: count }, () =>
      createJobThread({ ...options, memoryFraction: 1 / count }),
    );
    const waiting: Iterator<ModelAnalysisJob> = jobs[Symbol.iterator]();
    const drainJobs = async (thread: JobThread): Promise<void> => {
      for (
        let next = waiting.next();
        next.done !== true && !signal.aborted;
        next = waiting.next()
      ) {
        const job = next.value;
        const startMs = performance.now();
        const outcome = await thread.run(job);
        onOutcome(job, outcome, performance.now() - startMs);
      }
    };
    const interrupt = (): void => threads.forEach((thread) => thread.interrupt());
    signal.addEventListener("abort", interrupt, { once: true });
    try {
      await Promise.all(threads.map(drainJobs));
    } finally {
      signal.removeEventListener("abort", interrupt);
      await Promise.all(threads.map((thread) => thread.end()));
    }
  };

interface JobThread {
  /**
   * Runs a job. Only one job may run at a time. If the thread dies, the job fails and a new thread
   * is started for the next job.
   */
  readonly run: (job: ModelAnalysisJob) => Promise<JobOutcome>;
  /** Stops the current search, which returns a partial result. */
  readonly interrupt: () => void;
  /** Terminates the thread. */
  readonly end: () => Promise<void>;
}

/** The `workerData` of a job thread. The parent sets `interrupted[0]` to 1 to stop the search. */
export interface JobThreadData extends ModelAnalysisJobOptions {
  readonly interrupted: Int32Array;
}

/** Creates a handle for a worker thread, which is started when it receives its first job. */
export function createJobThread({ note, ...options }: ThreadOptions): JobThread {
  const interrupted = new Int32Array(new SharedArrayBuffer(4));
  const workerData: JobThreadData = { ...options, interrupted };
  let worker: Worker | null = null;
  return {
    run: (job) =>
      new Promise((resolve) => {
        const current = (worker ??= new Worker(resolveWorkerUrl("sweep/sweep-worker"), {
          workerData,
          resourceLimits: computeWorkerResourceLimits(),
        }));
        const settle = (outcome: JobOutcome): void => {
          for (const event of ["message", "error", "exit"]) current.removeAllListeners(event);
          if (outcome.result === null) worker = null;
          resolve(outcome);
        };
        current.on("message", (message: string | SweepJobResult) => {
          if (typeof message === "string") note?.(message);
          else settle({ result: message });
        });
        current.on("error", (error) =>
          settle({
            result: null,
            error: String(error.message),
            isUsageError: error.name === "UsageError",
          }),
        );
        current.on("exit", () =>
          settle({ result: null, error: "the worker thread was terminated" }),
        );
        current.postMessage(job);
      }),
    interrupt: () => void Atomics.store(interrupted, 0, 1),
    end: async () => {
      await worker?.terminate();
    },
  };
}
