/** Tests whole checks of scenarios with a delay, in which safety may be proved within a bound on logs. */

import { expect } from "vitest";

import { check, ignore, isMessage } from "#checker/api.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { loadVariantModuleObject } from "#checker/model-check/modules/loading/load.ts";
import { planFor, runPlan } from "#test/support/plan.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";

async function findScope(variant: string, options: Parameters<typeof check>[1]) {
  const { summary } = await check(variant, { ...options, property: ["ElectionSafety"] });
  return summary.properties["ElectionSafety"]!.scopes[0]!;
}

slowTest("a proof reports its bound as data and in words", async () => {
  const scope = await findScope("etcd-3.6", { delay: "async", maxEntries: 1 });
  expect(scope).toMatchObject({ verdict: "holds", basis: "proof", bounds: { maxNewEntries: 1 } });
  expect(scope.text).toContain("logs that grow at most 1 entry");
  expect(scope.notes).toBeUndefined();
});

slowTest("a small scenario gets the exact answer, without such a bound", async () => {
  const scope = await findScope("etcd-3.6", { delay: 0, scenario: "partition" });
  expect(scope).toMatchObject({ verdict: "holds", basis: "exhaustive" });
  expect(scope.bounds).not.toHaveProperty("maxNewEntries");
});

extendedTest("so does a large one whose search is narrow", async () => {
  const scope = await findScope("etcd-3.1.4", { delay: 0 });
  expect(scope).toMatchObject({ verdict: "holds", basis: "exhaustive" });
});

extendedTest("a proof that is too large gives up, and the exact search goes on", async () => {
  const scope = await findScope("etcd-3.6", { delay: 1, proposals: 2, maxStates: 100_000 });
  expect(scope).toMatchObject({ verdict: "unknown", basis: "exhaustive" });
});

slowTest("a lost write that instant messages show is found with a delay too", async () => {
  const losesWrites = loadVariantModuleObject(
    {
      extends: "etcd-3.6",
      step: (node, input, rules, base) =>
        isMessage(input, "MsgProp") ? ignore(node) : base(node, input, rules),
    },
    resolveVariant,
  );
  const plan = planFor(losesWrites, { scenario: "leader-down", delay: 1 });
  const tasks = plan.tasks.filter(({ role }) => role === "refuter");
  const { verdict, culprit } = await runPlan({ ...plan, tasks });
  expect([verdict, culprit!.property]).toEqual(["fail", "EventuallyCommitted"]);
});
