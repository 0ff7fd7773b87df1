/** Tests the answers for inputs on which the checker once assumed what it had not examined. */

import { join } from "node:path";

import { expect, vi } from "vitest";

import * as explorer from "#checker/core/explore/explore.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import { anyStateProof } from "#checker/model-check/methods/proofs/any-state/any-state-proof.ts";
import { untimedProof } from "#checker/model-check/methods/proofs/untimed/untimed-proof.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { ask, searchPart } from "#test/checker/model-check/check/support.ts";
import { writeFile } from "#test/checker/model-check/modules/modules.support.ts";
import { compare, isDecided, listDisagreements } from "#test/reference/compare.support.ts";
import { check } from "#test/support/api.ts";
import { findCase } from "#test/support/corpus.ts";
import { checkSetup, planFor, runPlan, toProblem } from "#test/support/plan.ts";
import { tryProof } from "#test/support/proofs.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { readCase } from "./laws.support.ts";

const [stable, committed] = ["EventuallyStableLeader", "EventuallyCommitted"];

const toPair = (variant: string, scenario: string) => ({
  variant: variant.startsWith("etcd") ? variant : findCase(`${variant}.mjs`),
  scenario: scenario && findCase(`${scenario}.json`),
});

async function checkCase(
  variant: string,
  scenario: string,
  property: string,
  options: ModelOptions = {},
) {
  const config = { ...toPair(variant, scenario), ...options };
  const { results, traces } = await check(config, { properties: [property] });
  for (const trace of Object.values(traces)) expect(verifyTrace(trace)).toMatchObject({ ok: true });
  return results;
}

extendedTest.for<[string, string, string, string, ModelOptions?]>([
  ["etcd-3.6", "old-leader", "NoPanic", "holds"],

  ["etcd-3.6", "applied-own-removal", committed, "holds"],

  ["etcd-3.6", "healthy", committed, "holds", { flapping: ["a--c"] }],
  ["drops-forwarded", "healthy", committed, "violated"],
  ["no-auto-leave", "auto-leave", committed, "violated"],
  ["etcd-3.6+joint", "auto-leave", committed, "holds"],
  ["etcd-3.4", "frozen-safety", "LeaderCompleteness", "violated"],
  ["etcd-3.4", "cut-off", stable, "violated"],
  ["capped-on-tick", "leader-down", stable, "violated", { electionTick: 5, delay: 1 }],
  ["capped-backoff", "leader-down", stable, "violated", { electionTick: 5, delay: 1 }],
])("%s in %s: %s is reported as %s", async ([variant, scenario, property, verdict, options]) => {
  expect((await checkCase(variant, scenario, property, options))[0]).toMatchObject({
    property,
    verdict,
  });
});

extendedTest("an arbitrary request for autoLeave is followed too", async () => {
  const { changes, ...scenario } = readCase("auto-leave");
  const [result] = await checkCase("no-auto-leave", "", committed, {
    scenario,
    reconfigurations: 1,
  });
  expect(result!.reason).toMatch(/joint consensus never ends/);
});

extendedTest("an old leader does not prevent a stable one, also without symmetry", async () => {
  const setup = buildModel("etcd-3.6", {
    scenario: readCase("old-leader"),
    noReduction: ["symmetry"],
  });
  expect((await checkSetup(setup, [stable])).results).toMatchObject([{ verdict: "holds" }]);
});

slowTest.for([
  ["forgets-vote-on-write", "VoteOncePerTerm"],
  ["marks-forwarded", "NeverMarked"],
] as const)("the write of %s violates %s, which was not asked for", async ([name, property]) => {
  expect((await checkCase(name, "healthy", committed))[1]).toMatchObject({
    property,
    verdict: "violated",
  });
});

slowTest.for([
  ["TermMonotonic", "update(result, { term: 1 })"],
  ["VoteOncePerTerm", "update(result, { vote: 0 })"],
])("to skip %s, which a write violates, hides no other violation", async ([skipped, bug]) => {
  const variant = writeFile(`import { ignore, isMessage, update } from "quorate";
    export const variant = { extends: "etcd-3.6", step(node, input, rules, base) {
      const result = base(node, input, rules);
      if (node.role !== "leader") return result;
      if (isMessage(input, "MsgProp")) return ${bug};
      return input.kind === "propose" ? update(result, { commit: 0 }) : result;
    } };`);
  const { byProperty } = await ask(variant, committed, {
    scenario: findCase("healthy.json"),
    skip: [skipped!],
  });
  expect(byProperty["CommitMonotonic"]?.verdict).toBe("violated");
  expect(byProperty).not.toHaveProperty(skipped!);
});

