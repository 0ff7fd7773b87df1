const rowsPerChunk = 2 ** 14;

/** An append-only list of fixed-width rows of 32-bit integers, which grows without copying. */
export class ChunkedArray {
  /** The number of rows. */
  count = 0;
  readonly #width: number;
  readonly #chunks: Int32Array[] = [];

  constructor(width: number) {
    this.#width = width;
  }

  /** Appends rows. The length of `values` must be a multiple of the row width. */
  append(values: Int32Array): void {
    const width = this.#width;
    for (let from = 0; from < values.length;) {
      const start = width * (this.count % rowsPerChunk);
      if (start === 0) this.#chunks.push(new Int32Array(width * rowsPerChunk));
      const piece = values.subarray(from, from + width * rowsPerChunk - start);
      this.#chunks.at(-1)?.set(piece, start);
      this.count += piece.length / width;
      from += piece.length;
    }
  }

  /**
   * Returns a view of up to `maxRows` rows, starting at row `first`. It has fewer rows if it
   * reaches the end of the array or of a chunk.
   */
  read(first: number, maxRows: number): Int32Array {
    const chunk = this.#chunks[Math.floor(first / rowsPerChunk)];
    if (chunk === undefined) throw new RangeError(`row ${first} does not exist`);
    const start = first % rowsPerChunk;
    const end = Math.min(start + maxRows, rowsPerChunk, start + this.count - first);
    return chunk.subarray(this.#width * start, this.#width * end);
  }

  get bytes(): number {
    return 4 * this.#width * rowsPerChunk * this.#chunks.length;
  }
}
