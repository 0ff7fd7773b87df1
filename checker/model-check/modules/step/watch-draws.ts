/**
 * Counts the random timeouts that a module's step reads from `input.draws`.
 *
 * A search must try every value of each draw that can affect a step. With 10 possible timeouts and 4 draws,
 * that would be 10,000 calls. But most steps read no draw, and nearly all others only the first. So the
 * search watches which ones a call reads, and varies only those.
 */

import { withTimeoutDraws, type InputWithChosenTimeouts } from "#model/raft/inputs.ts";

export interface WatchedInput {
  /**
   * A copy of the input, for the step. It is frozen, but only shallowly. A deep freeze would read every
   * draw, and it skips an object that is already frozen.
   */
  readonly countedInput: InputWithChosenTimeouts;
  /** Returns the number of draws up to the last one that has been read. */
  readonly countDrawn: () => number;
}

export function watchDraws(input: InputWithChosenTimeouts): WatchedInput {
  let drawn = 0;
  function countRead(key: string | symbol): void {
    // A key such as "length" is no number, and so fails the comparison.
    if (typeof key === "string" && Number(key) >= drawn) drawn = Number(key) + 1;
    if (drawn > input.draws.length)
      throw new RangeError(`input.draws has only ${input.draws.length} values`);
  }

  const draws: readonly number[] = new Proxy(input.draws, {
    get(target, key) {
      if (key === "map") return (map: MapDraw) => mapLazily(draws, map);
      countRead(key);
      return Reflect.get(target, key) as unknown;
    },
    getOwnPropertyDescriptor(target, key) {
      countRead(key);
      return Reflect.getOwnPropertyDescriptor(target, key);
    },
  });
  return { countedInput: Object.freeze(withTimeoutDraws(input, draws)), countDrawn: () => drawn };
}

type MapDraw = (draw: number, position: number) => number;

/**
 * Returns an array that reads a draw only when its own item is read. A module lengthens its timeouts with
 * `input.draws.map((draw) => draw + 1)`, which would otherwise read all draws in every step.
 */
function mapLazily(draws: readonly number[], map: MapDraw): number[] {
  const mapped: number[] = [];
  for (let i = 0; i < draws.length; i += 1)
    Object.defineProperty(mapped, i, { enumerable: true, get: () => map(draws[i]!, i) });
  return mapped;
}
