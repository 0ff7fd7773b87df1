import { getScenarioClusterSettings } from "../../model/cluster/scenarios.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "../../model/cluster/system.ts";
import { stepNode, stepNodeUnfrozen } from "../../model/raft/step.ts";
import { createReducedCluster } from "../../model/reductions/compose.ts";
import { ensureVariantModuleLoaded } from "./load.ts";

/** Creates the transition system in which to search a setup, loading its variant module if necessary. */
export function createTransitionSystemForSetup(
  { variant, scenario, searchConfig }: ModelSetup,
  step = stepNodeUnfrozen,
): ClusterTransitionSystem {
  ensureVariantModuleLoaded(variant);
  return createReducedCluster(
    variant.name,
    { ...variant.rules, ...getScenarioClusterSettings(scenario) },
    scenario,
    searchConfig,
    step,
  );
}

/**
 * Creates the same system with the reference step function, which uses immer. Traces are recorded
 * and replayed in it, so a counterexample does not depend on the faster twin that found it.
 */
export const createReferenceSystem = (setup: ModelSetup): ClusterTransitionSystem =>
  createTransitionSystemForSetup(setup, stepNode);
