/** Tests the recovery time distributions of Markov chains and their statistics. */

import assert from "node:assert/strict";
import test from "node:test";

import {
  computeLastElectionDistribution,
  probabilityTolerance,
} from "../../../../checker/methods/probability/distribution.ts";
import {
  computeMeanTicks,
  computeQuantileTicks,
  averageDistributions,
  computeTailProbability,
  secondsToTicks,
} from "../../../../checker/methods/probability/statistics.ts";
import type {
  LastElectionDistribution,
  MarkovTransition,
} from "../../../../checker/methods/probability/distribution.ts";
import { assertApproximatelyEqual } from "../../../support/assertions.ts";

const buildDistribution = (
  distribution: number[],
  fields: Partial<LastElectionDistribution> = {},
) => ({
  distribution,
  campaigns: 0,
  stepDowns: 0,
  neverStableProbability: 0,
  truncatedProbability: 0,
  ...fields,
});
const buildTransition = (to: number, probability: number, elections = 0) => ({
  to,
  probability,
  elections,
  campaigns: 2 * elections,
  stepDowns: elections,
});

/** Solves a Markov chain that starts in its first state and whose last state is the goal. */
const solve = (...transitions: MarkovTransition[][]) =>
  computeLastElectionDistribution({
    initial: 0,
    transitions,
    isGoal: transitions.map((_, i) => i === transitions.length - 1),
  });

test("averageDistributions mixes distributions with equal weights", () => {
  assert.deepEqual(
    averageDistributions([
      buildDistribution([1], { campaigns: 1 }),
      buildDistribution([0, 0.25], {
        campaigns: 3,
        stepDowns: 2,
        neverStableProbability: 0.5,
        truncatedProbability: 0.25,
      }),
    ]),
    buildDistribution([0.5, 0.125], {
      campaigns: 2,
      stepDowns: 1,
      neverStableProbability: 0.25,
      truncatedProbability: 0.125,
    }),
  );
});

test("computes the mean, quantiles and tails of a complete distribution", () => {
  const ticks = buildDistribution([0, 0.5, 0, 0.25, 0.25]);
  assert.equal(computeMeanTicks(ticks), 2.25);
  assert.equal(
    computeMeanTicks({
      ...ticks,
      neverStableProbability: probabilityTolerance,
      truncatedProbability: probabilityTolerance,
    }),
    2.25,
  );
  assert.deepEqual(
    [0.5, 0.6, 1].map((quantile) => computeQuantileTicks(ticks, quantile)),
    [1, 3, 4],
  );
  assert.deepEqual(
    [1, 3, 5].map((min) => computeTailProbability(ticks, min)),
    [1, 0.5, 0],
  );
  assert.deepEqual(
    [0.9, 1].map((seconds) => secondsToTicks(seconds, 300)),
    [3, 4],
  );
});

test("returns null for statistics that truncated or never-stable executions could change", () => {
  for (const [field, quantiles] of [
    ["neverStableProbability", [1, 2, null]],
    ["truncatedProbability", [1, null, null]],
  ] as const) {
    const ticks = buildDistribution([0.125, 0.375, 0.25], { [field]: 0.25 });
    assert.equal(computeMeanTicks(ticks), null);
    assert.deepEqual(
      [0.5, 0.75, 0.9].map((quantile) => computeQuantileTicks(ticks, quantile)),
      quantiles,
    );
    assert.equal(computeTailProbability(ticks, 2), 0.5);
  }
});

test("measures the time until the last election before the goal state", () => {
  assert.deepEqual(solve([]), buildDistribution([1]));
  assert.deepEqual(
    solve(
      [buildTransition(1, 0.5, 1), buildTransition(2, 0.5)],
      [buildTransition(2, 0.25, 1), buildTransition(2, 0.75)],
      [buildTransition(2, 1)],
    ),
    buildDistribution([0.5, 0.375, 0.125], { campaigns: 1.25, stepDowns: 0.625 }),
  );
  assertApproximatelyEqual(
    solve([buildTransition(1, 1, 1)], [buildTransition(1, 0.5), buildTransition(2, 0.5)], []),
    buildDistribution([0, 1], { campaigns: 2, stepDowns: 1 }),
  );
});

test("truncates a geometric distribution once the remaining probability is negligible", () => {
  const { distribution, campaigns, truncatedProbability } = solve(
    [buildTransition(0, 0.5, 1), buildTransition(1, 0.5, 1)],
    [],
  );
  assert.deepEqual(distribution.slice(0, 4), [0, 0.5, 0.25, 0.125]);
  assertApproximatelyEqual(campaigns, 4);
  assert.equal(truncatedProbability, 2 ** -40);
});

test("distinguishes livelocks from unexplored states, and rejects probabilities that do not sum to 1", () => {
  assert.deepEqual(
    solve(
      [buildTransition(1, 0.125), buildTransition(2, 0.375), buildTransition(3, 0.5)],
      [buildTransition(1, 1, 1)],
      [],
      [],
    ),
    buildDistribution([0.5], { neverStableProbability: 0.125, truncatedProbability: 0.375 }),
  );
  assert.throws(() => solve([buildTransition(1, 0.5)], []), /0\.5/);
});
