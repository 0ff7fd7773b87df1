/** The slow cases of untimed.test.ts. */

import assert from "node:assert/strict";

import fc from "fast-check";
import { test } from "vitest";

import { resolveModelOptions } from "#checker/plan/options/setup.ts";
import { untimedFeatures } from "#checker/methods/proofs/untimed/model.ts";
import { listUncoveredFeatures } from "#model/cluster/features.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ModelOptions } from "#checker/plan/options/schema.ts";
import { checkSetup } from "#test/support/model.ts";
import {
  arbitraryModelConfig,
  runComparisonOnGeneratedInputs,
  tryResolveModel,
} from "#test/support/random-config.ts";
import {
  ask,
  compareWithExactSearch,
  exampleModule,
  limitStates,
  listFindings,
  provesNoPanic,
  listProved,
} from "./untimed.support.ts";

test("proves the safety of the module that hides no fault", async () => {
  assert.ok(await provesNoPanic(() => false, {}));
});

test("the exact search never contradicts the proof for two and four members", async () => {
  const models: ModelOptions[] = [
    { members: 2, loss: 1 },
    { members: 2, crashes: 1, restarts: 1 },
    { members: 2, partitions: 1, heals: 1 },
    { members: 4 },
  ];
  for (const options of models) {
    const setup = resolveModelOptions("etcd-3.5", { electionTick: 3, ...options });
    assert.ok((await compareWithExactSearch(setup, 150_000)) > 0, JSON.stringify(options));
  }
});

test("the exact search never contradicts the proof for modules, or without PreVote", async () => {
  const modules = ["keep-timer", "tie-break", "priority", "eager-commit"].map(exampleModule);
  for (const variant of ["etcd-3.1.4", "etcd-3.4", ...modules]) {
    const setup = resolveModelOptions(variant, { electionTick: 3 });
    assert.ok((await compareWithExactSearch(setup)) > 0, variant);
  }
});

test("proves the safety of a new cluster whose timeout is too short for a lease to be certain", async () => {
  for (const variant of ["etcd-3.4", "etcd-3.6"]) {
    const setup = resolveModelOptions(variant, { scenario: "bootstrap" });
    assert.equal((await listFindings(ask(setup, ["safety"]), limitStates(30_000))).length, 10);
    await compareWithExactSearch(setup);
  }
});

/** Generates setups within the proof's reach. Most have PreVote, with which it proves more. */
const arbitrarySetup = fc
  .tuple(arbitraryModelConfig, fc.integer({ min: 2, max: 5 }), fc.nat(3))
  .map(([{ variant, scenario, loss, skew }, electionTick, choice]) => {
    const { broken, flappingLinks, pauseTicks, unlimitedFaults, ...covered } = scenario;
    const setup = tryResolveModel({
      variant,
      scenario: { ...covered, electionTick },
      ...(loss !== undefined && { loss }),
      ...(skew !== undefined && { skew }),
    });
    if (setup === null || choice === 0) return setup;
    const rules = { ...setup.variant.rules, preVote: true };
    return { ...setup, variant: { ...setup.variant, rules } };
  })
  .filter(
    (setup): setup is ModelSetup =>
      setup !== null && listUncoveredFeatures(setup, untimedFeatures).length === 0,
  );

test("proves that PreVote fixes five members, and labels the upper bound", async () => {
  const setup = resolveModelOptions("etcd-3.4+prevote", { members: 5, electionTick: 10 });
  const { results, checks } = await checkSetup(setup, ["LogMatching", "ElectionRounds"]);
  assert.deepEqual(
    results.map(({ verdict, method, worst, upperBound }) => [verdict, method, worst, upperBound]),
    [
      ["holds", "untimed", undefined, undefined],
      ["holds", "untimed", undefined, 1],
    ],
  );
  assert.equal(checks[0]!.complete, true);
});

test("proves nothing about a module with its own timeouts", async () => {
  for (const name of ["backoff", "loser-waits", "witness"])
    assert.deepEqual(await listProved(exampleModule(name), { electionTick: 3 }), [], name);
});

test("the exact search never contradicts the proof on generated variants and scenarios", (context) =>
  runComparisonOnGeneratedInputs(context, arbitrarySetup, 8, (setup) =>
    compareWithExactSearch(setup, 30_000),
  ));
