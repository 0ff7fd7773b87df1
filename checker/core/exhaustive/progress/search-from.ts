/**
 * Searches the continuations of a trace, for claims that its own steps cannot show.
 *
 * For example, a trace can show a cluster without a leader, but not that a stable leader is unreachable
 * from there. For that, we explore everything that can follow its last state.
 */

import { overrideSearchConfig, type SearchConfigOverrides } from "#model/cluster/config.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import type { ClusterSearchResult } from "#checker/core/exhaustive/incompleteness.ts";
import { searchBreadthFirst } from "#checker/core/explore/bfs.ts";
import { summarizeSearch } from "#checker/core/explore/explore.ts";
import { Exploration } from "#checker/core/explore/search.ts";
import { TermNormalizationError } from "#checker/core/variant-steps/step-call.ts";
import { findCollisionLabels } from "./fairness.ts";

/** Whether the search has shown the claim, refuted it, or reached its state limit first. */
export type SearchOutcome = "shown" | "refuted" | "undecided";

/** A search from the states of a trace gives up at this size, after some seconds. */
const maxStates = 1_000_000;

/**
 * Searches from the `initial` states, by default with the reductions for progress properties.
 *
 * @param excludedLabels - The labels of the steps to skip.
 * @param decide - Called each time the graph has doubled, and at the end. If even the complete graph
 *   does not show the claim, the claim is refuted.
 */
export function searchFrom(
  setup: ModelSetup,
  initial: readonly ClusterState[],
  excludedLabels: number,
  decide: (explored: ClusterSearchResult) => SearchOutcome,
  reductions: SearchConfigOverrides = { abstraction: "progress" },
): SearchOutcome {
  const searchConfig = overrideSearchConfig(setup.searchConfig, { symmetry: false, ...reductions });
  const cluster = createReducedCluster({ ...setup, searchConfig });
  const system = { ...excludeSteps(cluster, excludedLabels), initial };
  const search = new Exploration(system, { properties: [], keepsGraph: true });

  let checkpoint = 1000;
  try {
    for (const isNewLevel of searchBreadthFirst(search)) {
      if (!isNewLevel || search.states < checkpoint) continue;
      const outcome = decide(summarizeSearch(search, "states"));
      if (outcome !== "undecided" || search.states >= maxStates) return outcome;
      checkpoint = Math.min(2 * search.states, maxStates);
    }
  } catch (error) {
    if (!(error instanceof TermNormalizationError)) throw error;
    // The module may copy old terms, so try again with a normalization that allows for that. If that
    // fails too, a check would have recorded the trace without term normalization.
    if (cluster.copiesTerms) return "refuted";
    return searchFrom({ ...setup, copiesTerms: true }, initial, excludedLabels, decide, reductions);
  }
  return decide(summarizeSearch(search, null)) === "shown" ? "shown" : "refuted";
}

/** Returns a cluster that takes no step with any of these labels. */
function excludeSteps(cluster: ReturnType<typeof createReducedCluster>, excludedLabels: number) {
  return {
    ...cluster,
    findExcludedLabels: (state: ClusterState) =>
      excludedLabels |
      (cluster.findExcludedLabels?.(state) ?? 0) |
      (excludedLabels & edgeLabelFlags.collision ? findCollisionLabels(state, cluster) : 0),
    guard(...request: Parameters<typeof cluster.guard>) {
      const result = cluster.guard(...request);
      const isExcluded = result.shared !== null && (result.edgeLabels & excludedLabels) !== 0;
      return isExcluded ? { shared: null, refusedBy: "faults" } : result;
    },
  };
}
