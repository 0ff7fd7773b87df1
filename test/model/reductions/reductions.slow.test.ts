/** The slow cases of reductions.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import { assertMatchesGolden } from "#test/traces/golden.ts";
import { measureReductionSavings, reductionBenchmarks } from "./reduction-savings.ts";
import { analyze, buildOptions } from "./reductions.support.ts";

test("the reductions preserve verdicts when deliveries interleave with ticks", async () => {
  const searchConfig = { maxCampaigns: 1, delay: 0 } as const;
  const reduced = await analyze("etcd-3.4", buildOptions(2, searchConfig));
  for (const unreduced of [{ termNormalization: false }, { por: false }] as const) {
    const full = await analyze("etcd-3.4", buildOptions(2, { ...searchConfig, ...unreduced }));
    assert.deepEqual(full.progress, reduced.progress, JSON.stringify(unreduced));
  }
});

test("a tighter bound never turns a violated or unbounded result into one that holds", async () => {
  const complete = await analyze("etcd-3.1.4", buildOptions(3, { delay: "sync" }));
  const refuted = complete.progress
    .filter(({ verdict }) => verdict === "violated")
    .map(({ name }) => name);
  assert.deepEqual(refuted.toSorted(), [
    "ElectionRounds",
    "EventuallyStableLeader",
    "StepDowns",
    "TimeToStableLeader",
  ]);
  const campaigns = [1, 2, 4];
  const limits = [500, 5000, 30_000];
  const tighterBounds: readonly [SearchConfigOverrides, number][] = [
    ...campaigns.map(
      (maxCampaigns) => [{ maxCampaigns }, Infinity] as [SearchConfigOverrides, number],
    ),
    ...[1, 2].map((capacity) => [{ capacity }, Infinity] as [SearchConfigOverrides, number]),
    ...limits.map((maxStates) => [{}, maxStates] as [SearchConfigOverrides, number]),
  ];
  for (const [searchConfig, maxStates] of tighterBounds) {
    const limited = await analyze(
      "etcd-3.1.4",
      buildOptions(3, { delay: "sync", ...searchConfig }),
      maxStates,
    );
    for (const { name, verdict } of limited.progress) {
      if (refuted.includes(name)) assert.notEqual(verdict, "holds", JSON.stringify(searchConfig));
    }
  }
});

test("no reduction changes a verdict or adds states, and the savings are as reviewed", async () => {
  const rows = [];
  for (const benchmark of reductionBenchmarks) rows.push(await measureReductionSavings(benchmark));
  for (const { columns } of rows) {
    const measurements = Object.values(columns);
    assert.equal(new Set(measurements.map(({ verdict }) => verdict)).size, 1);
    for (const { states } of measurements) assert.ok(states >= columns["all"]!.states, `${states}`);
  }
  assertMatchesGolden("reductions.json", `${JSON.stringify(rows, null, 1)}\n`);
});
