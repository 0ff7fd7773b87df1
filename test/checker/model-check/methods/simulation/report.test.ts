/** Tests the options of `RecoveryTime`, and how its estimates are reported. */

import { expect, test } from "vitest";

import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import {
  formatChance,
  formatEstimate,
  formatPercentage,
} from "#checker/model-check/check/report/estimate.ts";
import { describeCell, tabulate } from "#checker/model-check/check/report/table.ts";
import { planFor, runPlan } from "#test/support/plan.ts";
import { slowTest } from "#test/support/suite.ts";

const planEstimate = (options: CheckRequestOptions) =>
  planFor("etcd-3.5", { properties: ["RecoveryTime"], ...options });

test.for<CheckRequestOptions>([
  { scenario: "leader-crash" },
  { scenario: "partition" },
  { scenario: "replace-dead-member" },
  { proposals: 1 },
  { loss: 1 },
  { delay: 0 },
  { maxCampaigns: 2 },
])("rejects %o, which has no probabilities", (options) => {
  expect(() => planEstimate(options)).toThrow(/no probabilities/);
});

test("rejects a latency without effect", () => {
  expect(() => planEstimate({ properties: ["ElectionRounds"], latency: 0 })).toThrow(
    /--latency has no effect/,
  );
});

slowTest(
  "an estimate bounds what it did not see, and never says that something holds",
  async () => {
    const properties = ["RecoveryTime", "RecoveryTime:0.8s", "RecoveryTime:1h"];
    const cluster = { scenario: "bootstrap", crashes: 0, restarts: 0, members: 2 };
    const timing = { electionTick: 3, heartbeatInterval: 300, latency: 0.5 };
    const { verdict, results } = await runPlan(planEstimate({ properties, ...cluster, ...timing }));
    expect(verdict).toBe("pass");
    expect(results.map((each) => each.verdict)).toEqual(properties.map(() => "estimated"));

    const [plain, common, unseen] = results.map(({ recovery }) => recovery!);
    expect(plain!.latencyMs).toBe(0.5);
    expect(formatEstimate(plain!.meanMs!, 1000)).toMatch(/^0\.90\d?$/);
    expect(formatChance(common!.atLeast[0]!.chance)).toMatch(/^6[01] %$/);
    const { value, high } = unseen!.atLeast[0]!.chance;
    expect(value === 0 && high > 0 && high < 0.001).toBe(true);
  },
);

test("reports no estimate if a limit stops the first batches", async () => {
  const { verdict, culprit } = await runPlan(planEstimate({ maxStates: 5 }));
  expect([verdict, culprit!.recovery]).toEqual(["unknown", undefined]);
  expect(culprit!.reason).toMatch(/the simulation .* states/);
});

test("shows only significant digits", () => {
  const around = (value: number, margin: number) => ({
    value,
    low: Math.max(0, value - margin),
    high: value + margin,
  });
  expect(
    [0, 0.015, 0.15, 1.5, 3].map((margin) => formatEstimate(around(3.5849, margin))),
  ).toStrictEqual(["3.58", "3.58", "3.6", "4", "0 to 7"]);
  expect(formatEstimate(around(12_345, 1500), 1000)).toBe("12");
  const chances = [
    [around(0.0142, 0.001), "1.4 %"],
    [around(1.72e-4, 3e-5), "1 in 6,000"],
    [around(1e-4, 9e-5), "< 1 in 5,000"],
    [around(0, 2.1e-5), "< 1 in 40,000"],
    [around(0, 0.031), "< 4 %"],
    [{ value: 1, low: 0.9998, high: 1 }, "> 99 %"],
  ] as const;
  for (const [chance, text] of chances) expect(formatChance(chance)).toBe(text);
  expect(
    [around(0.005, 0.001), around(0.024, 0.012), around(0, 2.1e-4)].map(formatPercentage),
  ).toStrictEqual(["0.5 %", "1 to 4 %", "< 0.03 %"]);
});

slowTest("counts the runs that do not recover, and does not pass", async () => {
  const plan = planEstimate({ electionTick: 2, broken: ["1--2", "1--3", "2--3"] });
  const { verdict, culprit } = await runPlan(plan);
  expect(verdict).toBe("unknown");
  expect(culprit!.reason).toMatch(/^([\d,]+) of \1 runs had no stable leader after 2 min/);
});

slowTest("the table shows that no run recovered, even if nobody asked for the time", async () => {
  const plan = planFor("etcd-3.5", { electionTick: 2, broken: ["1--2", "1--3", "2--3"] });
  const { titles, rows } = tabulate([await runPlan(plan)]);
  expect(describeCell(rows[0]!.cells[titles.indexOf("RecoveryTime")]!)).toBe("no run recovered");
});
