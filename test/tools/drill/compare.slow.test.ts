/** The slow cases of compare.test.ts. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

import { mean } from "es-toolkit";
import { test } from "vitest";

import { expandHistogram } from "./compare.support.ts";
import { predictRecoveryTicks } from "./compare.ts";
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
