/** Tests that an estimated time has only its significant digits, and looks the same in a table. */

import { expect, test } from "vitest";

import { tabulateComparison } from "#checker/cli/output/comparison-table.ts";
import { describeTail, summarizeRecoveryTime } from "#checker/cli/output/recovery-time.ts";
import { buildCheckReport, buildCheckResult } from "#checker/plan/results.ts";
import { summarizeCheck } from "#checker/plan/summary.ts";
import type { Estimate, RecoveryTimeEstimate } from "#checker/core/findings/recovery-estimate.ts";
import { formatEstimatedTime, formatPercentile } from "#checker/check/report/estimate.ts";
import { buildRun, buildTask, holds } from "#test/support/findings.ts";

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

const buildRecovery = (meanMs: Estimate, p99Ms: Estimate) =>
  ({ meanMs, p99Ms, atLeast: [] }) as unknown as RecoveryTimeEstimate;

test("a comparison shows the times of a single check, whatever its other rows are", () => {
  const fast = buildRecovery(estimate(1800, 10), estimate(2600, 20));
  const slow = buildRecovery(estimate(12_000, 900), estimate(40_000, 39_000));
  const report = buildCheckReport([
    buildCheckResult(new Map([[buildTask(), [buildRun([holds()])]]])),
  ]);
  const estimated = {
    property: "RecoveryTime",
    verdict: "estimated",
    status: { kind: "estimated" },
  } as const;
  const variants = Object.entries({ fast, slow }).map(([name, recovery]) => {
    const results = [{ ...report.results[0]!, ...estimated, recovery }];
    return { ...summarizeCheck({ ...report, results }).variants[0]!, name };
  });

  expect([fast, slow].map(summarizeRecoveryTime)).toEqual(["mean 1.8 s", "mean 12 s"]);
  expect([fast, slow].map(describeTail)).toEqual(["99% within 2.6 s", "99% in < 80 s"]);
  expect(tabulateComparison(variants).rows.map(({ cells }) => cells[0]!.text)).toEqual([
    "1.8 s /  2.6 s",
    " 12 s / < 80 s",
  ]);
});
