/** Small questions at random: any rules, any start, any network, few faults, few campaigns. */

import type { TestContext } from "node:test";

import fc from "fast-check";

import { resolveSetup, variantsAndMutants } from "../../../checker/check/setup.ts";
import type { ModelSetup } from "../../../checker/check/setup.ts";
import { faultBudgetDescriptions, overrideConfig } from "../../../model/cluster/config.ts";
import type { Budgets, ConfigOverrides } from "../../../model/cluster/config.ts";
import { scenarioNames } from "../../../model/cluster/scenarios.ts";
import { mapKeysToConstant } from "../../../traces/schema/shared-types.ts";

/** Mostly 0, as each 1 multiplies the states. */
const rarely = fc.oneof(
  { weight: 3, arbitrary: fc.constant(0) },
  { weight: 1, arbitrary: fc.constant(1) },
);

const network = fc.constantFrom<ConfigOverrides[]>(
  { delay: "sync" },
  { delay: 0 },
  { delay: 1 },
  { delay: "async", skew: "async", capacity: 2 },
);

const regime: fc.Arbitrary<ConfigOverrides> = fc
  .tuple(
    network,
    fc.record({
      order: fc.constantFrom("fifo", "any"),
      loss: rarely,
      dup: rarely,
      maxCampaigns: fc.integer({ min: 1, max: 2 }),
    }),
  )
  .map(([given, rest]) => ({ ...given, ...rest, countedStepDowns: 1 }));

/** Of each kind of step as many as `times` says. */
export const budgetsOf = (times: fc.Arbitrary<number>): fc.Arbitrary<Budgets> =>
  fc.record(mapKeysToConstant(faultBudgetDescriptions, times));

export const questions: fc.Arbitrary<ModelSetup> = fc
  .record({
    variant: fc.constantFrom(...variantsAndMutants.map(({ name }) => name)),
    scenario: fc.constantFrom(...scenarioNames),
    electionTick: fc.integer({ min: 2, max: 3 }),
    targets: fc.subarray([1, 2, 3]),
    budgets: budgetsOf(rarely),
    regime,
  })
  // The model has only etcd's reads.
  .filter(({ variant, scenario }) => scenario !== "reads" || !variant.startsWith("hashicorp"))
  .map(({ variant, targets, ...options }) => {
    const question = resolveSetup(variant, options);
    return { ...question, scenario: { ...question.scenario, targets } };
  });

/** Checks that it holds for random questions; the test prints the seed. */
export async function forQuestions(
  context: TestContext,
  numRuns: number,
  holds: (question: ModelSetup, random: readonly number[]) => Promise<void>,
): Promise<void> {
  const seed = Math.floor(Math.random() * 2 ** 31);
  context.diagnostic(`seed ${seed}`);
  const random = fc.array(fc.nat(), { minLength: 30, maxLength: 30 });
  const shown = fc.context();
  await fc.assert(
    fc.asyncProperty(questions, random, shown, async (question, numbers, told) => {
      told.log(`${question.variant.name} ${JSON.stringify([question.scenario, question.regime])}`);
      await holds(question, numbers);
    }),
    { seed, numRuns },
  );
}

export const withRegime = (question: ModelSetup, regime: ConfigOverrides): ModelSetup => ({
  ...question,
  regime: overrideConfig(question.regime, regime),
});
