/**
 * Numbers untimed states (model.ts) up to symmetry. For example, the state in which member 1 leads and
 * member 2 is down gets the same number as the one in which member 3 leads and member 1 is down.
 *
 * The members are sorted by a *color*, which is a hash that does not depend on IDs. The state is then
 * stored in that order, as a row with one number for each member and one for the budget.
 *
 * ## Soundness
 *
 * A row describes its state completely, whatever the order. So two states get the same number only if
 * they are equal up to a permutation of members, which preserves behavior (see
 * model/reductions/symmetry.ts). If two different members have the same color, they keep their
 * positions. That can only leave equivalent states apart.
 */

import type { RemainingBudget } from "#model/cluster/environment.ts";
import { createNumbering, memoizeByObject } from "#model/memoize.ts";
import type { EveryField } from "#model/raft/update.ts";
import { PairCache } from "#checker/core/explore/caches.ts";
import { mixHash, RowTable } from "#checker/core/explore/row-table.ts";
import { untimedBudgetKinds, type UntimedMember, type UntimedState } from "./state.ts";

/**
 * How often each member's color is mixed with those of the others ("color refinement"). More rounds
 * tell more members apart.
 */
const refinementRounds = 2;

/**
 * Assigns numbers to states. It runs for every edge of the search, so it reuses its arrays and
 * allocates nothing.
 */
export class StateNumbering {
  /** The indexes of the members of the last state that was numbered, sorted by color. */
  readonly order: Int32Array;

  /** At `i * size + j`, a number for what member `i` records about `j`, and has in flight to `j`. */
  readonly #links: Int32Array;
  readonly #colors: Int32Array;
  readonly #previousColors: Int32Array;
  readonly #memberRow: Int32Array;
  readonly #stateRow: Int32Array;
  readonly #memberRows: RowTable;
  readonly #stateRows: RowTable;

  /**
   * Maps a link's number and a message to the number of the link with that message added. These are
   * negative, so that they cannot clash with the numbers of empty links.
   */
  readonly #appendMessage = new PairCache(() => (this.#lowestLink -= 1));
  #lowestLink = 0;

  readonly #numberText = createNumbering();
  readonly #numberBudget = memoizeByObject((budget: RemainingBudget) =>
    this.#numberText(untimedBudgetKinds.map((kind) => budget[kind]).join()),
  );

  /** @param size - The number of members. */
  constructor(private readonly size: number) {
    this.order = new Int32Array(size);
    this.#links = new Int32Array(size * size);
    this.#colors = new Int32Array(size);
    this.#previousColors = new Int32Array(size);
    this.#memberRow = new Int32Array(size + 2);
    this.#memberRows = new RowTable(size + 2);
    this.#stateRow = new Int32Array(size + 1);
    this.#stateRows = new RowTable(size + 1);
  }

  /** Returns the number of a state, and overwrites `order`. New states are numbered 0, 1, 2, …. */
  number(state: EveryField<UntimedState, "members" | "messages" | "budget">): number {
    this.#initializeColorsAndLinks(state);
    for (let round = 0; round < refinementRounds; round += 1) this.#refineColors();
    this.#sortByColor();

    const { size, order } = this;
    for (let rank = 0; rank < size; rank += 1)
      this.#stateRow[rank] = this.#numberMember(state, order[rank]!);
    this.#stateRow[size] = this.#numberBudget(state.budget);
    return this.#stateRows.add(this.#stateRow);
  }

  #initializeColorsAndLinks({ members, messages }: UntimedState): void {
    const { size } = this;
    const links = this.#links;
    for (let i = 0; i < size; i += 1) {
      const { shape, relations } = members[i]!.node;
      this.#colors[i] = mixHash(mixHash(1, shape), encodeCondition(members[i]!));
      for (let j = 0; j < size; j += 1) links[i * size + j] = relations[j]!;
    }
    for (const { from, to, shape } of messages)
      links[from * size + to] = this.#appendMessage.get(links[from * size + to]!, shape);
  }

  /** Mixes the color of each member with the colors of the others, and its links with them. */
  #refineColors(): void {
    const { size } = this;
    const links = this.#links;
    const colors = this.#colors;
    const previous = this.#previousColors;
    for (let i = 0; i < size; i += 1) previous[i] = colors[i]!;
    for (let i = 0; i < size; i += 1) {
      let color = mixHash(previous[i]!, links[i * size + i]!);
      // A sum does not depend on the order of the others. The shift only keeps its terms small.
      for (let j = 0; j < size; j += 1)
        color += mixHash(mixHash(previous[j]!, links[i * size + j]!), links[j * size + i]!) >> 4;
      colors[i] = color;
    }
  }

  /** An insertion sort, which is stable and needs no allocation. */
  #sortByColor(): void {
    const { size, order } = this;
    const colors = this.#colors;
    for (let i = 0; i < size; i += 1) {
      let rank = i;
      for (; rank > 0 && colors[order[rank - 1]!]! > colors[i]!; rank -= 1)
        order[rank] = order[rank - 1]!;
      order[rank] = i;
    }
  }

  /** Numbers the row of member `i`: its links in sorted order, its shape and its condition. */
  #numberMember({ members }: UntimedState, i: number): number {
    const { size, order } = this;
    const row = this.#memberRow;
    for (let rank = 0; rank < size; rank += 1) row[rank] = this.#links[i * size + order[rank]!]!;
    row[size] = members[i]!.node.shape;
    row[size + 1] = encodeCondition(members[i]!);
    return this.#memberRows.add(row);
  }
}

type ConditionField =
  "up" | "isolated" | "isTarget" | "isLeaseExpired" | "advance" | "ticksSinceReset";

/** Packs the fields of a member other than its node into one number. */
function encodeCondition(member: EveryField<UntimedMember, "node" | ConditionField>): number {
  const { up, isolated, isTarget, isLeaseExpired, advance, ticksSinceReset } = member;
  const flags = (up ? 1 : 0) + (isolated ? 2 : 0) + (isTarget ? 4 : 0) + (isLeaseExpired ? 8 : 0);
  return (
    flags + (advance === "pending" ? 16 : 0) + (advance === "late" ? 32 : 0) + 64 * ticksSinceReset
  );
}
