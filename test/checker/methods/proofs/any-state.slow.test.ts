/** The slow cases of any-state.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { progressSearch } from "../../../../checker/methods/exhaustive/progress-search.ts";
import { Budget } from "../../../../checker/explore/budget.ts";
import { buildModel } from "../../../../checker/check/options/setup.ts";
import { isAnyStateProofApplicable } from "../../../support/proofs.ts";
import { deriveVerdict } from "../../../../checker/properties/evidence.ts";
import { eventuallyStableLeader } from "../../../../checker/properties/progress-properties.ts";
import type { ModelOptions } from "../../../../traces/format/options.ts";
import { createSeededFastCheckOptions } from "../../../support/seeded.ts";
import { auditRandomExecutions } from "./any-state-audit.ts";

test("the exact search agrees on both sides of the timing inequality", async () => {
  for (const [electionTick, delay] of [
    [3, 0],
    [2, 0],
    [5, 1],
    [4, 1],
  ] as const) {
    const scenario = "checker/examples/leader-down.json";
    const setup = buildModel("etcd-3.6", { scenario, electionTick, delay });
    const question = {
      scope: { kind: "scenario" } as const,
      scopeName: "test",
      setup,
      properties: [eventuallyStableLeader],
    };
    const { findings } = await progressSearch.run(question, new Budget());
    const expected = isAnyStateProofApplicable(setup) ? "holds" : "violated";
    assert.equal(deriveVerdict(findings[0]!), expected, `${electionTick} ticks, delay ${delay}`);
  }
});

test("every election of a random execution has a counterpart in the proof", (context) => {
  const { seed, numRuns } = createSeededFastCheckOptions(context, 60);
  const cases: [string, ModelOptions, down: number][] = [
    ["etcd-3.6", { delay: 1 }, 0],
    ["etcd-3.4", { delay: 1 }, 0],
    ["etcd-3.4+prevote", { delay: 2, electionTick: 7, members: 5 }, 1],
  ];
  for (const [variant, options, down] of cases) {
    const counts = auditRandomExecutions(buildModel(variant, options), down, numRuns, seed);
    assert.ok(counts.elections > 10 && counts.stable > 10, JSON.stringify(counts));
  }
});