slowTest("a limit that stops the recording of an unsafe write leaves a suspicion", async () => {
  const explore = explorer.exploreStateSpace;
  let hasSeenViolation = false;
  vi.spyOn(explorer, "exploreStateSpace").mockImplementation(async (system, options) => {
    const explored = await explore(system, options);
    if (hasSeenViolation) return { ...explored, violations: [], stopReason: "time" };
    hasSeenViolation = explored.violations.some(Boolean);
    return explored;
  });
  const results = await checkCase("forgets-vote-on-write", "healthy", committed);
  expect(results).toMatchObject([{ verdict: "unknown", cause: "suspicion" }]);
});

slowTest("the first voters are not guessed if a log adds a member", async () => {
  await expect(checkCase("etcd-3.6", "grown", "ElectionSafety")).rejects.toThrow(
    /a log adds "b", so expected "voters"/,
  );
  const scenario = { ...readCase("grown"), voters: ["a"] };
  const [result] = await checkCase("etcd-3.6", "", "ElectionSafety", { scenario });
  expect(result!.verdict).toBe("holds");
});

slowTest("a generated start reports the invariant that its write violates", async () => {
  const plan = planFor(findCase("forgets-vote-on-write.mjs"));
  expect((await searchPart(plan, "generated-starts", 0.1)).verdict).toBe("fail");
});

slowTest("a delay does not hide a failed write from the default properties", async () => {
  const plan = planFor("etcd-3.6", {
    scenario: findCase("removed-leader.json"),
    delay: 1,
    maxStates: 20_000,
  });
  expect((await runPlan(plan)).verdict).toBe("fail");
});

slowTest("a default check notices that a request for autoLeave is lost", async () => {
  const plan = planFor(findCase("no-auto-leave.mjs"));
  const { line } = await searchPart(plan, "joint-removal");
  expect(line).toMatch(/^FAIL .*joint consensus never ends/);
});

slowTest("a design may refuse such a request", async () => {
  const variant = writeFile(`export const variant = { extends: "etcd-3.6+joint",
    step: (node, input, rules, base) =>
      input.change?.autoLeave ? { node, sent: [], events: [] } : base(node, input, rules) };`);
  const { verdict } = await searchPart(planFor(variant), "joint-removal");
  expect(verdict).toBe("pass");
});

slowTest("a design may refuse transfers", async () => {
  const plan = planFor(findCase("refuses-transfers.mjs"), { members: 3, electionTick: 3 });
  const { results } = await searchPart(plan, "after-faults", 0.2);
  expect(results[0]).toMatchObject({ verdict: "none found" });
});

slowTest.for([
  ["drops-forwarded", "leader-down", { electionTick: 3 }],
  ["no-auto-leave", "auto-leave", {}],
] as const)(
  "the reference also finds the write that %s fails",
  async ([variant, scenario, options]) => {
    const comparisons = await compare({ ...toPair(variant, scenario), ...options }, 1000);
    expect(listDisagreements(comparisons)).toEqual([]);
    const decided = comparisons.filter(isDecided).find(({ property }) => property === committed);
    expect(decided?.expected.verdict).toBe("violated");
  },
);

slowTest("no proof passes a write that is lost only before the cluster has settled", async () => {
  const directory = join(repositoryRoot, "test/reference");
  const variant = findCase("deletes-committed-write.mjs");
  const scenario = join(directory, "scenarios/older-entry.json");
  const plan = planFor(variant, { scenario, properties: [committed] });
  const proof = await tryProof(untimedProof.run(toProblem(plan.tasks[0]!), new Limits()));
  expect(proof?.findings ?? []).toEqual([]);
  expect((await runPlan(plan)).results[0]!.verdict).toBe("violated");
});

slowTest("a livelock in a graph overrules a proof", async () => {
  const findings = [{ property: eventuallyStableLeader, verdict: "holds" }] as const;
  const proof = vi.spyOn(anyStateProof, "run").mockResolvedValue({ findings, searches: [] });
  const options = { scenario: findCase("healthy.json"), broken: ["a--b", "a--c", "b--c"] };
  const { results } = await ask("etcd-3.6", "ElectionRounds", options);
  expect(proof).toHaveBeenCalled();
  expect(results).toMatchObject([{ verdict: "violated" }]);
});

slowTest("safety is not proved from a sample of a module's own values", async () => {
  const plan = planFor(findCase("vote-expires.mjs"), { maxEntries: 1, properties: ["safety"] });
  const { results } = await searchPart(plan, "any-network", 0.3);
  for (const { verdict, reason } of results) {
    expect(verdict).toBe("unknown");
    expect(reason).toContain("the module's own state takes more than 32 values");
  }
});
