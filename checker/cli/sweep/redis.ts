/** Connects to Redis, for both ends of the job queue: a sweep (queue.ts) and its workers (queue-worker.ts). */

import type * as BullMQ from "bullmq";

import { UsageError } from "#traces/util/usage-error.ts";

export interface QueueOptions {
  /** The Redis URL, such as redis://:PASSWORD@HOST:PORT/DB. */
  readonly url: string;
  /** The version of quorate's source code, which is used as the queue name. */
  readonly sourceVersion: string;
  readonly log: (text: string) => void;
}

/** How long to wait before looking at a job again. */
export const pollIntervalMs = 250;

export const isRedisFull = (error: unknown): boolean =>
  String(error).includes("OOM command not allowed");
export const redisFullMessage =
  "Redis is out of memory. Raise its maxmemory, and run the sweep again.";

/** The time limit for closing a connection, in case Redis is unreachable. */
export const closeTimeoutMs = 1_000;

/** Returns connection options that make the client retry commands until Redis is reachable. */
export const connectionOptions = (url: string) => ({
  connection: { url, maxRetriesPerRequest: null, retryStrategy: () => 1_000 },
  prefix: "quorate",
});

/**
 * Logs each disconnection and reconnection. The client emits an error on every retry, so repeated
 * errors are suppressed.
 */
export function logConnectionChanges(client: BullMQ.QueueBase, log: (text: string) => void): void {
  let isDisconnected = false;
  client.on("error", ({ message }: Error) => {
    if (!isDisconnected)
      log(isRedisFull(message) ? redisFullMessage : `Redis is unreachable (${message}); retrying`);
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
export async function loadBullMq(url: string): Promise<typeof BullMQ> {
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
