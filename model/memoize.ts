/** Memoization helpers for pure functions. */

import { memoize } from "es-toolkit";

/** Memoizes by object identity. Entries are garbage collected with their keys. */
export function memoizeByObject<Key extends object, Value>(
  compute: (key: Key) => Value,
): (key: Key) => Value {
  const cache = new WeakMap<Key, Value>();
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
