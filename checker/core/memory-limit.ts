/**
 * Determines how much memory all threads of the process may use together, and measures how much they
 * do.
 *
 * A search stops at this limit with the verdict "unknown", instead of being killed by the operating
 * system. The user sets it with `--max-memory 4GB`, for example.
 */

import { totalmem } from "node:os";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

import { UsageError } from "#traces/util/usage-error.ts";

export const bytesPerMb = 2 ** 20;

/** The lowest limit that we accept. Node.js and quorate's own code already take about half of it. */
const minLimitMb = 200;

/**
 * Returns the limit in QUORATE_MAX_MEMORY, which `--max-memory` sets, or else half of the memory of
 * the machine or its container.
 *
 * @throws UsageError if that variable is malformed.
 */
export function readMemoryLimitMb(): number {
  const given = process.env["QUORATE_MAX_MEMORY"];
  if (given === undefined) {
    // `constrainedMemory` is 0 if the process is not in a container with a limit.
    const availableBytes = Math.min(process.constrainedMemory() || Infinity, totalmem());
    return Math.floor(availableBytes / 2 / bytesPerMb);
  }

  // This accepts "800", "800MB" and "1.5 GiB". Any other text gives NaN, and so the error below.
  const [, amount, unit] = /^(\d+(?:\.\d+)?) ?(?:([mg])i?b?)?$/.exec(given.toLowerCase()) ?? [];
  const limitMb = Math.floor(Number(amount) * (unit === "g" ? 1024 : 1));
  if (limitMb >= minLimitMb) return limitMb;
  throw new UsageError(
    `--max-memory or QUORATE_MAX_MEMORY: expected at least ${minLimitMb}MB, such as 800MB or 4GB, got "${given}".`,
  );
}

/**
 * Names the setting that the user should raise: Node's heap limit if that is the lower one, or else
 * ours.
 */
export const nameMemoryLimit = (): string =>
  getHeapStatistics().heap_size_limit < readMemoryLimitMb() * bytesPerMb
    ? "Node's --max-old-space-size"
    : `--max-memory, which is ${readMemoryLimitMb()}MB`;

export const measureMemoryMb = (): number => process.memoryUsage.rss() / bytesPerMb;

/** Frees this thread's garbage. The second collection waits until the first has released its buffers. */
export function collectGarbage(): void {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc(); gc()");
}

/** About what one thread needs for a default check of a module. */
export const threadMb = 400;
