/** Tests that a proof or a reduction covers only the features that it lists. */

import { expect, test } from "vitest";

import { listMethods, methods } from "#test/support/plan.ts";
import { resolveProperties } from "#checker/model-check/options/property-files.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { Limits, LimitReachedError } from "#checker/core/explore/limits.ts";
import { ProofFailure, type Problem } from "#checker/core/findings/method.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { isReductionApplicable } from "#model/reductions/applicability.ts";
import { reductionRegistry } from "#model/reductions/registry.ts";
import { buildFixtureSetup } from "#test/support/builders.ts";
import { askAnyNetwork } from "#test/support/samples.ts";

const addFault: Readonly<Record<string, (setup: ModelSetup) => ModelSetup>> = {
  budget: ({ scenario, ...setup }) => {
    const budgets = { ...scenario.budgets, diskLosses: 1 };
    return { ...setup, scenario: { ...scenario, budgets } };
  },
  "scenario field": (setup) => {
    const scenario = { ...setup.scenario, diskLosses: false };
    return { ...setup, scenario };
  },
  "network field": ({ searchConfig, ...setup }) => {
    const network = { ...searchConfig.network, diskLosses: 1 };
    return { ...setup, searchConfig: { ...searchConfig, network } };
  },
};

const questions = [
  {
    scope: { kind: "scenario" } as const,
    setup: buildModel("etcd-3.6", { scenario: "partition" }),
    properties: resolveProperties(["safety", "EventuallyStableLeader", "ElectionRounds"]),
  },
  askAnyNetwork("etcd-3.6", ["safety"]),
];

for (const [where, add] of Object.entries(addFault)) {
  test(`every proof declines a fault that is an invented ${where}`, async () => {
    const proofs = methods.filter(({ kind }) => kind === "proof");
    expect(proofs.length).toBeGreaterThanOrEqual(4);
    for (const proof of proofs) {
      const usual = questions.find(({ scope }) => listMethods(scope.kind).includes(proof))!;
      const task =
        proof.name === "round-bound"
          ? { ...usual, setup: buildModel("etcd-3.6", { delay: 0 }) }
          : usual;
      const run = (setup: ModelSetup) => {
        const asked: Problem = {
          ...task,
          setup,
          properties: task.properties.filter(proof.accepts),
        };
        return proof.run(asked, new Limits({ maxStates: 0 }));
      };
      // Without the fault, the proof starts, and only the limit stops it.
      await run(task.setup).catch((error) => expect(error).toBeInstanceOf(LimitReachedError));
      await expect(run(add(task.setup))).rejects.toThrow(
        new ProofFailure("it does not cover diskLosses", "inapplicable"),
      );
    }
  });

  test(`every reduction declines a fault that is an invented ${where}`, () => {
    const setup = buildFixtureSetup();
    for (const [name, { argument }] of Object.entries(reductionRegistry)) {
      // These two only delay a random choice, and stop a search that no read can follow.
      if (["lazy timeouts", "finished reads"].includes(name)) continue;
      expect(isReductionApplicable(argument!, setup), name).toBe(true);
      expect(isReductionApplicable(argument!, add(setup)), name).toBe(false);
    }
  });
}
