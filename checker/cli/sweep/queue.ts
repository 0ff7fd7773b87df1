/**
 * Distributes the jobs of a sweep across machines with BullMQ, which reassigns a job if its worker
 * dies. Each version of quorate's source code has a separate queue, so a sweep never mixes results
 * from different versions. This file submits the jobs, and queue-worker.ts runs them.
 */

import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";

import type * as BullMQ from "bullmq";
import { uniq } from "es-toolkit";

import type { JobExecutor, JobOutcome } from "./executor.ts";
import type { SweepJob } from "./plan.ts";
import {
  closeTimeoutMs,
  connectionOptions,
  isRedisFull,
  loadBullMq,
  logConnectionChanges,
  pollIntervalMs,
  redisFullMessage,
  type QueueOptions,
} from "./redis.ts";
import { isCacheableJobResult, parseJobResult } from "./store.ts";

const secondsPerDay = 24 * 60 * 60;
/**
 * How long Redis keeps finished jobs. Results are kept for a day so that an interrupted sweep can
 * resume, and failures for a minute.
 */
const retention = { removeOnComplete: { age: secondsPerDay }, removeOnFail: { age: 60 } };

/** The maximum number of jobs that a sweep keeps in the queue. */
const maxQueuedJobs = 500;

/**
 * Creates an executor that submits jobs to the Redis queue. It resubmits lost jobs, so it survives
 * Redis restarts.
 */
export const createRedisQueueExecutor =
  ({ url, sourceVersion, log }: QueueOptions): JobExecutor =>
  async (jobs, onOutcome, signal) => {
    const { Queue } = await loadBullMq(url);
    const queue = new Queue<SweepJob, JobOutcome>(sourceVersion, connectionOptions(url));
    logConnectionChanges(queue, log);
    const poller = new QueuePoller(queue, jobs, { onOutcome, signal, log });
    try {
      await Promise.race([poller.run(), once(signal, "abort")]);
    } catch (error) {
      if (!isRedisFull(error)) throw error;
      for (const job of poller.pending)
        onOutcome(job, { result: null, error: redisFullMessage, isUsageError: true });
    } finally {
      await Promise.race([queue.close(), sleep(closeTimeoutMs)]);
      await queue.disconnect();
    }
  };

interface PollerOptions {
  readonly onOutcome: (job: SweepJob, outcome: JobOutcome) => void;
  readonly signal: AbortSignal;
  readonly log: (text: string) => void;
}

/** Repeatedly collects the jobs that have finished, and submits the jobs that Redis does not have. */
class QueuePoller {
  /** The jobs that have no outcome yet. */
  readonly pending: Set<SweepJob>;
  /** If a job has finished and is not in this set, its result is left over from an earlier sweep. */
  readonly #seenUnfinished = new Set<SweepJob>();
  #isWaitingForWorker = false;

  constructor(
    private readonly queue: BullMQ.Queue<SweepJob, JobOutcome>,
    jobs: readonly SweepJob[],
    private readonly options: PollerOptions,
  ) {
    this.pending = new Set(jobs);
  }

  async run(): Promise<void> {
    while (this.pending.size > 0 && !this.options.signal.aborted) {
      const pendingBefore = this.pending.size;
      await this.#poll([...this.pending].slice(0, maxQueuedJobs));
      if (this.pending.size < pendingBefore) this.#isWaitingForWorker = false;
      else await this.#waitForProgress();
    }
  }

  async #poll(jobs: readonly SweepJob[]): Promise<void> {
    const records = await Promise.all(jobs.map(({ id }) => this.queue.getJob(id)));
    for (const [i, job] of jobs.entries()) {
      const record = records[i];
      if (record?.finishedOn === undefined) this.#seenUnfinished.add(job);
      else if (!this.options.signal.aborted) await this.#collect(job, record);
    }

    // Writing comes last, so that a full Redis has first handed over the finished jobs.
    const missing = jobs.filter((_, i) => records[i] === undefined);
    await this.queue.addBulk(
      missing.map((data) => ({ name: "job", data, opts: { ...retention, jobId: data.id } })),
    );
  }

  async #collect(job: SweepJob, record: BullMQ.Job<SweepJob, JobOutcome>): Promise<void> {
    const outcome = validateJobOutcome(job, record.returnvalue ?? { error: record.failedReason });

    // An error or a timeout may not recur, so it counts only for the sweep that was waiting for it. If it
    // is from an earlier sweep, the next poll finds the job missing, and submits it again.
    if (outcome.result === null || !isCacheableJobResult(outcome.result)) {
      await record.remove().catch(() => undefined);
      if (!this.#seenUnfinished.has(job)) return;
    }
    this.pending.delete(job);
    this.options.onOutcome(job, outcome);
  }

  async #waitForProgress(): Promise<void> {
    // If Redis has filled up, the workers are stuck. Only a write reveals that, by throwing.
    await this.queue.getBackend().setQueueMeta({ polledMs: Date.now() });

    const hasNoWorker = (await this.queue.getWorkersCount()) === 0;
    if (hasNoWorker && !this.#isWaitingForWorker)
      this.options.log(
        `waiting for a worker to connect. Run "quorate sweep --worker" with the same source version (${this.queue.name}).`,
      );
    this.#isWaitingForWorker = hasNoWorker;
    await sleep(pollIntervalMs);
  }
}

/**
 * Validates an untrusted result from Redis. If the result does not match the schema or belongs to a
 * different variant than the job, an error outcome is returned.
 */
export function validateJobOutcome(
  { tasks }: Pick<SweepJob, "tasks">,
  returned: unknown,
): JobOutcome {
  const { result = null, error, isUsageError } = Object(returned) as Record<string, unknown>;
  if (result === null) {
    const unexplained = "the job failed, but the worker did not report an error message";
    const failure = { result, error: typeof error === "string" ? error : unexplained };
    return isUsageError === true ? { ...failure, isUsageError } : failure;
  }
  const parsed = parseJobResult(JSON.stringify(result));
  const variants = uniq(parsed?.results.map(({ variant }) => variant) ?? []);
  const matchesJob = variants.length === 1 && variants[0] === tasks[0]?.setup.variant.name;
  return matchesJob
    ? { result: parsed }
    : { result: null, error: "Redis returned an invalid result" };
}
