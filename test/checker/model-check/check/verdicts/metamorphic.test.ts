/**
 * Metamorphic tests of the checker. Each test checks two related configurations through the public
 * API and asserts a relation between their verdicts. Unlike differential tests, these also catch
 * bugs in how options are resolved.
 */

import * as fc from "fast-check";
import { expect } from "vitest";

import { replay, type ModelConfig, type UserProperty, type VariantFile } from "#checker/api.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { checkModel } from "#checker/core/check-model.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import type { BudgetKind } from "#model/cluster/environment.ts";
import { optionalRuleDefinitions, requiredRuleDefinitions } from "#model/raft/rules.ts";
import { reductionSwitches, reductionSwitchNames } from "#model/reductions/registry.ts";
import { worstOf } from "#test/checker/model-check/check/support.ts";
import { check } from "#test/support/api.ts";
import { generalScenarioNames } from "#test/support/builders.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, toProblem } from "#test/support/plan.ts";
import {
  arbitraryConfigWithReads,
  arbitraryModelConfig,
  memberNames,
  runComparisonOnGeneratedInputs,
  tryResolveModel,
  type RandomModelConfig,
} from "#test/support/random-config.ts";
import { extendedTest } from "#test/support/suite.ts";
import { createReducedVsUnreducedOracle } from "./oracles.ts";

const maxStates = 2000;

interface Case {
  readonly config: RandomModelConfig;
  readonly properties: readonly string[];
}

const anyProperties = fc.constantFrom<string[][]>(
  ["liveness", "EventuallyFollowed"],
  ["liveness"],
  ["safety"],
  ["StepDowns:0"],
  ["ElectionRounds:1"],
  ["EventuallyCaughtUp"],
);

const anyCase: fc.Arbitrary<Case> = fc.oneof(
  { weight: 3, arbitrary: fc.record({ config: arbitraryModelConfig, properties: anyProperties }) },
  {
    weight: 1,
    arbitrary: fc.record({
      config: arbitraryConfigWithReads,
      properties: fc.constant(["LinearizableReads"]),
    }),
  },
);

/**
 * Runs a check, asserts that every trace replays, and returns the results whose verdict is not
 * unknown.
 */
async function decide(
  config: ModelConfig,
  properties: readonly string[],
  limit = maxStates,
): Promise<Result[]> {
  const { results, traces } = await check(config, { properties, maxStates: limit });
  for (const trace of Object.values(traces)) {
    const replayed = replay(trace);
    if (!replayed.ok) expect.fail(`${trace.claim.property}: ${replayed.error}`);
  }
  return results.filter(({ verdict }) => verdict !== "unknown" && verdict !== "not checked");
}

function assertSameResult(a: Result, b: Result): void {
  expect(b.verdict, `${a.property}: ${a.verdict} became ${b.verdict}`).toBe(a.verdict);
  // An incomplete search can find a violation without finding the worst case.
  if (worstOf(a) !== undefined && worstOf(b) !== undefined)
    expect(worstOf(b), a.property).toBe(worstOf(a));
}

/**
 * Asserts a relation for each property that has a known verdict under both configurations. Returns
 * the number of properties compared.
 */
async function compare(
  { config, properties }: { readonly config: ModelConfig; readonly properties: readonly string[] },
  changed: ModelConfig,
  assertRelation = assertSameResult,
): Promise<number> {
  const before = await decide(config, properties);
  if (before.length === 0) return 0;
  let compared = 0;
  for (const b of await decide(changed, properties, 3 * maxStates)) {
    const a = before.find(({ property }) => property === b.property);
    if (a === undefined) continue;
    assertRelation(a, b);
    compared += 1;
  }
  return compared;
}

function relation<Input>(
  title: string,
  inputs: fc.Arbitrary<Input>,
  run: (input: Input) => Promise<number>,
  numRuns = 6,
): void {
  extendedTest(title, (context) => runComparisonOnGeneratedInputs(context, inputs, numRuns, run));
}

/** Tests a relation once for each value, because a few random draws would miss most of them. */
function relationForEach<Input, Value extends string>(
  title: string,
  inputs: fc.Arbitrary<Input>,
  values: readonly Value[],
  run: (input: Input, value: Value) => Promise<number>,
): void {
  for (const [i, value] of values.entries()) {
    // All tests have one seed, so each skips another number of inputs.
    const own = fc.array(inputs, { minLength: i + 1, maxLength: i + 1 }).map((all) => all[i]!);
    extendedTest(`${title}: ${value}`, (context) =>
      runComparisonOnGeneratedInputs(context, own, 1, (input) => run(input, value)),
    );
  }
}

