/**
 * A sweep over many machines: BullMQ gives each job to one worker, and to another if that one dies. Each
 * version of quorate's sources has its own queue, so that no sweep mixes two versions.
 */

import { setTimeout as sleep } from "node:timers/promises";

import { hostname } from "node:os";

import type * as BullMQ from "bullmq";

import type { JobResult } from "../../traces/schema/sweep.ts";
import { UsageError } from "../usage-error.ts";
import type { Job } from "./jobs.ts";
import { isReusable, parseJobResult } from "./store.ts";
import { createJobThread } from "./threads.ts";
import type { JobExecutor, JobOutcome } from "./threads.ts";

export interface QueueOptions {
  /** redis://:PASSWORD@HOST:PORT/DB */
  readonly url: string;
  /** The version of the sources, which names the queue. */
  readonly rules: string;
  readonly say: (text: string) => void;
}

const secondsOfDay = 24 * 60 * 60;
/** Answers wait a day for a sweep that was stopped; failed jobs may be retried soon. */
const kept = { removeOnComplete: { age: secondsOfDay }, removeOnFail: { age: 60 } };

/** How many jobs are in the queue at once, and how often the sweep looks for answers. */
const jobsInQueue = 500;
const lookEveryMs = 250;

/** Adds jobs again that Redis has lost, so that Redis and workers may come and go. */
export const createQueueExecutor =
  ({ url, rules, say }: QueueOptions): JobExecutor =>
  async (jobs, onOutcome, signal) => {
    const { Queue } = await bullmq(url);
    const queue = new Queue<Job, JobOutcome>(rules, shared(url));
    sayWhenRedisIsAway(queue, say);
    let isAlone = false;
    /** The jobs that this sweep has seen unfinished. Any other result was left by an earlier sweep. */
    const awaited = new Set<Job>();
    const look = async (waiting: readonly Job[]): Promise<readonly Job[]> => {
      const known = await Promise.all(waiting.map(({ id }) => queue.getJob(id)));
      const missing = waiting.filter((_, at) => known[at] === undefined);
      await queue.addBulk(
        missing.map((data) => ({ name: "job", data, opts: { ...kept, jobId: data.id } })),
      );
      const done: Job[] = [];
      for (const [at, job] of waiting.entries()) {
        const one = known[at];
        if (one?.finishedOn === undefined) awaited.add(job);
        if (one?.finishedOn === undefined || signal.aborted) continue;
        const { processedOn = one.finishedOn, returnvalue, failedReason } = one;
        const outcome = validateJobOutcome(job, returnvalue ?? { failed: failedReason });
        if (outcome.answer === null || !isReusable(outcome.answer)) {
          await one.remove().catch(() => undefined);
          if (!awaited.has(job)) continue;
        }
        done.push(job);
        onOutcome(job, outcome, one.finishedOn - processedOn);
      }
      const wasAlone = isAlone;
      isAlone = done.length === 0 && (await queue.getWorkersCount()) === 0;
      if (isAlone && !wasAlone)
        say(`waits for a worker: no "quorate worker" of rules ${rules} is connected`);
      return done;
    };
    const all = async (): Promise<void> => {
      const pending = new Set(jobs);
      while (pending.size > 0 && !signal.aborted) {
        const done = await look([...pending].slice(0, jobsInQueue));
        for (const job of done) pending.delete(job);
        if (done.length === 0) await sleep(lookEveryMs);
      }
    };
    try {
      await Promise.race([all(), aborted(signal)]);
    } finally {
      await Promise.race([queue.close(), sleep(closeMs)]);
      await queue.disconnect();
    }
  };

/** Whoever reaches Redis can write there, so an answer counts only if it is one, and to this question. */
export function validateJobOutcome({ setup }: Pick<Job, "setup">, returned: unknown): JobOutcome {
  const { answer = null, failed }: { answer?: unknown; failed?: unknown } = Object(returned);
  if (answer === null)
    return { answer, failed: typeof failed === "string" ? failed : "its worker gave no reason" };
  const read = parseJobResult(JSON.stringify(answer));
  const isOwn = read !== null && variantsIn(read).every((name) => name === setup.variant.name);
  return isOwn
    ? { answer: read }
    : { answer: null, failed: "Redis holds something else than its answer" };
}

