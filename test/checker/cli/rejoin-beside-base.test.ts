/** Tests what the author of a change learns if it fails as its base does. */

import { expect, test } from "vitest";

import type { ModelOptions } from "#checker/check/options/schema.ts";
import { resolvePlan } from "#checker/plan/plan.ts";
import { planRejoinBesideBase } from "#checker/plan/rejoin-beside-base.ts";
import type { PropertyResult } from "#checker/reports/check-schema.ts";
import { findCase } from "#test/support/corpus.ts";
import { extendedTest } from "#test/support/suite.ts";
import { runQuorate } from "./in-process.ts";

const livelock = { property: "EventuallyStableLeader", verdict: "violated" };
const shared = { ...livelock, base: { variant: "etcd-3.4", verdict: "violated" } };
const unsafe = { property: "ElectionSafety", verdict: "violated" };

test.for<[string, object[], ModelOptions, string[]]>([
  ["a livelock of both", [shared], {}, ["retake, 3", "etcd-3.4, 3"]],
  ["one of five members", [shared], { members: 5 }, ["retake, 5", "etcd-3.4, 5"]],
  ["a livelock of the change alone", [livelock], {}, []],
  ["a violation of safety", [shared, unsafe], {}, []],
  ["a quick check", [shared], { quick: true }, []],
  ["a named scenario", [shared], { scenario: "rejoin" }, []],
])("what is compared after %s", ([, results, options, expected]) => {
  const plan = resolvePlan(findCase("retake"), options);
  const plans = planRejoinBesideBase(plan, results as PropertyResult[], options);
  const setups = plans.map(([first]) => first!.setup);
  expect(setups.map(({ variant, scenario }) => `${variant.name}, ${scenario.members}`)).toEqual(
    expected,
  );
});

extendedTest(
  "a change that cures the rejoin still fails, and is shown beside its base",
  async () => {
    const { code, out } = await runQuorate("check", findCase("retake"), "--quiet");
    expect(code).toBe(1);
    expect(out).toMatch(/^FAIL {2}retake can livelock/);
    expect(out).toMatch(/retake +holds\*? +at most 3\*? +0\.\d+ s/);
    expect(out).toMatch(/etcd-3\.4 +violated +unbounded +3\.\d s/);
  },
);
