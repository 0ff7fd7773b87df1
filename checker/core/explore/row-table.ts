import { assertAddressable, ensureCapacity } from "./memory.ts";

const chunkBits = 12;
const rowsPerChunk = 1 << chunkBits;
const maxLoadFactor = 0.75;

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
  /** Two elements per slot: the hash of a row, and its number plus 1. A free slot holds zeros. */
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
    // In a large table, almost every lookup misses the CPU's cache. Reading all slots in a loop of
    // their own lets the misses overlap. The values are stored only so that the reads take place.
    const slots = this.#slots;
    const mask = slots.length - 2;
    for (let i = 0; i < count; i += 1) numbers[i] = slots[hashes[i]! & mask]!;
    for (let i = 0; i < count; i += 1) numbers[i] = this.#add(rows, i * width, hashes[i]!);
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
    const mask = slots.length - 2;
    let slot = hash & mask;
    for (; slots[slot + 1] !== 0; slot = (slot + 2) & mask) {
      const number = slots[slot + 1]! - 1;
      if (slots[slot] === hash && this.#isEqual(number, rows, start)) return number;
    }
    this.#append(rows, start);
    slots[slot] = hash;
    slots[slot + 1] = this.count;
    if (2 * this.count > maxLoadFactor * slots.length) this.#doubleSlots();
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
    const old = this.#slots;
    assertAddressable(2 * old.length);
    const slots = new Int32Array(2 * old.length);
    const mask = slots.length - 2;
    for (let from = 0; from < old.length; from += 2) {
      if (old[from + 1] === 0) continue;
      let slot = old[from]! & mask;
      while (slots[slot + 1] !== 0) slot = (slot + 2) & mask;
      slots[slot] = old[from]!;
      slots[slot + 1] = old[from + 1]!;
    }
    this.#slots = slots;
  }
}
