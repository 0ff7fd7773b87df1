/** Tests that the times in one column of a table have the same precision. */

import { expect, test } from "vitest";

import { formatTimeColumn } from "#checker/reports/estimate.ts";

const estimate = (value: number, error: number) => ({
  value,
  low: value - error,
  high: value + error,
});

test.for([
  [
    [estimate(10_200, 900), estimate(8040, 100), estimate(3010, 20)],
    ["10 s", "8 s", "3 s"],
  ],
  [
    [estimate(3620, 50), estimate(2130, 10)],
    ["3.6 s", "2.1 s"],
  ],
  [
    [estimate(12_000, 900), estimate(420, 10)],
    ["12.0 s", "0.4 s"],
  ],
  [
    [estimate(4000, 3900), null],
    ["< 8 s", null],
  ],
] as const)("formats a column of times (%#)", ([column, expected]) => {
  expect(formatTimeColumn(column)).toEqual(expected);
});
