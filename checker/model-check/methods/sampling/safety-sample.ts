/** Searches for violations of safety with random executions. */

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

/** The size of a search with the usual effort. */
export const usualSafetySteps = 1_000_000;

export const randomSearch: Method<ClusterInvariant, AnyNetworkScope | SampleScope> = {
  name: "random-search",
  kind: "sample",
  accepts: ofKind("safety", "reads", "user"),

  async run({ setup, scope, properties }, limits) {
    const variantSteps = loadVariantSteps(setup.variant);
    const maxSteps = usualSafetySteps * scope.effort;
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

    // On any network, the proof says more about a property that the sample does not violate.
    if (counterexamples.size === 0 && scope.kind === "anyNetwork")
      return { findings: [], searches };
    const endedEarly = counterexamples.size > 0 || unconfirmed !== null;
    const reason = explainIncompleteSample(stopReason, endedEarly);
    return { findings: listSampledFindings(source, result, reason), searches };
  },
};

/**
 * Says what a sample has shown about each of its invariants.
 *
 * @param reason - Why an invariant without a counterexample is unknown.
 */
export function listSampledFindings(
  { request, watcher }: ExecutionSource,
  { counterexamples, unconfirmed }: RecordedViolation,
  reason: Reason,
): Finding[] {
  // Only the timed sample tests the reads of a module with `timing`, so it must have seen an answer.
  const hasMissedReads = request.isTimed && reason.kind === "sampled" && !watcher.hasAnsweredRead;

  return request.properties.map((property) => {
    if (property === unconfirmed) return leaveUndecided(property, { kind: "unconfirmedSample" });
    if (property.kind === "reads" && hasMissedReads)
      return leaveUndecided(property, { kind: "noAnsweredRead" });
    const trace = counterexamples.get(property);
    return trace === undefined ? leaveUndecided(property, reason) : claimViolation(property, trace);
  });
}

/** Says why a sample leaves a property unknown. */
export function explainIncompleteSample(
  stopReason: StopReason | null,
  hasViolation: boolean,
): Reason {
  if (stopReason !== null) return { kind: "searchStopped", limit: stopReason };
  return { kind: hasViolation ? "endedEarly" : "sampled" };
}
