/** Tests the options, the reports and the modules of power losses, on a cluster with one voter. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test, type TestContext } from "vitest";

import { replay, update, type VariantModule } from "#checker/api.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { hasPowerLosses } from "#model/cluster/scenarios/scenarios.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { compare, isDecided, listDisagreements } from "#test/reference/compare.support.ts";
import { check } from "#test/support/api.ts";
import { findCase, listCases } from "#test/support/corpus.ts";
import { planFor } from "#test/support/plan.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import type { Trace } from "#traces/format/documents.ts";
import { describeTraceConfiguration } from "#traces/render/configuration.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";
import { checkPart, formatScreen } from "./designs.support.ts";
import { writeFile } from "./modules.support.ts";

const scenario = join(repositoryRoot, "checker/examples/bugs/sole-voter.scenario.json");

const checkModule = (fields: Omit<VariantModule, "extends">) =>
  check({ variant: { extends: "etcd-3.6", ...fields }, scenario }, { properties: ["NoPanic"] });

function saveJson(context: TestContext, value: unknown): string {
  const path = join(createTempDirectory(context), "input.json");
  writeFileSync(path, JSON.stringify(value));
  return path;
}

const narrate = (trace: Trace) =>
  buildTraceTimeline(trace).steps.map(({ description }) => description);

test.for([
  ["etcd-3.1.4+prevote", "parallelWithCommit"],
  ["etcd-3.3", "parallelWithCommit"],
  ["etcd-3.4.20", "parallelWithCommit"],
  ["etcd-3.4.21", "parallel"],
  ["etcd-3.4", "parallel"],
  ["v3.5.4+joint", "parallelWithCommit"],
  ["etcd-3.5.5", "parallel"],
  ["etcd-3.6.0", "parallel"],
  ["raft-basic", "parallel"],
])("%s+parallel-fsync has the rule %s", ([name, fsync]) => {
  expect(resolveVariant(`${name}+parallel-fsync`).rules.fsync).toBe(fsync);
});

slowTest("a variant keeps its release under another name", async () => {
  const renamed = writeFile('{ "extends": "etcd-3.5.4" }', "my-release.json");
  const changed = writeFile(
    '{ "extends": "etcd-3.5.4", "rules": { "preVote": false } }',
    "changed-release.json",
  );
  const module = writeFile(
    'export const variant = { extends: "etcd-3.5.4", timing: { skew: 1 } };',
  );
  for (const file of [renamed, changed, module])
    expect(resolveVariant(`${file}+parallel-fsync`).rules.fsync).toBe("parallelWithCommit");

  const part = { scenario: findCase("one-voter.json") };
  expect((await checkPart(`${renamed}+parallel-fsync`, part)).verdict).toBe("fail");
});

test.for<[string, CheckRequestOptions, string[]]>([
  ["etcd-3.6", {}, []],
  ["etcd-3.6+no-fsync", {}, ["everydayFault", "randomFaults", "otherScenario"]],
  [
    "etcd-3.6+no-fsync",
    { properties: ["safety"] },
    ["everydayFault", "randomFaults", "otherScenario"],
  ],
  [
    "etcd-3.6+no-fsync",
    { scenario: "leader-crash", powerLosses: 1, properties: ["safety"] },
    ["scenario"],
  ],
])("%s with %j has power losses in %j", ([variant, options, kinds]) => {
  const tasks = planFor(variant, options).tasks.filter(({ setup }) =>
    hasPowerLosses(setup.scenario),
  );
  expect(new Set(tasks.map(({ search }) => search.aside ?? search.kind))).toEqual(new Set(kinds));
});

test.for<[string, CheckRequestOptions, string]>([
  ["etcd-3.6", {}, "the writes of etcd-3.6 take no time"],
  ["etcd-3.6+no-fsync", { scenario: "rejoin", powerLosses: 1 }, "add --restarts 1"],
  ["etcd-3.6+no-fsync", { restarts: 0 }, "add --restarts 1"],
  ["etcd-3.6+no-fsync", { properties: ["ElectionRounds:3"] }, "only safety"],
  ["etcd-3.6+no-fsync", { properties: ["EventuallyCommitted"] }, "only safety"],
])("a power loss of %s with %j is an error", ([variant, options, message]) => {
  expect(() => planFor(variant, { scenario: "power-loss", ...options })).toThrow(message);
});

test("a pass says whether a write could be lost", async () => {
  const withLoss = await checkPart("etcd-3.5.5+parallel-fsync", { scenario });
  expect(formatScreen(withLoss)).toMatch(/^PASS .*1 power loss/);
  const withCrash = await checkPart("etcd-3.6+no-fsync", { scenario, powerLosses: 0, crashes: 1 });
  expect(formatScreen(withCrash)).toMatch(/^UNKNOWN .*no effect without a power loss/);
});

test("a power loss needs a target whose writes take time", (context) => {
  const file = saveJson(context, {
    format: "quorate-scenario",
    version: 2,
    extends: "power-loss",
    properties: ["safety"],
    memberOverrides: { "mn-0": { fsync: "never" } },
  });
  const plan = (options: ModelOptions) => () => planFor("etcd-3.6", { scenario: file, ...options });
  expect(plan({})).toThrow("the writes of every fault target take no time");
  expect(plan({ targets: ["mn-0"] })).not.toThrow();
});

slowTest.for([
  // Unlike etcd 3.5, it sends a message when the sole voter's timer expires.
  ["etcd-3.6+no-fsync", /^FAIL .* still violates/],
  ["etcd-3.5.5+parallel-fsync", /^PASS .* with these actions\. /],
  ["etcd-3.5.4", /^PASS .* does not say when it syncs/],
] as const)("a lost write is repeated on %s", async ([variant, expected], context) => {
  const { traces } = await check({ variant: "etcd-3.5.4+parallel-fsync", scenario });
  const file = saveJson(context, traces["StateMachineSafety"]);
  const { out } = await runQuorate("replay", file, "--on", variant);
  expect(out.replaceAll(/\s+/g, " ")).toMatch(expected);
});

slowTest("a module reads what is synced from the node after a step too", async () => {
  const storage: VariantModule["storage"] = {
    sync: (_, after) =>
      after.commit > (after.disk?.synced ?? after).commit ? "beforeSend" : "background",
  };
  expect((await check({ variant: { extends: "etcd-3.6", storage }, scenario })).verdict).toBe(
    "pass",
  );
});

slowTest("a trace says that a module syncs later than its base", async () => {
  const storage = { sync: () => "afterSend" as const };
  const variant = { extends: "etcd-3.6", storage };
  const options = { scenario: "power-loss", members: 2 };
  const { traces } = await check({ variant, ...options }, { properties: ["safety"] });
  const trace = Object.values(traces)[0]!;
  expect(trace.steps.flatMap(({ differences = [] }) => differences)).toContainEqual({
    field: "sync",
    value: "acts before it waits for the disk",
    base: "waits for the disk first",
  });
  expect(describeTraceConfiguration(trace).Rules).not.toContain("beforeSend");
});

test("a malformed result is explained on a stalled disk too", async () => {
  const step: VariantModule["step"] = (node, input, rules, base) =>
    node.disk ? (undefined as never) : base(node, input, rules);
  await expect(checkModule({ storage: {}, step })).rejects.toThrow("malformed result");
});

slowTest(
  "a trace replays, names what was lost, and shows a member that is down with its disk",
  async () => {
    const { traces } = await check({ variant: "etcd-3.5.4+parallel-fsync", scenario });
    const trace = traces["StateMachineSafety"]!;
    expect(replay(trace).ok).toBe(true);
    expect(narrate(trace).slice(2, 4)).toEqual([
      "a loses power, with entry 2 and commit index 2 in memory but not on disk.",
      "a restarts.",
    ]);
    const { before, after } = buildTraceTimeline(trace).steps[2]!;
    expect([before.get("a")!.index, after.get("a")!.index]).toEqual([2, 1]);
  },
);

slowTest(
  "a module that waits for every write is checked, although it acts like its base",
  async () => {
    expect((await checkModule({ storage: { sync: () => "beforeSend" } })).verdict).toBe("pass");
  },
);

slowTest("a restart sees a torn write, and may repair it", async () => {
  const storage: VariantModule["storage"] = { writes: (_, { commit }) => [{ commit }] };
  const { traces } = await checkModule({ storage });
  expect(narrate(traces["NoPanic"]!).at(-1)).toMatch(/\(commit index 2\), and panics/);
  const repaired = await checkModule({
    storage,
    step: (node, input, rules, base) =>
      base(input.kind === "restart" ? { ...node, commit: 1 } : node, input, rules),
  });
  expect(repaired.verdict).toBe("pass");
});

slowTest("a durable field is written with its step, and can be lost apart from it", async () => {
  const design: Omit<VariantModule, "extends"> = {
    own: { hasWrite: false },
    init: () => ({}),
    durable: ["hasWrite"],
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      const hasEntry = result.node.log.runs.at(-1)!.last > 1;
      if (input.kind !== "restart") return update(result, { own: { hasWrite: hasEntry } });
      return hasEntry === result.node.own["hasWrite"] ? result : { ...result, panic: "torn" };
    },
  };
  const sync = () => "afterSend" as const;
  expect((await checkModule({ ...design, storage: { sync } })).verdict).toBe("pass");
  for (const first of ["log", "own"] as const) {
    const { traces } = await checkModule({
      ...design,
      storage: { sync, writes: (_, after) => [{ [first]: after[first] }] },
    });
    expect(narrate(traces["NoPanic"]!).join()).toContain("hasWrite = true in memory");
  }
});

// Tests that the samples find published bugs of storage, and that the reference agrees with the search.

const locate = (name: string): string => (name.endsWith(".ts") ? findCase(name) : name);

extendedTest.for([...listCases("fail/storage"), "etcd-3.5.4+parallel-fsync"])(
  "a sample finds a violation of %s",
  async (name, context) => {
    const { culprit } = await checkPart(locate(name), {
      row: "random-faults",
      seed: getTestSeed(context),
    });
    expect(culprit!.trace!.steps.map(({ action }) => action.kind)).toContain("losePower");
  },
);

extendedTest.for([...listCases("pass/storage"), "etcd-3.6+parallel-fsync"])(
  "a sample finds no violation of %s",
  async (name, context) => {
    const part = { row: "random-faults", scale: 0.04, seed: getTestSeed(context) };
    expect((await checkPart(locate(name), part)).traces).toEqual({});
  },
);

const soleVoter = {
  scenario: join(repositoryRoot, "checker/examples/bugs/sole-voter.scenario.json"),
};
const twoVoters = { scenario: "power-loss", members: 2 };

slowTest.for([
  ["etcd-3.5.4+parallel-fsync", "StateMachineSafety", "violated", soleVoter],
  ["etcd-3.6+no-fsync", "CommittedEntriesSurvive", "holds", soleVoter],
  ["etcd-3.6+no-fsync", "NoPanic", "violated", twoVoters],
  ["vote-before-term.variant.ts", "VoteOncePerTerm", "violated", { ...twoVoters, transfers: 1 }],
] as const)(
  "the reference agrees on %s, where %s: %s",
  async ([name, property, verdict, options]) => {
    const comparisons = await compare({ variant: locate(name), ...options }, 3000);
    expect(listDisagreements(comparisons)).toEqual([]);
    expect(
      comparisons.filter(isDecided).find((each) => each.property === property)?.expected.verdict,
    ).toBe(verdict);
  },
);
