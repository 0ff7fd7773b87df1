export type Writable<T> = { -readonly [Field in keyof T]: T[Field] };

/**
 * Returns a shallow copy with other values in some fields. In Node 20, a spread is slower, and gives
 * equal objects different hidden classes, which slows down all code that reads them.
 */
export const copyWith = <T extends object>(value: T, changes?: NoInfer<Partial<T>>): Writable<T> =>
  Object.assign({}, value, changes);
