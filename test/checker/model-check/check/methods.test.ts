/** Tests the choice of methods, and runs their table in checker/README.md: each question with its method, and without. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { camelCase, chunk } from "es-toolkit";
import { expect, test, vi } from "vitest";

import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import * as choice from "#checker/model-check/check/methods.ts";
import type { ProgressOptions } from "#checker/core/exhaustive/progress/checkpoints.ts";
import * as progress from "#checker/core/exhaustive/progress/progress-search.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { findProperty } from "#checker/core/properties/properties.ts";
import * as livelocks from "#checker/model-check/methods/recovery/livelocks.ts";
import { randomSearch } from "#checker/model-check/methods/sampling/safety-sample.ts";
import { loadProperties } from "#checker/model-check/options/property-files.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { buildFixtureSetup } from "#test/support/builders.ts";
import { methods, isAsked, planFor, runPlan } from "#test/support/plan.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { specify } from "#test/support/specify.ts";
import { extendedTest } from "#test/support/suite.ts";

const readme = readFileSync(join(repositoryRoot, "checker/README.md"), "utf8");
const rows = [...readme.matchAll(/^\| `(\S+)` \|.*\| `(.+)` \| (holds|violated|estimated) \|$/gm)];

/** A user's limit is a time. This one is the same on every machine, and for every row. */
const rivalStates = 50_000;

async function decide(question: string, maxStates?: number) {
  const [variant, ...args] = question
    .split(" ")
    .map((arg) => (arg.includes("/") ? join(repositoryRoot, arg) : arg));
  const options = chunk(args, 2).map(([flag, text]) => {
    if (flag === "--property") return ["properties", [text]];
    if (flag === "--set") return ["set", text!.split(",")];
    return [camelCase(flag!), /^\d+$/.test(text!) ? Number(text) : text];
  });
  const plan = planFor(variant!, Object.fromEntries(options) as CheckRequestOptions);
  const asked = plan.tasks
    .filter(isAsked)
    .map((task) => (maxStates ? { ...task, maxStates } : task));
  const { results } = await runPlan(
    asked.length > 0 ? { ...plan, tasks: asked, omitted: [] } : plan,
  );
  return results.find(({ verdict }) => verdict === "violated") ?? results[0];
}

test("the table lists every method of check", () => {
  // One method is selected only for a healthy cluster whose leader stalls.
  const forStall = choice.selectMethods({
    scope: { kind: "scenario" },
    setup: buildModel("etcd-3.6", { scenario: "leader-stalls" }),
    properties: [findProperty("ElectionRounds:0")!],
  });
  const listed = [...methods, ...forStall].filter(({ name }) => name !== "repetition");
  expect(new Set(rows.map(([, name]) => name))).toStrictEqual(
    new Set(listed.map(({ name }) => name)),
  );
});

for (const [, name, question, verdict] of rows) {
  extendedTest(`only ${name} decides ${question}`, async () => {
    expect(question!).not.toMatch(/--max-(states|seconds)/);
    const result = await decide(question!);
    expect([result?.method, result?.verdict]).toStrictEqual([name, verdict]);
    // The proof without tick counters never reports a violation, and is slow to give up.
    const disabled = verdict === "violated" ? [name, "untimed"] : [name];
    const { selectMethods } = choice;
    vi.spyOn(choice, "selectMethods").mockImplementation((...args) =>
      selectMethods(...args)
        .filter((method) => !disabled.includes(method.name))
        // A search for other properties cannot decide this one.
        .map((method) => ({
          ...method,
          run: async (task, ...rest) =>
            task.properties.some(({ name }) => name === result!.property)
              ? method.run(task, ...rest)
              : { findings: [], searches: [] },
        })),
    );
    const rival = await decide(question!, rivalStates);
    expect(["holds", "violated", "estimated"], rival?.method).not.toContain(String(rival?.verdict));
  });
}

// The choice of methods

const stable = "EventuallyStableLeader";
const limit = "ElectionRounds:1";
const usual = buildModel("etcd-3.6");
const late = buildModel("etcd-3.6", { delay: 1 });
const claim = { name: "Claim", description: "", checkState: () => null };

type Case = [
  properties: NonNullable<CheckRequestOptions["properties"]>,
  setup?: ModelSetup,
  options?: ProgressOptions,
];

const pose = ([properties, setup = usual]: Case) => ({
  scope: { kind: "scenario" } as const,
  setup,
  properties: loadProperties(properties),
});

