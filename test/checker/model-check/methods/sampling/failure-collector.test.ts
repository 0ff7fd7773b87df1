/** Specifies how long a random search goes on after it has found something. */

import { expect, test } from "vitest";

import { safetyProperties, clientVisibleInvariants } from "#checker/core/properties/properties.ts";
import { FailureCollector } from "#checker/model-check/methods/sampling/failure-collector.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { ScheduleState } from "#checker/model-check/methods/sampling/schedule.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { resolveWholeSample } from "#test/support/plan.ts";

const harm = clientVisibleInvariants[0]!;
const internalRule = safetyProperties.find((each) => !clientVisibleInvariants.includes(each))!;

/** Returns the collector of a search of 1,000 steps, which has found a violation at step 900. */
function collect(invariant: typeof harm): FailureCollector {
  const { setup, scope } = resolveWholeSample("etcd-3.6");
  const collector = new FailureCollector({
    ...scope,
    setup,
    properties: safetyProperties,
    maxSteps: 1000,
  });
  const runner = new ScheduleRunner({ setup, draw: 0 }, stepNodeUnfrozen, []);
  const { members, clients, clocks, history } = runner.initial;
  const execution = new ScheduleState(members, clients, clocks, history, null, 0, invariant);
  collector.addIfViolated({ runner, execution }, 900);
  return collector;
}

test("after a broken internal rule, even a short search runs on past it, to show its harm", () => {
  const collector = collect(internalRule);
  expect(collector.undecided).not.toContain(internalRule);
  expect([60_899, 60_900].map((steps) => collector.needsMoreSteps(steps))).toEqual([true, false]);
});

test("after visible harm, a search only looks briefly for a smaller example", () => {
  const collector = collect(harm);
  expect(collector.undecided).toContain(harm);
  expect([10_899, 10_900].map((steps) => collector.needsMoreSteps(steps))).toEqual([true, false]);
});
