/**
 * Distributes the jobs of a sweep across machines with BullMQ, which reassigns a job if its worker
 * dies. Each version of quorate's source code has a separate queue, so a sweep never mixes results
 * from different versions.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { hostname } from "node:os";
import { once } from "node:events";

import type * as BullMQ from "bullmq";
import { uniq } from "es-toolkit";

import { toPlainLine } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import type { SweepJob } from "./plan.ts";
import { isCacheableJobResult, parseJobResult } from "./store.ts";
import { runSweepJob, type JobExecutor, type JobOutcome } from "./executor.ts";
import { WorkerPool } from "#checker/plan/threads/worker-pool.ts";

interface QueueOptions {
  /** The Redis URL, such as redis://:PASSWORD@HOST:PORT/DB. */
  readonly url: string;
  /** The version of quorate's source code, which is used as the queue name. */
  readonly sourceVersion: string;
  readonly log: (text: string) => void;
}

const secondsPerDay = 24 * 60 * 60;
/**
 * How long Redis keeps finished jobs. Results are kept for a day so that an interrupted sweep can
 * resume, and failures for a minute.
 */
const retention = { removeOnComplete: { age: secondsPerDay }, removeOnFail: { age: 60 } };

/** The maximum number of jobs that a sweep keeps in the queue. */
const maxQueuedJobs = 500;
const pollIntervalMs = 250;

const isRedisFull = (error: unknown): boolean => String(error).includes("OOM command not allowed");
const fullRedis = "Redis is out of memory. Raise its maxmemory, and run the sweep again.";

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
    const pending = new Set(jobs);
    let hasNoWorker = false;
    /**
     * The jobs that this sweep has observed in an unfinished state. If a finished job is not in
     * this set, its result comes from an earlier sweep. Such a job is run again if it failed, or if
     * it stopped early for a reason other than the state limit.
     */
    const seenUnfinished = new Set<SweepJob>();
    const poll = async (waiting: readonly SweepJob[]): Promise<readonly SweepJob[]> => {
      const queued = await Promise.all(waiting.map(({ id }) => queue.getJob(id)));
      const done: SweepJob[] = [];
      for (const [i, job] of waiting.entries()) {
        const queuedJob = queued[i];
        if (queuedJob?.finishedOn === undefined) seenUnfinished.add(job);
        if (queuedJob?.finishedOn === undefined || signal.aborted) continue;
        const { returnvalue, failedReason } = queuedJob;
        const outcome = validateJobOutcome(job, returnvalue ?? { error: failedReason });
        if (outcome.result === null || !isCacheableJobResult(outcome.result)) {
          await queuedJob.remove().catch(() => undefined);
          if (!seenUnfinished.has(job)) continue;
        }
        done.push(job);
        pending.delete(job);
        onOutcome(job, outcome);
      }
      // Writing comes last, so that a full Redis has first handed over the finished jobs.
      const missing = waiting.filter((_, i) => queued[i] === undefined);
      await queue.addBulk(
        missing.map((data) => ({ name: "job", data, opts: { ...retention, jobId: data.id } })),
      );
      // If Redis has filled up since, the workers are stuck, and only a write reveals that.
      if (done.length === 0) await queue.getBackend().setQueueMeta({ polledMs: Date.now() });
      const hadNoWorker = hasNoWorker;
      hasNoWorker = done.length === 0 && (await queue.getWorkersCount()) === 0;
      if (hasNoWorker && !hadNoWorker)
        log(
          `waiting for a worker to connect. Run "quorate sweep --worker" with the same source version (${sourceVersion}).`,
        );
      return done;
    };
    const runAll = async (): Promise<void> => {
      while (pending.size > 0 && !signal.aborted) {
        const done = await poll([...pending].slice(0, maxQueuedJobs));
        if (done.length === 0) await sleep(pollIntervalMs);
      }
    };
    try {
      await Promise.race([runAll(), once(signal, "abort")]);
    } catch (error) {
      if (!isRedisFull(error)) throw error;
      for (const job of pending)
        onOutcome(job, { result: null, error: fullRedis, isUsageError: true });
    } finally {
      await Promise.race([queue.close(), sleep(closeTimeoutMs)]);
      await queue.disconnect();
    }
  };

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

/**
 * Runs queued jobs until `signal` is aborted. Unfinished jobs are then reassigned to other workers.
 *
 * @param modules - The hashes of the loaded modules. The worker's name shows them to the others.
 */
