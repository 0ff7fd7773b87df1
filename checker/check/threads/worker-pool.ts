/** Answers questions on worker threads, for `quorate check`, `quorate incident` and sweeps. */

import { Worker } from "node:worker_threads";

import type { Budget, BudgetLimits } from "../../explore/budget.ts";
import type { Question } from "../../methods/method.ts";
import { UsageError } from "../../usage-error.ts";
import type { QuestionRunner } from "../check.ts";
import { computeWorkerResourceLimits } from "../limits.ts";
import {
  restoreRun,
  serializeQuestion,
  type SerializedQuestion,
  type SerializedRun,
} from "./job.ts";
import { resolveWorkerUrl } from "./worker-entry.ts";

export interface WorkerRequest {
  readonly question: SerializedQuestion;
  readonly limits: BudgetLimits;
  readonly label: string;
  /** A shared flag, which is set to 1 to stop the search. */
  readonly interrupted: Int32Array;
  /** The fraction of the memory limit that the search may use. */
  readonly memoryFraction: number;
}

export type WorkerResponse =
  | { readonly kind: "note" | "print" | "usageError"; readonly text: string }
  | { readonly kind: "done"; readonly runs: readonly SerializedRun[] };

const msBetweenInterruptChecks = 20;

/** Starts threads on demand, and reuses them. */
export class WorkerPool {
  readonly #workers = new Set<Worker>();
  readonly #idle: Worker[] = [];

  /** @param size - The number of searches that will run at a time, and thus share the memory. */
  constructor(readonly size: number) {}

  /** Answers a question on an idle thread. If the thread dies, only this question fails. */
  readonly answer: QuestionRunner = async (question, budget) => {
    const worker = this.#idle.pop() ?? this.#startWorker();
    try {
      const runs = await this.#ask(worker, question, budget);
      this.#idle.push(worker);
      return runs.map((run) => restoreRun(run, question));
    } catch (error) {
      this.#workers.delete(worker);
      await worker.terminate();
      throw error;
    } finally {
      for (const event of ["message", "error", "exit"]) worker.removeAllListeners(event);
    }
  };

  /** Terminates all threads. Questions that are still running fail. */
  async close(): Promise<void> {
    await Promise.all([...this.#workers].map((worker) => worker.terminate()));
  }

  #startWorker(): Worker {
    const worker = new Worker(resolveWorkerUrl("check/threads/job-worker"), {
      resourceLimits: computeWorkerResourceLimits(),
    });
    this.#workers.add(worker);
    return worker;
  }

  #ask(worker: Worker, question: Question, budget: Budget): Promise<readonly SerializedRun[]> {
    const { limits, progress, options } = budget;
    const interrupted = new Int32Array(new SharedArrayBuffer(4));
    const forwardInterrupt = () => Atomics.store(interrupted, 0, Number(options.isInterrupted()));
    forwardInterrupt();
    const timer = setInterval(forwardInterrupt, msBetweenInterruptChecks);
    return new Promise<readonly SerializedRun[]>((resolve, reject) => {
      worker.on("error", reject);
      worker.on("exit", () => reject(new Error("the worker thread was terminated")));
      worker.on("message", (response: WorkerResponse) => {
        if (response.kind === "done") resolve(response.runs);
        else if (response.kind === "usageError") reject(new UsageError(response.text));
        else progress[response.kind](response.text);
      });
      worker.postMessage({
        question: serializeQuestion(question),
        limits,
        label: options.label,
        interrupted,
        memoryFraction: 1 / this.size,
      } satisfies WorkerRequest);
    }).finally(() => clearInterval(timer));
  }
}
