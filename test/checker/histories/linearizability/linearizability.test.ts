/** Compares the linearizability checker with a brute-force search over all orders. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { Budget } from "../../../../checker/explore/budget.ts";
import { checkLinearizability } from "../../../../checker/histories/linearizability/linearizability.ts";
import { generateLinearizableHistory } from "./client-histories.ts";
import { createRandom, testGeneratedHistories, toHistory } from "./linearizability.support.ts";

testGeneratedHistories({ runs: 150, long: 500 });

test("saves scarce indeterminate operations for the reads that need them", () => {
  const shape = { operations: 2000, clients: 10, values: 10, timeoutRatio: 10 };
  const events = generateLinearizableHistory({ ...shape, dataType: "register" }, createRandom(7));
  const limits = new Budget({ maxStates: 10_000 });
  assert.equal(checkLinearizability(toHistory(events, "register"), limits).verdict, "linearizable");
});
