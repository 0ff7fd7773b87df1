/**
 * Tests whether a modified variant differs significantly from its base, for one measure in one
 * benchmark case.
 *
 * The input is pairs of runs, one of each variant. If the modification made no difference, it would be
 * the worse of a pair as often as the better. So we sum the differences, and divide by the standard
 * error that the sum would have with random signs. That is the *score*. For example, if the modified
 * variant has one more election in 25 pairs, and all other pairs are equal, the score is 25 / √25 = 5.
 */

import { mean, meanBy, sumBy } from "es-toolkit";

import { isTime, type Measure } from "./figures.ts";

/**
 * The measurements of both variants in two runs with the same random choices. `number` identifies the
 * runs.
 */
export interface Pair {
  readonly number: number;
  readonly changed: Readonly<Record<Measure, number>>;
  readonly base: Readonly<Record<Measure, number>>;
}

/**
 * Returns how much worse the modified variant is in a pair, or 0 if the advantage is a side effect of a
 * failure.
 */
export function subtract({ changed, base }: Pair, measure: Measure): number {
  const difference = changed[measure] - base[measure];
  if (difference === 0) return 0;
  const contradicts = (other: Measure) => difference * (changed[other] - base[other]) < 0;
  // A leader that fails to transfer its leadership serves clients without a pause, and a stuck cluster
  // has few elections and snapshots. Neither is an improvement.
  const countsWork = measure === "elections" || measure === "snapshots";
  if (contradicts("failedTransfers") || (countsWork && contradicts("catchUp"))) return 0;
  return difference;
}

export interface Tally {
  readonly measure: Measure;
  /** The mean difference, in election timeouts or as a count. It is positive if the change is worse. */
  readonly size: number;
  readonly score: number;
  /**
   * True if the differences mostly point in one direction, so that more runs may confirm them. The
   * score must be at least half of what it would be if all nonzero differences were equal.
   */
  readonly leans: boolean;
}

/** Two mean times count as equal if they differ by at most this fraction of an election timeout. */
const negligibleTimeouts = 0.05;

export function tally(pairs: readonly Pair[], measure: Measure): Tally {
  const differences = pairs.map((pair) => subtract(pair, measure));
  const sumOfSquares = sumBy(differences, (each) => each ** 2);
  if (sumOfSquares === 0) return { measure, size: 0, score: 0, leans: false };

  const size = mean(differences);
  // The report prints the means without the adjustment in `subtract`. They must differ in the same
  // direction, or the report would contradict itself.
  const unadjustedSize = meanBy(pairs, ({ changed, base }) => changed[measure] - base[measure]);
  const sizeOfBoth = Math.min(Math.abs(size), Math.sign(size) * unadjustedSize);
  if (size === 0 || sizeOfBoth <= (isTime(measure) ? negligibleTimeouts : 0))
    return { measure, size, score: 0, leans: false };

  const score = (Math.abs(size) * pairs.length) / Math.sqrt(sumOfSquares);
  const highestScore = Math.sqrt(differences.filter((each) => each !== 0).length);
  return { measure, size, score, leans: score >= highestScore / 2 };
}
