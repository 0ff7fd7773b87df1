/**
 * Adds up the pairs of runs of one case, for one measure.
 *
 * If the change made no difference, it would be the worse one of a pair as often as the better one. So the
 * test asks how far the differences lean to one side. Their *score* is their sum, divided by the standard
 * error that this sum would have with random signs. For example, if the change has one more election in 25
 * pairs, and all other pairs are equal, the score is 25 / √25 = 5.
 */

import { mean, meanBy, sumBy } from "es-toolkit";

import { isTime, type Measure } from "./figures.ts";

/** The figures of a change and of its base in two runs with the same luck. */
export interface Pair {
  readonly number: number;
  readonly changed: Readonly<Record<Measure, number>>;
  readonly base: Readonly<Record<Measure, number>>;
}

/** Returns how much worse the change is. An advantage that comes from a failure counts as none. */
export function subtract({ changed, base }: Pair, measure: Measure): number {
  const difference = changed[measure] - base[measure];
  if (difference === 0) return 0;
  const contradicts = (other: Measure) => difference * (changed[other] - base[other]) < 0;
  // A leader that never hands over serves without a pause, and a cluster that is stuck has few elections
  // and snapshots.
  const isEffort = measure === "elections" || measure === "snapshots";
  if (contradicts("failedTransfers") || (isEffort && contradicts("catchUp"))) return 0;
  return difference;
}

export interface Tally {
  readonly measure: Measure;
  /** The mean difference, in election timeouts or as a count. It is positive if the change is worse. */
  readonly size: number;
  readonly score: number;
  /** Whether the score is at least half of what it would be if all differences were equal. */
  readonly leans: boolean;
}

/** Two mean times count as equal if they differ by no more than this share of an election timeout. */
const negligibleTimeouts = 0.05;

export function tally(pairs: readonly Pair[], measure: Measure): Tally {
  const differences = pairs.map((pair) => subtract(pair, measure));
  const squares = sumBy(differences, (each) => each ** 2);
  if (squares === 0) return { measure, size: 0, score: 0, leans: false };

  const size = mean(differences);
  // The report prints the plain means, so those must differ in the same direction.
  const plainSize = meanBy(pairs, ({ changed, base }) => changed[measure] - base[measure]);
  const sizeOfBoth = Math.min(Math.abs(size), Math.sign(size) * plainSize);
  if (size === 0 || sizeOfBoth <= (isTime(measure) ? negligibleTimeouts : 0))
    return { measure, size, score: 0, leans: false };

  const score = (Math.abs(size) * pairs.length) / Math.sqrt(squares);
  const highestScore = Math.sqrt(differences.filter((each) => each !== 0).length);
  return { measure, size, score, leans: score >= highestScore / 2 };
}
