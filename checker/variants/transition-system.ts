import { getScenarioClusterSettings } from "../../model/cluster/scenarios.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "../../model/cluster/system.ts";
import { createReducedCluster } from "../../model/reductions/compose.ts";
import { ensureVariantModuleLoaded } from "./load.ts";

/** Creates the transition system of a setup, loading its variant module if necessary. */
export function createTransitionSystemForSetup({
  variant,
  scenario,
  searchConfig,
}: ModelSetup): ClusterTransitionSystem {
  ensureVariantModuleLoaded(variant);
  return createReducedCluster(
    variant.name,
    { ...variant.rules, ...getScenarioClusterSettings(scenario) },
    scenario,
    searchConfig,
  );
}