/** Returns the model that a check searches. */
function summarize({ variant, ...options }: RandomModelConfig, properties: readonly string[]) {
  const { scenario, searchConfig } = planFor(variant, { ...options, properties }).tasks[0]!.setup;
  return { ...searchConfig, scenarioSettings: scenario };
}

/** With the other budgets and networks, test/tools/fuzz compares each verdict with the reference. */
const relaxations = ["readRetries", "heartbeats", "skew", "order", "targets"] as const;

relation(
  "allowing more behavior never removes a violation or lowers a worst case",
  fc.tuple(anyCase, fc.constantFrom(...relaxations)),
  async ([given, option]) => {
    const { network, scenarioSettings } = summarize(given.config, given.properties);
    const current = {
      readRetries: 0,
      heartbeats: 0,
      ...scenarioSettings.budgets,
      ...network,
    };
    let value: unknown;
    if (option === "order") value = "any";
    else if (option === "targets")
      value = Array.from({ length: scenarioSettings.members }, (_, i) => String(i + 1));
    else if (typeof current[option] === "number") value = current[option] + 1;
    const relaxed = { ...given.config, [option]: value };
    if (value === undefined || tryResolveModel(relaxed) === null) return 0;
    return await compare(given, relaxed, (a, b) => {
      // Reachability is not monotone: more behavior can add a path to a stable leader.
      if (a.property === "StableLeaderReachable") return;
      if (a.verdict === "violated") expect(b.verdict, a.property).toBe("violated");
      if (typeof worstOf(a) === "number" && typeof worstOf(b) === "number")
        expect(worstOf(b)! >= worstOf(a)!, a.property).toBe(true);
    });
  },
  2,
);

relation(
  "passing the default options explicitly does not change the results",
  anyCase,
  async (given) => {
    const { network, bounds, scenarioSettings } = summarize(given.config, given.properties);
    const { members, tickMs, electionTick } = scenarioSettings;
    const { soloCampaigns, ...budgets } = scenarioSettings.budgets;
    const { delay, order, loss, dup, skew } = network;
    const explicit: ModelConfig = {
      ...given.config,
      ...budgets,
      members,
      // Where a timer may expire at any time, these options have no effect, and so are errors.
      ...(network.timers !== "free" && {
        heartbeatInterval: tickMs,
        electionTick,
        electionTimeout: electionTick * tickMs,
      }),
      delay,
      order,
      loss,
      dup,
      skew,
      capacity: bounds.capacity,
    };
    const options = { properties: given.properties, maxStates };
    const implicit = await check(given.config, options);
    expect((await check(explicit, options)).results).toStrictEqual(implicit.results);
    return implicit.results.length;
  },
);

function extendVariant(
  variant: RandomModelConfig["variant"],
  name: string,
  rules: object,
): VariantFile {
  if (typeof variant !== "string")
    return { ...variant, name, rules: { ...variant.rules, ...rules } };
  return { format: "quorate-variant", version: 2, name, extends: variant, rules };
}

const ruleDefinitions = { ...requiredRuleDefinitions, ...optionalRuleDefinitions };
const anyUpgrade = fc
  .constantFrom(
    "preVote",
    "checkQuorum",
    "higherTermLead",
    "restartTicks",
    "answersOldLeader",
    "readOnly",
    "earlyRead",
    "repeatedRead",
  )
  .chain((rule) =>
    fc
      .shuffledSubarray<unknown>([...ruleDefinitions[rule].values], { minLength: 2, maxLength: 2 })
      .map(([before, after]) => [{ [rule]: before }, { [rule]: after }] as const),
  );

relation(
  "the verdicts of a mixed-version cluster do not depend on which version is the base and which is the override",
  fc.tuple(anyCase, anyUpgrade, fc.subarray([...memberNames])),
  async ([{ config, properties }, [before, after], upgraded]) => {
    const describe = (
      common: object,
      exception: object,
      members: readonly string[],
    ): RandomModelConfig => ({
      ...config,
      variant: extendVariant(config.variant, "mixed", common),
      scenario: {
        ...config.scenario,
        memberOverrides: Object.fromEntries(members.map((name) => [name, exception])),
      },
    });
    const fromOld = describe(before, after, upgraded);
    const fromNew = describe(
      after,
      before,
      memberNames.filter((name) => !upgraded.includes(name)),
    );
    if (tryResolveModel(fromOld)?.scenario.members !== memberNames.length) return 0;
    return await compare({ config: fromOld, properties }, fromNew);
  },
);

