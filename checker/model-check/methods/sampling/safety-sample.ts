/**
 * Defines the method that searches random executions for safety violations. random-search.ts runs the
 * search, and this file turns its result into one finding for each property.
 *
 * A random search can find a counterexample, but never prove a property. So a property without one
 * stays undecided, with a reason such as "no violation was found" or "a limit stopped the search".
 */

import type { StopReason } from "#checker/core/explore/limits.ts";
import { claimViolation, leaveUndecided, type Finding } from "#checker/core/findings/finding.ts";
import { ofKind, type Method } from "#checker/core/findings/method.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { searchWithFastSteps } from "#checker/core/variant-steps/step-call.ts";
import type { AnyNetworkScope, SampleScope } from "#checker/model-check/methods/scopes.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import type { ExecutionSource } from "./execution-source.ts";
import type { RecordedViolation } from "./failure-collector.ts";
import { RandomSearch } from "./random-search.ts";

/** The step budget at an effort of 1. */
export const defaultSafetySteps = 1_000_000;

export const randomSearch: Method<ClusterInvariant, AnyNetworkScope | SampleScope> = {
  name: "random-search",
  kind: "sample",
  accepts: ofKind("safety", "reads", "user"),

  async run({ setup, scope, properties }, limits) {
    const variantSteps = loadVariantSteps(setup.variant);
    const maxSteps = defaultSafetySteps * scope.effort;
    const request = { ...scope, setup, properties, maxSteps };
    const { search, result } = await searchWithFastSteps(variantSteps, async (steps) => {
      const search = new RandomSearch({ ...request, steps }, limits);
      return { search, result: await search.run() };
    });

    const { source } = search;
    const { counterexamples, unconfirmed, stopReason } = result;
    const { differingSteps } = source.watcher;
    const comparison = variantSteps.base && { differingSteps };
    const searches = [{ ...source.summarize(), ...comparison, stopReason }];

    // In this scope, a proof runs too. If we found no violation, its result is the more informative
    // one.
    if (counterexamples.size === 0 && scope.kind === "anyNetwork")
      return { findings: [], searches };
    const endedEarly = counterexamples.size > 0 || unconfirmed !== null;
    const reason = explainIncompleteRandomSearch(stopReason, endedEarly);
    return { findings: listRandomSearchFindings(source, result, reason), searches };
  },
};

/**
 * Returns one finding for each invariant that a random search has tested.
 *
 * @param reason - Why an invariant without a counterexample is undecided.
 */
export function listRandomSearchFindings(
  { request, watcher }: ExecutionSource,
  { counterexamples, unconfirmed }: RecordedViolation,
  reason: Reason,
): Finding[] {
  // If a module declares `timing`, only this search tests its reads. So if it served none, they are
  // untested.
  const hasMissedReads = request.isTimed && reason.kind === "sampled" && !watcher.hasServedRead;

  return request.properties.map((property) => {
    if (property === unconfirmed) return leaveUndecided(property, { kind: "unconfirmedSample" });
    if (property.kind === "reads" && hasMissedReads)
      return leaveUndecided(property, { kind: "noAnsweredRead" });
    const trace = counterexamples.get(property);
    return trace === undefined ? leaveUndecided(property, reason) : claimViolation(property, trace);
  });
}

/** Returns the reason why a random search leaves a property undecided. */
export function explainIncompleteRandomSearch(
  stopReason: StopReason | null,
  hasViolation: boolean,
): Reason {
  if (stopReason !== null) return { kind: "searchStopped", limit: stopReason };
  return { kind: hasViolation ? "endedEarly" : "sampled" };
}
