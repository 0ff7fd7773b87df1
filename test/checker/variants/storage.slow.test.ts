/** Tests that the samples find published bugs of storage, and that the reference agrees with the search. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { replay } from "#checker/api.ts";
import { Limits } from "#checker/explore/limits.ts";
import { check } from "#checker/plan/check.ts";
import { compare, isDecided, listDisagreements } from "#test/reference/compare.support.ts";
import { scaleSamples } from "#test/support/api.ts";
import { resolveWholeSample } from "#test/support/plan.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { findCase, listCases } from "#test/support/corpus.ts";

const locate = (name: string): string => (name.endsWith(".ts") ? findCase(name) : name);

test.for([...listCases("fail/storage"), "etcd-3.5.4+parallel-fsync"])(
  "a sample finds a violation of %s",
  async (name, context) => {
    const sample = resolveWholeSample(locate(name), { seed: getTestSeed(context) });
    const [trace] = Object.values((await check([sample], new Limits())).traces);
    expect(trace?.steps.map(({ action }) => action.kind)).toContain("losePower");
    expect(replay(trace!).ok).toBe(true);
  },
);

test.for([...listCases("pass/storage"), "etcd-3.6+parallel-fsync"])(
  "a sample finds no violation of %s",
  async (name, context) => {
    const sample = resolveWholeSample(locate(name), { seed: getTestSeed(context) });
    expect((await check(scaleSamples([sample], 0.05), new Limits())).traces).toEqual({});
  },
);

const soleVoter = {
  scenario: join(repositoryRoot, "checker/examples/bugs/sole-voter.scenario.json"),
};
const twoVoters = { scenario: "power-loss", members: 2 };

test.for([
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

test("a sweep says which rows had power losses", async (context) => {
  const store = createTempDirectory(context);
  const plan = join(store, "plan.json");
  const matrix = {
    variant: ["etcd-3.6+no-fsync"],
    scenario: [soleVoter.scenario],
    crashes: [1],
    powerLosses: [0, 1],
  };
  writeFileSync(
    plan,
    JSON.stringify({ format: "quorate-sweep-plan", version: 2, name: "p", matrix }),
  );
  const { out } = await runQuorate("sweep", plan, "--jobs", "1", "--store", store);
  expect(out).toMatch(/holds; no power losses\n.*violated; with power losses/);
});
