/** Tests the section "Omitted" of a check's screen. */

import { expect, test } from "vitest";

import { listOmissions } from "#checker/cli/output/omissions.ts";
import { resolvePlan } from "#checker/plan/plan.ts";
import { buildCheckReport, buildCheckResult } from "#checker/plan/results.ts";
import { summarizeCheck } from "#checker/plan/summary.ts";
import { buildRun, buildTask, holds } from "#test/support/findings.ts";

test("the screen says once that a timeout is too short, and the JSON names each search", () => {
  const skipped = resolvePlan("etcd-3.6", { electionTick: 3 }).filter(
    (task) => task.skipped === "unfair",
  );
  const runs = new Map([[buildTask({ setup: skipped[0]!.setup }), [buildRun([holds()])]]]);
  for (const task of skipped) runs.set(task, []);
  const report = buildCheckReport([buildCheckResult(runs)]);

  expect(listOmissions(summarizeCheck(report).variants[0]!).map(({ text }) => text)).toEqual([
    "Everyday faults: a timeout of 3 ticks is too short for etcd itself if messages are late",
  ]);
  expect(new Set(report.results.flatMap(({ reason }) => reason ?? [])).size).toBe(4);
});
