/**
 * Searches for a linearization of the operations on one key, with the algorithm of Wing and Gong
 * (1993) and the memoization of Lowe (2017).
 *
 * The search is depth-first. It extends a partial linearization, or configuration, with any pending
 * operation (key-history.ts), and never visits a configuration twice (visited-configurations.ts).
 *
 * It departs from depth-first order in one way, which affects only its speed. Suppose that a read of 2
 * cannot be placed, and a write of 2 has timed out. The search may spend that write now, or first try
 * other orders of the last few operations, in case a later read needs the write. So each choice has a
 * rank: how far its configuration has got, less `backtrackDistance` for each indeterminate operation that
 * it has spent. The choice with the highest rank is tried first.
 */

import type { Limits, StopReason } from "#checker/core/explore/limits.ts";
import { Extender, type Configuration, type ExtensionOptions } from "./configurations.ts";
import type { SearchHints, StateTest } from "./data-types.ts";
import type { KeyHistory } from "./key-history.ts";
import { RankedStack } from "./ranked-stack.ts";
import { VisitedConfigurations } from "./visited-configurations.ts";

/** The limits that the searches of one history share, and the states that they have visited. */
export interface Effort {
  readonly limits: Limits;
  states: number;
  stopReason: StopReason | null;
}

export interface LinearizationOptions extends ExtensionOptions {
  /** How many operations the search backtracks before it spends an indeterminate one. */
  readonly backtrackDistance: number;
}

/** The number of entries at which a `Map` throws. */
const maxMapSize = 2 ** 24;

/** No state in EDN is empty, so this can stand for all the states that no read will see. */
const unreadState = "";

/** A search that can be continued. */
export class LinearizationSearch {
  /** The greatest number of the first operations in `completed` that a linearization has placed. */
  frontier = 0;
  /** The number of configurations that it has stored. */
  states = 0;
  readonly #extender: Extender;
  readonly #visited = new VisitedConfigurations();
  /** The extensions that remain to be tried for each visited configuration. */
  readonly #choices = new RankedStack<Iterator<Configuration>>();

  constructor(
    protected readonly history: KeyHistory,
    private readonly effort: Effort,
    readonly options: LinearizationOptions,
  ) {
    this.#extender = new Extender(history, options);
    this.#choices.push([this.#extender.createInitial()].values(), 0);
  }

  /**
   * Searches until `frontier` reaches `goal`, or for at most `maxStates` more states.
   *
   * @returns Whether the goal was reached or is impossible. False if a limit stopped the search.
   */
  run(goal: number, maxStates: number): boolean {
    const lastState = this.states + maxStates;
    while (!this.isFinished(goal)) {
      const extensions = this.#choices.peek();
      if (extensions === undefined) break;
      if (this.states >= lastState || this.hasEnoughResults()) return false;

      const next = extensions.next();
      if (next.done === true) {
        this.#choices.pop();
        continue;
      }

      const current = this.#placeReads(next.value, goal);
      if (current === null) continue;
      if (this.#hitsLimit()) return false;
      this.#visit(current);
    }
    return true;
  }

  // possible-states.ts overrides the next four methods, to find every way to the goal.

  protected isFinished(goal: number): boolean {
    return this.frontier >= goal;
  }

  protected hasEnoughResults(): boolean {
    return false;
  }

  /** Looks at a configuration that has just been reached, and returns whether to extend it. */
  protected examine({ rest }: Configuration, goal: number): boolean {
    return rest.frontier < goal;
  }

  protected selectHints(_current: Configuration): SearchHints {
    return this.history.hints;
  }

  /**
   * Places the reads that can come next. They leave no choice, so the configurations between them are not
   * worth storing. Returns the one after them, or null if it need not be extended.
   */
  #placeReads(start: Configuration, goal: number): Configuration | null {
    for (let current = start; ;) {
      this.frontier = Math.max(this.frontier, current.rest.frontier);
      if (!this.examine(current, goal)) return null;
      const afterRead = this.#extender.placeRead(current);
      if (afterRead === null) return current;
      current = afterRead;
    }
  }

  #hitsLimit(): boolean {
    const { effort } = this;
    effort.stopReason ??= effort.limits.findStopReason(effort.states);
    if (this.states >= maxMapSize - 1) effort.stopReason ??= "memory";
    return effort.stopReason !== null;
  }

  /** Schedules the extensions of a configuration, unless it is known. */
  #visit(current: Configuration): void {
    const extender = this.#extender;
    const { backtrackDistance } = this.options;
    const { pending, frontier } = current.rest;
    const rank = frontier - backtrackDistance * current.usedCount;

    const hints = this.selectHints(current);
    const rate = hints.selectReadability?.(pending);
    const readability = rate?.(current.state) ?? "readable";
    if (!this.#visited.add(current, readability === "readable" ? current.state : unreadState))
      return;
    this.states += 1;
    this.effort.states += 1;

    // If the order makes no difference, one order is enough, and no indeterminate operation can help.
    const isSettled = readability === "settled";
    const candidates = isSettled ? pending.slice(0, 1) : pending;
    const isReadable: StateTest = (state) => rate === undefined || rate(state) === "readable";

    // The choices are pushed from the least promising to the most.
    const lowerRank = rank - backtrackDistance;
    if (rate !== undefined) {
      const isUnreadable: StateTest = (state) => !isReadable(state);
      this.#choices.push(extender.placePending(current, candidates, isUnreadable), lowerRank);
    }
    if (!isSettled && this.history.groups.length > 0) {
      const selectUseful = () => hints.selectUseful?.(pending) ?? isReadable;
      this.#choices.push(extender.placeIndeterminate(current, selectUseful), lowerRank);
    }
    this.#choices.push(extender.placePending(current, candidates, isReadable), rank);
  }
}
