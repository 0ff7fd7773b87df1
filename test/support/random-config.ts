/**
 * Generates random model configurations. Each optional field is set only rarely, which keeps the
 * state space small and lets fast-check shrink a failure to the fields that matter.
 */

import * as fc from "fast-check";
import type { TestContext } from "vitest";

import { toVariant, type ModelConfig } from "#checker/library/arguments.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { mutantVariants } from "#checker/model-check/modules/mutants.ts";
import { overrideSearchConfig, type SearchConfigOverrides } from "#model/cluster/config.ts";
import { zeroFaultBudgets, type BudgetName } from "#model/cluster/scenarios/budgets.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { etcdVariants, withSetting } from "#model/cluster/variants/variants.ts";
import {
  optionalRuleDefinitions,
  requiredRuleDefinitions,
  type RaftRuleDefinition,
} from "#model/raft/rules.ts";
import type { ScenarioFile, VariantFile } from "#traces/format/input-files.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { generalScenarioNames } from "./builders.ts";
import { withoutModule } from "./mutants.ts";
import { arbitraryCluster } from "./random-cluster.ts";
import { createSeededFastCheckOptions } from "./seeded.ts";

/**
 * A generated configuration. It is plain data that the public API accepts, so a failing case can be
 * pasted into a call to `check`.
 */
export interface RandomModelConfig extends ModelConfig {
  readonly variant: string | VariantFile;
  readonly scenario: ScenarioFile;
}

/** The default member names, which come from the logs of the etcd 3.1.4 outage in etcd#9464. */
export const memberNames = ["mn-0", "mn-1", "sn-2"] as const;
const memberName = fc.constantFrom(...memberNames);

/**
 * Generates either a value from `value` or undefined. Undefined is `weight` times as likely.
 */
const rarely = <Value>(value: fc.Arbitrary<Value>, weight = 6): fc.Arbitrary<Value | undefined> =>
  fc.oneof({ arbitrary: fc.constant(undefined), weight }, { arbitrary: value, weight: 1 });

const withoutUndefined = <Result>(value: object): Result =>
  JSON.parse(JSON.stringify(value)) as Result;
const merge = (parts: readonly (object | undefined)[]): object =>
  Object.assign({}, ...parts) as object;

const ruleChange = (
  definitions: Readonly<Record<string, RaftRuleDefinition>>,
): fc.Arbitrary<object> =>
  fc.constantFrom(
    ...Object.entries(definitions).flatMap(([rule, { values }]) =>
      values.map((value) => ({ [rule]: value })),
    ),
  );

/** Generates an override that sets one rule to one of its allowed values. */
const anyRuleChange = ruleChange({ ...requiredRuleDefinitions, ...optionalRuleDefinitions });

/**
 * Generates a variant file for a release with a few rules changed, or with the rules of several
 * releases mixed.
 */
const arbitraryVariantFile = fc
  .tuple(
    fc.constantFrom("etcd-3.4", "etcd-3.5", "etcd-3.6", "etcd-3.1.4", "raft-basic"),
    fc.oneof(
      fc.array(anyRuleChange, { minLength: 1, maxLength: 3 }),
      fc.array(ruleChange(requiredRuleDefinitions), { maxLength: 13 }),
    ),
  )
  .map(([base, changes]): VariantFile => ({
    format: "quorate-variant",
    version: 2,
    name: "random",
    extends: base,
    rules: merge(changes),
  }));

const variant = fc.oneof(
  fc.constantFrom(...etcdVariants.map(({ name }) => name)),
  arbitraryVariantFile,
  fc.constantFrom(...mutantVariants.map(({ name }) => name)),
);

/** The budgets that are drawn with another, or that only some variants or networks can use. */
type DependentBudget =
  | ("restarts" | "heals" | "soloCampaigns" | "reconfigurations" | "readRetries")
  | ("powerLosses" | "inputs" | "expiries" | "heartbeats");

const budgetDraws: Record<
  Exclude<BudgetName, DependentBudget>,
  fc.Arbitrary<object | undefined>
