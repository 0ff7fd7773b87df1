/** Worker threads that answer jobs, as a search fills a core. */

import { Worker } from "node:worker_threads";

import type { JobResult } from "../../traces/schema/sweep.ts";
import { resolveWorkerUrl } from "./worker-entry.ts";
import { workerResourceLimits } from "../check/search-context.ts";
import type { SearchContext } from "../check/search-context.ts";
import { runJob } from "./jobs.ts";
import type { RunJobOptions, Job } from "./jobs.ts";

/** An answer, or the reason why there is none. */
export interface JobOutcome {
  readonly answer: JobResult | null;
  readonly failed?: string;
  /** Set if the job failed because of the user's input, such as a variant module that throws. */
  readonly isUsageError?: boolean;
}

/** Answers jobs in some way. Ends when each has its outcome, or soon after `signal` is aborted. */
export type JobExecutor = (
  jobs: Iterable<Job>,
  onOutcome: (job: Job, outcome: JobOutcome, elapsedMs: number) => void,
  signal: AbortSignal,
) => Promise<void>;

/** One after another in this thread. */
export const createInlineExecutor =
  (run: SearchContext, out: string | undefined): JobExecutor =>
  async (jobs, onOutcome) => {
    for (const job of jobs) {
      const startMs = performance.now();
      onOutcome(job, { answer: await runJob(job, run, { out }) }, performance.now() - startMs);
    }
  };

export interface ThreadOptions extends RunJobOptions {
  /** Called with what a thread is doing. */
  readonly note?: (text: string) => void;
}

/** `count` at once. When `signal` is aborted, searches end with what they know. */
export const createThreadPoolExecutor =
  (count: number, options: ThreadOptions = {}): JobExecutor =>
  async (jobs, onOutcome, signal) => {
    const threads = Array.from({ length: count }, () =>
      createJobThread({ ...options, share: 1 / count }),
    );
    const waiting: Iterator<Job> = jobs[Symbol.iterator]();
    const lane = async (thread: JobThread): Promise<void> => {
      for (
        let next = waiting.next();
        next.done !== true && !signal.aborted;
        next = waiting.next()
      ) {
        const job = next.value;
        const startMs = performance.now();
        const outcome = await thread.answer(job);
        onOutcome(job, outcome, performance.now() - startMs);
      }
    };
    const interrupt = (): void => threads.forEach((thread) => thread.interrupt());
    signal.addEventListener("abort", interrupt, { once: true });
    try {
      await Promise.all(threads.map(lane));
    } finally {
      signal.removeEventListener("abort", interrupt);
      await Promise.all(threads.map((thread) => thread.end()));
    }
  };

export interface JobThread {
  /**
   * One job at a time. Fails if the thread dies, for example of too little memory; the next job gets a new
   * one.
   */
  readonly answer: (job: Job) => Promise<JobOutcome>;
  /** Its search ends with what it knows. */
  readonly interrupt: () => void;
  /** Ends the thread at once. */
  readonly end: () => Promise<void>;
}

/** The data of a worker thread; `interrupted` holds a 1 once it should stop. */
export interface ThreadData extends RunJobOptions {
  readonly interrupted: Int32Array;
}

export function createJobThread({ note, ...options }: ThreadOptions): JobThread {
  const interrupted = new Int32Array(new SharedArrayBuffer(4));
  const workerData: ThreadData = { ...options, interrupted };
  let worker: Worker | null = null;
  return {
    answer: (job) =>
      new Promise((resolve) => {
        const own = (worker ??= new Worker(resolveWorkerUrl("sweep/sweep-worker"), {
          workerData,
          resourceLimits: workerResourceLimits(),
        }));
        const settle = (outcome: JobOutcome): void => {
          for (const event of ["message", "error", "exit"]) own.removeAllListeners(event);
          if (outcome.answer === null) worker = null;
          resolve(outcome);
        };
        own.on("message", (said: string | JobResult) => {
          if (typeof said === "string") note?.(said);
          else settle({ answer: said });
        });
        own.on("error", (error) =>
          settle({
            answer: null,
            failed: String(error.message),
            isUsageError: error.name === "UsageError",
          }),
        );
        own.on("exit", () => settle({ answer: null, failed: "its thread was ended" }));
        own.postMessage(job);
      }),
    interrupt: () => void Atomics.store(interrupted, 0, 1),
    end: async () => {
      await worker?.terminate();
    },
  };
}
