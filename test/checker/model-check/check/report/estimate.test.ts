/** Tests how estimates are rounded. A bound is rounded outward, so that it remains true. */

import { expect, test } from "vitest";

import {
  formatChance,
  formatEstimate,
  formatPercentage,
} from "#checker/model-check/check/report/estimate.ts";

test.for([
  [0, 0, 0, "0"],
  [3.586, 3.586, 3.586, "3.59"],
  [3.4, 3.586, 3.59, "3.6"],
  [3.58, 3.586, 3.75, "3.6"],
  [1.9, 4, 7.1, "1 to 8"],
  [0, 0, 35, "0 to 40"],
  [9.56, 9.56, 10.5, "10"],
  [1, 5, 12, "1 to 12"],
] as const)("the estimate %s ≤ %s ≤ %s is %s", ([low, value, high, text]) => {
  expect(formatEstimate({ low, value, high })).toBe(text);
});

test.for([
  [0, 0, 1 / 5900, "< 1 in 5,000", "< 0.02 %"],
  [0, 0, 0.01, "< 1 %", "< 1 %"],
  [0.019, 0.02, 0.031, "< 4 %", "1 to 4 %"],
  [0.013, 0.02, 0.021, "< 3 %", "1 to 3 %"],
  [0.0019, 0.0019, 0.0019, "1 in 500", "0.19 %"],
  [0.0017, 0.0017, 0.0017, "1 in 600", "0.17 %"],
  [0.01, 0.01, 0.01, "1.0 %", "1.0 %"],
  [0.99, 0.99, 0.99, "99 %", "99 %"],
  [0.989, 0.995, 1, "> 98 %", "> 98 %"],
  [0.25, 0.25, 0.375, "30 %", "30 %"],
  [0.25, 0.375, 0.375, "40 %", "40 %"],
  [0.04, 0.08, 0.155, "< 16 %", "< 20 %"],
  [0.0025, 0.004, 0.0075, "< 1 in 100", "0.2 to 0.8 %"],
] as const)("the chance %s ≤ %s ≤ %s is %s", ([low, value, high, inText, inTable]) => {
  expect(formatChance({ low, value, high })).toBe(inText);
  expect(formatPercentage({ low, value, high })).toBe(inTable);
});