> = {
  crashes: rarely(fc.record({ crashes: fc.constant(1), restarts: fc.nat(1) })),
  partitions: rarely(
    fc.record({
      partitions: fc.constant(1),
      heals: fc.nat(1),
      soloCampaigns: rarely(fc.nat(1), 2),
    }),
  ),
  proposals: rarely(fc.constant({ proposals: 1 })),
  transfers: rarely(fc.constant({ transfers: 1 }), 9),
  compactions: rarely(fc.constantFrom({ compactions: 1 }, { reconfigurations: 1 }), 9),
  reads: rarely(fc.record({ reads: fc.constant(1), readRetries: fc.nat(1) }), 9),
};

const budgets = fc
  .tuple(
    fc.oneof(
      { arbitrary: fc.constant(zeroFaultBudgets), weight: 4 },
      { arbitrary: fc.constant({}), weight: 1 },
    ),
    ...Object.values(budgetDraws),
  )
  .map(merge);

const link = fc
  .tuple(memberName, fc.constantFrom("--", "->"), memberName)
  .filter(([from, , to]) => from !== to)
  .map((parts) => [parts.join("")]);

const follower = (name: string) =>
  fc.record({
    name: fc.constant(name),
    condition: rarely(fc.constantFrom("restarted", "down", "isolated"), 2),
    term: fc.constantFrom(7, 7, 7, 8, 9),
    log: fc.constantFrom(20, 20, 18).map((last) => [{ term: 7, last }]),
    commit: fc.constant(18),
  });

const leader = fc.constantFrom(18, 20).map((commit) => ({
  name: "sn-2",
  role: "leader",
  term: 7,
  log: [{ term: 7, last: 20 }],
  commit,
}));

const initialState = fc.oneof(
  fc.record({ term: rarely(fc.constantFrom(1, 7), 2) }),
  fc.record({
    cluster: fc.tuple(follower("mn-0"), follower("mn-1"), leader),
    voters: rarely(fc.constant(["mn-0", "sn-2"])),
  }),
  fc.record({ cluster: arbitraryCluster(memberNames) }),
);

const memberOverrides = fc
  .tuple(memberName, fc.oneof(anyRuleChange, fc.record({ electionTick: fc.constantFrom(3, 4) })))
  .map(([member, rules]) => ({ [member]: rules }));

/** A member that is down, and a stall, are drawn as fields, so the scenarios that only add those are no bases. */
const bases = generalScenarioNames.filter(
  (name) => name !== "leader-down" && name !== "leader-stalls",
);

const scenario = fc
  .tuple(
    fc.constant({ format: "quorate-scenario", version: 2, name: "random" }),
    initialState,
    fc.record({
      extends: fc.constantFrom(...bases),
      electionTick: fc.constantFrom(2, 2, 3, 3, 3, 4),
      budgets,
      targets: rarely(fc.subarray([...memberNames]), 1),
      broken: rarely(link),
      flappingLinks: rarely(link, 3),
      pauseTicks: rarely(fc.constantFrom(1, 2, 4), 3),
      unlimitedFaults: rarely(fc.constant(true), 12),
      memberOverrides: rarely(memberOverrides, 3),
      oneEntryPerAppend: rarely(fc.boolean()),
    }),
  )
  .map(merge);

/** Resolves a configuration into a model setup, or returns null if the configuration is invalid. */
export function tryResolveModel({ variant, ...options }: RandomModelConfig): ModelSetup | null {
  try {
    return resolveModelOptions(toVariant(variant), options);
  } catch (error) {
    if (error instanceof UsageError) return null;
    throw error;
  }
}

/**
 * Generates a valid configuration with bounded message delay and clock skew, so that timing
 * properties can be checked too.
 */
export const arbitraryModelConfig: fc.Arbitrary<RandomModelConfig> = fc
  .record({
    variant,
    scenario,
    delay: fc.constantFrom("sync", "sync", "sync", "sync", 0, 1),
    order: rarely(fc.constant("any"), 4),
    loss: rarely(fc.constant(1)),
    dup: rarely(fc.constant(1)),
    skew: rarely(fc.constant(2), 8),
    capacity: rarely(fc.constantFrom(2, 1), 12),
  })
  .map(withoutUndefined<RandomModelConfig>)
  .filter((config) => tryResolveModel(config) !== null);

/**
 * Generates a valid configuration in which one client reads while a timer may expire at any time.
 */
