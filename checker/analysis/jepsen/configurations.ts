/**
 * The ways in which a partial linearization can be extended by one operation. search.ts decides in which
 * order to try them.
 *
 * An indeterminate (`:info`) operation stays concurrent with everything after its invocation, so each one
 * could double the search. Four rules prune it for every data type, and none loses a linearization:
 *
 * 1. A pending read of the current state is placed at once. It changes nothing, so any linearization
 *    of the rest remains valid if the read moves to its front.
 * 2. No operation follows an indeterminate one if it reaches the same state without it.
 * 3. Of indeterminate operations with equal arguments, the earliest is placed first. Once invoked,
 *    they are interchangeable.
 * 4. A configuration is skipped if an equal one was visited that had placed only a subset of its
 *    indeterminate operations, and so had every choice that this one has.
 */

import type { ClientOperation } from "./schema.ts";
import { isUpdate, type StateTest } from "./data-types.ts";
import {
  removePending,
  startRemainder,
  type IndeterminateGroup,
  type KeyHistory,
  type Remainder,
} from "./key-history.ts";

/** A linearization of part of the history, reduced to what determines its extensions. */
export interface Configuration {
  readonly rest: Remainder;
  readonly state: string;
  /** The last update that was placed. */
  readonly writer: ClientOperation | null;
  /** The set of indeterminate operations that have been placed, and their number. */
  readonly used: bigint;
  readonly usedCount: number;
  /** The state before the last operation, if that was indeterminate. */
  readonly stateBefore: string | null;
  /**
   * The configuration in which the wildcard (see possible-states.ts) was placed, or null if it has not
   * been.
   */
  readonly atWildcard: Configuration | null;
}

export interface ExtensionOptions {
  /** Lets an indeterminate operation take effect any number of times, which accepts more histories. */
  readonly reusesIndeterminate?: boolean;
  /** An operation to treat as a read that accepts any state (see possible-states.ts). */
  readonly wildcard?: ClientOperation;
}

export class Extender {
  constructor(
    private readonly history: KeyHistory,
    private readonly options: ExtensionOptions,
  ) {}

  createInitial(): Configuration {
    return {
      rest: startRemainder(this.history),
      state: this.history.initialState,
      writer: null,
      used: 0n,
      usedCount: 0,
      stateBefore: null,
      atWildcard: null,
    };
  }

  /** Rule 1: places a pending read of the current state, or returns null if there is none. */
  placeRead(current: Configuration): Configuration | null {
    const read = current.rest.pending.find(
      (operation) =>
        !isUpdate(operation) &&
        operation !== this.options.wildcard &&
        this.history.step(current.state, operation) !== null,
    );
    return read === undefined ? null : this.#place(current, read, current.state);
  }

  /** Yields the ways to place one of the pending `candidates` that lead to a wanted state. */
  *placePending(
    current: Configuration,
    candidates: readonly ClientOperation[],
    isWanted: StateTest,
  ): Generator<Configuration> {
    for (const operation of candidates) {
      const isWildcard = operation === this.options.wildcard;
      const state = isWildcard ? current.state : this.#step(current, operation);
      if (state !== null && isWanted(state)) yield this.#place(current, operation, state);
    }
  }

  /**
   * Yields the ways to place an indeterminate update that lead to a useful state. Those that enable a
   * pending operation come first.
   *
   * @param selectUseful - Is called only once the search gets here, which it mostly does not.
   */
  *placeIndeterminate(
    current: Configuration,
    selectUseful: () => StateTest,
  ): Generator<Configuration> {
    const { groups, step } = this.history;
    const { pending } = current.rest;
    const deadline = pending[0]!.completedAt!;
    const isUseful = selectUseful();
    const blocked = pending.filter((operation) => step(current.state, operation) === null);

    const later: Configuration[] = [];
    for (const group of groups) {
      const earliest = group.members[0]!;
      if (earliest.invokedAt > deadline) break;
      const state = this.#step(current, earliest);
      if (state === null || state === current.state || !isUseful(state)) continue;

      const next = this.#placeNextOfGroup(current, group, state, deadline);
      if (next === null) continue;
      if (blocked.some((operation) => step(state, operation) !== null)) yield next;
      else later.push(next);
    }
    yield* later;
  }

  /** Rule 3: places the earliest unused member, or returns null if none was invoked by the deadline. */
  #placeNextOfGroup(
    current: Configuration,
    { members, firstBit }: IndeterminateGroup,
    state: string,
    deadline: number,
  ): Configuration | null {
    const { used } = current;
    // By this rule, the used members are the lowest bits of the group.
    const bits = BigInt.asUintN(members.length, used >> firstBit);
    const usedMembers = bits === 0n ? 0 : bits.toString(2).length;
    const writer = members[usedMembers];
    if (writer === undefined || writer.invokedAt > deadline) return null;

    const bit = 1n << (firstBit + BigInt(usedMembers));
    return {
      rest: current.rest,
      state,
      writer,
      used: this.options.reusesIndeterminate ? used : used | bit,
      usedCount: current.usedCount + 1,
      stateBefore: current.state,
      atWildcard: current.atWildcard,
    };
  }

  /** Returns the state after an operation, or null if it is impossible or rule 2 skips it. */
  #step({ state, stateBefore }: Configuration, operation: ClientOperation): string | null {
    const { step } = this.history;
    const next = step(state, operation);
    if (next === null || stateBefore === null) return next;
    return step(stateBefore, operation) === next ? null : next;
  }

  #place(current: Configuration, operation: ClientOperation, state: string): Configuration {
    return {
      rest: removePending(this.history, current.rest, operation),
      state,
      writer: isUpdate(operation) ? operation : current.writer,
      used: current.used,
      usedCount: current.usedCount,
      stateBefore: null,
      atWildcard: operation === this.options.wildcard ? current : current.atWildcard,
    };
  }
}
