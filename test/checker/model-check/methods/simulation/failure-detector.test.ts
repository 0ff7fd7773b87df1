/** Tests the recovery time of a module whose members have no election timeout, but a failure detector. */

import { expect, test } from "vitest";

import { campaign, ignore, isMessage } from "#checker/api.ts";
import { buildModel, resolveVariant } from "#checker/model-check/options/setup.ts";
import { loadVariantModuleObject } from "#checker/model-check/modules/loading/load.ts";
import type { VariantModule } from "#checker/model-check/modules/types.ts";
import { planFor, runPlan, scaleSamples } from "#test/support/plan.ts";
import { slowTest } from "#test/support/suite.ts";
import { simulateRecovery } from "./simulate.support.ts";

/** Member 1 campaigns as soon as its leader is reported, and no lease keeps the others from voting. */
const module: VariantModule<unknown, "peerDown"> = {
  extends: "etcd-3.6",
  inputs: { peerDown: { peer: "down" } },
  step(node, input, rules, base) {
    if (input.kind === "peerDown" && node.id === 1 && input.peer === node.lead)
      return campaign(ignore(node), input, rules);
    if (input.kind === "tick" && node.role !== "leader") return ignore(node);
    const isAsked = isMessage(input, "MsgPreVote", "MsgVote") && node.role === "follower";
    return base(isAsked ? { ...node, lead: 0 } : node, input, rules);
  },
};
const variant = loadVariantModuleObject(module as VariantModule<unknown>, resolveVariant);

test("a leader that is down is reported before the first tick", async () => {
  const setup = buildModel(variant, { scenario: "leader-down" });
  const { meanMs, distribution } = await simulateRecovery(setup, { runs: 1000 });

  // That tick comes at a uniformly random time within 100 ms, so the mean of 1,000 runs has an error of 0.9 ms.
  expect(distribution).toEqual([[1, expect.closeTo(1)]]);
  expect(meanMs!.value).toBeCloseTo(50, -1);
});

test("a leader that runs is not reported", async () => {
  const setup = buildModel(variant, { scenario: "leader-stalls" });
  const { meanMs, campaigns } = await simulateRecovery(setup, { runs: 20 });
  expect([meanMs!.value, campaigns!.value]).toEqual([0, 0]);
});

slowTest(
  "a check estimates that time, and states how soon it takes the reports to come",
  async () => {
    const plan = planFor(variant, { scenario: "leader-down", properties: ["RecoveryTime"] });
    const { results } = await runPlan(scaleSamples(plan, 0.02));
    expect(results[0]!.verdict).toBe("estimated");
    expect(results[0]!.bounds!.conditions).toContain(
      "a member learns within a tick that a peer is down",
    );
  },
);
