/**
 * A *first try* is an exhaustive search that gives up early. Most scenarios are small, and for those it
 * gives the shortest counterexample and the exact worst case before any proof has to run.
 */

import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import { progressSearch } from "#checker/core/exhaustive/progress/progress-search.ts";
import type { Method, Problem } from "#checker/core/findings/method.ts";
import { isWorstCase, submitsWrite } from "#checker/core/properties/properties.ts";

export const shortInvariantSearch = asFirstTry(invariantSearch, () => 100_000);
export const shortProgressSearch = asFirstTry(progressSearch, sizeFirstProgressSearch);

/** An exact worst case or a picture is worth a longer try, and the proof of a write is slow. */
function sizeFirstProgressSearch({ properties, setup, foldsStates = false }: Problem): number {
  const wantsWholeGraph =
    foldsStates || properties.some((each) => isWorstCase(each) || submitsWrite(each));
  return wantsWholeGraph && setup.searchConfig.network.delay === "sync" ? 200_000 : 10_000;
}

/** A first try gives up once this many states await expansion, because it would seldom finish. */
const maxFrontier = 4000;

/** The proofs that follow run a module at every timer value, so its first tries may take longer. */
const moduleFactor = 5;

/** Returns a method that gives up at a number of states. */
function asFirstTry(method: Method, getMaxStates: (problem: Problem) => number): Method {
  return {
    ...method,
    async run(problem, limits, announce) {
      const factor = problem.setup.variant.rules.module === undefined ? 1 : moduleFactor;
      const limited = limits.withinStates(factor * getMaxStates(problem)).with({ maxFrontier });
      return await method.run(problem, limited, announce);
    },
  };
}
