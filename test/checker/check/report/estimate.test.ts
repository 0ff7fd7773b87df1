/** Tests that an estimated time has only its significant digits. */

import { expect, test } from "vitest";

import { formatEstimatedTime, formatPercentile } from "#checker/check/report/estimate.ts";

const estimate = (value: number, error: number) => ({
  value,
  low: value - error,
  high: value + error,
});

test.for([
  [estimate(10_200, 900), "10 s", "10 s"],
  [estimate(8040, 100), "8.0 s", "8 s"],
  [estimate(6740, 300), "7 s", "7 s"],
  [estimate(3620, 50), "3.6 s", "3.6 s"],
  [estimate(2130, 10), "2.1 s", "2.1 s"],
  [estimate(420, 10), "0.42 s", "0.42 s"],
  [estimate(4000, 3900), "< 8 s", "< 8 s"],
  [null, "unknown", "unknown"],
] as const)("formats %j as a mean of %s, or a percentile of %s", ([ms, mean, percentile]) => {
  expect([formatEstimatedTime(ms), formatPercentile(ms)]).toEqual([mean, percentile]);
});