const variantsIn = (answer: JobResult): readonly string[] => {
  if (answer.format === "quorate-odds") return [answer.variant];
  const rows = answer.format === "quorate-report" ? answer.explorations : answer.rows;
  return rows.map(({ variant }) => variant);
};

/** Takes jobs until `signal` is aborted; unfinished ones then go to other workers. */
export async function runQueueWorker(
  { url, rules, say }: QueueOptions,
  threadCount: number,
  signal: AbortSignal,
): Promise<void> {
  const { Worker } = await bullmq(url);
  const free = Array.from({ length: threadCount }, () =>
    createJobThread({ share: 1 / threadCount }),
  );
  const threads = [...free];
  const answer = async ({ data }: BullMQ.Job<Job, JobOutcome>): Promise<JobOutcome> => {
    const thread = free.pop();
    if (thread === undefined) throw new Error("more jobs than threads");
    const outcome = await thread.answer(data);
    free.push(thread);
    // An answer that our own end cut short does not count: the lock expires, and another worker gets the
    // job.
    return signal.aborted ? new Promise(() => undefined) : outcome;
  };
  const worker = new Worker<Job, JobOutcome>(rules, answer, {
    ...shared(url),
    name: `${hostname()}:${process.pid}`,
    concurrency: threadCount,
    // Searches run in threads of their own, so that this one can renew the locks.
    lockDuration: 15_000,
    stalledInterval: 5_000,
    maxStalledCount: 5,
  });
  sayWhenRedisIsAway(worker, say);
  await aborted(signal);
  await Promise.all(threads.map((thread) => thread.end()));
  await Promise.race([worker.close(true), sleep(closeMs)]);
}

/** If Redis is away, closing waits no longer than this. */
const closeMs = 1_000;

const aborted = (signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", () => resolve(), { once: true });
  });

/** Commands wait as long as Redis is away. */
const shared = (url: string) => ({
  connection: { url, maxRetriesPerRequest: null, retryStrategy: () => 1_000 },
  prefix: "quorate",
});

/** One line when Redis is lost and one when it is back, although its client reports every attempt. */
function sayWhenRedisIsAway(client: BullMQ.QueueBase, say: (text: string) => void): void {
  let isAway = false;
  client.on("error", ({ message }: Error) => {
    if (!isAway) say(`Redis does not answer (${message}); waits for it`);
    isAway = true;
  });
  client.getBackend().on("ready", () => {
    if (isAway) say("Redis answers again");
    isAway = false;
  });
}

/** Loads BullMQ, which is installed only where a queue is wanted, and refuses an address without a Redis. */
async function bullmq(url: string): Promise<typeof BullMQ> {
  const found = await import("bullmq").catch(() => null);
  if (found === null) {
    throw new UsageError(
      "a queue needs BullMQ, which is not installed: npm install bullmq ioredis",
    );
  }
  const { protocol, host } = URL.canParse(url) ? new URL(url) : { protocol: "", host: "" };
  if (!/^rediss?:$/.test(protocol) || host === "") {
    throw new UsageError(
      "--queue: give an address such as redis://HOST:6379 or rediss://:PASSWORD@HOST:6379/1.",
    );
  }
  const queue = new found.Queue("first-look", {
    connection: { url, retryStrategy: () => null, connectTimeout: 5_000 },
  });
  queue.on("error", () => undefined);
  try {
    await queue.waitUntilReady();
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new UsageError(
      `--queue ${protocol}//${host}: no Redis answers (${why}). Fix address or password, or start it.`,
    );
  } finally {
    await queue.disconnect().catch(() => undefined);
  }
  return found;
}
