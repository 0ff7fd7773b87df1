/**
 * The executor for `check --queue`, which runs tasks on other machines. Each task becomes a job in
 * Redis, which some `quorate worker` runs. This end submits the jobs, and polls them until they
 * have results.
 *
 * queue-connection.ts says how the two ends find each other.
 */

import { randomUUID } from "node:crypto";

import type { Queue } from "bullmq";
import { attempt, delay, memoize, noop } from "es-toolkit";

import { afterError, afterLimit } from "#checker/verdict/decide-verdict.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { reportUnfinishedTask, type Executor, type Task } from "#checker/model-check/check/task.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import type { StopConditions } from "#checker/core/default-limits.ts";
import {
  abandoned,
  builtInQueue,
  closeTimeoutMs,
  describeTask,
  nameJob,
  nameQueue,
  nameServedFlag,
  nameWaitingSet,
  pollMs,
  queueKeys,
  renewKeys,
  retentionSeconds,
  type Connection,
  type QueueJob,
} from "./queue-connection.ts";
import { isReusable, readAllResults, readSomeResults } from "./queue-results.ts";

interface QueueOptions extends StopConditions {
  /** Tells the user why the check waits, and which tasks were repeated or reused. */
  readonly log: (text: string) => void;
}

/** What this command knows about one of its tasks. */
interface Request {
  readonly task: Task;
  readonly jobId: string;
  /** Identifies this request in the Redis set of those that wait for the job. */
  readonly token: string;
  /** Whether the job was seen unfinished. If not, its results are from an earlier command. */
  hasWaited: boolean;
  /** The results so far, as Redis has them. */
  progress: unknown[];
}

const oneDay = { age: retentionSeconds };
const retention = { removeOnComplete: oneDay, removeOnFail: oneDay };

/** The tasks of a command that was killed are stopped after this long. */
const waitingTimeoutSeconds = 30;

