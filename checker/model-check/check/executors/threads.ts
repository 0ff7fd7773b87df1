/**
 * The default executor: a pool of worker threads, each of which runs task-worker.ts.
 *
 * A search polls its limits, so it normally stops by itself. But a user's module may loop forever.
 * So no task runs on the main thread, which stays free to terminate a worker and to print the
 * results so far.
 */

import { on } from "node:events";
import { availableParallelism } from "node:os";
import type { Worker } from "node:worker_threads";

import { clamp, noop } from "es-toolkit";

import type { Result } from "#checker/model-check/check/result.ts";
import { reportUnfinishedTask, type Task } from "#checker/model-check/check/task.ts";
import { afterLimit } from "#checker/verdict/decide-verdict.ts";
import { afterThrow } from "#checker/model-check/check/failures.ts";
import { computeDeadlineMs, type StopConditions } from "#checker/core/default-limits.ts";
import { readMemoryLimitMb, threadMb } from "#checker/core/memory-limit.ts";
import { Turns, type Turn } from "./turns.ts";
import { startWorker } from "./worker-entry.ts";

interface PoolOptions extends StopConditions {
  /** Default: one for each core. */
  readonly threads?: number | undefined;
  /** The files whose properties the tasks may name. Modules must be loaded before the first task. */
  readonly propertyFiles?: readonly string[];
  /** Receives progress from the oldest running search, such as its number of states. */
  readonly onProgress?: (text: string) => void;
}

export interface Request {
  /** Each response repeats this ID, because one thread may also hold paused tasks. */
  readonly id: number;
  readonly task: Task;
  readonly deadlineMs: number;
  /** A searching thread reads no messages, so it is stopped by setting this shared flag to 1. */
  readonly stopFlag: Int32Array;
  /** Likewise, the task sleeps while this one is 1 (see turns.ts). */
  readonly pauseFlag: Int32Array;
  /** The thread stores the `id` here whenever the task starts or resumes. All of its requests share this cell. */
  readonly activeRequest: Int32Array;
}

export type Response =
  | { readonly kind: "progress"; readonly text: string; readonly states: number }
  | { readonly kind: "decided" | "done"; readonly results: Result[] };

/**
 * How long a task may run past its limit before its thread is terminated. A debugger or a test may
 * need more.
 */
const graceMs = Number(process.env["QUORATE_GRACE_MS"]) || 1300;

const pollMs = 20;

export class ThreadPool {
  /** The number of tasks that can run at once. */
  readonly size: number;
  readonly #turns: Turns;
  readonly #workers = new Set<Worker>();
  /** The workers that we have terminated, because a task did not stop in time. */
  readonly #abandoned = new Set<Worker>();
  /** The worker of each running request, by the request's ID, oldest first. */
  readonly #busy = new Map<number, Worker>();
  /** The `activeRequest` of each thread. */
  readonly #activeRequests = new WeakMap<Worker, Int32Array>();
  #lastId = 0;
  #isClosed = false;

  constructor(private readonly options: PoolOptions = {}) {
    const { threads = availableParallelism() } = options;
    this.size = clamp(Math.floor(readMemoryLimitMb() / threadMb), 1, threads);
    this.#turns = new Turns(this.size, options.deadlineMs);
  }

