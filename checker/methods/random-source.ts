import { uniformFloat32 } from "pure-rand/distribution/uniformFloat32";
import { uniformInt } from "pure-rand/distribution/uniformInt";
import { xoroshiro128plus } from "pure-rand/generator/xoroshiro128plus";

/** Draws pseudorandom numbers that depend only on a 32-bit seed. */
export class RandomSource {
  readonly #generator;

  constructor(seed: number) {
    this.#generator = xoroshiro128plus(seed);
    // Without the jump, neighboring seeds would begin with similar numbers.
    this.#generator.jump();
  }

  /** Returns a number in [0, 1). */
  readonly drawFraction = (): number => uniformFloat32(this.#generator);

  /** Returns an integer from 0 to `count - 1`. */
  roll(count: number): number {
    return uniformInt(this.#generator, 0, count - 1);
  }
}
