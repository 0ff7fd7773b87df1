/** Shared by reductions.test.ts and reductions.slow.test.ts. */

import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import { createCluster } from "#model/reductions/compose.ts";
import {
  analyzeProgressVerdicts,
  exploreWithTestDefaults,
} from "#test/checker/explore/search-helpers.ts";
import { buildModelSetup, type ModelSetupOptions } from "#test/support/model.ts";

export const buildOptions = (
  electionTick: number,
  searchConfig: SearchConfigOverrides,
): ModelSetupOptions => ({
  electionTick,
  budgets: {},
  searchConfig,
});

export async function analyze(variant: string, options: ModelSetupOptions, maxStates = Infinity) {
  const cluster = createCluster(buildModelSetup(variant, options));
  const limits = { maxStates };
  const explored = await exploreWithTestDefaults(cluster, { limits, keepsGraph: true });
  return { progress: analyzeProgressVerdicts(explored), states: explored.states };
}
