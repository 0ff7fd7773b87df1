/**
 * Interns sets of small integers: equal sets get the same ID.
 *
 * The proofs compute with the same few sets again and again, such as the set of messages in an inbox.
 * With IDs, they can compare two sets with `===`, and cache a union by the IDs of its operands.
 *
 *     sets.of([2, 1]) === sets.union(sets.of([1]), sets.of([2])); // true
 */

import { PairCache } from "#checker/core/explore/caches.ts";
import { Interner } from "#checker/core/explore/interner.ts";

/** Identifies a set within one `IntegerSetInterner`. */
export type InternedSetId = number;

/** Assigns an ID to each distinct set of integers, and computes unions of interned sets. */
export class IntegerSetInterner {
  readonly #interner = new Interner<readonly number[]>((ids) => ids.join());

  readonly empty: InternedSetId = this.of([]);

  /** Returns the ID of the set with the given elements. */
  of(ids: Iterable<number>): InternedSetId {
    return this.#interner.idOf([...new Set(ids)].sort((a, b) => a - b));
  }

  /** Returns the elements in ascending order. */
  elements(set: InternedSetId): readonly number[] {
    return this.#interner.valueOf(set);
  }

  union(a: InternedSetId, b: InternedSetId): InternedSetId {
    return a === b || b === this.empty ? a : this.#merge(a, b);
  }

  readonly #merge = memoizeByIds((a, b) => this.of([...this.elements(a), ...this.elements(b)]));
}

/** Caches a pure function of one or two IDs. */
export function memoizeByIds<Value>(
  compute: (a: number, b: number) => Value,
): (a: number, b?: number) => Value {
  const cache = new PairCache(compute);
  return (a, b = 0) => cache.get(a, b);
}
