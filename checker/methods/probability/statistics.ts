/**
 * Statistics of a recovery time distribution. A statistic that cannot be computed exactly is
 * returned as null.
 */

import { meanBy, sum } from "es-toolkit";

import { probabilityTolerance } from "./distribution.ts";
import type { LastElectionDistribution } from "./distribution.ts";

/** Returns the uniform mixture of several distributions. */
export function averageDistributions(
  cases: readonly LastElectionDistribution[],
): LastElectionDistribution {
  const longest = Math.max(...cases.map(({ distribution }) => distribution.length));
  return {
    distribution: Array.from({ length: longest }, (_, i) =>
      meanBy(cases, ({ distribution }) => distribution[i] ?? 0),
    ),
    campaigns: meanBy(cases, ({ campaigns }) => campaigns),
    stepDowns: meanBy(cases, ({ stepDowns }) => stepDowns),
    neverStableProbability: meanBy(cases, ({ neverStableProbability }) => neverStableProbability),
    truncatedProbability: meanBy(cases, ({ truncatedProbability }) => truncatedProbability),
  };
}

/** Tests whether, up to rounding, every execution stabilizes and none was truncated. */
export const isCompleteDistribution = ({
  neverStableProbability,
  truncatedProbability,
}: LastElectionDistribution): boolean =>
  neverStableProbability <= probabilityTolerance && truncatedProbability <= probabilityTolerance;

/** Returns the mean, or null if some executions never stabilize or were truncated. */
export const computeMeanTicks = (recovery: LastElectionDistribution): number | null =>
  isCompleteDistribution(recovery)
    ? sum(recovery.distribution.map((probability, ticks) => probability * ticks))
    : null;

/** Returns a quantile in ticks, or null if it is infinite or truncation could change it. */
export function computeQuantileTicks(
  { distribution, truncatedProbability }: LastElectionDistribution,
  quantile: number,
): number | null {
  const threshold = quantile - probabilityTolerance;
  let cumulative = 0;
  let lowerBound: number | null = null;
  let upperBound: number | null = null;
  for (const [ticks, probability] of distribution.entries()) {
    cumulative += probability;
    if (cumulative + truncatedProbability >= threshold) lowerBound ??= ticks;
    if (cumulative >= threshold) upperBound ??= ticks;
  }
  const isExact = truncatedProbability <= probabilityTolerance || lowerBound === upperBound;
  return isExact ? upperBound : null;
}

/**
 * Returns the probability that recovery takes at least `minTicks` ticks. It includes the executions
 * that never stabilize or were truncated, so it is an upper bound if any were truncated.
 */
export const computeTailProbability = (
  { distribution, neverStableProbability, truncatedProbability }: LastElectionDistribution,
  minTicks: number,
): number =>
  Math.min(1, sum(distribution.slice(minTicks)) + neverStableProbability + truncatedProbability);

/** Converts seconds to ticks, rounding up. */
export const secondsToTicks = (seconds: number, tickMs: number): number =>
  Math.ceil((seconds * 1000) / tickMs - probabilityTolerance);
