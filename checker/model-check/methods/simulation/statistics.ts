/**
 * Estimates statistics of the recovery time, such as its mean and 99th percentile, with 95 % confidence
 * intervals.
 *
 * The input is several batches of simulated runs. To see more slow runs, the simulation splits them
 * into copies of lower weight (recovery-time.ts). Those copies are correlated, so the usual formulas
 * for independent runs would give intervals that are too narrow.
 *
 * But the batches are independent, so every interval comes from the spread between them (the method of
 * batch means). Such intervals are approximate: they cannot allow for a start of the recovery that is
 * too rare to occur in any batch.
 */

import { clamp, mean, sumBy } from "es-toolkit";

import {
  tailEndRuns,
  type Estimate,
  type RecoveryTimeEstimate,
} from "#checker/core/findings/recovery-estimate.ts";

/** The end of one run. The weights of a batch add up to 1. */
export interface Sample {
  /** The time of the stable leader's election, or Infinity if the run did not recover. */
  readonly ms: number;
  readonly weight: number;
  readonly campaigns: number;
  readonly stepDowns: number;
}

type Batches = readonly (readonly Sample[])[];

/** Fewer batches say too little about their spread. */
export const minBatches = 5;

/**
 * Computes all statistics of the recovery time.
 *
 * @param durationsMs - For each of these times, we estimate the probability that a recovery takes at
 *   least that long.
 */
export function summarizeBatches(
  batches: Batches,
  tickMs: number,
  durationsMs: readonly number[],
): Omit<RecoveryTimeEstimate, "latencyMs" | "horizonMs" | "timeline"> {
  const sorted = batches.flat().sort((a, b) => a.ms - b.ms || 0);
  const unrecovered = estimateChance(batches, Infinity);
  const estimateIfRecovered = (field: "ms" | "campaigns" | "stepDowns"): Estimate | null =>
    unrecovered.value > 0 ? null : estimateMean(batches, (sample) => sample[field]);

  // The tail ends at the longest time that at least `tailEndRuns` runs have reached.
  const oftenReached = sorted.slice(0, -(tailEndRuns - 1));
  const endMs = oftenReached.findLast(({ ms }) => ms < Infinity)?.ms;
  return {
    tickMs,
    distribution: computeDistribution(sorted, batches.length, tickMs),
    ...(endMs && { tailEnd: { ms: endMs, chance: estimateChance(batches, endMs).value } }),
    meanMs: estimateIfRecovered("ms"),
    medianMs: estimateQuantile(batches, sorted, 0.5),
    p90Ms: estimateQuantile(batches, sorted, 0.9),
    p99Ms: estimateQuantile(batches, sorted, 0.99),
    p999Ms: estimateQuantile(batches, sorted, 0.999),
    campaigns: estimateIfRecovered("campaigns"),
    stepDowns: estimateIfRecovered("stepDowns"),
    atLeast: durationsMs.map((ms) => ({ ms, chance: estimateChance(batches, ms) })),
    unrecovered,
  };
}

/** Returns the probability of each recovery time, which is rounded up to whole ticks. */
function computeDistribution(
  sorted: readonly Sample[],
  batchCount: number,
  tickMs: number,
): [ticks: number, probability: number][] {
  const byTicks = new Map<number, number>();
  for (const { ms, weight } of sorted) {
    if (ms === Infinity) continue;
    const ticks = Math.ceil(ms / tickMs);
    byTicks.set(ticks, (byTicks.get(ticks) ?? 0) + weight / batchCount);
  }
  // Rounding errors can take a sum slightly above 1.
  return [...byTicks].map(([ticks, probability]) => [ticks, Math.min(1, probability)]);
}

/** Estimates the weighted mean of `measure`, with a Student's t interval over the batches' means. */
function estimateMean(batches: Batches, measure: (sample: Sample) => number): Estimate {
  const means = batches.map((batch) => sumBy(batch, (sample) => sample.weight * measure(sample)));
  const value = mean(means);
  const degreesOfFreedom = means.length - 1;
  const variance = sumBy(means, (each) => (each - value) ** 2) / degreesOfFreedom;
  // This is within 1 % of the quantile of Student's t, from 4 degrees of freedom on.
  const t = 1.96 + 2.4 / degreesOfFreedom + 3.3 / degreesOfFreedom ** 2;
  const margin = t * Math.sqrt(variance / means.length);
  return { value, low: Math.max(0, value - margin), high: value + margin };
}

/**
 * If n independent runs do not show an event, its probability is below this number divided by n, with
 * 97.5 % confidence.
 */
export const maxUnseenRuns = -Math.log(0.025);

/**
 * Estimates the chance of an event that `count` of `total` independent runs have shown. This is Wilson's
 * score interval, which has a sensible upper limit even if `count` is 0.
 */
export function estimateProportion(count: number, total: number): Estimate {
  const z = 1.96;
  const center = (count + z ** 2 / 2) / (total + z ** 2);
  const margin = (z * Math.sqrt((count * (total - count)) / total + z ** 2 / 4)) / (total + z ** 2);
  return {
    value: count / total,
    low: count === 0 ? 0 : center - margin,
    high: count === total ? 1 : center + margin,
  };
}

/** Tests whether too few batches have a run that takes `minMs` for their spread to be trusted. */
export const isRarelyReached = (batches: Batches, minMs: number): boolean =>
  batches.filter((batch) => batch.some(({ ms }) => ms >= minMs)).length < 0.75 * batches.length;

/**
 * Estimates the probability that a recovery takes at least `minMs`.
 *
 * Even if all batches agree, they may have missed a few such runs, so we widen the interval by their
 * weight. If the time is rarely reached, we assume the full weight of an unsplit run. A rare event
 * before the first split, such as a split vote, may be what leads there.
 */
function estimateChance(batches: Batches, minMs: number): Estimate {
  const { value, high } = estimateMean(batches, ({ ms }) => Number(ms >= minMs));
  const missedWeight = findLargestWeight(batches, isRarelyReached(batches, minMs) ? 0 : minMs);
  const missedChance = (maxUnseenRuns * missedWeight) / batches.length;
  // The two errors are independent, so their squares add up.
  const margin = Math.hypot(high - value, missedChance);
  const limit = (chance: number): number => clamp(chance, 0, 1);
  return { value: limit(value), low: limit(value - margin), high: limit(value + margin) };
}

/** Returns the largest weight of any run that takes at least `minMs`. */
function findLargestWeight(batches: Batches, minMs: number): number {
  let largest = 0;
  for (const batch of batches)
    for (const { ms, weight } of batch) if (ms >= minMs) largest = Math.max(largest, weight);
  return largest;
}

/**
 * Estimates a quantile, by inverting the interval for the chance of exceeding it (Woodruff, 1952).
 * Returns null if too many runs did not recover.
 */
function estimateQuantile(
  batches: Batches,
  sorted: readonly Sample[],
  level: number,
): Estimate | null {
  const findTime = (share: number): number => {
    let rest = share * batches.length;
    for (const { ms, weight } of sorted) {
      rest -= weight;
      if (rest <= 0) return ms;
    }
    return sorted.at(-1)!.ms;
  };
  const value = findTime(level);
  if (value === Infinity) return null;
  // Many runs can take exactly 0 ms, and must not count as exceeding a quantile of 0.
  const longer = estimateChance(batches, Math.max(value, Number.MIN_VALUE));
  const margin = longer.high - longer.value;
  const high = findTime(level + margin);
  return high === Infinity ? null : { value, low: findTime(level - margin), high };
}
