/** Tests a recovery time in a cluster whose stable leader ignores a member. */

import { expect } from "vitest";

import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, scaleSamples } from "#test/support/plan.ts";
import { slowTest } from "#test/support/suite.ts";

slowTest("a recovery time is unknown if the stable leader leaves a member out", async () => {
  const plan = planFor(findCase("drop-reply"), {
    scenario: "rejoin",
    properties: ["RecoveryTime"],
  });
  const { results } = await runPlan(scaleSamples(plan, 0.01));
  expect(results).toMatchObject([{ verdict: "unknown" }]);
  expect(results[0]!.reason).toContain("mn-1 was left without a leader");
});
