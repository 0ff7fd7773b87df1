/** The slow cases of odds.test.ts. */

import assert from "node:assert/strict";
import test from "node:test";

import { etcdVariants } from "../../../../model/cluster/variants.ts";
import { assertNear, computeOddsFor, sumProbabilities } from "./odds.support.ts";

test("for every variant, the probabilities add up to 1 and the cluster reaches a stable leader", () => {
  for (const { name } of etcdVariants) {
    const odds = computeOddsFor(name, "rejoin", 2);
    assertNear(sumProbabilities(odds), 1, name);
    assert.ok(odds.truncatedProbability < 1e-9, name);
    assert.equal(odds.neverStableProbability, 0, name);
    assert.ok(odds.meanTicks !== null && odds.meanTicks > 0, name);
  }
});
