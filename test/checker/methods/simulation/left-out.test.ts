/** Tests a recovery time in a cluster whose stable leader ignores a member. */

import { expect } from "vitest";

import { listNotes } from "#checker/check/report/remarks.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, scaleSamples, selectTasks } from "#test/support/plan.ts";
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

slowTest("a check names a member that has no leader because of one broken link", async () => {
  const plan = planFor("etcd-3.4+prevote", { broken: ["mn-1--sn-2"] });
  const row = await runPlan(scaleSamples(selectTasks(plan, "simulation"), 0.05));
  expect(row.results).toMatchObject([{ verdict: "not checked" }]);
  expect(listNotes(row).join()).toContain("mn-1 was left without a leader");
});
