/** Runs checks on worker threads, for `quorate check`, for sweeps, and for the workers of a queue. */

import { Worker } from "node:worker_threads";

import { Semaphore } from "es-toolkit";

import { computeWorkerResourceLimits } from "../limits.ts";
import type { CheckResult } from "../results.ts";
import { silentProgressReporter } from "../../explore/progress-reporter.ts";
import type { ProgressReporter } from "../../explore/progress-reporter.ts";
import { UsageError } from "../../usage-error.ts";
import type { CheckJob } from "./job.ts";
import { resolveWorkerUrl } from "./worker-entry.ts";

/** The `workerData` of job-worker.ts. */
export interface JobWorkerData {
  /** A shared flag, which is set to 1 to stop the check. */
  readonly interrupted: Int32Array;
  /** The fraction of the memory limit that one job may use. */
  readonly memoryFraction: number;
}

export type JobWorkerMessage =
  | { readonly kind: "note" | "print" | "usageError"; readonly text: string }
  | { readonly kind: "done"; readonly result: CheckResult };

/** Runs up to `size` jobs at a time. Threads are started on demand and reused. */
export class WorkerPool {
  readonly #slots: Semaphore;
  readonly #workerData: JobWorkerData;
  readonly #progress: ProgressReporter;
  readonly #workers = new Set<Worker>();
  readonly #idle: Worker[] = [];

  /** @param signal - Interrupts all checks, which then return partial results. */
  constructor(size: number, signal: AbortSignal, progress = silentProgressReporter) {
    const interrupted = new Int32Array(new SharedArrayBuffer(4));
    signal.addEventListener("abort", () => Atomics.store(interrupted, 0, 1), { once: true });
    this.#slots = new Semaphore(size);
    this.#workerData = { interrupted, memoryFraction: 1 / size };
    this.#progress = progress;
  }

  /**
   * Runs a job as soon as a thread is free. If the thread dies, only this job fails.
   *
   * @throws UsageError if the check throws one.
   */
  async run(job: CheckJob): Promise<CheckResult> {
    await this.#slots.acquire();
    const worker = this.#idle.pop() ?? this.#startWorker();
    try {
      const result = await this.#runOn(worker, job);
      this.#idle.push(worker);
      return result;
    } catch (error) {
      this.#workers.delete(worker);
      await worker.terminate();
      throw error;
    } finally {
      for (const event of ["message", "error", "exit"]) worker.removeAllListeners(event);
      this.#slots.release();
    }
  }

  /** Terminates all threads. Jobs that are still running fail. */
  async close(): Promise<void> {
    await Promise.all([...this.#workers].map((worker) => worker.terminate()));
  }

  #startWorker(): Worker {
    const worker = new Worker(resolveWorkerUrl("check/threads/job-worker"), {
      workerData: this.#workerData,
      resourceLimits: computeWorkerResourceLimits(),
    });
    this.#workers.add(worker);
    return worker;
  }

  #runOn(worker: Worker, job: CheckJob): Promise<CheckResult> {
    return new Promise((resolve, reject) => {
      worker.on("error", reject);
      worker.on("exit", () => reject(new Error("the worker thread was terminated")));
      worker.on("message", (message: JobWorkerMessage) => {
        if (message.kind === "done") resolve(message.result);
        else if (message.kind === "usageError") reject(new UsageError(message.text));
        else this.#progress[message.kind](message.text);
      });
      worker.postMessage(job);
    });
  }
}
