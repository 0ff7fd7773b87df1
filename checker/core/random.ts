/**
 * A seeded random number generator for the random searches. The same seed always gives the same
 * choices, so a failing run can be reproduced.
 */

import { uniformFloat32 } from "pure-rand/distribution/uniformFloat32";
import { uniformInt } from "pure-rand/distribution/uniformInt";
import { xoroshiro128plus } from "pure-rand/generator/xoroshiro128plus";

/** The probabilities of the random searches, in percent. Their exact values matter little. */
export const [lowChancePercent, evenChancePercent, highChancePercent] = [20, 50, 80];

/** Makes pseudorandom choices that depend only on a 32-bit seed. */
export class Random {
  readonly #generator;

  constructor(seed: number) {
    this.#generator = xoroshiro128plus(seed);
    // Without the jump, neighboring seeds would begin with similar numbers.
    this.#generator.jump();
  }

  /** Returns a number in [0, 1). */
  readonly drawFraction = (): number => uniformFloat32(this.#generator);

  /** Returns an integer from 0 to `count - 1`. */
  drawInteger(count: number): number {
    return uniformInt(this.#generator, 0, count - 1);
  }

  /**
   * Returns true with the given probability. For 0 it consumes no random number, so a disabled fault
   * does not change the other choices of a seed.
   */
  chance(percent: number): boolean {
    return percent > 0 && this.drawInteger(100) < percent;
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.drawInteger(items.length)]!;
  }

  shuffle<Item>(items: readonly Item[]): Item[] {
    const rest = [...items];
    return items.map(() => this.take(rest));
  }

  /** Removes an item from a list that is not empty, and returns it. */
  take<Item>(items: Item[]): Item {
    return items.splice(this.drawInteger(items.length), 1)[0]!;
  }
}
