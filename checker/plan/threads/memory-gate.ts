import { Mutex } from "es-toolkit";

/**
 * Lets pieces of work share the memory without changing each other's results. A piece that runs out of
 * memory beside others, or after them, is repeated alone.
 */
export class MemoryGate {
  readonly #entry = new Mutex();
  readonly #running = new Set<Promise<unknown>>();
  #startedSinceFreed = 0;

  /** @param freeMemory - Releases what finished work has left behind. Nothing runs meanwhile. */
  constructor(private readonly freeMemory: () => Promise<void>) {}

  /** @param work - Receives its first outcome if it is being repeated. */
  async run<Outcome>(
    work: (first?: Outcome) => Promise<Outcome>,
    isOutOfMemory: (outcome: Outcome) => boolean,
  ): Promise<Outcome> {
    await this.#entry.acquire();
    const running = work();
    this.#running.add(running);
    this.#startedSinceFreed += 1;
    this.#entry.release();
    const first = await running.finally(() => this.#running.delete(running));
    if (!isOutOfMemory(first)) return first;
    const wasAlone = this.#startedSinceFreed === 1;
    await this.#entry.acquire();
    try {
      await Promise.allSettled(this.#running);
      await this.freeMemory();
      return wasAlone ? first : await work(first).finally(this.freeMemory);
    } finally {
      this.#startedSinceFreed = 0;
      this.#entry.release();
    }
  }
}
