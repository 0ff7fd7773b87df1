/** Searches for violations of safety with random executions. */

import type { SearchStopReason } from "../../explore/limits.ts";
import type { ClusterInvariant } from "../../properties/invariants.ts";
import { loadVariantSteps } from "../../variants/load.ts";
import { searchWithFastSteps } from "../../variants/step-call.ts";
import { stopDescriptions } from "../exhaustive/incompleteness.ts";
import { selectProperties, stopsFaults, type Method } from "../method.ts";
import { RandomSearch } from "./random-search.ts";
import type { Finding } from "../finding.ts";

/** The size of a search with the usual effort. */
const usualSteps = 1_000_000;

const unconfirmedReason =
  "a random execution seems to violate it, but not in the exact model; it may read a field that samples only approximate, such as inbox";

export const randomSearch: Method<ClusterInvariant, "anyNetwork" | "sample"> = {
  name: "random-search",
  kind: "sample",
  scopes: ["anyNetwork", "sample"],

  plan: (task) => (stopsFaults(task) ? [] : [selectProperties(task, "safety", "reads", "user")]),

  async run({ setup, scope, properties, accepted = [] }, limits) {
    const steps = loadVariantSteps(setup.variant);
    const maxSteps = usualSteps * scope.effort;
    const request = { ...scope, setup, properties, accepted, maxSteps };
    const { search, stopReason } = await searchWithFastSteps(steps, async (fast) => {
      const search = new RandomSearch({ ...request, steps: fast }, limits);
      return { search, stopReason: await search.run() };
    });
    const { counterexamples, executions, differingSteps } = search;
    const size = { states: search.steps, executions, ...(steps.base && { differingSteps }) };
    const searches = [{ ...size, ...search.startCounts, seed: scope.seed, stopReason }];
    // On any network, the proof says more about a property that the sample does not violate.
    if (counterexamples.size === 0 && scope.kind === "anyNetwork")
      return { findings: [], searches };
    const incompleteBecause = [
      explainIncompleteSample(stopReason, counterexamples.size > 0 || search.unconfirmed !== null),
    ];
    return { findings: listSampledFindings(search, incompleteBecause), searches };
  },
};

/** Says what a sample has shown about each of its invariants. */
export const listSampledFindings = (
  { request, counterexamples, unconfirmed }: RandomSearch,
  incompleteBecause: readonly string[],
): Finding[] =>
  request.properties.map((property): Finding => {
    const trace = counterexamples.get(property);
    const open = { property, violation: null, incompleteBecause, vacuity: null };
    if (property === unconfirmed)
      return { ...open, incompleteBecause: [unconfirmedReason], suspected: true };
    return trace === undefined ? open : { ...open, violation: trace.reason, trace };
  });

/** Says why a sample leaves a property unknown. */
export function explainIncompleteSample(
  stopReason: SearchStopReason | null,
  hasViolation: boolean,
): string {
  if (stopReason !== null) return `the search ${stopDescriptions[stopReason]}`;
  if (hasViolation) return "the search ended early, because another property is violated";
  return "a sample cannot show that a property holds";
}
