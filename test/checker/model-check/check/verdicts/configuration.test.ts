/**
 * Tests that no option is ignored or misinterpreted. Otherwise the verdict would apply to a different
 * model than the one that the user has requested.
 */

import { expect, test } from "vitest";

import type { ModelConfig, ScenarioFile } from "#checker/api.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { formatBounds } from "#checker/model-check/check/bounds.ts";
import { checkModel } from "#checker/core/check-model.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import {
  buildModel,
  resolveModelOptions,
  resolveVariant,
} from "#checker/model-check/options/setup.ts";
import { parseVariantDocument } from "#checker/model-check/options/variant-files.ts";
import { reductionRegistry } from "#model/reductions/registry.ts";
import { searchPart } from "#test/checker/model-check/check/support.ts";
import { check } from "#test/support/api.ts";
import { matchUsageError } from "#test/support/assertions.ts";
import { isAsked, planFor, toProblem } from "#test/support/plan.ts";
import { buildTask } from "#test/support/results.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { UsageError } from "#traces/util/usage-error.ts";

const scenarioFile = (fields: Partial<ScenarioFile>): ScenarioFile => ({
  format: "quorate-scenario",
  version: 2,
  name: "mine",
  extends: "rejoin",
  ...fields,
});

async function verdicts(
  config: Partial<ModelConfig>,
  ...properties: NonNullable<CheckRequestOptions["properties"]>
): Promise<string> {
  const { results } = await check(
    { variant: "etcd-3.5", scenario: "rejoin", electionTick: 3, ...config },
    { properties, maxStates: 600_000 },
  );
  return results
    .filter(({ property }) => properties.includes(property))
    .map(({ verdict }) => verdict)
    .join();
}

const downMembers = ["mn-0", "mn-1", "sn-2"].map(
  (name) =>
    ({ name, term: 7, log: [{ term: 7, last: 20 }], commit: 20, condition: "down" }) as const,
);

test("the API rejects unknown keys and invalid values", async () => {
  const variant = "etcd-3.5";
  const cases: [config: unknown, options: unknown, expected: RegExp][] = [
    [3.5, {}, /^variant: .*an object/],
    [{}, {}, /^variant: .*"extends"/],
    [{ variant: { rules: {} } }, {}, /variant: .*missing required field "extends"/],
    [{ variant, prevote: false }, {}, /"preVote"/],
    [{ variant, regime: { delay: 0 } }, {}, /"regime"/],
    [{ variant, loss: -1 }, {}, /loss/],
    [{ variant, delay: "prompt" }, {}, /delay: .*"sync"/],
    [{ variant }, { property: ["StepDowns"] }, /"properties"/],
    [{ variant }, { properties: [] }, /properties/],
    [{ variant }, { maxStates: NaN }, /max-?states/i],
  ];
  for (const [config, options, expected] of cases) {
    await expect(check(config as ModelConfig, options as CheckRequestOptions)).rejects.toThrow(
      matchUsageError(expected),
    );
  }
});

test.for<[CheckRequestOptions, RegExp]>([
  [{ restarts: 1 }, /restarts has no effect/],
  [{ heals: 1 }, /heals has no effect/],
  [{ pauseTicks: 2 }, /pauseTicks has no effect/],
  [{ targets: ["mn-0"] }, /targets has no effect/],
  [{ readRetries: 1 }, /readRetries has no effect/],
  [{ expiries: 0 }, /expiries has no effect/],
  [{ heartbeats: 1 }, /heartbeats has no effect/],
  [{ flapping: ["1--2"], partitions: 1 }, /partitions has no effect/],
  [{ scenario: "partition", flapping: ["1--2"] }, /cannot be combined/],
  [{ scenario: "replace-dead-member", crashes: 1, targets: ["mn-1"] }, /crashes has no effect/],
  [{ electionTick: 4, electionTimeout: 9000 }, /conflicts/],
  [{ network: "sync", delay: 1 }, /conflicts/],
  [
    { scenario: "bootstrap", broken: ["1--2", "1--3", "2--3"], proposals: 1 },
    /proposals has no effect/,
  ],
  [
    { scenario: "bootstrap", broken: ["1->2", "1->3", "2->3"], transfers: 1 },
    /transfers has no effect/,
  ],
])("%j contradicts itself, or cannot take effect", ([options, error]) => {
  expect(() => planFor("etcd-3.5", options)).toThrow(matchUsageError(error));
});

