/**
 * Measures Node's heap. Node aborts once that is full, so an input that is too large must be refused
 * before it is parsed.
 */

import { getHeapStatistics } from "node:v8";
import { resourceLimits } from "node:worker_threads";

import { bytesPerMib } from "./input-limits.ts";

/**
 * Returns how many bytes of long-lived data fit in this thread's heap. V8's own limit also counts the
 * young generation, which Node does not report: it is 96 MiB with the default heap. That difference
 * matters only in a small heap, whose size the user has then stated.
 */
export function readHeapCapacity(): number {
  const youngBytes = (resourceLimits.maxYoungGenerationSizeMb ?? 96) * bytesPerMib;
  return Math.min(getHeapStatistics().heap_size_limit - youngBytes, readStatedHeapBytes());
}

/**
 * Returns the user's `--max-old-space-size`, or Infinity. As in Node, the last value wins, and flags
 * come after NODE_OPTIONS.
 */
function readStatedHeapBytes(): number {
  const flags = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" ");
  const mib = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=([1-9]\d*)/g)].at(-1)?.[1];
  return Number(mib ?? Infinity) * bytesPerMib;
}

export const heapAdvice = "Node's heap, which NODE_OPTIONS=--max-old-space-size=MB can raise";
