/**
 * Shares the threads of an executor among its tasks. They begin in order, and normally run to their end.
 *
 * With a time limit, that order could starve a small search. Suppose that there is one thread and 20 s, and
 * that the search for safety would take minutes. The livelock that the next task finds in 2 s would then stay
 * unknown. So a task that has had a tenth of the time pauses, and resumes after those that are waiting.
 */

import { Semaphore } from "es-toolkit";

/** A paused search keeps its memory. At most this many can be paused for each thread. */
const slices = 10;

export class Turns {
  readonly #semaphore: Semaphore;
  readonly #sliceMs: number;
  #waiting = 0;

  /** @param deadlineMs - The end of the command's time, in milliseconds since the epoch. */
  constructor(threads: number, deadlineMs = Infinity) {
    this.#semaphore = new Semaphore(threads);
    this.#sliceMs = (deadlineMs - Date.now()) / slices;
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

  /** The check first gets a chance to cancel the next task. */
  release(): void {
    setImmediate(() => this.#semaphore.release());
  }

  /** Tests whether a task that has run for this long should let others run. */
  isOver(elapsedMs: number): boolean {
    return this.#waiting > 0 && elapsedMs >= this.#sliceMs;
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

  /** Frees the thread. A task that has ended during a pause is still in the queue for one. */
  async end(): Promise<void> {
    await this.#pause;
    this.turns.release();
  }
}
