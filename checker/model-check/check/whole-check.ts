/** Collects what is expected of a variant, so that ../answer/gaps.ts can say what its check has left out. */

import { listGaps, type Expectations } from "#checker/verdict/gaps.ts";
import { getScopeTraits } from "#checker/model-check/methods/scopes.ts";
import { isModuleObject } from "#checker/model-check/modules/loading/registry.ts";
import { isChangeInCode } from "./coverage.ts";
import { listGivenRules } from "./given-rules.ts";
import { describeBug, listFoundBugs } from "./known-bugs.ts";
import { isAboutOneScenario, type CheckRequest } from "./check-request.ts";
import type { Result, Row } from "./result.ts";
import { toRowOfNew } from "./rollout/plan-rollout.ts";
import { laggingVoterId } from "./suite/faults/elections.ts";
import type { Task } from "./task.ts";

const wholeCheck = { kind: "wholeCheck", id: "whole-check", where: "in the whole check" } as const;

/** Returns a result for each thing that none of the tasks has put to the test. */
export function assessWholeCheck(row: Row, tasks: readonly Task[]): Result[] {
  const { question, results } = row.question.variant.rollout ? toRowOfNew(row) : row;
  const gaps = listGaps(
    markGlimpses(results, tasks),
    question.named,
    listExpectations(question, tasks),
  );
  return gaps.map((gap) => ({ search: wholeCheck, ...gap }));
}

/**
 * Safety may hold with the long lag although the search for a livelock has given up there, or the reverse. And the
 * election with a lagging voter is searched only for a livelock.
 */
function markGlimpses(results: readonly Result[], tasks: readonly Task[]): Result[] {
  const fallbacks = tasks.filter(({ scope }) => getScopeTraits(scope).keepsToScenario);
  const hasGivenWay = ({ search, property, verdict }: Result): boolean =>
    verdict === "none found" &&
    fallbacks.some((task) => task.unlessProved === search.id && task.properties.includes(property));
  const ids = [laggingVoterId, ...results.filter(hasGivenWay).map(({ search }) => search.id)];

  return results.map((result) =>
    result.coverage !== undefined && ids.includes(result.search.id)
      ? { ...result, coverage: { ...result.coverage, isGlimpse: true } }
      : result,
  );
}

function listExpectations(question: CheckRequest, tasks: readonly Task[]): Expectations {
  const { variant } = question;
  // A check of one scenario claims nothing about a bug that needs another.
  const bugs = isAboutOneScenario(question) ? [] : listFoundBugs(variant);
  return {
    knownBugs: bugs.map((bug) => ({ property: bug.property, description: describeBug(bug) })),
    givenRules: listGivenRules(variant, tasks),
    ...(variant.base && { change: { base: variant.base.name, isInCode: isChangeInCode(variant) } }),
    isObject: isModuleObject(variant),
  };
}