  /** An `Executor`. `onDecided` receives the results that stand even if the task does not finish. */
  readonly execute = async (
    task: Task,
    cancellation: AbortSignal,
    onDecided: (results: Result[]) => void = noop,
  ): Promise<Result[]> => {
    const turn = await this.#turns.take();
    try {
      const deadlineMs = computeDeadlineMs(task, this.options);
      const findLimit = () => {
        if (this.#isClosed || cancellation.aborted || this.options.signal?.aborted)
          return "interrupted";
        return Date.now() >= deadlineMs ? "time" : null;
      };
      const limit = findLimit();
      if (limit !== null) return reportUnfinishedTask(task, afterLimit(limit));
      return await this.#ask(task, turn, deadlineMs, findLimit, onDecided);
    } finally {
      void turn.end();
    }
  };

  /** Starts threads ahead of their tasks. Each needs some tenths of a second to load its code. */
  warmUp(threads: number): void {
    while (this.#workers.size < Math.min(threads, this.size)) this.#startWorker();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#workers].map((worker) => worker.terminate()));
  }

  /**
   * Sends a task to a worker and waits for its results. If another task kills that worker, it
   * starts over on a new one.
   */
  async #ask(
    task: Task,
    turn: Turn,
    deadlineMs: number,
    findLimit: () => "time" | "interrupted" | null,
    onDecided: (results: Result[]) => void,
    decided: Result[] = [],
  ): Promise<Result[]> {
    const worker = this.#takeWorker();
    const id = (this.#lastId += 1);
    this.#busy.set(id, worker);
    const [stopFlag, pauseFlag] = [createFlag(), createFlag()];
    const activeRequest = this.#activeRequests.getOrInsertComputed(worker, createFlag);
    let overrunMs = 0;
    const watch = setInterval(() => {
      const limit = findLimit();
      if (limit === "interrupted") setFlag(stopFlag, true);
      if (limit !== null) overrunMs += pollMs;
      else void turn.passIfOver();
      setFlag(pauseFlag, limit === null && turn.isPaused);
      if (overrunMs < graceMs) return;
      clearInterval(watch);
      this.#abandon(worker);
    }, pollMs);

    let states = 0;
    try {
      const request: Request = { id, task, deadlineMs, stopFlag, pauseFlag, activeRequest };
      worker.postMessage(request);
      for await (const [message] of on(worker, "message", { close: ["exit"] })) {
        const response = message as Response & Pick<Request, "id">;
        if (response.id !== id) continue;
        if (response.kind === "progress") {
          states = response.states;
          this.#reportProgress(id, response.text);
          continue;
        }
        decided = response.results;
        if (response.kind === "decided") onDecided(decided);
        if (response.kind === "done") return decided;
      }
      const limit = findLimit();
      if (limit !== null)
        return reportUnfinishedTask(task, { ...afterLimit(limit), states }, decided);
      if (!this.#abandoned.has(worker)) throw new Error("a thread ended without a result");
    } catch (error) {
      // A thread's error reaches all of its tasks, but only the one that was running is to blame. The cell is
      // still 0 if the thread has failed while loading.
      const blamedId = Atomics.load(activeRequest, 0) || id;
      if (blamedId === id)
        return reportUnfinishedTask(task, { ...afterThrow(error), states }, decided);
    } finally {
      clearInterval(watch);
      this.#busy.delete(id);
    }
    // The thread has ended because of another task on it.
    return await this.#ask(task, turn, deadlineMs, findLimit, onDecided, decided);
  }

  /** If every task reported, the line of progress would flicker between them. */
  #reportProgress(id: number, text: string): void {
    const [oldest] = this.#busy.keys();
    if (id === oldest) this.options.onProgress?.(text);
  }

  /**
   * Returns a free worker, and starts one if necessary.
   *
   * A pool of one shares its worker with the paused tasks, because that has compiled code and full
   * caches. A larger pool does not, since two long tasks could end up on one worker while another
   * is idle.
   */
  #takeWorker(): Worker {
    const taken = new Set(this.size === 1 ? [] : this.#busy.values());
    const [free] = this.#workers.difference(taken).difference(this.#abandoned);
    return free ?? this.#startWorker();
  }

  #abandon(worker: Worker): void {
    this.#abandoned.add(worker);
    void worker.terminate();
  }

  #startWorker(): Worker {
    const worker = startWorker(this.options.propertyFiles ?? []);
    this.#workers.add(worker);
    // A thread that dies between two tasks is simply replaced.
    const forget = () => this.#workers.delete(worker);
    return worker.setMaxListeners(0).on("error", forget).on("exit", forget);
  }
}

const createFlag = () => new Int32Array(new SharedArrayBuffer(4));

function setFlag(flag: Int32Array, isSet: boolean): void {
  Atomics.store(flag, 0, Number(isSet));
  Atomics.notify(flag, 0);
}
