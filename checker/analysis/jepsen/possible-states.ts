/**
 * Explains an operation that cannot be linearized, by finding the states that it could have seen.
 *
 * "A read returned 1" tells a reader less than "a read returned 1, but the value could only be 2 or 3".
 * So we search again, and treat that operation, the wildcard, as a read that accepts any state. Each
 * linearization that gets past it gives one possible state.
 */

import type { ClientOperation } from "./schema.ts";
import type { Configuration } from "./configurations.ts";
import type { SearchHints } from "./data-types.ts";
import type { KeyHistory } from "./key-history.ts";
import { LinearizationSearch, type Effort, type LinearizationOptions } from "./search.ts";

const maxPossibleStates = 10;

export class PossibleStatesSearch extends LinearizationSearch {
  /** The states that the wildcard can read, each with an update that can precede it. */
  readonly writers = new Map<string, ClientOperation | null>();
  /** The last read that must precede the wildcard. */
  readonly #lastRead: ClientOperation | undefined;

  constructor(
    history: KeyHistory,
    effort: Effort,
    options: LinearizationOptions,
    wildcard: ClientOperation,
  ) {
    super(history, effort, { ...options, wildcard });
    this.#lastRead = history.completed.findLast(
      ({ written, completedAt }) => written === null && completedAt! < wildcard.invokedAt,
    );
  }

  /** One way to the goal is not enough, so the search goes on until no choice is left. */
  protected override isFinished(): boolean {
    return false;
  }

  protected override hasEnoughResults(): boolean {
    return this.writers.size >= maxPossibleStates;
  }

  protected override examine({ rest, atWildcard }: Configuration, goal: number): boolean {
    if (atWildcard !== null && this.writers.has(atWildcard.state)) return false;
    if (rest.frontier < goal) return true;
    if (atWildcard !== null) this.writers.set(atWildcard.state, atWildcard.writer);
    return false;
  }

  /** Hints know only the history's own reads, so they do not apply where the wildcard may read next. */
  protected override selectHints({ rest: { pending }, atWildcard }: Configuration): SearchHints {
    if (atWildcard !== null) return this.history.hints;
    const read = this.#lastRead;
    if (read === undefined) return {};
    const isReadAhead = read.invokedAt > pending[0]!.completedAt! || pending.includes(read);
    return isReadAhead ? this.history.hints : {};
  }
}