test("a report lists the fault budgets that no execution used", async () => {
  // Two of the three members are up, but one of them is a learner, so no leader is elected and no
  // write can be proposed.
  const cluster = downMembers.map((member, i) =>
    i === 0 ? member : { ...member, condition: "up" as const },
  );
  const scenario = scenarioFile({ cluster, voters: ["mn-0", "mn-1"], electionTick: 2 });
  const { results } = await check(
    { variant: "etcd-3.5", scenario, proposals: 1 },
    { properties: ["NoPanic"] },
  );
  expect(results[0]?.notes?.join() ?? "").toMatch(/allows client writes, but no execution/);
});

test("the term-by-term search reports unknown if the rules break one of its assumptions", async () => {
  const variant = "mutant:pre-vote-changes-term";
  const plan = planFor(variant, {
    maxEntries: 1,
    electionTick: 3,
    properties: ["NoPanic"],
    maxStates: 200,
  });
  const { results, verdict } = await searchPart(plan, "any-network");
  expect(results[0]!.reason!).toMatch(/violate the assumption/);
  expect(results[0]?.verdict).toBe("unknown");
  expect(verdict).toBe("unknown");
});

slowTest(
  "a stale read on the synchronous network is also found on the asynchronous network if its budget allows an election timeout",
  async () => {
    const config = { variant: "etcd-3.1.1", scenario: "reads", reads: 1, broken: ["1--3", "2--3"] };
    expect(await verdicts({ ...config, network: "sync" }, "LinearizableReads")).toBe("violated");
    const checkReads = (expiries: number) =>
      check({ ...config, expiries }, { properties: ["LinearizableReads"] });
    expect((await checkReads(1)).results[0]?.verdict).toBe("violated");
    const { results } = await checkReads(0);
    expect(results[0]?.verdict).not.toBe("violated");
    expect(results[0]?.notes?.join() ?? "").toMatch(/expiries.0 .* may find violations/);
  },
);

test("inconsistent scenario files are rejected", () => {
  const cases: [Partial<ScenarioFile>, RegExp][] = [
    [{ cluster: downMembers, voters: ["mn-0", "mn-0"] }, /listed twice/],
    [{ cluster: downMembers.map((member) => ({ ...member, compacted: 21 })) }, /compacted/],
    [{ voters: ["mn-0", "sn-2"] }, /together with "cluster"/],
    [{ targets: [], budgets: { crashes: 1 } }, /scenario mine: crashes has no effect/],
    [{ flappingLinks: ["1--2"] }, /flappingLinks has no effect/],
  ];
  for (const [fields, expected] of cases) {
    expect(() => resolveModelOptions("etcd-3.5", { scenario: scenarioFile(fields) })).toThrow(
      matchUsageError(expected),
    );
  }
});

test("a variant may extend a release, but unknown releases and reused names are rejected", () => {
  const file = {
    format: "quorate-variant",
    version: 2,
    name: "mine",
    extends: "etcd-3.4.41",
    rules: {},
  } as const;
  expect(parseVariantDocument(file).rules.repeatedRead).toBe("sameId");
  expect(() => parseVariantDocument({ ...file, name: "etcd-3.4.42" })).toThrow(UsageError);
  expect(() => resolveVariant("etcd-3.5.999")).toThrow(/latest known release/);
  expect(resolveVariant("etcd-3.3.2").rules.restartTicks).toBe("electionTickLess1AtOnce");
  expect(resolveVariant("etcd-3.3.3").rules.restartTicks).toBe("electionTickLess2OncePeersConnect");
});

test("fault budgets apply to every member unless targets are given", async () => {
  const faults = { scenario: "rejoin", crashes: 1, restarts: 1 };
  expect(resolveModelOptions("etcd-3.5", faults).scenario.targets).toStrictEqual([1, 2, 3]);
  expect(
    resolveModelOptions("etcd-3.5", { ...faults, targets: ["1", "sn-2"] }).scenario.targets,
  ).toStrictEqual([1, 3]);
  expect(
    await verdicts({ ...faults, variant: "mutant:vote-not-kept-over-restart" }, "VoteOncePerTerm"),
  ).toBe("violated");
});

