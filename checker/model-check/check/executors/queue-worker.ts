/**
 * Runs the tasks that commands have put in Redis (see queue.ts), on the threads of this machine.
 *
 * A task is only data, and it runs on a thread that can be ended. So a malformed one fails, and the worker
 * goes on. It names a module by its hash, which is looked up among those that the worker was started with.
 */

import { once } from "node:events";

import { delay, memoize, noop, uniq } from "es-toolkit";

import { isViolation } from "#checker/verdict/result.ts";
import { rethrowCrash } from "#checker/model-check/check/failures.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatList } from "#traces/util/format.ts";
import {
  abandoned,
  builtInQueue,
  closeTimeoutMs,
  createRefusalError,
  describeTask,
  nameJob,
  nameQueue,
  nameServedFlag,
  nameWaitingSet,
  pollMs,
  queueKeys,
  renewKeys,
  type Connection,
  type QueueJob,
} from "./queue-connection.ts";
import { ThreadPool } from "./threads.ts";

interface WorkerOptions {
  /** The modules whose tasks it takes, besides those of built-in variants. */
  readonly modules: readonly RaftVariant[];
  readonly threads: number | undefined;
  readonly signal: AbortSignal;
  readonly log: (text: string) => void;
}

/**
 * BullMQ's settings for taking over the jobs of a dead worker. A worker keeps renewing a lock on
 * each of its jobs. If it is killed, another worker takes them after about 20 seconds. A job that
 * has lost several workers may be what kills them, so it then fails.
 */
const takeover = { lockDuration: 15_000, stalledInterval: 2000, maxStalledCount: 5 };

/**
 * How often a worker announces that it is alive. After three missed announcements, commands
 * consider it gone.
 */
const announcementSeconds = 2;

/**
 * Runs tasks until `signal` is aborted. The commands then submit the unfinished ones again.
 *
 * @throws UsageError if Redis denies a permission.
 */
export async function serveQueue(connection: Connection, options: WorkerOptions): Promise<void> {
  const { bullMq, redis, host, version } = connection;
  const { modules, threads, log } = options;

  const refusal = new AbortController();
  const signal = AbortSignal.any([options.signal, refusal.signal]);
  const logOnce = memoize(log);
  function reportError(error: Error): void {
    if (/NOPERM|ACL failure|can't (run|access)/.test(error.message)) refusal.abort(error);
    // The connection logs its own loss. An error such as OOM or READONLY may be temporary, so the
    // worker only logs it and waits.
    else if (error.name === "ReplyError")
      logOnce(`cannot work, because Redis answers: ${toPlainLine(error.message)}`);
  }

  const queues = uniq([builtInQueue, ...modules.map(nameQueue)]);
  const pool = new ThreadPool({ threads, signal });
  const settings = { ...connection.options, ...takeover, concurrency: pool.size };
  const run = (job: QueueJob) => runJob(job, pool, connection, { ...options, signal });
  const workers = queues.map((name) =>
    new bullMq.Worker(name, run, settings)
      .on("failed", (_, { message }) => log(`failed: ${toPlainLine(message)}`))
      .on("error", reportError),
  );
  const announce = () => announceService(connection, queues).catch(reportError);
  const timer = setInterval(() => void announce(), announcementSeconds * 1000);

  const stopped = signal.aborted ? Promise.resolve() : once(signal, "abort");
  await Promise.race([announce(), stopped]);
  const names = modules.map((module) => `${module.name} (${nameQueue(module)})`);
  if (!signal.aborted)
    log(
      `version ${version} takes tasks from ${host} for ${formatList(["built-in variants", ...names])}.`,
    );

  await stopped;
  clearInterval(timer);
  const closing = Promise.allSettled(workers.map((worker) => worker.close())).then(() =>
    Promise.allSettled(queues.map((queue) => renewKeys(connection, queue, queueKeys))),
  );
  await pool.close();
  await Promise.race([closing, delay(closeTimeoutMs)]);
  redis.disconnect();
  if (refusal.signal.aborted) throw createRefusalError(host, refusal.signal.reason as Error);
}

async function announceService(connection: Connection, queues: readonly string[]): Promise<void> {
  for (const queue of queues) {
    await connection.redis.set(nameServedFlag(connection, queue), 1, "EX", 3 * announcementSeconds);
    await renewKeys(connection, queue, queueKeys);
  }
}

async function runJob(
  job: QueueJob,
  pool: ThreadPool,
  connection: Connection,
  { signal, log }: WorkerOptions,
): Promise<Result[] | typeof abandoned> {
  // If the job has expired while it waited, BullMQ has just created an empty one.
  await renewKeys(connection, job.queueName, [job.id!]);
  const task = job.data;
  if (job.id !== nameJob(task)) throw new Error("the task was changed in Redis");

  const cancellation = new AbortController();
  const waitingSet = nameWaitingSet(connection, job.id);
  async function cancelIfUnwanted(): Promise<void> {
    if ((await connection.redis.exists(waitingSet)) === 0) cancellation.abort();
  }
  const isStopped = () => cancellation.signal.aborted || signal.aborted;

  await cancelIfUnwanted();
  if (isStopped()) return abandoned;

  log(`started: ${describeTask(task)}`);
  const watch = setInterval(() => void cancelIfUnwanted().catch(noop), pollMs);
  try {
    const publish = (decided: Result[]) => void job.updateProgress(decided).catch(noop);
    const results = await pool.execute(task, cancellation.signal, publish);
    if (!results.some(isViolation)) rethrowCrash(results);
    log(`${isStopped() ? "stopped" : "finished"}: ${describeTask(task)}`);
    return isStopped() ? abandoned : results;
  } finally {
    clearInterval(watch);
  }
}
