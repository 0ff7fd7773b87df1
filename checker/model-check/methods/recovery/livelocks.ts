/**
 * Defines the method that searches for a livelock from generated initial states. start-search.ts does
 * the work.
 *
 * A variant may keep its leader in the scenario that the user asked for, and yet lose it again and
 * again in another, such as one with a learner and a voter down. leader-watch.ts also finds such
 * states, by random runs.
 */

import { uniq } from "es-toolkit";

import type { ProgressOptions } from "#checker/core/exhaustive/progress/checkpoints.ts";
import { isViolated, leaveUndecided } from "#checker/core/findings/finding.ts";
import { ofKind, type Method } from "#checker/core/findings/method.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import type { ProgressProperty } from "#checker/core/properties/progress-properties.ts";
import { explainIncompleteRandomSearch } from "#checker/model-check/methods/sampling/safety-sample.ts";
import type { StartsScope } from "#checker/model-check/methods/scopes.ts";
import { StartChecker } from "./start-checker.ts";

/** With a shorter election timeout, etcd itself can lose its leader on a healthy network. */
export const minStableElectionTick = 3;

/**
 * Imports the search on demand, so that commands which do not need fast-check do not pay for loading
 * it.
 */
export const loadStartSearch = () => import("./start-search.ts");

export const defineStartSearch = (
  options: ProgressOptions,
): Method<ProgressProperty | ClusterInvariant, StartsScope> => ({
  name: "generated-starts",
  kind: "sample",
  accepts: ofKind("progress", "user"),

  async run({ setup, scope, properties }, limits) {
    const { searchGeneratedStarts } = await loadStartSearch();
    const request = { ...setup, members: scope.members, ...options };
    const checker = new StartChecker(request, properties, limits);
    const found = await searchGeneratedStarts(checker, scope);

    // A client's write may also have violated an invariant that was not asked for.
    const reported = uniq([...properties, ...found.map(({ property }) => property)]);
    const stopReason = limits.findStopReason();
    const incomplete = explainIncompleteRandomSearch(stopReason, found.some(isViolated));
    const findings = reported.map(
      (property) =>
        found.find((each) => each.property === property) ?? leaveUndecided(property, incomplete),
    );

    const { states, sizes, firstPanic } = checker;
    return { findings, searches: [{ states, sizes: [...sizes], ...firstPanic, stopReason }] };
  },
});
