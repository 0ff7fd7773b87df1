/**
 * Tests a law: a correct module that is rolled out over a copy of itself never fails. Old and new members then
 * behave alike, so a violation would be caused by the check, as when its transfer cancels a module's handover.
 *
 * To take only a few seconds for each module, the searches of mixtures are cut short. With QUORATE_EFFORT=100,
 * they have the sizes of a quick check. The default check of each module has tests of its own.
 *
 * At those sizes, four modules are UNKNOWN. asks-to-lead, prefers-second and hashicorp-494 reach the limit on
 * states. The quorum of commit-all needs every member, so none can be restarted.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, type TestContext } from "vitest";

import type { Plan } from "#checker/model-check/check/plan.ts";
import { buildRollout } from "#checker/model-check/options/build-rollout.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { findCase, listCases } from "#test/support/corpus.ts";
import { mapTasks, planFor, runPlan, scaleSamples, selectTasks } from "#test/support/plan.ts";
import { extendedTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";

const effort = Number(process.env["QUORATE_EFFORT"] ?? 1);
const maxStates = 25_000 * effort;

const correctModules = [
  ...["pass/designs", "pass/other"].flatMap(listCases),
  "asks-to-lead.mjs",
  "cluster-version.mjs",
  "half-beats.mjs",
  "longer-prevote.mjs",
  "migrated-vote.mjs",
  "negotiated.mjs",
  "prefers-second.mjs",
  "prevote-inside.mjs",
  "tikv-7747-fix.mjs",
];

extendedTest.for(correctModules)(
  "%s does not fail over a copy of itself",
  async (name, context) => {
    const { results } = await runPlan(cutShort(planOverCopy(name, context)));
    const listReasons = (verdict: string) =>
      results
        .filter((each) => each.verdict === verdict && each.cause !== "states")
        .map(({ property, search, reason }) => `${property} ${search.where}: ${reason}`);

    expect(listReasons("violated")).toEqual([]);
    expect(listReasons("unknown")).toEqual([]);
  },
);

extendedTest.for(listCases("pass/storage"))("%s cannot be rolled out", (name, context) => {
  expect(() => planOverCopy(name, context)).toThrow("a rolling upgrade has no power losses");
});

function planOverCopy(name: string, context: TestContext): Plan {
  // A module is known by the hash of its sources, so this file makes it another variant.
  const path = findCase(name);
  const copy = join(createTempDirectory(context), "copy.mjs");
  writeFileSync(copy, `export { variant } from ${JSON.stringify(path)};`);

  const plan = planFor(buildRollout(resolveVariant(copy), resolveVariant(path)), { quick: true });
  const mixtures = selectTasks(plan, "oneUpgrade", "everydayFault", "randomFaults", "randomStarts");
  return { ...mixtures, assessesCoverage: false };
}

const cutShort = (plan: Plan): Plan =>
  mapTasks(scaleSamples(plan, Math.min(1, effort / 10)), (task) =>
    task.maxStates === undefined
      ? task
      : { ...task, maxStates: Math.min(task.maxStates, maxStates) },
  );