test("a property uses its default scenario regardless of the other requested properties", () => {
  const setups = (options: object, ...names: string[]) =>
    planFor("etcd-3.1.4", { ...options, properties: names })
      .tasks.filter(isAsked)
      .map(({ setup }) => setup);
  const reads = setups({ scenario: "reads" }, "LinearizableReads");
  expect(setups({}, "StepDowns", "LinearizableReads")).toStrictEqual([
    ...setups({}, "StepDowns"),
    ...reads,
  ]);
});

slowTest(
  "the verdict is vacuous and the answer unknown when no state exercises a property",
  async () => {
    const config = { variant: "etcd-3.5", scenario: scenarioFile({ cluster: downMembers }) };
    const { results, verdict } = await check(config, { properties: ["safety"] });
    for (const { verdict } of results) expect(verdict).toBe("vacuous");
    expect(verdict).toBe("unknown");
    expect(
      await verdicts(
        { scenario: "reads", network: "sync", reads: 1, readRetries: 0 },
        "LinearizableReads",
      ),
    ).toBe("vacuous");
  },
);

slowTest(
  "reports unknown rounds when only a limit ends an isolated member's campaigns",
  async () => {
    const config = { variant: "etcd-3.4", scenario: "partition", crashes: 0, heals: 0 };
    const scenario = scenarioFile({ extends: "partition", budgets: { soloCampaigns: 0 } });
    expect(await verdicts({ ...config, scenario }, "ElectionRounds:0")).toBe("holds");
    expect(await verdicts(config, "ElectionRounds", "ElectionRounds:0")).toBe("unknown,violated");
  },
);

slowTest(
  "maxCampaigns leaves a bound on elections unknown, and limits the scope of an invariant of any name",
  async () => {
    const mine = {
      name: "ElectionRounds:mine",
      description: "Always true.",
      checkState: () => null,
    };
    const { results } = await check(
      { variant: "etcd-3.1.4", electionTick: 3, maxCampaigns: 0 },
      { properties: ["ElectionRounds:3", mine] },
    );
    const [builtIn, invariant] = results;
    expect([builtIn?.verdict, invariant?.verdict]).toStrictEqual(["unknown", "holds"]);
    expect(invariant!.bounds!.maxCampaigns).toBe(0);
  },
);

slowTest(
  "every registered reduction is used by some search, and its option disables it",
  async () => {
    const listApplied = async (options: object) => {
      const questions = [
        ["rejoin", ["safety"], 1],
        ["reads", ["LinearizableReads"], 1],
        [
          scenarioFile({ cluster: downMembers }),
          ["safety", "liveness", "EventuallyCommitted"],
          Infinity,
        ],
      ] as const;
      const searches = [];
      for (const [scenario, properties, maxStates] of questions) {
        const setup = buildModel("etcd-3.5", { scenario, ...options });
        const task = toProblem(buildTask({ setup, properties }));
        const { runs } = await checkModel(task, new Limits({ maxStates }));
        searches.push(...runs.flatMap((run) => run.searches));
      }
      return searches.flatMap(({ reductions = [] }) => reductions);
    };
    const applied = await listApplied({});
    for (const [name, { option }] of Object.entries(reductionRegistry)) {
      expect(applied).toContain(name);
      expect(await listApplied({ noReduction: [option] })).not.toContain(name);
    }
  },
);

extendedTest(
  "enabling client reads does not implicitly limit the number of election timeouts",
  async () => {
    const config = { variant: "mutant:two-votes-in-one-term", scenario: "bootstrap", reads: 1 };
    const { scenario, searchConfig } = resolveModelOptions(config.variant, {
      reads: 1,
      network: "async",
    });
    expect([scenario.budgets.expiries, searchConfig.network.timers]).toStrictEqual([
      undefined,
      undefined,
    ]);
    const budgeted = { ...config, network: "async", crashes: 0, reads: 0 } as const;
    expect(await verdicts({ ...budgeted, expiries: 2 }, "ElectionSafety")).toBe("violated");
    const { results } = await check(
      { ...budgeted, members: 2, expiries: 1 },
      { properties: ["ElectionSafety"] },
    );
    expect(results[0]?.verdict).toBe("unknown");
    expect(formatBounds(results[0]!.bounds!)).toContain("1 election timeout");
  },
);
