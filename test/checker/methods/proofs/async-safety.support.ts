/** Shared by async-safety.test.ts and async-safety.slow.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import {
  checkAsyncSafety,
  type AsyncSafetyRequest,
  type AsyncSafetyOutcome,
} from "../../../../checker/methods/proofs/any-network/async-safety.ts";
import { replay } from "../../../../checker/api.ts";
import { Budget } from "../../../../checker/explore/budget.ts";
import { safetyProperties } from "../../../../checker/properties/properties.ts";
import { mutantVariants } from "../../../../checker/variants/mutants.ts";
import { stepNodeUnfrozen } from "../../../../model/raft/step.ts";
import { check } from "../../../support/api.ts";
import { resolveQuestions } from "../../../../checker/check/questions.ts";

export const createAsyncNetworkSetup = (variant: Parameters<typeof resolveQuestions>[0]) =>
  resolveQuestions(variant, {})[0]!.setup;

export const isVerified = ({
  frontier,
  suspected,
  brokenAssumption,
}: AsyncSafetyOutcome): boolean =>
  frontier === 0 && suspected.length === 0 && brokenAssumption === null;

export function search(request: Partial<AsyncSafetyRequest>) {
  const defaults = {
    setup: createAsyncNetworkSetup("etcd-3.5"),
    properties: safetyProperties,
    maxEntries: 1,
    electionTicks: [2, 5],
    seed: 1,
    effort: 1,
    step: stepNodeUnfrozen,
  };
  return checkAsyncSafety({ ...defaults, ...request }, new Budget());
}

export function testDefaultCheckOnMutants(mutants: typeof mutantVariants): void {
  for (const { name, caughtBy } of mutants) {
    if (!safetyProperties.some((property) => property.name === caughtBy)) continue;
    test(`the default check catches ${name}, and its traces replay`, async (context) => {
      const { traces } = await check({ variant: name });
      // When the search starts from empty logs, a leader that overwrites its log
      // overwrites its entries in the same step in which it becomes leader. LeaderAppendOnly does not
      // apply to that step, so LeaderCompleteness catches the bug instead.
      const expected =
        name === "mutant:leader-overwrites-its-log" ? "LeaderCompleteness" : caughtBy;
      assert.ok(expected in traces, `caught only by ${Object.keys(traces).join()}`);
      for (const trace of Object.values(traces)) {
        assert.ok(replay(trace).ok, trace.claim.property);
        void context.annotate(`${trace.claim.property}: ${trace.steps.length} steps`);
      }
    });
  }
}