export const arbitraryConfigWithReads: fc.Arbitrary<RandomModelConfig> = fc
  .record({
    variant: fc.oneof(
      fc.constantFrom("etcd-3.1.1", "etcd-3.4.41", "etcd-3.5+lease-reads"),
      variant,
    ),
    scenario: fc.record({
      format: fc.constant("quorate-scenario"),
      version: fc.constant(2),
      name: fc.constant("random"),
      extends: fc.constant("reads"),
      budgets: fc.constant({ reads: 1, readRetries: 0 }),
      broken: rarely(link, 1),
      memberOverrides: rarely(memberOverrides, 1),
    }),
  })
  .map(withoutUndefined<RandomModelConfig>)
  .filter((config) => tryResolveModel(config) !== null);

/** Returns the setup with some fields of its search configuration replaced. */
export const withSearchOverrides = (
  setup: ModelSetup,
  overrides: SearchConfigOverrides,
): ModelSetup => ({
  ...setup,
  searchConfig: overrideSearchConfig(setup.searchConfig, overrides),
});

/**
 * Generates a model setup that allows at most two campaigns, for tests of the explorer and the
 * reductions. Unlike `arbitraryModelConfig`, it may also use unbounded message delay or power losses, or count
 * step-downs. It has no mutants, because most reductions decline modules.
 */
export const arbitraryModelSetup: fc.Arbitrary<ModelSetup> = fc
  .tuple(
    arbitraryModelConfig,
    rarely(
      fc.constantFrom<SearchConfigOverrides[]>(
        { delay: "async", skew: "async", capacity: 2 },
        { delay: "async" },
      ),
    ),
    fc.record({
      maxCampaigns: fc.constantFrom(0, 1, 1, 1, 2, 2),
      countedStepDowns: fc.constantFrom(null, 1, 2),
    }),
    rarely(fc.constantFrom("parallel", "never"), 9),
  )
  .map(([{ variant, ...options }, network, bounds, fsync]) => {
    const setup = withSearchOverrides(resolveModelOptions(toVariant(variant), options), {
      ...network,
      ...bounds,
    });
    if (fsync === undefined) return withoutModule(setup);
    const budgets = { ...setup.scenario.budgets, powerLosses: 1, restarts: 1 };
    return withoutModule({
      ...setup,
      variant: withSetting(setup.variant, "+fsync", { fsync }),
      scenario: { ...setup.scenario, budgets },
    });
  });

/** Runs an assertion on random setups. `choices` are random numbers for selecting transitions. */
export async function assertForRandomSetups(
  context: TestContext,
  numRuns: number,
  assertion: (setup: ModelSetup, choices: readonly number[]) => Promise<void>,
): Promise<void> {
  const choices = fc.array(fc.nat(), { minLength: 30, maxLength: 30 });
  await fc.assert(fc.property(arbitraryModelSetup, choices, assertion), {
    ...createSeededFastCheckOptions(context, numRuns),
    endOnFailure: true,
    noDefaultPlugins: true,
    plugins: [fc.defaultReporter({ includeErrorInReport: true })],
  });
}

/**
 * Runs a comparison on random inputs until `numRuns` of them have produced results to compare.
 * QUORATE_RUNS overrides that number.
 *
 * @param compare - Asserts that the results agree and returns how many it compared. If it returns
 *   0, the input is discarded.
 */
export async function runComparisonOnGeneratedInputs<Input>(
  context: TestContext,
  inputs: fc.Arbitrary<Input>,
  numRuns: number,
  compare: (input: Input) => Promise<number>,
): Promise<void> {
  const options = createSeededFastCheckOptions(
    context,
    Number(process.env["QUORATE_RUNS"] ?? numRuns),
  );
  let cases = 0;
  let results = 0;
  const property = fc.property(inputs, async (input) => {
    const compared = await compare(input);
    cases += 1;
    results += compared;
    fc.pre(compared > 0);
  });
  // Each shrinking attempt costs several searches, so shrinking runs only if QUORATE_SHRINK is set.
  const endOnFailure = process.env["QUORATE_SHRINK"] === undefined;
  await fc.assert(property, {
    ...options,
    endOnFailure,
    noDefaultPlugins: true,
    plugins: [fc.defaultReporter({ includeErrorInReport: true })],
  });
  void context.annotate(
    `${options.numRuns} of ${cases} cases conclusive, ${results} results compared`,
  );
}
