/** Tests that a curve shows its sample, and no more. */

import { range } from "es-toolkit";
import { expect, test } from "vitest";

import { buildCurve } from "#checker/model-check/check/figures/recovery-plot.tsx";
import { summarizeBatches } from "#checker/model-check/methods/simulation/statistics.ts";

/** Plots 100 runs, with ticks of 250 ms. Chances are given in percent. */
function plot(getMs: (run: number) => number) {
  const batches = range(5).map((batch) =>
    range(batch + 1, 101, 5).map((run) => ({
      ms: getMs(run),
      weight: 1 / 20,
      campaigns: 1,
      stepDowns: 0,
    })),
  );
  const estimate = { ...summarizeBatches(batches, 250, []), latencyMs: 10, horizonMs: 60_000 };
  const { label, points } = buildCurve("x", estimate);
  return [label, ...points.map(([ms, chance]) => `${ms}: ${Math.round(100 * chance)}`)].join(", ");
}

test("a curve ends where ten runs are left", () => {
  expect(plot((run) => 10 * run)).toBe("x, 0: 100, 250: 75, 500: 50, 750: 25, 910: 10");
});

test("runs that never recover count as longer than any time", () => {
  expect(plot((run) => (run > 40 ? Infinity : 10 * run))).toBe(
    "x (some runs were given up after 60 s), 0: 100, 250: 75, 400: 61",
  );
  expect(plot(() => Infinity)).toBe("x (all runs were given up after 60 s)");
});

test("a few outages make no curve", () => {
  expect(plot((run) => (run < 10 ? 500 : 0))).toBe("x (fewer than 10 runs had an outage)");
});
