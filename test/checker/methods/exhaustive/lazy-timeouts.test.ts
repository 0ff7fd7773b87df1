/**
 * Tests that deferring the draw of a timeout (lazy) gives the same probabilities as drawing it at
 * every reset (eager). Time is measured in tick rounds, in which every member ticks once.
 */

import assert from "node:assert/strict";
import test from "node:test";

import { computeTimeoutExpiryProbability } from "../../../../checker/methods/probability/schedule.ts";
import { testLazyAgainstEager } from "./lazy-timeouts.support.ts";

testLazyAgainstEager([
  ["etcd-3.1.4", 2, 6, [1]],
  ["etcd-3.1.4+prevote", 2, 9, [0]],
]);

test("computeTimeoutExpiryProbability yields a uniform distribution of timeouts", () => {
  const electionTick = 7;
  let survivalProbability = 1;
  for (let timeout = electionTick; timeout < 2 * electionTick; timeout += 1) {
    const expiryProbability =
      survivalProbability * computeTimeoutExpiryProbability(timeout, electionTick);
    assert.ok(Math.abs(expiryProbability - 1 / electionTick) < 1e-12);
    survivalProbability -= expiryProbability;
  }
  assert.ok(Math.abs(survivalProbability) < 1e-12);
});
