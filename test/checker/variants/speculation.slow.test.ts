/** Runs the speculation that serves etcd's library, with a variation of the model in the place of a checkout. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { Limits } from "../../../checker/explore/limits.ts";
import { RandomSearch } from "../../../checker/methods/sampling/random-search.ts";
import { safetyProperties } from "../../../checker/properties/properties.ts";
import {
  createSpeculation,
  type BatchStepFunction,
} from "../../../checker/variants/etcd-library/speculation.ts";
import { isPlainDataEqual } from "../../../checker/variants/plain-data.ts";
import {
  searchWithFastSteps,
  type ConcreteTimeoutStepFunction,
  type VariantSteps,
} from "../../../checker/variants/step-call.ts";
import { stepNodeUnfrozen as base } from "../../../model/raft/step.ts";
import { resolveWholeSample } from "../../support/plan.ts";

/** Differs from its base in a few steps of a common kind, so that a prediction goes wrong. */
const unchecked: ConcreteTimeoutStepFunction = (node, input, rules) => {
  const result = base(node, input, rules);
  const isRare = input.kind === "tick" && node.electionElapsed === 6 && node.id === 2;
  return isRare ? { ...result, node: { ...result.node, electionElapsed: 8 } } : result;
};

test("a search with speculation has the outcome of one that waits for every step", async () => {
  const question = resolveWholeSample("mutant:commits-older-term-by-counting");
  const request = {
    ...question.scope,
    setup: question.setup,
    properties: safetyProperties,
    maxSteps: 8000,
  };
  let searches = 0;
  async function search(steps: VariantSteps) {
    searches += 1;
    const sample = new RandomSearch({ ...request, steps }, new Limits());
    await sample.run();
    return [sample.steps, sample.executions, sample.differingSteps];
  }
  const stepAll: BatchStepFunction = (calls) =>
    calls.map(({ node, input, rules, result }) => {
      const actual = unchecked(node, input, rules);
      return isPlainDataEqual(actual, result) ? result! : actual;
    });
  const steps = { checked: unchecked, unchecked, base };
  const speculate = () => createSpeculation(stepAll, base);
  const outcome = await searchWithFastSteps({ ...steps, speculate }, search);
  assert.ok(searches > 1 && outcome[2]! > 0);
  assert.deepEqual(outcome, await search(steps));
});
