/** Tests a recovery time in a cluster whose stable leader ignores a member. */

import { expect, test } from "vitest";

import { listNotes } from "#checker/model-check/check/report/remarks.ts";
import { buildRow } from "#test/checker/model-check/check/support.ts";
import { findCase } from "#test/support/corpus.ts";
import { buildTrace } from "#test/support/findings.ts";
import { planFor, runPlan, scaleSamples, selectTasks } from "#test/support/plan.ts";
import { buildResult, nameSearch } from "#test/support/results.ts";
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
  expect(row.results).toMatchObject([{ verdict: "estimated" }]);
  expect(listNotes(row).join()).toContain("mn-1 was left without a leader");
});

test("beside a livelock, no note says that a leader became stable in other runs", () => {
  const reason = "a leader became stable";
  const estimate = buildResult("RecoveryTime", "not checked", {
    search: nameSearch("simulation"),
    recovery: { unrecovered: { value: 0 } } as never,
    reason,
  });
  const trace = buildTrace("EventuallyStableLeader");
  const livelock = buildResult("EventuallyStableLeader", "violated", { trace });
  expect(listNotes(buildRow([estimate])).join()).toContain(reason);
  expect(listNotes(buildRow([livelock, estimate])).join()).not.toContain(reason);
});
