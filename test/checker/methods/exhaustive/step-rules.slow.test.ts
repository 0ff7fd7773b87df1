/** Tests the soundness argument of step-rules.ts on random executions of broken and correct rules. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { Limits } from "#checker/explore/limits.ts";
import { StepRuleMonitor } from "#checker/methods/exhaustive/step-rules.ts";
import { RandomSearch } from "#checker/methods/sampling/random-search.ts";
import { ScheduleRunner } from "#checker/methods/sampling/runner.ts";
import type { Nemesis } from "#checker/methods/sampling/random.ts";
import { safetyProperties } from "#checker/properties/properties.ts";
import { loadVariantSteps } from "#checker/variants/load.ts";
import { resolveWholeSample } from "#test/support/plan.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { findCase, listCases } from "#test/support/corpus.ts";

const withHistory = safetyProperties.filter(({ history }) => history !== undefined);

/** Yields the executions of a guided sample, each with what the rules say of its steps. */
function* sample(file: string, seed: number, maxSteps: number) {
  const { setup, scope } = resolveWholeSample(file);
  const { unchecked, base } = loadVariantSteps(setup.variant);
  const steps = { checked: unchecked, unchecked, base };
  const request = { ...scope, seed, setup, steps, properties: withHistory, maxSteps };
  const search = new RandomSearch(request, new Limits());
  while (search.steps < maxSteps) yield search.runExecution();
}

function monitorSteps({ runner: { start, step, initial }, execution }: Nemesis): StepRuleMonitor {
  const monitor = new StepRuleMonitor(start.setup.scenario, initial.nodes);
  const watched: typeof step = (before, input, rules) => {
    const result = step(before, input, rules);
    const received = input.kind === "deliver" ? input.message : undefined;
    monitor.check({ before, received, after: result.node, sent: result.sent });
    return result;
  };
  new ScheduleRunner(start, watched, []).run(execution.schedule);
  return monitor;
}

test("an execution that violates an invariant breaks a rule on which that one rests", (context) => {
  const violated = new Set<string>();
  const cases = ["amnesia.mjs", "rewrite.mjs"];
  for (const name of [...listCases("fail/unsafe"), ...cases]) {
    for (const nemesis of sample(findCase(name), getTestSeed(context), 5000)) {
      const { violations } = nemesis.execution.past;
      for (const invariant of withHistory.filter(({ history }) => violations.has(history!))) {
        violated.add(invariant.name);
        // The argument for some invariants leaves a single step to the search.
        const isShownByStep = invariant.checkState === null && invariant.checkTransition !== null;
        if (isShownByStep && !cases.includes(name)) continue;
        assert.notEqual(
          monitorSteps(nemesis).explainDoubt(invariant),
          null,
          `${name}: ${invariant.name}`,
        );
      }
    }
  }
  assert.ok(violated.size >= 5, [...violated].join());
});

test("a module that only forgets its commit index obeys the rules while its membership is fixed", (context) => {
  const file = findCase("volatile-commit.variant.mjs");
  const executions = [...sample(file, getTestSeed(context), 10_000)].filter(
    ({ runner }) => runner.start.setup.scenario.voters === undefined,
  );
  assert.ok(executions.length > 10);
  for (const monitor of executions.map(monitorSteps))
    for (const invariant of withHistory) assert.equal(monitor.explainDoubt(invariant), null);
});
