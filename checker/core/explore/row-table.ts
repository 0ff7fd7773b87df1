/**
 * The set of visited states, which is the largest data structure of a search.
 *
 * Each state is a short row of integers, such as [4, 9, 12, 3] (see components.ts). Adding a row
 * returns its number, which is the same as before if the row is already present. In a large table, most
 * lookups miss the CPU's cache, so `addAll` prefetches.
 */

import { assertAddressable, ensureCapacity } from "./memory.ts";

const chunkBits = 12;
const rowsPerChunk = 1 << chunkBits;
const maxLoadFactor = 0.5;

/**
 * The number of slots to prefetch at once. With many more, their pages drop out of the CPU's TLB before
 * they are used. It must divide `rowsPerChunk`.
 */
const readAhead = 128;

/** Adds one integer to a hash. */
export function mixHash(hash: number, value: number): number {
  const product = Math.imul(hash ^ value, 0x9e3779b1);
  return product ^ (product >>> 15);
}

/**
 * A set of rows of integers, which are numbered in order of insertion. It is a hash table with
 * linear probing over typed arrays, because a `Map` holds at most 2^24 entries and needs several
 * times the memory. Rows are compared in full, so a hash collision never loses one.
 */
export class RowTable {
  count = 0;
  readonly #width: number;
  /** The rows, in chunks so that the table grows without copying them. */
  readonly #chunks: Int32Array[] = [];
  /**
   * A free slot holds 0. In a table of 2^n slots, the low n bits of any other are the number of a row plus 1.
   * Its high bits are those of the row's hash, so that a lookup seldom reads a wrong row.
   */
  #slots = new Int32Array(2 ** 8);
  #hashes = new Int32Array(0);
  #numbers = new Int32Array(0);

  constructor(width: number) {
    this.#width = width;
  }

  get bytes(): number {
    return this.#slots.byteLength + 4 * this.#width * rowsPerChunk * this.#chunks.length;
  }

  /** Adds a row unless it is present, and returns its number. */
  add(row: Int32Array): number {
    return this.#add(row, 0, this.#hash(row, 0));
  }

  /**
   * Adds `count` consecutive rows. This is faster than calling `add` on each.
   *
   * @returns The numbers of the rows, in an array that the next call reuses.
   */
  addAll(rows: Int32Array, count: number): Int32Array {
    const width = this.#width;
    const hashes = (this.#hashes = ensureCapacity(this.#hashes, count));
    const numbers = (this.#numbers = ensureCapacity(this.#numbers, count));
    for (let i = 0; i < count; i += 1) hashes[i] = this.#hash(rows, i * width);

    for (let first = 0; first < count; first += readAhead) {
      const end = Math.min(first + readAhead, count);
      // In a large table, almost every lookup misses the CPU's cache. Reading the slots in a loop of
      // their own lets the misses overlap. The values are stored only so that the reads take place.
      const slots = this.#slots;
      const mask = slots.length - 1;
      for (let i = first; i < end; i += 1) numbers[i] = slots[hashes[i]! & mask]!;
      for (let i = first; i < end; i += 1) numbers[i] = this.#add(rows, i * width, hashes[i]!);
    }
    return numbers;
  }

  /** Copies the row with the given number into `row`, and returns `row`. */
  read(number: number, row: Int32Array): Int32Array {
    const width = this.#width;
    const chunk = this.#chunks[number >> chunkBits]!;
    const offset = (number & (rowsPerChunk - 1)) * width;
    for (let i = 0; i < width; i += 1) row[i] = chunk[offset + i]!;
    return row;
  }

  #hash(rows: Int32Array, start: number): number {
    const end = start + this.#width;
    let hash = 1;
    for (let i = start; i < end; i += 1) hash = mixHash(hash, rows[i]!);
    return mixHash(hash, 0);
  }

  #add(rows: Int32Array, start: number, hash: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    const highBits = hash & ~mask;
    let slot = hash & mask;
    for (let entry = slots[slot]!; entry !== 0; entry = slots[slot]!) {
      const number = (entry & mask) - 1;
      if ((entry & ~mask) === highBits && this.#isEqual(number, rows, start)) return number;
      slot = (slot + 1) & mask;
    }
    this.#append(rows, start);
    slots[slot] = highBits | this.count;
    if (this.count > maxLoadFactor * slots.length) this.#doubleSlots();
    return this.count - 1;
  }

  #isEqual(number: number, rows: Int32Array, start: number): boolean {
    const width = this.#width;
    const chunk = this.#chunks[number >> chunkBits]!;
    const offset = (number & (rowsPerChunk - 1)) * width;
    for (let i = 0; i < width; i += 1) if (chunk[offset + i] !== rows[start + i]) return false;
    return true;
  }

  #append(rows: Int32Array, start: number): void {
    const width = this.#width;
    const offset = (this.count & (rowsPerChunk - 1)) * width;
    if (offset === 0) this.#chunks.push(new Int32Array(rowsPerChunk * width));
    const chunk = this.#chunks[this.count >> chunkBits]!;
    for (let i = 0; i < width; i += 1) chunk[offset + i] = rows[start + i]!;
    this.count += 1;
  }

  #doubleSlots(): void {
    assertAddressable(2 * this.#slots.length);
    const slots = new Int32Array(2 * this.#slots.length);
    const mask = slots.length - 1;
    const hashes = new Int32Array(readAhead);
    const entries = new Int32Array(readAhead);
    for (let first = 0; first < this.count; first += readAhead) {
      const count = Math.min(readAhead, this.count - first);
      const chunk = this.#chunks[first >> chunkBits]!;
      const offset = first & (rowsPerChunk - 1);
      for (let i = 0; i < count; i += 1) hashes[i] = this.#hash(chunk, (offset + i) * this.#width);
      // Prefetch the slots, as in `addAll`. The values are not used.
      for (let i = 0; i < count; i += 1) entries[i] = slots[hashes[i]! & mask]!;
      for (let i = 0; i < count; i += 1) {
        let slot = hashes[i]! & mask;
        while (slots[slot] !== 0) slot = (slot + 1) & mask;
        slots[slot] = (hashes[i]! & ~mask) | (first + i + 1);
      }
    }
    this.#slots = slots;
  }
}