relation(
  "verdicts do not depend on the names of the variant, scenario or members",
  anyCase,
  async (given) => {
    const { variant, scenario } = given.config;
    // Built-in initial states and the member-replacement scenarios assign roles by position, so
    // swapping two names there would change the model.
    const maySwap = scenario.cluster !== undefined && !scenario.extends!.startsWith("replace");
    const targets = scenario.targets ?? memberNames;
    const config = { ...given.config, scenario: { ...scenario, targets } };
    let text = JSON.stringify({ ...config.scenario, name: "figure-8 copy" });
    if (maySwap)
      text = text.replaceAll(/mn-0|sn-2/g, (name) => (name === "mn-0" ? "sn-2" : "mn-0"));
    const renamed = {
      ...config,
      variant: extendVariant(variant, "mutant:renamed", {}),
      scenario: JSON.parse(text) as typeof scenario,
    };
    return await compare({ ...given, config }, renamed);
  },
);

relation(
  "the result of a user property does not depend on its name",
  fc.tuple(
    arbitraryModelConfig,
    fc.constantFrom("ElectionRounds:mine", "StepDowns:mine", "LinearizableReads2"),
  ),
  async ([config, name]) => {
    const property: UserProperty = {
      name: "Mine",
      description: "Always true.",
      checkState: () => null,
    };
    const {
      results: [a, b],
    } = await check(
      { ...config, maxCampaigns: 0 },
      { properties: [property, { ...property, name }], maxStates },
    );
    expect(b).toStrictEqual({ ...a, property: name });
    return 1;
  },
);

relationForEach(
  "disabling a reduction changes no verdict",
  anyCase,
  reductionSwitchNames,
  ({ config, properties }, name) => {
    const group = { properties, bounds: {}, off: reductionSwitches[name] };
    return createReducedVsUnreducedOracle(group, maxStates / 2)(config);
  },
);

/** For each fault, the action that it enables, and its options. A new budget needs a row. */
const faults = {
  crashes: ["crash", { crashes: 1 }],
  restarts: ["restart", { crashes: 1, restarts: 1 }],
  partitions: ["isolate", { partitions: 1 }],
  heals: ["heal", { partitions: 1, heals: 1 }],
  pauses: ["resume", { partitions: 1, pauseTicks: 1 }],
  flapping: ["cut", { flapping: ["1--3"], partitions: 0 }],
  losses: ["lose", { loss: 1 }],
  dups: ["duplicate", { dup: 1 }],
  proposals: ["propose", { proposals: 1 }],
  transfers: ["transfer", { transfers: 1 }],
  compactions: ["compact", { compactions: 1 }],
  reconfigurations: ["change", { variant: "etcd-3.5", reconfigurations: 1 }],
  reads: ["read", { reads: 1 }],
  powerLosses: ["stallDisk", { variant: "etcd-3.6+parallel-fsync", powerLosses: 1, restarts: 1 }],
  inputs: [
    "input",
    {
      variant: findCase("promote-ok.mjs"),
      inputs: 1,
    },
  ],
} as const satisfies Record<Exclude<BudgetKind, Limit> | "pauses" | "flapping", unknown>;

/** The budgets that limit what members do by themselves. */
type Limit = "soloCampaigns" | "readRetries" | "expiries" | "heartbeats";

relationForEach(
  "every fault with a budget occurs in some execution",
  fc
    .tuple(
      fc.constantFrom("etcd-3.1.4", "etcd-3.5", "raft-basic"),
      fc.constantFrom(...generalScenarioNames),
    )
    // The model has no membership changes before etcd 3.4, and refuses such a pair.
    .filter(
      ([variant, scenario]) => variant !== "etcd-3.1.4" || !/^replace-|changes$/.test(scenario),
    ),
  Object.keys(faults) as (keyof typeof faults)[],
  async ([variant, scenario], fault) => {
    const [action, options] = faults[fault];
    const { variant: name, ...given } = { variant, scenario, crashes: 0, ...options };
    const [task] = planFor(name, { ...given, properties: ["NoPanic"] }).tasks;
    const { runs } = await checkModel(toProblem(task!), new Limits({ maxStates: 1000 }));
    expect(runs[0]!.searches.some(({ actions }) => (actions?.[action] ?? 0) > 0)).toBe(true);
    return 1;
  },
);
