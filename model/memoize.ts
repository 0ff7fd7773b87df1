/** Memoization helpers for pure functions. */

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

/** Memoizes a function of one string. */
export function memoizeByString<Value>(compute: (text: string) => Value): (text: string) => Value {
  const cache = new Map<string, Value>();
  return (text) => {
    const cached = cache.get(text);
    if (cached !== undefined) return cached;
    const value = compute(text);
    cache.set(text, value);
    return value;
  };
}

/** Returns a function that numbers distinct texts from 1, in order of first appearance. */
export function createNumbering(): (text: string) => number {
  let count = 0;
  return memoizeByString(() => (count += 1));
}
