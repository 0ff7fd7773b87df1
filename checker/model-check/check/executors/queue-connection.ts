/**
 * The conventions that both ends of the Redis queue share: the command that submits tasks
 * (queue.ts), and the workers that run them (queue-worker.ts).
 *
 * - Each version of quorate has a BullMQ queue for built-in variants, and one for each module. So
 *   versions never mix, and a worker gets only the tasks for which it has the code.
 * - A job's ID is the hash of its task. So commands that need the same task share one job.
 * - For each job, a Redis set lists the commands that wait for it. Once that is empty, the worker
 *   stops the job.
 * - Every key expires unless it is renewed, so Redis is empty a day after its last use.
 */

import { createRequire } from "node:module";
import { isIP } from "node:net";

import type * as BullMQ from "bullmq";
import { attempt } from "es-toolkit";
import type { Redis } from "ioredis";

import type { Task } from "#checker/model-check/check/task.ts";
import { hashSourceTexts } from "#checker/model-check/modules/loading/compile.ts";
import { hasUserModule } from "#checker/model-check/modules/mutants.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { getQuorateSourceHash } from "#traces/util/package-files.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/**
 * A job's `progress` holds the results so far. Its return value is all results, or {@link
 * abandoned}.
 */
export type QueueJob = BullMQ.Job<Task, unknown>;

/**
 * The return value of a job that the worker has stopped, because it is shutting down or no command
 * is waiting.
 */
export const abandoned = "abandoned";

export const builtInQueue = "built-in";

/**
 * Returns the name of the queue for a variant's tasks. A rolling upgrade goes to the workers that
 * have its new module, or else its old one.
 */
export function nameQueue(variant: RaftVariant): string {
  const candidates = variant.rollout ? [variant.rollout.to, variant.rollout.from] : [variant];
  return candidates.find(({ rules }) => hasUserModule(rules))?.rules.module ?? builtInQueue;
}

export const nameJob = (task: Task): string => `task-${hashSourceTexts([JSON.stringify(task)])}`;

export const nameWaitingSet = ({ options }: Connection, jobId: string): string =>
  `${options.prefix}:waiting:${jobId}`;

/** This key exists while a worker serves the queue. BullMQ's own count needs an administrator's rights. */
export const nameServedFlag = ({ options }: Connection, queue: string): string =>
  `${options.prefix}:served:${queue}`;

/** An interrupted command can be resumed for this long. */
export const retentionSeconds = 24 * 60 * 60;

/** The keys that BullMQ keeps for a queue, and never removes. */
export const queueKeys = [
  "meta",
  "id",
  "events",
  "marker",
  "wait",
  "active",
  "stalled",
  "completed",
  "failed",
];

/**
 * Lets keys expire after {@link retentionSeconds}. BullMQ removes an old job only when a later one finishes
 * in the same queue, and each edit of a module leaves a queue behind in which none ever will.
 *
 * @param names - IDs of jobs, or {@link queueKeys}.
 */
export async function renewKeys(
  { redis, options }: Connection,
  queue: string,
  names: readonly string[],
): Promise<void> {
  await Promise.all(
    names.map(async (name) => redis.expire(`${options.prefix}:${queue}:${name}`, retentionSeconds)),
  );
}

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
  readonly options: {
    readonly connection: Redis;
    readonly prefix: string;
    readonly skipVersionCheck: boolean;
  };
  /** The only part of the URL that may be printed. The rest can have a password. */
  readonly host: string;
  /** The hash of quorate's sources. */
  readonly version: string;
}

/**
 * @param log - Is told when the connection is lost, and when it is back.
 * @throws UsageError if the URL is invalid, BullMQ is not installed, or Redis is unreachable or
 *   refuses scripts.
 */
export async function connectToRedis(
  url: string,
  log: (text: string) => void,
): Promise<Connection> {
  const { host, hostname, protocol } = parseUrl(url);
  const [bullMq, { Redis }] = await importOptionalPackages();
  // A proxy may choose the server by its name, which Node.js does not send unless it is told to.
  const sendsName = protocol === "rediss:" && !hostname.startsWith("[") && isIP(hostname) === 0;
  const redis = new Redis(url, {
    maxRetriesPerRequest: null,
    retryStrategy: () => retryMs,
    ...(sendsName && { tls: { servername: hostname } }),
  });

  const problem = await new Promise<string | null>((resolve) => {
    redis.once("ready", () => resolve(null)).on("error", ({ message }) => resolve(message));
    setTimeout(() => resolve("it does not answer"), connectTimeoutMs).unref();
  });
  if (problem !== null) {
    redis.disconnect();
    // A server that does not know a command repeats its arguments, and the first command has the password.
    const cause = problem.replace(/, with args beginning with.*/s, "");
    throw new UsageError(
      `--queue: cannot connect to Redis at ${host} (${cause}). Check the address and the password.`,
    );
  }
  await redis.eval("return 1", 0).catch((error: Error) => {
    redis.disconnect();
    throw createRefusalError(host, error);
  });
  // BullMQ asks for the version with INFO, which is among the commands that Redis calls dangerous.
  const skipVersionCheck = await redis.info("server").then(
    () => false,
    () => true,
  );

  const logLoss = () => log(`Redis at ${host} is unreachable. Waiting for it to come back.`);
  redis.once("reconnecting", logLoss).on("ready", () => {
    log(`Redis at ${host} is back.`);
    redis.once("reconnecting", logLoss);
  });
  // Each queue adds listeners.
  redis.setMaxListeners(0);

  const version = getQuorateSourceHash();
  const prefix = `quorate-${version}`;
  return { bullMq, redis, options: { connection: redis, prefix, skipVersionCheck }, host, version };
}

export const createRefusalError = (host: string, { message }: Error): UsageError =>
  new UsageError(
    `--queue: Redis at ${host} refuses a command (${toPlainLine(message)}). Its user must be allowed to run scripts, and to write the keys quorate-*.`,
  );

function parseUrl(url: string): URL {
  // With an unescaped "/", "?" or "#" in a password, a part of it would pass for the host.
  const hasPlainHost = /^rediss?:\/\/[^/?#]+(\/\d*)?$/.test(url);
  const [encodingError] = attempt(() => decodeURIComponent(url));
  if (hasPlainHost && encodingError === null && URL.canParse(url)) return new URL(url);
  throw new UsageError(
    "--queue: expected a URL such as redis://HOST:6379 or rediss://:PASSWORD@HOST:6379/1, with a percent-encoded password.",
  );
}

/**
 * The oldest supported version of BullMQ and ioredis. package.json accepts any version, because npm
 * would otherwise refuse to install quorate in a project that uses older ones itself.
 */
const minMajorVersion = 5;

async function importOptionalPackages() {
  const require = createRequire(import.meta.url);
  for (const name of ["bullmq", "ioredis"]) {
    const [, manifest] = attempt(() => require(`${name}/package.json`) as { version: string });
    if (manifest === null)
      throw new UsageError(
        `--queue requires ${name}, which is not installed. Run "npm install bullmq ioredis" to install it.`,
      );
    if (parseInt(manifest.version) < minMajorVersion)
      throw new UsageError(
        `--queue requires ${name} ${minMajorVersion} or later, and this project has ${manifest.version}.`,
      );
  }
  return await Promise.all([import("bullmq"), import("ioredis")]);
}
