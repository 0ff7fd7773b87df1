/**
 * Enforces limits, reports progress and handles interrupts for searches that do not use
 * `exploreStateSpace`.
 */

import { splitRemainingSearchTime } from "./search-context.ts";
import type { SearchContext } from "./search-context.ts";
import type { SearchStopReason, SearchLimits } from "./explore.ts";

const msBetweenYields = 60;

/** Tracks one search against its limits. The search must call `poll` regularly. */
export class SearchLimitMonitor {
  readonly #limits: SearchLimits;
  readonly #startMs: number;
  #yieldedMs: number;
  #isHeapFull = false;

  constructor(
    readonly run: SearchContext,
    readonly label: string,
  ) {
    this.#limits = splitRemainingSearchTime(run);
    this.#startMs = this.#yieldedMs = run.nowMs();
  }

  /**
   * Returns the reason why the search must stop, or null if it may continue. It also periodically
   * shows progress and yields to the event loop.
   */
  async poll(states: number): Promise<SearchStopReason | null> {
    const { run } = this;
    const nowMs = run.nowMs();
    if (states >= this.#limits.maxStates) return "states";
    if (nowMs - this.#startMs >= this.#limits.maxSeconds * 1000) return "time";
    if (run.isInterrupted()) return "interrupted";
    if (this.#isHeapFull) return "memory";
    if (nowMs - this.#yieldedMs < msBetweenYields) return null;

    run.progress.note(`${this.label}: ${states.toLocaleString("en")} states`);
    await new Promise((resume) => setImmediate(resume));
    this.#yieldedMs = run.nowMs();
    this.#isHeapFull = this.#limits.isHeapFull?.() === true;
    return this.#isHeapFull ? "memory" : null;
  }
}
