/**
 * Shares the threads of an executor among its tasks. They begin in order, and normally run to their end.
 *
 * With a time limit, that order could starve a small search. Suppose that there is one thread and 20 s, and
 * that the search for safety would take minutes. The livelock that the next task finds in 2 s would then stay
 * unknown. So a task that has had its share of the remaining time pauses, and resumes after those that are waiting.
 */

import { Semaphore } from "es-toolkit";

/**
 * The minimum length of a turn, as a share of the remaining time. Otherwise, the tasks divide that
 * time equally, so that some is always left. Pausing may cost a new thread that must compile its
 * code again, and with this minimum a check that has enough time seldom pauses at all.
 */
const minShareOfRest = 1 / 3;
/**
 * The minimum length of a turn, as a share of the whole time. It limits the number of paused
 * searches, each of which keeps its memory.
 */
const minShare = 1 / 50;

export class Turns {
  readonly #semaphore: Semaphore;
  readonly #minTurnMs: number;
  #waiting = 0;

  /** @param deadlineMs - The end of the command's time, in milliseconds since the epoch. */
  constructor(
    threads: number,
    private readonly deadlineMs = Infinity,
  ) {
    this.#semaphore = new Semaphore(threads);
    this.#minTurnMs = minShare * (deadlineMs - Date.now());
  }

  /** Waits until a task may begin. */
  async take(): Promise<Turn> {
    await this.acquire();
    return new Turn(this);
  }

  async acquire(): Promise<void> {
    this.#waiting += 1;
    await this.#semaphore.acquire();
    this.#waiting -= 1;
  }

  /**
   * Frees a thread. This is deferred, so that the check can first cancel the next task if it has
   * become pointless.
   */
  release(): void {
    setImmediate(() => this.#semaphore.release());
  }

  /** Tests whether a task that has run for this long should let others run. */
  isOver(elapsedMs: number): boolean {
    const restMs = this.deadlineMs - Date.now() + elapsedMs;
    const shareOfRest = Math.max(1 / (this.#waiting + 1), minShareOfRest);
    return this.#waiting > 0 && elapsedMs >= Math.max(shareOfRest * restMs, this.#minTurnMs);
  }
}

/** One task's right to run. */
export class Turn {
  #sinceMs = Date.now();
  #pause: Promise<void> | undefined;

  constructor(private readonly turns: Turns) {}

  get isPaused(): boolean {
    return this.#pause !== undefined;
  }

  /** Lets the waiting tasks run if this one has had its share. Resolves once it may go on. */
  async passIfOver(): Promise<void> {
    if (this.isPaused || !this.turns.isOver(Date.now() - this.#sinceMs)) return;
    this.turns.release();
    this.#pause = this.turns.acquire();
    await this.#pause;
    this.#pause = undefined;
    this.#sinceMs = Date.now();
  }

  /**
   * Frees the thread. A task that ends during a pause is still queued for a thread, so it first
   * waits for that.
   */
  async end(): Promise<void> {
    await this.#pause;
    this.turns.release();
  }
}
