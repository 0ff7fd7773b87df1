/** Tests that an option takes effect or is an error. */

import { expect, test } from "vitest";

import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { defineModule } from "#test/checker/model-check/check/support.ts";
import { matchUsageError } from "#test/support/assertions.ts";
import { planFor } from "#test/support/plan.ts";

const stable = "EventuallyStableLeader";
const rejoin = { scenario: "rejoin" };
const rounds = { properties: ["ElectionRounds"] };
const variant = defineModule({
  invariants: [{ name: "Claim", description: "", checkState: () => null }],
});

test.for<[CheckRequestOptions, RegExp]>([
  [{ quick: true, ...rejoin }, /^--quick applies only/],
  [{ quick: true, ...rounds }, /^--quick applies only/],
  [{ properties: ["EventuallyRecovers", stable], ...rejoin }, /chooses its own faults/],
  [{ skip: [stable], ...rounds }, /nothing is left/],
  [{ skip: ["safety", stable, "Claim"], ...rejoin }, /nothing is left/],
  [{ seed: 0, ...rounds }, /^--seed has no effect/],
  [{ effort: 2, scenario: "bootstrap" }, /^--effort has no effect/],
  [{ latency: 1, skip: ["RecoveryTime", "BaseComparison"] }, /^--latency has no effect/],
  [{ maxEntries: 1, skip: ["safety"] }, /^--max-entries has no effect/],
  [{ maxEntries: 1, delay: 1, ...rounds }, /^--max-entries has no effect/],
  [{ maxEntries: 1, delay: 1, set: ["transfers=1"] }, /^--max-entries has no effect/],
  [{ maxEntries: 1, quick: true }, /^--max-entries has no effect/],
  [{ latency: 1, properties: ["EventuallyRecovers"] }, /^--latency has no effect/],
  [{ maxStates: 52_000 }, /^--max-states has no effect/],
  [{ skip: ["NoPanic", "RecoveryTime"], ...rounds }, /^--skip RecoveryTime has no effect/],
  [{ skip: ["NoSuchThing"] }, /unknown property/],
])("%j is an error", ([options, error]) => {
  expect(() => planFor(variant, options)).toThrow(matchUsageError(error));
});

test("a release has no quick check", () => {
  expect(() => planFor("etcd-3.6", { quick: true })).toThrow(/^--quick applies only/);
});

test.for<CheckRequestOptions>([
  { seed: 2, effort: 2, latency: 1, maxStates: 10, ...rejoin },
  { seed: 2, effort: 2, properties: ["EventuallyRecovers"] },
  { properties: ["RecoveryTime"] },
  { maxEntries: 1 },
  { maxEntries: 3, delay: 0 },
  { quick: false, ...rejoin },
  {
    fairTimeouts: false,
    delay: 1,
    properties: [{ name: "Goal", description: "", eventually: () => true }],
  },
  { skip: ["liveness"], properties: ["NoPanic", stable], ...rejoin },
  // A write may violate these, although no task asks about them.
  { skip: ["NoPanic", "Claim"], properties: ["EventuallyCommitted"] },
  { skip: [stable], properties: ["NoPanic", "StepDowns:0"] },
])("%j takes effect", (options) => {
  expect(() => planFor(variant, options)).not.toThrow();
});
