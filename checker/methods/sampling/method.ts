/** Searches for violations of safety with random executions. */

import type { ClusterInvariant } from "../../properties/invariants.ts";
import { loadVariantSteps } from "../../variants/load.ts";
import { searchWithFastSteps } from "../../variants/step-call.ts";
import { stopDescriptions } from "../exhaustive/search-gaps.ts";
import { selectProperties, type Finding, type Method } from "../method.ts";
import { RandomSearch } from "./random-search.ts";

/** The size of a search with the usual effort. */
const usualSteps = 1_000_000;

export const randomSearch: Method<ClusterInvariant, "anyNetwork" | "sample"> = {
  name: "random-search",
  kind: "sample",
  scopes: ["anyNetwork", "sample"],

  plan: (question) => [selectProperties(question, "safety", "reads")],

  async run({ setup, scope, properties }, budget) {
    const steps = loadVariantSteps(setup.variant);
    const maxSteps = usualSteps * scope.effort;
    const request = { ...scope, setup, properties, maxSteps };
    const { search, stopReason } = await searchWithFastSteps(steps, async (fast) => {
      const search = new RandomSearch({ ...request, steps: fast }, budget);
      return { search, stopReason: await search.run() };
    });
    const { counterexamples, executions, differingSteps } = search;
    const size = { states: search.steps, executions, ...(steps.base && { differingSteps }) };
    const searches = [{ ...size, seed: scope.seed, stopReason }];
    // On any network, the proof says more about a property that the sample does not violate.
    if (counterexamples.size === 0 && scope.kind === "anyNetwork")
      return { findings: [], searches };
    let gap = "a sample cannot show that a property holds";
    if (counterexamples.size > 0)
      gap = "the search ended early, because another invariant is violated";
    else if (stopReason !== null) gap = `the search ${stopDescriptions[stopReason]}`;
    const findings = properties.map((property): Finding => {
      const trace = counterexamples.get(property);
      const violation = trace?.reason ?? null;
      return { property, violation, gaps: [gap], vacuity: null, ...(trace && { trace }) };
    });
    return { findings, searches };
  },
};
