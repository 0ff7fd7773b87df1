/**
 * Adds the results that concern a whole check rather than one search. For example, every search may
 * pass although a branch of the module never ran, or although the release has a known bug that none
 * of them found. This file collects what is expected of the variant, and verdict/gaps.ts compares
 * the results with that.
 */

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

/** Returns a result for each thing that none of the tasks has exercised. */
export function assessWholeCheck(row: Row, tasks: readonly Task[]): Result[] {
  const { request, results } = row.request.variant.rollout ? toRowOfNew(row) : row;
  const gaps = listGaps(
    markGlimpses(results, tasks),
    request.named,
    listExpectations(request, tasks),
  );
  return gaps.map((gap) => ({ search: wholeCheck, ...gap }));
}

/**
 * Marks the coverage of the searches that saw only part of a scenario with a far-behind follower,
 * so that their code does not count as searched (see `Coverage.isGlimpse`). There are two cases:
 *
 * - The search gave up on some property, and its fallback with a short lag took over.
 * - It is the election with a lagging voter, which is searched only for a livelock.
 */
function markGlimpses(results: readonly Result[], tasks: readonly Task[]): Result[] {
  const fallbacks = tasks.filter(({ scope }) => getScopeTraits(scope).keepsToScenario);
  const wasReplacedByFallback = ({ search, property, verdict }: Result): boolean =>
    verdict === "none found" &&
    fallbacks.some((task) => task.unlessProved === search.id && task.properties.includes(property));
  const ids = [
    laggingVoterId,
    ...results.filter(wasReplacedByFallback).map(({ search }) => search.id),
  ];

  return results.map((result) =>
    result.coverage !== undefined && ids.includes(result.search.id)
      ? { ...result, coverage: { ...result.coverage, isGlimpse: true } }
      : result,
  );
}

function listExpectations(request: CheckRequest, tasks: readonly Task[]): Expectations {
  const { variant } = request;
  // A check of one scenario claims nothing about a bug that needs another.
  const bugs = isAboutOneScenario(request) ? [] : listFoundBugs(variant);
  return {
    knownBugs: bugs.map((bug) => ({ property: bug.property, description: describeBug(bug) })),
    givenRules: listGivenRules(variant, tasks),
    ...(variant.base && { change: { base: variant.base.name, isInCode: isChangeInCode(variant) } }),
    isObject: isModuleObject(variant),
  };
}
