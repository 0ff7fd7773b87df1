/** Memoization helpers for pure functions. */

import { memoize } from "es-toolkit";

/** Memoizes by object identity. Entries are garbage collected with their keys. */
export const memoizeByObject = <Key extends object, Value>(
  compute: (key: Key) => Value,
): ((key: Key) => Value) => memoizeIn(new WeakMap(), compute);

/**
 * Like {@link memoizeByObject}, for keys that live as long as the function does, such as the interned nodes of a
 * search. It keeps them alive, and so spares the collector a large WeakMap, which costs more than the lookups.
 */
export const memoizeByInterned = <Key extends object, Value>(
  compute: (key: Key) => Value,
): ((key: Key) => Value) => memoizeIn(new Map(), compute);

function memoizeIn<Key extends object, Value>(
  cache: WeakMap<Key, Value>,
  compute: (key: Key) => Value,
): (key: Key) => Value {
  return (key) => {
    const cached = cache.get(key);
    if (cached !== undefined) return cached;
    const value = compute(key);
    cache.set(key, value);
    return value;
  };
}

/** Returns a function that numbers distinct texts from 1, in order of first appearance. */
export function createNumbering(): (text: string) => number {
  let count = 0;
  return memoize<(text: string) => number>(() => (count += 1));
}
