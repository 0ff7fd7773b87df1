/** Specifies when a row of a suite becomes a task, and why that is skipped. Nothing is searched. */

import { expect, test } from "vitest";

import type { ModelOptions, VariantModule } from "#checker/api.ts";
import { CheckState } from "#checker/plan/check-state.ts";
import { resolveVariant } from "#checker/check/options/setup.ts";
import { resolveProperties } from "#checker/check/options/property-files.ts";
import { resolvePlan } from "#checker/plan/plan.ts";
import { loadVariantModuleObject } from "#checker/variants/load.ts";
import { unchanged } from "#test/checker/variants/modules.support.ts";
import { specify } from "#test/support/specify.ts";

type Case = [id: string, variant: string | Partial<VariantModule>, options?: ModelOptions];

function findTask([id, given, options = {}]: Case) {
  const variant =
    typeof given === "string"
      ? given
      : loadVariantModuleObject({ ...unchanged, ...given }, resolveVariant);
  return resolvePlan(variant, options).find((task) => task.id === id);
}

function describeRow(row: Case): string {
  const task = findTask(row);
  return task === undefined ? "absent" : (task.skipped ?? "planned");
}

specify("a row is", describeRow, {
  planned: {
    "a module has joint changes": ["joint-removal", { extends: "etcd-3.6+joint" }],
    "a release lacks PreVote": ["mn-0-down", "etcd-3.4"],
  },
  absent: { "a release has no joint changes": ["joint-removal", "etcd-3.4"] },
  quick: { "it is slow": ["scenario", "mutant:commits-older-term-by-counting", { quick: true }] },
  untimed: {
    "clocks may drift without bound": ["scenario-untimed", "etcd-3.4", { skew: "async" }],
  },
  excluded: {
    "the module rules out its start": [
      "scenario",
      { allowsStart: () => false },
      { scenario: "rejoin" },
    ],
  },
  noQuorum: {
    "the module needs every member": [
      "mn-0-down",
      { quorum: ({ ids, voters }) => ids.length === voters.length },
    ],
  },
});

test("a timed sample has timeouts that outlast the skew and the delay", () => {
  const { scope } = findTask(["timed-search", { timing: { skew: 2, delay: 1 } }])!;
  expect(scope).toMatchObject({ isTimed: true, electionTicks: [7, 8, 9, 13, 10] });
});

test("only PreVote and a lease together promise that no leader is deposed", () => {
  const { properties } = findTask(["follower-returns", "etcd-3.6+no-check-quorum"])!;
  expect(properties).toMatchObject([{ name: "EventuallyStableLeader" }]);
});

test("one violation answers for the group safety, but not for invariants that are named", () => {
  const findStop = (...names: string[]) =>
    resolvePlan("etcd-3.6", {}, resolveProperties(names))[0]!.stoppedBy;
  expect([findStop("safety"), findStop("NoPanic", "LogMatching")]).toEqual([
    "safetyViolation",
    "nothing",
  ]);
});

test("a search that stands in for a proof waits for it", () => {
  const plan = resolvePlan("etcd-3.6", {});
  expect(new CheckState(plan).shouldWait(plan.find(({ isFallback }) => isFallback)!)).toBe(true);
});

test("a search that stands in for an undecided proof is reported even if it cannot run", () => {
  const { results } = new CheckState(resolvePlan("etcd-3.6", { crashes: 0 })).buildResult();
  expect(results.find(({ taskId }) => taskId === "mn-0-down")!.notChecked).toBe("zeroBudget");
});
