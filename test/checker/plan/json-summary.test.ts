/** Specifies that the summary of a JSON report has every condition that the screen puts beside a verdict. */

import { expect, test } from "vitest";

import type { MethodRun } from "#checker/core/findings/method.ts";
import { findProperty } from "#checker/core/properties/properties.ts";
import { summarizeRow } from "#checker/plan/json-summary.ts";
import { resolveModelOptions } from "#checker/check/options/setup.ts";
import type { PlannedTask } from "#checker/plan/planned-task.ts";
import { buildCheckResult } from "#checker/plan/results.ts";
import { buildRun, buildTask, holds } from "#test/support/findings.ts";

function summarize(task: Partial<PlannedTask>, run: MethodRun = buildRun([holds()])) {
  const { properties } = summarizeRow(buildCheckResult(new Map([[buildTask(task), [run]]])));
  return Object.values(properties)[0]!;
}

function summarizeRounds(condition: { withoutCollisions?: true }) {
  const worstCase = { bound: "exact", value: 1, ...condition } as const;
  const finding = holds("ElectionRounds", { worstCase, includesPremise: true });
  return summarize({ properties: [findProperty("ElectionRounds")!] }, buildRun([finding]));
}

test("a worst case that allows no collision says so", () => {
  const summary = summarizeRounds({ withoutCollisions: true });
  expect(summary).toMatchObject({ worst: 1, withoutCollisions: true });
  expect(summary.bounds).toContain("only if no timeouts collide");
  expect(summarizeRounds({}).bounds).not.toContain("only if");
});

test("a proof names the limits of its scope", () => {
  const sampling = { seed: 1, electionTicks: [5], effort: 1 };
  const onAnyNetwork = summarize({ scope: { kind: "anyNetwork", maxEntries: 2, ...sampling } });
  expect(onAnyNetwork.bounds).toContain("2-entry logs");
  expect(summarize({ scope: { kind: "anyState" } }).bounds).toContain("once faults stop");
});

test("a variant that can lose writes is told if it lost none", () => {
  const setup = resolveModelOptions("etcd-3.6+no-fsync", {});
  expect(summarize({ setup }).bounds).toContain("no power losses");
  expect(summarize({}).bounds).not.toContain("power losses");
});

test("an assumption that was only tested is one of the bounds", () => {
  const run = buildRun([holds()], { auditedSteps: 7, moduleAssumptions: "it is pure" });
  expect(summarize({}, run).bounds).toContain("if it is pure, which was only tested");
});
