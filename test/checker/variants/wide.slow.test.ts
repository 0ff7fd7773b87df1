/** Tests the wide random schedules on modules whose bugs lie beyond the proof. */

import assert from "node:assert/strict";
import test from "node:test";
import { fileURLToPath } from "node:url";

import { replay } from "../../../checker/api.ts";
import { describeAssumptions } from "../../../checker/check/assumptions.ts";
import { check } from "../../../checker/check/check.ts";
import type { Question } from "../../../checker/methods/method.ts";
import type { Property } from "../../../checker/properties/properties.ts";
import { shortRandomSearch, wideRandomSearch } from "../../../checker/methods/sampling/method.ts";
import { resolveQuestions } from "../../../checker/check/questions.ts";
import { Budget } from "../../../checker/explore/budget.ts";
import { resolveVariant } from "../../../checker/check/options/setup.ts";
import { resolveProperties } from "../../../checker/check/options/user-files.ts";
import type { ClusterInvariant } from "../../../checker/properties/invariants.ts";
import { safetyProperties } from "../../../checker/properties/properties.ts";

const findCase = (name: string): string =>
  fileURLToPath(new URL(`cases/${name}.variant.mjs`, import.meta.url));

const listWideQuestions = (name: string) =>
  resolveQuestions(findCase(name), {}).filter(({ scope }) => scope.kind === "sample");

for (const [name, property] of [
  ["safe/duplicate-vote", "ElectionSafety"],
  ["wide/learners-count", "LeaderCompleteness"],
  ["wide/read-if-active", "LinearizableReads"],
  ["wide/long-log", "LeaderCompleteness"],
  ["wide/quorum-two", "LeaderCompleteness"],
  ["wide/read-local", "LinearizableReads"],
  ["wide/snap-keeps-log", "LeaderCompleteness"],
  ["wide/transfer-no-log-check", "LeaderCompleteness"],
] as const) {
  test(`${name} violates ${property}, with a short trace that replays`, async () => {
    const { results, traces } = await check(listWideQuestions(name), new Budget());
    assert.ok(results.some(({ verdict }) => verdict === "violated"));
    const trace = traces[property] ?? assert.fail(JSON.stringify(results));
    assert.ok(replay(trace).ok);
    assert.ok(trace.steps.length <= 80, `${trace.steps.length} steps`);
  });
}

test("a module is not blamed for a bug of its base variant", async () => {
  const [question] = listWideQuestions("wide/read-local");
  // The base variant violates this invariant in the same executions as the module.
  const noLeader: ClusterInvariant = {
    ...safetyProperties[0]!,
    checkState: ({ localStates }) =>
      localStates.some(({ role }) => role === "leader") ? "a member is leader" : null,
  };
  const sampled = question as Question<Property, "sample">;
  const scope = { ...sampled.scope, effort: 0.05 };
  const inherited = { ...sampled, scope, properties: [noLeader] };
  const { findings } = await wideRandomSearch.run(inherited, new Budget());
  assert.equal(findings[0]!.violation, null);
});

test("a trace is recorded if membership changes were allowed, but it needs none", async () => {
  const [question] = resolveQuestions(
    "mutant:minority-quorum",
    {},
    resolveProperties(["ElectionSafety"]),
  );
  const { setup } = question!;
  const scenario = {
    ...setup.scenario,
    budgets: { ...setup.scenario.budgets, reconfigurations: 1 },
  };
  const { findings } = await shortRandomSearch.run(
    {
      ...(question as Question<Property, "anyNetwork">),
      setup: { ...setup, scenario },
      properties: safetyProperties.filter(({ name }) => name === "ElectionSafety"),
    },
    new Budget(),
  );
  assert.ok(replay(findings[0]!.trace!).ok);
});

test("a sample that a limit cuts short is unknown", async () => {
  const { results } = await check(listWideQuestions("wide/long-log"), new Budget({ maxStates: 1 }));
  assert.deepEqual(new Set(results.map(({ verdict }) => verdict)), new Set(["unknown"]));
  assert.ok(results.every(({ optional }) => optional === undefined));
});

test("only a plain check of a module runs wide schedules", () => {
  const variant = findCase("wide/long-log");
  for (const questions of [
    resolveQuestions("etcd-3.5", {}),
    resolveQuestions(variant, { scenario: "rejoin" }),
    resolveQuestions(variant, {}, resolveProperties(["safety"])),
  ])
    assert.ok(!questions.some(({ scope }) => scope.kind === "sample"));
});

test("the scope names reads only if the schedules contain them", () => {
  const [question] = listWideQuestions("wide/read-local");
  const namesReads = (base: string): boolean => {
    const setup = { ...question!.setup, variant: resolveVariant(base) };
    return describeAssumptions({ ...question!, setup }).summary.includes("reads");
  };
  assert.deepEqual(["etcd-3.6", "etcd-3.1.1"].map(namesReads), [true, false]);
});