export class TaskQueue {
  #reusedTasks = 0;
  readonly #logOnce = memoize((text: string) => this.options.log(text));
  readonly #openQueue = memoize((name: string) => {
    const { bullMq, options } = this.connection;
    // BullMQ copies every result into a stream of events, which nobody reads here.
    const streams = { events: { maxLen: 1 } };
    return new bullMq.Queue<Task, unknown>(name, { ...options, streams }).on("error", noop);
  });
  readonly #requests = new Set<Request>();

  constructor(
    private readonly connection: Connection,
    private readonly options: QueueOptions,
  ) {}

  readonly execute: Executor = async (task, cancellation) => {
    const request: Request = {
      task,
      jobId: nameJob(task),
      token: randomUUID(),
      hasWaited: false,
      progress: [],
    };
    this.#requests.add(request);
    try {
      // Race against the limits, so that they apply even while Redis does not respond.
      const outcome = await Promise.race([
        this.#awaitResults(request),
        this.#awaitLimit(request, cancellation),
      ]);
      if (Array.isArray(outcome)) return outcome;
      return reportUnfinishedTask(
        task,
        afterLimit(outcome),
        cancellation.aborted ? [] : readProgress(request),
      );
    } catch (error) {
      const problem = `--queue: ${describeTask(task)}: ${toPlainLine((error as Error).message)}`;
      return reportUnfinishedTask(task, afterError(problem), readProgress(request));
    } finally {
      this.#withdraw(request);
    }
  };

  async close(): Promise<void> {
    for (const request of this.#requests) this.#withdraw(request);
    const { redis } = this.connection;
    await Promise.race([redis.quit().catch(noop), delay(closeTimeoutMs)]);
    redis.disconnect();
    if (this.#reusedTasks > 0)
      this.options.log(
        `reused ${formatCountWithNoun(this.#reusedTasks, "task")} that Redis had finished.`,
      );
  }

  async #awaitLimit(request: Request, cancellation: AbortSignal): Promise<"time" | "interrupted"> {
    const { deadlineMs = Infinity, signal } = this.options;
    while (this.#requests.has(request) && !cancellation.aborted && !signal?.aborted) {
      if (Date.now() >= deadlineMs) return "time";
      await delay(pollMs);
    }
    return "interrupted";
  }

  /**
   * Polls a job until it has results. It submits the job whenever Redis lacks it, as after a
   * restart of Redis.
   */
  async #awaitResults(request: Request): Promise<Result[] | "interrupted"> {
    const { task, jobId } = request;
    const queue = this.#openQueue(nameQueue(task.setup.variant));
    for (;;) {
      const job = await queue.getJob(jobId);
      if (!this.#requests.has(request)) return "interrupted";
      if (job !== undefined && request.hasWaited) this.#noteProgress(request, job);

      if (job?.finishedOn === undefined) {
        await this.#announceWaiting(request);
        if (job === undefined) await queue.add("task", task, { jobId, ...retention });
        await renewKeys(this.connection, queue.name, [jobId]);
        if (this.#isFirstIn(queue, request)) {
          await renewKeys(this.connection, queue.name, queueKeys);
          await this.#noteMissingWorker(queue, task);
        }
        await delay(pollMs);
        continue;
      }

      const results = this.#collect(request, job);
      if (results !== null) return results;
      await queue.remove(jobId);
    }
  }

  /** Returns the results of a finished job, or null if it has to run again. */
  #collect({ task, hasWaited }: Request, { returnvalue, failedReason }: QueueJob): Result[] | null {
    if (returnvalue === abandoned) return null;
    if (hasWaited) {
      if (failedReason) throw new Error(`its worker failed (${failedReason}).`);
      return readAllResults(returnvalue, task);
    }

    const [, earlier] = attempt(() => readAllResults(returnvalue, task));
    if (earlier === null || !earlier.every(isReusable)) return null;
    this.#reusedTasks += 1;
    return earlier;
  }

  async #announceWaiting(request: Request): Promise<void> {
    const { redis } = this.connection;
    const key = nameWaitingSet(this.connection, request.jobId);
    request.hasWaited = true;
    await Promise.all([redis.sadd(key, request.token), redis.expire(key, waitingTimeoutSeconds)]);
  }

  #withdraw(request: Request): void {
    this.#requests.delete(request);
    const key = nameWaitingSet(this.connection, request.jobId);
    this.connection.redis.srem(key, request.token).catch(noop);
  }

  #noteProgress(request: Request, { progress, stalledCounter, returnvalue }: QueueJob): void {
    if (Array.isArray(progress)) request.progress = progress;
    if (stalledCounter > 0 || returnvalue === abandoned)
      this.#logOnce(
        `a worker has stopped, so its task is repeated: ${describeTask(request.task)}.`,
      );
  }

  /**
   * Tests whether a request is this command's oldest in a queue. Only that one renews the queue's
   * keys and looks for workers.
   */
  #isFirstIn({ name }: Queue, request: Request): boolean {
    return (
      request === [...this.#requests].find(({ task }) => nameQueue(task.setup.variant) === name)
    );
  }

  async #noteMissingWorker(queue: Queue, { setup }: Task): Promise<void> {
    const isServed = async (name: string) =>
      (await this.connection.redis.exists(nameServedFlag(this.connection, name))) > 0;
    if (await isServed(queue.name)) return;
    // Every worker serves the built-in variants.
    const hasOthers = await isServed(builtInQueue);
    if (!hasOthers)
      this.#logOnce(
        `no worker runs this version of quorate (${this.connection.version}). Waiting for "quorate worker --queue URL".`,
      );
    else if (queue.name !== builtInQueue)
      this.#logOnce(
        `no worker has the module ${setup.variant.name} (${queue.name}). Waiting for "quorate worker --queue URL --variant FILE".`,
      );
  }
}

/** Returns what a task had decided before it was cut short. If that is invalid, it has decided nothing. */
function readProgress({ progress, task }: Request): Result[] {
  const [, results] = attempt(() => readSomeResults(progress, task));
  return results ?? [];
}