export async function runRedisQueueWorker(
  { url, sourceVersion, log }: QueueOptions,
  threadCount: number,
  signal: AbortSignal,
  modules: readonly string[],
): Promise<void> {
  const { DelayedError, Queue, Worker } = await loadBullMq(url);
  const pool = new WorkerPool(threadCount);
  const queue = new Queue(sourceVersion, connectionOptions(url)).on("error", () => undefined);
  async function isForAnotherWorker({ tasks }: SweepJob): Promise<boolean> {
    const { module } = tasks[0]!.setup.variant.rules;
    if (module === undefined || modules.includes(module)) return false;
    return (await queue.getWorkers()).some(({ rawname }) => rawname?.includes(module));
  }
  const processJob: BullMQ.Processor<SweepJob, JobOutcome> = async (job, token) => {
    if (await isForAnotherWorker(job.data)) {
      await job.moveToDelayed(Date.now() + pollIntervalMs, token);
      throw new DelayedError();
    }
    // Whoever can write to Redis chooses this text.
    const command = toPlainLine(String(job.data.command));
    log(`started: ${command}`);
    const outcome = await runSweepJob(pool, job.data, signal);
    // If the shutdown interrupted the job, never report its result. The job's lock then expires,
    // and BullMQ reassigns the job.
    if (signal.aborted) return new Promise(() => undefined);
    log(`finished (${outcome.result?.verdict ?? "error"}): ${command}`);
    return outcome;
  };
  const worker = new Worker<SweepJob, JobOutcome>(sourceVersion, processJob, {
    ...connectionOptions(url),
    name: [hostname(), process.pid, ...modules].join(":"),
    concurrency: pool.size,
    // Searches run on worker threads, so the main thread is free to renew the locks.
    lockDuration: 15_000,
    stalledInterval: 5_000,
    maxStalledCount: 5,
  });
  logConnectionChanges(worker, log);
  // The rest of the URL may hold a password.
  const { host } = new URL(url);
  log(`connected to ${host}; waiting for the jobs of source version ${sourceVersion}`);
  if (!signal.aborted) await once(signal, "abort");
  await pool.close();
  await Promise.race([Promise.all([worker.close(true), queue.close()]), sleep(closeTimeoutMs)]);
}

/** The time limit for closing a connection, in case Redis is unreachable. */
const closeTimeoutMs = 1_000;

/** Returns connection options that make the client retry commands until Redis is reachable. */
const connectionOptions = (url: string) => ({
  connection: { url, maxRetriesPerRequest: null, retryStrategy: () => 1_000 },
  prefix: "quorate",
});

/**
 * Logs each disconnection and reconnection. The client emits an error on every retry, so repeated
 * errors are suppressed.
 */
function logConnectionChanges(client: BullMQ.QueueBase, log: (text: string) => void): void {
  let isDisconnected = false;
  client.on("error", ({ message }: Error) => {
    if (!isDisconnected)
      log(isRedisFull(message) ? fullRedis : `Redis is unreachable (${message}); retrying`);
    isDisconnected = true;
  });
  client.getBackend().on("ready", () => {
    if (isDisconnected) log("reconnected to Redis");
    isDisconnected = false;
  });
}

/**
 * Loads the optional BullMQ package and tests the connection.
 *
 * @throws UsageError if BullMQ is missing, the URL is invalid or Redis is unreachable.
 */
async function loadBullMq(url: string): Promise<typeof BullMQ> {
  const bullMq = await import("bullmq").catch(() => null);
  if (bullMq === null) {
    throw new UsageError(
      '--queue requires BullMQ, which is not installed. Run "npm install bullmq ioredis" to install it.',
    );
  }
  const { protocol, host } = URL.canParse(url) ? new URL(url) : { protocol: "", host: "" };
  if (!/^rediss?:$/.test(protocol) || host === "") {
    throw new UsageError(
      "--queue: expected a URL such as redis://HOST:6379 or rediss://:PASSWORD@HOST:6379/1.",
    );
  }
  const queue = new bullMq.Queue("connection-test", {
    connection: { url, retryStrategy: () => null, connectTimeout: 5_000 },
  });
  queue.on("error", () => undefined);
  try {
    await queue.waitUntilReady();
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new UsageError(
      `--queue ${protocol}//${host}: cannot connect to Redis (${reason}). Check the address and the password.`,
    );
  } finally {
    await queue.disconnect().catch(() => undefined);
  }
  return bullMq;
}
