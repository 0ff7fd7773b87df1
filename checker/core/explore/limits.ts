/**
 * Tells a search when to stop: at a limit on time, states or memory, or on the user's request.
 *
 * A search polls its `Limits` regularly, and returns a partial result when one is reached. Limits can
 * be nested. For example, `limits.share(1 / 2)` gives a first attempt half of the remaining time, and
 * it still stops on Ctrl-C.
 */

import { silentProgressReporter, type ProgressReporter } from "./progress-reporter.ts";

/**
 * Why work stopped before it was complete. If several reasons apply, the earliest in this list is
 * reported.
 */
const stopReasons = [
  // A violation or an error has made the rest pointless.
  "ended",
  // These three depend on the machine or the user. A longer search might have found a violation, so a
  // property that they leave undecided prevents a PASS.
  "memory",
  "time",
  "interrupted",
  // The search reached its state limit, as it would on any machine. A task that is allowed to give up
  // can still pass.
  "states",
] as const;
export type StopReason = (typeof stopReasons)[number];

export const mergeStopReasons = (reasons: readonly (StopReason | null)[]): StopReason | null =>
  stopReasons.find((reason) => reasons.includes(reason)) ?? null;

export const isResourceLimit = (reason: StopReason | null) =>
  reason === "memory" || reason === "time" || reason === "interrupted";

export type MemoryLimit = "machine" | "heap";

export interface LimitsOptions {
  /** The state limit of each search. */
  readonly maxStates: number;
  /** The time at which every search stops, in milliseconds since the epoch. */
  readonly deadlineMs: number;
  /** The largest level that a breadth-first search expands. A large model reaches it early. */
  readonly maxFrontier: number;
  /** Returns the memory limit that is exceeded, given the size of the search's tables. */
  readonly findFullMemory: (tableBytes: number) => MemoryLimit | null;
  /** Tests whether the check is already over, for example because another search found a violation. */
  readonly hasEnded: () => boolean;
  readonly isInterrupted: () => boolean;
  /** Called from time to time. It may pause this work so that other work can run. */
  readonly awaitTurn: () => void | Promise<void>;
  /** Called whenever work is told to stop for any reason other than the state limit. */
  readonly onStop: (reason: StopReason) => void;
  readonly nowMs: () => number;
  readonly progress: ProgressReporter;
  /** Names the work in progress messages. */
  readonly label: string;
  /** The last reported size of the running search, so that we can report it if the search is abandoned. */
  readonly reached: { states: number };
}

/** Thrown to abandon work that has no partial result. */
export class LimitReachedError extends Error {
  constructor(readonly stopReason: StopReason) {
    super(stopReason);
  }
}

const unlimited: Omit<LimitsOptions, "reached"> = {
  maxStates: Infinity,
  maxFrontier: Infinity,
  deadlineMs: Infinity,
  findFullMemory: () => null,
  hasEnded: () => false,
  isInterrupted: () => false,
  awaitTurn: () => undefined,
  onStop: () => undefined,
  nowMs: () => performance.timeOrigin + performance.now(),
  progress: silentProgressReporter,
  label: "search",
};

const msBetweenYields = 60;
const msBetweenMemoryChecks = 25;

/** Limits a piece of work. Its clock starts when it is created, and an omitted limit is infinite. */
export class Limits {
  /** The memory limit that was exceeded at the last check. */
  fullMemory: MemoryLimit | null = null;
  readonly options: LimitsOptions;
  #yieldedMs: number;
  #memoryCheckedMs: number;

  constructor(options: Partial<LimitsOptions> = {}) {
    this.options = { ...unlimited, reached: { states: 0 }, ...options };
    this.#yieldedMs = this.#memoryCheckedMs = this.options.nowMs();
  }

  get progress(): ProgressReporter {
    return this.options.progress;
  }

  get remainingMs(): number {
    return Math.max(0, this.options.deadlineMs - this.options.nowMs());
  }

  with(changes: Partial<LimitsOptions>): Limits {
    return new Limits({ ...this.options, ...changes });
  }

  /** Returns limits that end after `ms` milliseconds, or with these if that is sooner. */
  within(ms: number): Limits {
    return this.with({ deadlineMs: Math.min(this.options.deadlineMs, this.options.nowMs() + ms) });
  }

  /** Returns limits that end a search at this many states, or with these if that is sooner. */
  withinStates(states: number): Limits {
    return this.with({ maxStates: Math.min(this.options.maxStates, states) });
  }

  /** Returns limits with this fraction of the remaining time. */
  share(fraction: number): Limits {
    return this.within(fraction * this.remainingMs);
  }

  /** Returns the reason why a search of this size must stop, or null if it may continue. */
  findStopReason(states = 0, tableBytes = 0, nowMs = this.options.nowMs()) {
    if (states >= this.options.maxStates) return "states";
    const limit = this.#findOtherReason(tableBytes, nowMs);
    if (limit !== null) this.options.onStop(limit);
    return limit;
  }

  #findOtherReason(tableBytes: number, nowMs: number): StopReason | null {
    const { options } = this;
    if (options.hasEnded()) return "ended";
    if (nowMs >= options.deadlineMs) return "time";
    if (options.isInterrupted()) return "interrupted";
    if (nowMs - this.#memoryCheckedMs >= msBetweenMemoryChecks) {
      this.#memoryCheckedMs = nowMs;
      this.fullMemory = options.findFullMemory(tableBytes);
    }
    return this.fullMemory === null ? null : "memory";
  }

  isReached(): boolean {
    return this.findStopReason() !== null;
  }

  /** @throws LimitReachedError if the work must stop. */
  throwIfReached(): void {
    const stopReason = this.findStopReason();
    if (stopReason !== null) throw new LimitReachedError(stopReason);
  }

  /**
   * From time to time, reports progress and yields to the event loop, so that a request to stop can
   * arrive.
   */
  async yieldIfDue(states?: number): Promise<void> {
    if (states !== undefined) this.options.reached.states = states;
    if (this.options.nowMs() - this.#yieldedMs < msBetweenYields) return;
    if (states !== undefined && states > 1)
      this.progress.note(`${this.options.label}: ${states.toLocaleString("en")} states`);
    await new Promise((resume) => setImmediate(resume));
    await this.options.awaitTurn();
    this.#yieldedMs = this.options.nowMs();
  }

  /** Combines {@link yieldIfDue} and {@link findStopReason}. A search must call it regularly. */
  async poll(states?: number): Promise<StopReason | null> {
    if (states !== undefined) this.options.reached.states = states;
    const nowMs = this.options.nowMs();
    if (nowMs - this.#yieldedMs >= msBetweenYields) await this.yieldIfDue(states);
    return this.findStopReason(states, 0, nowMs);
  }

  /** Like {@link poll}, but throws `LimitReachedError` if the search must stop. */
  async pollOrThrow(states?: number): Promise<void> {
    const stopReason = await this.poll(states);
    if (stopReason !== null) throw new LimitReachedError(stopReason);
  }
}
