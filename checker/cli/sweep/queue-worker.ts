/**
 * `quorate sweep --worker`: runs the jobs that sweeps have put in the Redis queue (see queue.ts).
 *
 * A worker never loads code from the queue. A job refers to a variant module by its hash, and can only
 * run on a worker that was started with that module.
 */

import { once } from "node:events";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";

import type * as BullMQ from "bullmq";

import { WorkerPool } from "#checker/plan/threads/worker-pool.ts";
import { toPlainLine } from "#traces/util/format.ts";
import { runSweepJob, type JobOutcome } from "./executor.ts";
import type { SweepJob } from "./plan.ts";
import {
  closeTimeoutMs,
  connectionOptions,
  loadBullMq,
  logConnectionChanges,
  pollIntervalMs,
  type QueueOptions,
} from "./redis.ts";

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

  const processJob: BullMQ.Processor<SweepJob, JobOutcome> = async (job, token) => {
    if (await isForAnotherWorker(job.data, modules, queue)) {
      await job.moveToDelayed(Date.now() + pollIntervalMs, token);
      throw new DelayedError();
    }
    // Anyone who can write to Redis can choose this text, so it is sanitized.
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

/** If no worker has a job's module, this worker takes the job, so that it fails instead of waiting forever. */
async function isForAnotherWorker(
  { tasks }: SweepJob,
  ownModules: readonly string[],
  queue: BullMQ.Queue,
): Promise<boolean> {
  const { module } = tasks[0]!.setup.variant.rules;
  if (module === undefined || ownModules.includes(module)) return false;
  return (await queue.getWorkers()).some(({ rawname }) => rawname?.includes(module));
}
