/** Tests what a module's invariant sees of the `own` of a member that has stopped. */

import { expect } from "vitest";

import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { check } from "#test/support/api.ts";
import { planFor, runPlan, selectTasks } from "#test/support/plan.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { writeFile } from "./modules.support.ts";

/** Every step sets both fields, so a restart does not depend on what was on disk. */
const code = `
const whenDown = (name, isExpected) => ({ name, description: "A test.",
  checkState: ({ members }) => members.some((each) => !each.up && !each.isNew && !isExpected(each.own)) ? "no" : null });
const own = { kept: true, lost: true };
export const variant = {
  extends: "etcd-3.6", own: { kept: false, lost: false }, durable: ["kept"], init: () => ({ own }),
  invariants: [whenDown("KeepsDurable", ({ kept, lost }) => kept && !lost), whenDown("Forgets", ({ kept }) => !kept),
    { name: "KeepsAll", description: "A test.", checkTransition: (a, b) => (a.own.lost && !b.own.lost ? "no" : null) }],
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    return { ...result, node: { ...result.node, own } };
  },
};`;

slowTest.for<[string, CheckRequestOptions]>([
  ["crashed", { scenario: "leader-crash", electionTick: 3, proposals: 0 }],
  ["removed", { scenario: "replace-member", crashes: 0, changes: ["remove"] }],
])("a %s member has only its durable fields", async ([, options]) => {
  const file = writeFile(code);
  const decide = async (property: string) =>
    (await check(file, { ...options, maxStates: 20_000, properties: [property] })).results[0]!
      .verdict;
  expect(await decide("Forgets")).toBe("violated");
  expect(await decide("KeepsDurable")).not.toBe("violated");
});

extendedTest.for([
  ["KeepsAll", ["Forgets"], "violated"],
  ["Forgets", ["KeepsAll"], "violated"],
  ["KeepsDurable", ["KeepsAll", "Forgets"], "none found"],
] as const)("a random search tests %s at a crash", async ([property, skip, verdict]) => {
  const plan = selectTasks(planFor(writeFile(code), { quick: true, skip }), "random-faults");
  expect((await runPlan(plan)).byProperty[property]!.verdict).toBe(verdict);
});

slowTest("a misspelled field of own is an error in exact and random searches", async () => {
  const file = writeFile(code.replace("b.own.lost", "b.own.lots"));
  const error = /unknown field "lots" in own\. The nearest name is "lost"/;
  await expect(check(file, { scenario: "rejoin", properties: ["KeepsAll"] })).rejects.toThrow(
    error,
  );

  const plan = selectTasks(planFor(file, { quick: true, skip: ["Forgets"] }), "random-faults");
  expect((await runPlan(plan)).byProperty["KeepsAll"]!.reason).toMatch(error);
});
