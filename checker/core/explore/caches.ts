/**
 * Caches for the inner loop of the search, whose arguments are integer IDs.
 *
 * The search asks the same questions millions of times, such as "what does member state 17 become when
 * message 4 arrives?". A `Map` would need a string or a nested map for such a key. These caches use
 * typed arrays instead.
 */

import { ensureCapacity, IntegerList } from "./memory.ts";
import { mixHash, RowTable } from "./row-table.ts";

/** Caches a function of two IDs. A lookup takes a fraction of the time of one in a `Map`. */
export class PairCache<Result> {
  /**
   * A hash table with linear probing. A slot has three elements: the two IDs, and the index of
   * their result plus 1. A free slot holds zeros.
   */
  #slots = new Int32Array(3 * 2 ** 12);
  #mask = 2 ** 12 - 1;
  readonly #results: Result[] = [];

  /**
   * @param compute - Must not call this cache.
   * @param maxResults - The size at which the cache is emptied. V8 aborts the process if an array
   *   grows to about 2^27 elements.
   */
  constructor(
    private readonly compute: (a: number, b: number) => Result,
    private readonly maxResults = 2 ** 24,
  ) {}

  get bytes(): number {
    return this.#slots.byteLength;
  }

  get(a: number, b: number): Result {
    const position = this.#slots[this.#findSlot(a, b) + 2]!;
    return position === 0 ? this.#add(a, b) : this.#results[position - 1]!;
  }

  /** Returns the offset of the slot that holds a pair, or of the free slot where it belongs. */
  #findSlot(a: number, b: number): number {
    const slots = this.#slots;
    for (let slot = mixHash(mixHash(1, a), b); ; slot += 1) {
      slot &= this.#mask;
      const offset = 3 * slot;
      if ((slots[offset] === a && slots[offset + 1] === b) || slots[offset + 2] === 0)
        return offset;
    }
  }

  #add(a: number, b: number): Result {
    const result = this.compute(a, b);
    if (this.#results.length === this.maxResults) {
      this.#results.length = 0;
      this.#slots.fill(0);
    }
    if (2 * this.#results.length > this.#mask) this.#doubleSlots();
    this.#results.push(result);
    this.#store(a, b, this.#results.length);
    return result;
  }

  #store(a: number, b: number, position: number): void {
    const offset = this.#findSlot(a, b);
    this.#slots[offset] = a;
    this.#slots[offset + 1] = b;
    this.#slots[offset + 2] = position;
  }

  #doubleSlots(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(2 * old.length);
    this.#mask = 2 * this.#mask + 1;
    for (let offset = 0; offset < old.length; offset += 3) {
      if (old[offset + 2] !== 0) this.#store(old[offset]!, old[offset + 1]!, old[offset + 2]!);
    }
  }
}

/**
 * Caches a function of a state that depends only on a _projection_ of each component. For example, an
 * invariant reads a member's term and log, but not its timers. All states that differ only in timers
 * then share one result.
 */
export class ProjectionCache {
  /** The projection of each component plus 1, by ID, or 0 if it has not been needed. Many never are. */
  #projections = new Int32Array(16);
  readonly #rows: RowTable;
  /** The result for each row of `#rows`. */
  readonly #results = new IntegerList();
  /** The projections and the result of the previous call, which the next call often repeats. */
  readonly #lastRow: Int32Array;
  #lastResult = 0;

  /**
   * @param width - The number of leading components of a state that the function depends on.
   * @param project - Returns the ID of a component's projection.
   */
  constructor(
    width: number,
    private readonly project: (component: number) => number,
    private readonly compute: (projections: readonly number[]) => number,
  ) {
    this.#rows = new RowTable(width);
    this.#lastRow = new Int32Array(width).fill(-1);
  }

  get bytes(): number {
    return this.#projections.byteLength + this.#rows.bytes + this.#results.bytes;
  }

  projectionOf(component: number): number {
    if (component >= this.#projections.length)
      this.#projections = ensureCapacity(this.#projections, component + 1);
    return (this.#projections[component] ||= this.project(component) + 1) - 1;
  }

  /** Returns the result for the state that begins at `states[start]`. */
  get(states: Int32Array, start: number): number {
    const row = this.#lastRow;
    let difference = 0;
    for (let i = 0; i < row.length; i += 1) {
      const projection = this.projectionOf(states[start + i]!);
      difference |= row[i]! ^ projection;
      row[i] = projection;
    }
    if (difference !== 0) this.#lastResult = this.#lookUp(row);
    return this.#lastResult;
  }

  #lookUp(row: Int32Array): number {
    const number = this.#rows.add(row);
    if (number === this.#results.length) this.#results.push(this.compute(Array.from(row)));
    return this.#results.get(number);
  }
}
