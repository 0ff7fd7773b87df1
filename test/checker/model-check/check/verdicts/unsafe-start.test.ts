/** A scenario that is unsafe before any step gets the same answer, whatever the variant and the question. */

import { expect, test } from "vitest";

import { planForVariant } from "#checker/library/replay/other-variant.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import { planFor, runPlan } from "#test/support/plan.ts";

/** Members a and c have committed different entries. Only etcd-3.1.4+prevote can never elect a leader. */
const scenario: ScenarioFile = {
  format: "quorate-scenario",
  version: 2,
  electionTick: 3,
  cluster: [
    {
      name: "a",
      term: 5,
      commit: 2,
      log: [
        { term: 3, last: 1 },
        { term: 5, last: 2 },
      ],
    },
    { name: "b", term: 3, log: [{ term: 3, last: 1 }] },
    { name: "c", term: 5, commit: 2, log: [{ term: 5, last: 2 }], condition: "down" },
  ],
};

test.for(["StableLeaderReachable", "ElectionRounds:3", "NoPanic", "RecoveryTime", "safety"])(
  "a check of %s reports the unsafe start for every variant",
  async (property) => {
    for (const variant of ["etcd-3.1.4+prevote", "etcd-3.6", "mutant:minority-quorum"]) {
      const { verdict, culprit } = await runPlan(
        planFor(variant, { scenario, properties: [property] }),
      );
      expect([verdict, culprit?.property, culprit?.trace?.steps], variant).toStrictEqual([
        "fail",
        "StateMachineSafety",
        [],
      ]);
    }
  },
);

test("--skip lets a check go on from an unsafe start", async () => {
  const options = { scenario, properties: ["StableLeaderReachable"], skip: ["safety"] };
  expect((await runPlan(planFor("etcd-3.6", options))).verdict).toBe("pass");
});

test("replay --on leaves out what the start violates, unless the trace claims it", async () => {
  const old = "etcd-3.1.4+prevote";
  async function listSkipped(skip: string[]) {
    const options = { scenario, properties: ["StableLeaderReachable"], skip };
    const { culprit } = await runPlan(planFor(old, options));
    return planForVariant(culprit!.trace!, resolveVariant("etcd-3.6"))!.skipped;
  }
  expect(await listSkipped(["safety"])).toContain("StateMachineSafety");
  expect(await listSkipped([])).not.toContain("StateMachineSafety");
});
