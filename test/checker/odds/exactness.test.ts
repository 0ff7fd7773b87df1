/** Tests that recovery time distributions are either exact or marked as approximate. */

import assert from "node:assert/strict";
import test from "node:test";
import { fileURLToPath } from "node:url";

import { computeFreeRunningExpiryProbability } from "../../../checker/analysis/markov/schedule.ts";
import { areOddsExact, computeRecoveryTimeOdds } from "../../../checker/check/odds.ts";
import { buildModelSetup } from "../../../checker/check/setup.ts";
import type { ModelSetup } from "../../../checker/check/setup.ts";
import { createHigherTermRejoinScenario } from "../../integration/hashicorp-raft/scenario.ts";
import { runQuorate } from "../commands/in-process.ts";
import {
  computeMaxSamplingError,
  computeKsDistance,
  sampleRecoveryTicks,
} from "../verdicts/sample-recovery.ts";

test("the odds command rejects a scenario that allows faults", async () => {
  for (const [scenario, fault] of [
    ["leader-crash", /crashes/],
    ["partition", /partitions/],
    ["replace-dead-member", /membership changes/],
  ] as const) {
    const { code, err } = await runQuorate("odds", "etcd-3.5", "--scenario", scenario);
    assert.equal(code, 2);
    assert.match(err, fault);
  }
  assert.equal(
    (
      await runQuorate(
        "odds",
        "etcd-3.5",
        "--scenario",
        "bootstrap",
        "--crashes",
        "0",
        "--restarts",
        "0",
      )
    ).code,
    0,
  );
});

test("after the leader's crash, the next election takes at least one timeout", () => {
  const scenario = fileURLToPath(
    new URL("../../../checker/examples/leader-down.json", import.meta.url),
  );
  const odds = computeRecoveryTimeOdds(buildModelSetup("etcd-3.5", { scenario, electionTick: 3 }));
  assert.ok(areOddsExact(odds));
  assert.equal(odds.distribution[0]?.[0], 3);
});

test("the odds command marks an inexact result as approximate and exits with code 3", async () => {
  const { code, out } = await runQuorate("odds", "etcd-3.5", "--scenario", "figure-8");
  assert.equal(code, 3);
  assert.match(out, /approximate probability that .* is ~0 %\.\n {2}The result is not exact\. /);
  assert.match(out, /^seconds +~0\.00/m);
});

test("the distribution is exact with oneEntryPerAppend and differs from the one with batched appends", () => {
  // The leader steps down while the first member is still catching up. That member then votes for
  // the rejoining member, unless one batched append has already brought it up to date.
  const setupWith = (oneEntryPerAppend: boolean): ModelSetup => {
    const base = createHigherTermRejoinScenario(1);
    const cluster = base.cluster!.map((member, i) => ({
      ...member,
      log: [{ term: 7, last: [15, 20, 18][i]! }],
      commit: 15,
    }));
    return buildModelSetup("etcd-3.5", {
      scenario: { ...base, cluster, oneEntryPerAppend },
      electionTick: 3,
    });
  };
  const [single, batched] = [
    computeRecoveryTimeOdds(setupWith(true)),
    computeRecoveryTimeOdds(setupWith(false)),
  ];
  assert.ok(areOddsExact(single));
  const runs = 300;
  const sample = sampleRecoveryTicks(setupWith(true), { runs, seed: 1, patience: 1 });
  assert.ok(computeKsDistance(sample, single.distribution) < computeMaxSamplingError(runs, 200));
  assert.ok(computeKsDistance(sample, batched.distribution) > computeMaxSamplingError(runs, 200));
});

test("computeFreeRunningExpiryProbability agrees with a brute-force enumeration", () => {
  for (const electionTick of [2, 3, 5]) {
    // Enumerate every possible timer period, and every tick within that period at which the last
    // heartbeat may arrive. If fewer than electionTick ticks remain in the period, the timer runs
    // for one more period.
    const periods = Array.from({ length: electionTick }, (_, i) => electionTick + i);
    const expiries: number[] = [];
    for (const period of periods) {
      for (let left = 1; left <= period; left += 1) {
        for (const next of periods) expiries.push(left >= electionTick ? left : left + next);
      }
    }
    for (const ticks of new Set(expiries)) {
      const remaining = expiries.filter((expiry) => expiry >= ticks);
      const expected = remaining.filter((expiry) => expiry === ticks).length / remaining.length;
      assert.ok(
        Math.abs(computeFreeRunningExpiryProbability(ticks, electionTick) - expected) < 1e-12,
        `${ticks} ticks`,
      );
    }
  }
});