function describeSizes(given: Case): string {
  const problem = pose(given);
  const sizes = choice
    .selectMethods(problem, given[2])
    .flatMap((method) => method.chooseSize?.(problem) ?? []);
  for (const { maxFrontier } of sizes) expect(maxFrontier).toBe(4000);
  return sizes.map(({ maxStates }) => maxStates).join(" and ") || "none";
}

specify("the sizes of the short searches", describeSizes, {
  none: { "no proof covers the scenario": [["safety"], buildModel("etcd-3.6", { transfers: 1 })] },
  10000: {
    "a stable leader is asked": [[stable]],
    "delays make the graph large": [["ElectionRounds"], late],
  },
  50000: { "the variant is a module": [[stable], buildFixtureSetup({}, {}, { module: "0" })] },
  100000: { "safety is asked": [["safety"]] },
  200000: {
    "a worst case needs the graph": [[stable, "ElectionRounds"]],
    "a write does": [["EventuallyCommitted"]],
    "a picture does": [[stable], usual, { foldsStates: true }],
  },
  "100000 and 10000": { "a limit has a premise": [[limit]] },
});

const oneTarget = buildModel("etcd-3.6", { crashes: 1, targets: ["1"] });
const twoTargets = buildModel("etcd-3.6", { crashes: 1, targets: ["1", "2"] });

specify(
  "a method is tried",
  ([method, ...given]: [string, ...Case]) =>
    choice.selectMethods(pose(given)).some(({ name }) => name === method),
  {
    yes: {
      "the proof without one member, if only that fails": ["absent-member", [stable], oneTarget],
      "random faults, if one may occur": ["fixed-timeouts-faults", [stable], oneTarget],
      "random faults, if they have no budget": [
        "fixed-timeouts-faults",
        [stable],
        { ...usual, scenario: { ...usual.scenario, unlimitedFaults: true } },
      ],
      "random rounds, under a delay": ["random-search", [limit], late],
      "the exhaustive search, for reads": ["exact-invariants", ["LinearizableReads"]],
      "the search for a user's liveness": [
        "exact-eventually",
        [{ name: "Goal", description: "", eventually: () => true }],
      ],
    },
    no: {
      "the proof without one member, if two fail": ["absent-member", [stable], twoTargets],
      "the same for a limit": ["absent-member", [limit], twoTargets],
      "random faults, for a limit without faults": ["fixed-timeouts-faults", [limit]],
      "random rounds, under any delay": [
        "random-search",
        [limit],
        buildModel("etcd-3.6", { delay: "async" }),
      ],
      "the bound on rounds, with unfair timeouts": [
        "round-bound",
        [stable],
        buildModel("etcd-3.6", { delay: 1, fairTimeouts: false }),
      ],
    },
  },
);

test.for([
  [false, "exhaustive"],
  [true, "sample"],
] as const)(
  "if isLarge is %s, the search for a user's invariant is of the kind %s",
  ([isLarge, kind]) => {
    expect(
      choice.selectMethods({ ...pose([[claim]]), scope: { kind: "scenario", isLarge } }),
    ).toMatchObject([{ kind }]);
  },
);

test("a short sample precedes a proof without a size, and another follows only a suspicion", async () => {
  const scope = {
    kind: "anyNetwork",
    maxEntries: 2,
    electionTicks: [2],
    seed: 7,
    effort: 1,
  } as const;
  const problem = { ...pose([["NoPanic"]]), scope };
  const chosen = choice.selectMethods(problem);
  expect(chosen.map(({ name, needsSuspicion }) => [name, needsSuspicion])).toEqual([
    ["random-search", undefined],
    ["term-by-term", undefined],
    ["random-search", true],
  ]);

  const run = vi.spyOn(randomSearch, "run").mockResolvedValue({ findings: [], searches: [] });
  await chosen[0]!.run(problem, new Limits());
  expect(run.mock.lastCall?.[0]).toEqual({ ...problem, scope: { ...scope, effort: 0.015 } });
});

test("both searches that follow a write learn which invariants to test", () => {
  const options = { writeInvariants: ["NoPanic"] };
  const spies = [
    vi.spyOn(progress, "defineProgressSearch"),
    vi.spyOn(livelocks, "defineStartSearch"),
  ];
  const problem = pose([["EventuallyCommitted"]]);
  choice.selectMethods(problem, options);
  choice.selectMethods(
    { ...problem, scope: { kind: "starts", part: "first", seed: 1, effort: 1 } },
    options,
  );
  for (const spy of spies) expect(spy).toHaveBeenCalledWith(options);
});
