/** Compares random branches with the checker's own model, and their runs with its simulator. */

import { compileFunction } from "node:vm";

import { mean, range } from "es-toolkit";
import { expect, type TestContext } from "vitest";

import { parseTrace } from "#checker/api.ts";
import { createUnreducedStateMachine } from "#checker/core/exhaustive/traces/concretize.ts";
import { findInvariant } from "#checker/core/properties/properties.ts";
import {
  registerVariantModuleTransitions,
  resolveModule,
} from "#checker/core/variant-steps/loaded-module.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import { Random } from "#checker/core/random.ts";
import { Simulator } from "#checker/model-check/methods/simulation/simulator.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { openBranch } from "#checker/model-check/playground/branch.ts";
import { loadPageModule, type EmbeddedModule } from "#checker/model-check/playground/modules.ts";
import {
  followLink,
  formatLink,
  listNextSteps,
  makeMove,
  type PlaygroundMove,
  type Position,
} from "#checker/model-check/playground/moves.ts";
import { presentBranch, saveBranch } from "#checker/model-check/playground/record.ts";
import { runUntilStable } from "#checker/model-check/playground/runs.ts";
import { listStarts } from "#checker/model-check/playground/starts.ts";
import { findModuleScript } from "#checker/model-check/modules/loading/registry.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { getVariantModuleTransitions } from "#model/cluster/variants/variant-modules.ts";
import { etcdVariants } from "#model/cluster/variants/variants.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { generalScenarioNames } from "#test/support/builders.ts";
import { findCase } from "#test/support/corpus.ts";
import { drawWalk } from "#test/support/random-walks.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import { recordTrace } from "#traces/format/record.ts";
import { UsageError } from "#traces/util/usage-error.ts";

const createRandom = (context: TestContext) =>
  new Random(createSeededFastCheckOptions(context, 1).seed);

function recordWalk(setup: ModelSetup, length: number, random: Random) {
  const cluster = createReducedCluster(setup);
  const machine = createUnreducedStateMachine(cluster);
  const path = drawWalk(cluster, length, random.drawInteger(2 ** 31));
  return recordTrace(
    { ...setup, claim: { kind: "walk", property: "none" }, reason: "" },
    machine,
    path,
  );
}

function playRandomly(
  start: Position,
  random: Random,
  others: PlaygroundMove["kind"][] = [],
): Position {
  let position = start;
  while (position.moves.length < 8) {
    const { branch } = position;
    const kind = random.pick([
      "step",
      "step",
      "step",
      "timeout",
      "timeout",
      "deliver",
      "run",
      "play",
      "partition",
      "heal",
      ...others,
    ] as const);
    const number =
      kind === "timeout" || kind === "partition"
        ? 1 + random.drawInteger(3)
        : random.drawInteger(listNextSteps(branch).length);
    const argument = kind === "release" ? random.pick(etcdVariants).name : String(number);
    const after = random.chance(20)
      ? random.drawInteger(branch.steps.length + 1)
      : branch.steps.length;
    try {
      position = makeMove(position, { after, kind, argument });
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
    }
  }
  return position;
}

const models: ModelOptions[] = [
  {},
  { scenario: "figure-8", delay: 0 },
  { scenario: "bootstrap", delay: "async", order: "any", reads: 2 },
  { scenario: "rejoin-far-behind", delay: 1 },
  { scenario: "replace-member" },
  { scenario: "partition", pauseTicks: 4 },
  { broken: ["1--3"] },
  { flapping: ["1->3"] },
];

extendedTest.for([
  "etcd-3.1.4",
  "etcd-3.7",
  "mutant:minority-quorum",
  "checker/examples/variants/backoff.variant.ts",
  findCase("vote-before-term.variant.ts"),
])("a random branch of %s replays, and its link repeats it", async (variant, context) => {
  const random = createRandom(context);
  for (const options of models) {
    const trace = recordWalk(buildModel(variant, { electionTick: 3, ...options }), 20, random);
    const checked = getVariantModuleTransitions(resolveModule(trace.rules));
    const script = findModuleScript(trace.rules.module) ?? "";
    loadPageModule(
      trace,
      compileFunction(script, ["module", "exports", "require"]) as EmbeddedModule,
    );
    const start = { branch: openBranch(trace), moves: [] };
    const position = playRandomly(start, random);
    expect(followLink(start, formatLink(position)).branch.steps).toStrictEqual(
      position.branch.steps,
    );
    const saved = parseTrace(JSON.stringify(await saveBranch(position.branch)));
    if (checked !== null) registerVariantModuleTransitions(trace.rules.module!, checked);
    const found = verifyTrace(saved, findInvariant(saved.claim.property));
    expect(found.ok || found.error, JSON.stringify(options)).toBe(true);
  }
});

extendedTest.for(generalScenarioNames)(
  "a random branch of the playground in %s replays",
  async (scenario, context) => {
    const random = createRandom(context);
    const [first, ...classics] = listStarts(random.pick(etcdVariants), { scenario });
    for (const { trace } of [first!, random.pick(classics)]) {
      const position = playRandomly({ branch: openBranch(trace), moves: [] }, random);
      const saved = parseTrace(JSON.stringify(await saveBranch(position.branch)));
      const found = verifyTrace(saved, findInvariant(saved.claim.property));
      expect(found.ok || found.error, formatLink(position)).toBe(true);
    }
  },
);

extendedTest("a switch between releases violates no invariant", (context) => {
  const random = createRandom(context);
  for (const options of range(3).flatMap(() => models)) {
    const trace = recordWalk(buildModel(random.pick(etcdVariants), options), 20, random);
    const position = playRandomly({ branch: openBranch(trace), moves: [] }, random, [
      "release",
      "release",
      "prevote",
    ]);
    expect(presentBranch(position.branch).violations, formatLink(position)).toStrictEqual([]);
  }
});

extendedTest.for(["etcd-3.1.4", "etcd-3.6"])(
  "runs of %s take as long as RecoveryTime estimates",
  (variant, context) => {
    const random = createRandom(context);
    const setup = buildModel(variant);
    const branch = openBranch(recordWalk(setup, 0, random));
    const times = range(1000).map(
      () => runUntilStable(branch, random.drawInteger(2 ** 30)).recoveryMs,
    );
    const simulator = new Simulator(setup, [0.01, 0.02], random.drawFraction);
    const expected = range(10_000).map(() => {
      const run = simulator.start();
      while (!run.advance());
      return run.electedMs ?? 0;
    });
    const expectedMean = mean(expected);
    const standardError = Math.sqrt(
      mean(expected.map((ms) => (ms - expectedMean) ** 2)) / times.length,
    );
    expect(
      Math.abs(mean(times) - expectedMean),
      `${mean(times)} ms, expected ${expectedMean}`,
    ).toBeLessThan(5 * standardError);
  },
);
