/** Inputs on which a "holds" once left out steps of the model, or a violation took steps that it excludes. */

import { expect, test } from "vitest";

import type { ModelOptions, VariantModule } from "#checker/api.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { listReasons } from "#checker/core/findings/finding.ts";
import { termByTermProof } from "#checker/model-check/methods/proofs/any-network/term-by-term-proof.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { loadVariantModuleObject } from "#checker/model-check/modules/loading/load.ts";
import { writeFile } from "#test/checker/model-check/modules/modules.support.ts";
import { check } from "#test/support/api.ts";
import { findCase } from "#test/support/corpus.ts";
import {
  planFor,
  runPlan,
  scaleSamples,
  selectTasks,
  toProblem,
  type AnyVariant,
} from "#test/support/plan.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";

async function ask(variant: string, options: ModelOptions, property: string, maxStates?: number) {
  const limit = maxStates === undefined ? {} : { maxStates };
  const result = await check({ variant, ...options }, { properties: [property], ...limit });
  return { ...result, first: result.results[0]! };
}

const anyNetwork = { maxEntries: 1, properties: ["safety"] };

/** Asks for safety on any network, with small samples. */
const planProof = (variant: AnyVariant) =>
  scaleSamples(selectTasks(planFor(variant, anyNetwork), "any-network"), 0.05);

/** Loads a module's file as an object, so that the proof cannot tell which of its lines have run. */
async function importModule(name: string) {
  const { variant } = (await import(findCase(name))) as { variant: VariantModule<unknown> };
  return loadVariantModuleObject(variant, resolveVariant);
}

extendedTest("a write that wakes a member without a leader adds an election round", async () => {
  const options = { scenario: findCase("five-down.json"), proposals: 1, electionTick: 3 };
  const { first } = await ask(findCase("wake-on-write.mjs"), options, "ElectionRounds:1");
  expect(first.verdict).toBe("violated");
});

extendedTest("a module's own values are closed under pre-votes too", async () => {
  const [task] = planProof(await importModule("gives-in.mjs")).tasks;
  const { findings } = await termByTermProof.run(toProblem(task!) as never, new Limits());
  expect(findings.flatMap(listReasons).map(({ kind }) => kind)).toEqual(
    findings.map(() => "sampledOwnState"),
  );
});

extendedTest("a module's own values include those that need an expired lease", async () => {
  const [task] = planFor(await importModule("gives-in-late.mjs"), anyNetwork).tasks;
  const { findings } = await termByTermProof.run(toProblem(task!) as never, new Limits());
  const finding = findings.find(({ property }) => property.name === "LeaderCompleteness");
  expect(finding?.verdict).toBe("undecided");
});

slowTest("a proof that never ran a line is unknown, and names the line", async () => {
  const variant = findCase("compacted-vote.mjs");
  const { verdict, results } = await runPlan(planProof(variant));
  expect(verdict).toBe("unknown");
  expect(results[0]!.reason).toMatch(/never ran .*vote\.mjs:9$/);
  const options = { scenario: "rejoin", electionTick: 3, preVote: false };
  expect((await ask(variant, options, "LeaderCompleteness")).verdict).toBe("fail");
});

const writeRule = (condition: string): string =>
  writeFile(`export const variant = { extends: "etcd-3.6", step(node, input, rules, base) {
    if (${condition})
      return { node, sent: [], events: [] };
    const result = base(node, input, rules);
    return { ...result, sent: result.sent.toReversed() };
  } };`);

const cutOff = { scenario: "partition", crashes: 0, restarts: 0, electionTick: 3 };

slowTest("an exact search decides in place of a proof that never ran a line", async () => {
  const decide = async (condition: string) =>
    (await ask(writeRule(condition), cutOff, "StepDowns:0")).first;
  const unrun = await decide(`input.kind === "readIndex"`);
  expect(unrun).toMatchObject({ verdict: "holds", method: "exact-invariants" });
  const run = await decide(`input.message?.type === "MsgPreVote"`);
  expect(run).toMatchObject({ verdict: "holds", method: "absent-member" });
});

slowTest("if that search is too large, the answer is unknown", async () => {
  const variant = writeRule(`input.kind === "readIndex"`);
  const { verdict } = await ask(variant, { scenario: "partition" }, "StepDowns:0", 5000);
  expect(verdict).toBe("unknown");
});

slowTest("a search that passes names the panic that it saw", async () => {
  const options = { scenario: findCase("down3.json"), electionTick: 4 };
  const { verdict, first } = await ask(findCase("quiet-assert.mjs"), options, "ElectionSafety");
  expect(verdict).toBe("pass");
  expect(first.notes!.join()).toMatch(/panic.*"no answer"/);
});

test("two members that are down stay down", async () => {
  const options = { scenario: findCase("two-down.json") };
  expect((await ask("etcd-3.6", options, "StableLeaderReachable")).verdict).toBe("fail");
});

extendedTest("a member that crashes before it has applied anything needs a restart", async () => {
  const options = { scenario: "bootstrap", electionTick: 3, restarts: 0, reconfigurations: 1 };
  const { first } = await ask("mutant:term-not-kept-over-restart", options, "TermMonotonic");
  expect(first.verdict).toBe("holds");
});

test("a sole voter commits the entry that it starts with", async () => {
  const options = { scenario: findCase("sole-alone.json") };
  expect((await ask("etcd-3.6", options, "EventuallyCommitted")).first.verdict).toBe("holds");
});

slowTest(
  "a module object is checked as it is now, not as it was when it was first loaded",
  async () => {
    const claim = { name: "Claim", description: "", checkState: (): string | null => null };
    const invariants: (typeof claim)[] = [];
    const variant: VariantModule = {
      extends: "etcd-3.6",
      step: (node, input, rules, base) => base(node, input, rules),
      invariants,
    };
    const listPlanned = () =>
      planFor(variant, { scenario: "rejoin" }).tasks.flatMap((task) => task.properties);
    expect(listPlanned()).not.toContain("Claim");
    invariants.push(claim);
    expect(listPlanned()).toContain("Claim");
    claim.checkState = () => "it is false";
    const config = { variant, scenario: findCase("sole-alone.json") };
    const { results } = await check(config);
    expect(results.find(({ property }) => property === "Claim")!.verdict).toBe("violated");
  },
);
