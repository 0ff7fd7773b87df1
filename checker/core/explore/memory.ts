/**
 * Grows typed arrays, and recognizes the errors that mean that a table cannot grow any more.
 *
 * A large search can hit a limit of V8, such as 2^24 entries in a `Map`. The search treats those errors
 * like its memory limit: it stops and reports what it has found, instead of crashing.
 */

/** The greatest length of an array whose indexes all fit in an `Int32Array`. */
const maxLength = 2 ** 31 - 1;

class TableFullError extends RangeError {}

/** The messages with which V8 refuses to allocate a buffer, or to grow a collection past 2^24. */
const outOfMemoryMessage = /^(Array buffer allocation failed|(Map|Set) maximum size exceeded)/;

/** Tests whether an error means that a table of the search, or of its system, cannot grow. */
export const isOutOfMemoryError = (error: unknown): boolean =>
  error instanceof TableFullError ||
  (error instanceof RangeError && outOfMemoryMessage.test(error.message));

/** Throws an out-of-memory error if 32-bit indexes cannot address an array of this length. */
export function assertAddressable(length: number): void {
  if (length > maxLength) throw new TableFullError(`a table cannot have ${length} elements`);
}

/** Returns `array` if it has at least `length` elements, and otherwise a longer copy. */
export function ensureCapacity<TypedArray extends Int32Array | Uint16Array | Uint8Array>(
  array: TypedArray,
  length: number,
): TypedArray {
  if (length <= array.length) return array;
  assertAddressable(length);
  const Constructor = array.constructor as new (length: number) => TypedArray;
  const longer = new Constructor(Math.min(Math.ceil(1.5 * length), maxLength));
  longer.set(array);
  return longer;
}

/** An append-only list of 32-bit integers. It is stored outside the JavaScript heap. */
export class IntegerList {
  length = 0;
  #values = new Int32Array(16);

  get bytes(): number {
    return this.#values.byteLength;
  }

  get(index: number): number {
    return this.#values[index]!;
  }

  push(value: number): void {
    if (this.length === this.#values.length)
      this.#values = ensureCapacity(this.#values, this.length + 1);
    this.#values[this.length] = value;
    this.length += 1;
  }
}
