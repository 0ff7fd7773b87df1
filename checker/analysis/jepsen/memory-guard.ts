/**
 * Stops the reading of a history before it exhausts the memory. Node aborts once its heap is full, and the size
 * of a file does not tell when that will be: 70 bytes of EDN may become an event of 500 bytes, while most of a
 * jepsen.log is skipped. So the readers announce what they allocate, and the guard measures from time to time.
 */

import { findMemoryLimitInReach } from "#checker/core/default-limits.ts";
import { bytesPerMb, collectGarbage, readMemoryLimitMb } from "#checker/core/memory-limit.ts";
import { heapAdvice } from "#traces/util/heap.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** Refuses a history that may well be valid. */
export class HistoryTooLargeError extends UsageError {
  /** @param problem - A clause that names the limit, and how to raise it if that is possible. */
  constructor(file: string, problem: string) {
    super(`${file}: ${problem}; if it has several keys, you can split it by key.`);
  }
}

/** Garbage is collected when this part of a limit is in use. The rest is for the time between two measurements. */
const collectionShare = 0.85;
/** If a collection leaves more than this part in use, the next would be due at once. */
const liveShare = 0.75;

export class MemoryGuard {
  #unmeasuredBytes = 0;

  constructor(private readonly file: string) {}

  /**
   * Announces an allocation. A rough size will do for a small one, since it only times the next measurement.
   *
   * @throws HistoryTooLargeError if there is no room for it.
   */
  reserve(bytes: number): void {
    this.#unmeasuredBytes += bytes;
    if (this.#unmeasuredBytes < bytesPerMb) return;
    this.#unmeasuredBytes = 0;

    if (findMemoryLimitInReach(bytes, collectionShare) === null) return;
    collectGarbage();
    const limit = findMemoryLimitInReach(bytes, liveShare);
    if (limit === null) return;
    throw new HistoryTooLargeError(
      this.file,
      limit === "heap"
        ? `this history does not fit in ${heapAdvice}`
        : `this history does not fit in ${readMemoryLimitMb()}MB of memory, which --max-memory can raise`,
    );
  }
}
