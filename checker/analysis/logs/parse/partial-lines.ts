/**
 * Counts the lines that were only partly understood, in order to warn the user. We cannot use such a
 * line: a truncated `became leader at term 2` may have been `term 21`, and a lost connection means
 * little without its peer.
 */

import { formatCountWithNoun } from "#traces/util/format.ts";

export class PartialLines {
  #count = 0;
  #first = Infinity;

  /** @param defect - Completes "left out 3 lines …". */
  constructor(private readonly defect: string) {}

  add(row: number): void {
    this.#count += 1;
    this.#first = Math.min(this.#first, row);
  }

  /** Returns a warning, or null if there is no such line. */
  describe(): string | null {
    if (this.#count === 0) return null;
    const lines = formatCountWithNoun(this.#count, "line");
    const where = this.#count === 1 ? `line ${this.#first}` : `the first is line ${this.#first}`;
    return `left out ${lines} ${this.defect} (${where})`;
  }
}
