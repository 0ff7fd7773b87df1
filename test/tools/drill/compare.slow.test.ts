/** The slow cases of compare.test.ts. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

import { mean } from "es-toolkit";
import { test } from "vitest";

import { simulateRecovery } from "#test/checker/methods/simulation/simulate.support.ts";
import { buildModelSetup } from "#test/support/model.ts";
import { expandHistogram } from "./compare.support.ts";
import { localLatency, predictRecoveryTicks, type RecordedTimes } from "./compare.ts";
import { runKsTest } from "./ks-test.ts";

test("the recovery times recorded on real servers follow the model's distribution", async () => {
  const text = readFileSync(new URL("../../golden/rejoins.json", import.meta.url), "utf8");
  const { rejoins, ticks } = JSON.parse(text) as { rejoins: number; ticks: Record<number, number> };
  const sample = expandHistogram(ticks);
  assert.equal(sample.length, rejoins);
  // The README quotes this mean, in seconds.
  assert.equal((mean(sample) * 0.3).toFixed(1), "3.7");
  const predicted = await predictRecoveryTicks("etcd-3.1.4", 5, 6000);
  assert.ok(runKsTest(sample, predicted).passes);
  const slower = sample.map((count) => count + 1);
  assert.ok(!runKsTest(slower, predicted).passes, "a shift of one tick should be detected");
});

// The guide quotes these means, in seconds.
test.for([
  ["prevote", "2.05"],
  ["no-tick-advance", "2.73"],
])("the model predicts the rejoins of real servers with +%s", async ([name, quoted]) => {
  const text = readFileSync(new URL(`../../golden/rejoins-${name}.json`, import.meta.url), "utf8");
  const { variant, heartbeatMs, electionMs, ...recorded } = JSON.parse(text) as RecordedTimes;
  const sample = expandHistogram(recorded.ticks);
  assert.deepEqual([variant, recorded.rejoins], [`etcd-3.4+${name}`, sample.length]);
  assert.ok(sample.length >= 200);
  assert.equal((recorded.meanMs / 1000).toFixed(2), quoted);
  const timers = { heartbeatInterval: heartbeatMs, electionTimeout: electionMs };
  const { meanMs, distribution } = await simulateRecovery(buildModelSetup(variant, timers), {
    runs: 20_000,
    latency: localLatency,
  });
  const ratio = recorded.meanMs / meanMs!.value;
  assert.ok(Math.abs(ratio - 1) < 0.05, `measured / predicted = ${ratio}`);
  assert.ok(runKsTest(sample, distribution).passes);
  const slower = sample.map((count) => count + 1);
  assert.ok(!runKsTest(slower, distribution).passes, "a shift of one tick should be detected");
});
