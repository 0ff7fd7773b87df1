/**
 * What both ends of the queue agree on: a command (queue.ts), and its workers (queue-worker.ts).
 *
 * - Each version of quorate has a BullMQ queue for built-in variants, and one for each module. So versions
 *   never mix, and a worker gets only the tasks for which it has the code.
 * - A job's ID is the hash of its task. So commands that ask the same, at once or in turn, share one job.
 * - Beside each job, a Redis set lists the commands that wait for it. Once that is empty, the worker stops.
 */

import type * as BullMQ from "bullmq";
import type { Redis } from "ioredis";

import type { Task } from "#checker/check/task.ts";
import { hashSourceTexts } from "#checker/variants/loading/compile.ts";
import { hasUserModule } from "#checker/variants/mutants.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { toPlainLine } from "#traces/util/format.ts";
import { getQuorateSourceHash } from "#traces/util/package-files.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** Its `progress` has the results so far. It returns all results, or {@link abandoned}. */
export type Job = BullMQ.Job<Task, unknown>;

/** The worker has stopped the task, because it is shutting down, or because no command was waiting. */
export const abandoned = "abandoned";

export const builtInQueue = "built-in";

/** A worker builds a rollout from its two variants. So it goes to those that have the new module, or else the old. */
export function nameQueue(variant: RaftVariant): string {
  const candidates = variant.rollout ? [variant.rollout.to, variant.rollout.from] : [variant];
  return candidates.find(({ rules }) => hasUserModule(rules))?.rules.module ?? builtInQueue;
}

export const nameJob = (task: Task): string => `task-${hashSourceTexts([JSON.stringify(task)])}`;

export const nameWaitingSet = ({ options }: Connection, jobId: string): string =>
  `${options.prefix}:waiting:${jobId}`;

/** Names a task in a message, as in "etcd-3.6 under random faults". */
export const describeTask = ({ setup, search }: Task): string =>
  toPlainLine(`${setup.variant.name} ${search.where}`);

/** Both ends poll, since events would be lost while Redis is unreachable. */
export const pollMs = 250;

/** How long either end waits to tell Redis that it is leaving. */
export const closeTimeoutMs = 1000;

const connectTimeoutMs = 10_000;
const retryMs = 1000;

export interface Connection {
  readonly bullMq: typeof BullMQ;
  /** While Redis is unreachable, its commands wait. */
  readonly redis: Redis;
  /** The options of every queue and worker. */
  readonly options: { readonly connection: Redis; readonly prefix: string };
  /** The only part of the URL that may be printed. The rest can have a password. */
  readonly host: string;
  /** The hash of quorate's sources. */
  readonly version: string;
}

/**
 * @param log - Is told when the connection is lost, and when it is back.
 * @throws UsageError if the URL is invalid, BullMQ is not installed, or Redis is unreachable.
 */
export async function connectToRedis(
  url: string,
  log: (text: string) => void,
): Promise<Connection> {
  const host = parseHost(url);
  const [bullMq, { Redis }] = await importOptionalPackages();
  const redis = new Redis(url, { maxRetriesPerRequest: null, retryStrategy: () => retryMs });

  const problem = await new Promise<string | null>((resolve) => {
    redis.once("ready", () => resolve(null)).on("error", ({ message }) => resolve(message));
    setTimeout(() => resolve("it does not answer"), connectTimeoutMs).unref();
  });
  if (problem !== null) {
    redis.disconnect();
    throw new UsageError(
      `--queue: cannot connect to Redis at ${host} (${problem}). Check the address and the password.`,
    );
  }

  const logLoss = () => log(`Redis at ${host} is unreachable. Waiting for it to come back.`);
  redis.once("reconnecting", logLoss).on("ready", () => {
    log(`Redis at ${host} is back.`);
    redis.once("reconnecting", logLoss);
  });
  // Each queue adds listeners.
  redis.setMaxListeners(0);

  // BullMQ counts the workers of all databases, unless their prefixes differ.
  const version = getQuorateSourceHash();
  const prefix = `quorate-${redis.options.db}-${version}`;
  return { bullMq, redis, options: { connection: redis, prefix }, host, version };
}

function parseHost(url: string): string {
  // With an unescaped "/", "?" or "#" in a password, a part of it would pass for the host.
  if (
    /^rediss?:\/\/[^/?#]+(\/\d*)?$/.test(url) &&
    !/%(?![\da-f]{2})/i.test(url) &&
    URL.canParse(url)
  )
    return new URL(url).host;
  throw new UsageError(
    "--queue: expected a URL such as redis://HOST:6379 or rediss://:PASSWORD@HOST:6379/1, with a percent-encoded password.",
  );
}

async function importOptionalPackages() {
  try {
    return await Promise.all([import("bullmq"), import("ioredis")]);
  } catch {
    throw new UsageError(
      '--queue requires BullMQ, which is not installed. Run "npm install bullmq ioredis" to install it.',
    );
  }
}
