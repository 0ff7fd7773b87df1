/**
 * Decides whether a change recovers differently from its base, given pairs of runs with the same luck.
 *
 * If the change made no difference, it would be the slower one of a pair as often as the faster one. So
 * the test asks how far the differences lean to one side. Their *score* is their sum, divided by the
 * standard error that this sum would have with random signs. For example, if the change has one more
 * step-down in 25 pairs, and all other pairs are equal, the score is 25 / √25 = 5.
 */

import { meanBy, sumBy } from "es-toolkit";

import type { ComparedFigure } from "./compared-figures.ts";
import type { Recovery } from "./compared-events.ts";

export interface Pair {
  readonly changed: Recovery;
  readonly base: Recovery;
}

export interface ScoredFigure {
  readonly figure: ComparedFigure;
  readonly score: number;
}

/** Chance alone reaches this score in 1 of 16,000 tests, and a comparison makes at most 64. */
export const significantScore = 4;

/** Two means that differ by less than this fraction count as equal, however certain the difference is. */
const negligibleFraction = 0.02;

/** A recovery is slow if it takes longer than this fraction of the runs of both variants. */
const slowQuantile = 0.95;

/** Compares the figures that compared-figures.ts defines. */
export function compareFigures(pairs: readonly Pair[]) {
  const recovered = pairs.filter(({ changed, base }) => Math.max(changed.ms, base.ms) < Infinity);
  const times = recovered.flatMap(({ changed, base }) => [changed.ms, base.ms]);
  times.sort((a, b) => a - b);
  const slowMs = Math.ceil(times[Math.floor(slowQuantile * times.length)] ?? 0);
  const figures = {
    meanMs: compareMeans(recovered, ({ ms }) => ms),
    slow: compareMeans(recovered, ({ ms }) => Number(ms > slowMs)),
    stepDowns: compareMeans(pairs, ({ stepDowns }) => stepDowns),
    unrecovered: compareMeans(pairs, ({ ms }) => Number(ms === Infinity)),
  };
  return { slowMs, figures };
}

/** Compares the means of a quantity of which less is better. */
function compareMeans(pairs: readonly Pair[], measure: (run: Recovery) => number): ScoredFigure {
  if (pairs.length === 0) return { figure: { value: null, base: null, change: null }, score: 0 };
  const value = meanBy(pairs, (pair) => measure(pair.changed));
  const base = meanBy(pairs, (pair) => measure(pair.base));

  const difference = Math.abs(value - base);
  const isNegligible = difference <= (negligibleFraction * (value + base)) / 2;
  const squares = sumBy(pairs, (pair) => (measure(pair.changed) - measure(pair.base)) ** 2);
  const score = isNegligible ? 0 : (difference * pairs.length) / Math.sqrt(squares);

  if (score < significantScore) return { figure: { value, base, change: null }, score };
  return { figure: { value, base, change: value < base ? "better" : "worse" }, score };
}
