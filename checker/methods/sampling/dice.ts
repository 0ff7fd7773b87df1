/** Makes pseudorandom choices that depend only on a seed (Marsaglia's xorshift, 2003). */
export class Dice {
  #state: number;

  constructor(seed: number) {
    // The multiplication separates neighboring seeds. The state must not be 0.
    this.#state = Math.imul(seed + 1, 0x9e3779b9) || 1;
  }

  /** Returns an integer from 0 to `count - 1`. */
  roll(count: number): number {
    this.#state ^= this.#state << 13;
    this.#state ^= this.#state >>> 17;
    this.#state ^= this.#state << 5;
    return (this.#state >>> 1) % count;
  }

  happens(percent: number): boolean {
    return percent > 0 && this.roll(100) < percent;
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.roll(items.length)]!;
  }

  shuffle<Item>(items: readonly Item[]): Item[] {
    const rest = [...items];
    return items.map(() => this.take(rest));
  }

  /** Removes an item from a list that is not empty, and returns it. */
  take<Item>(items: Item[]): Item {
    return items.splice(this.roll(items.length), 1)[0]!;
  }
}
