/** Replaces the searches of a command, so that any outcome can be tested at no cost. */

import { vi } from "vitest";

import { afterError } from "#checker/verdict/decide-verdict.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import * as runPlan from "#checker/model-check/check/run-plan.ts";
import { notRun } from "#test/checker/model-check/check/report/rows.ts";

export const thrown = notRun("LogMatching", afterError("the module threw"));

/** Until the test ends, each row that has a task gets the result at its position. */
export const answerWith = (...results: readonly Result[]) =>
  vi.spyOn(runPlan, "runChecks").mockImplementation((plans) => {
    const rows = plans.map(({ request, tasks }, i) => ({
      request,
      results: tasks.length > 0 ? [results[i]!] : [],
      advisoryResults: [],
    }));
    return Promise.resolve(rows);
  });
