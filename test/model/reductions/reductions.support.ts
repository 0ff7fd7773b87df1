/** Shared by reductions.test.ts and reductions.slow.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { buildModelSetup, type ModelSetupOptions } from "../../support/model.ts";
import type { SearchConfigOverrides } from "../../../model/cluster/config.ts";
import { createCluster } from "../../../model/reductions/compose.ts";
import {
  analyzeProgressVerdicts,
  exploreWithTestDefaults,
} from "../../checker/explore/search-helpers.ts";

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

const disabledReductions: readonly SearchConfigOverrides[] = [
  { termNormalization: false },
  { timeouts: "eager" },
  { por: false },
  { termNormalization: false, timeouts: "eager", por: false },
];

/**
 * Explores each variant completely. The bound on campaigns ensures that the search terminates even
 * without term normalization. random-reductions.test.ts covers random setups.
 */
export function testReductionsOnVariants({
  variants,
  maxCampaigns,
}: {
  variants: readonly string[];
  maxCampaigns: number;
}): void {
  const bounded = { maxCampaigns, delay: "sync" } as const;
  for (const variant of variants) {
    test(`${variant} has the same verdicts with and without each reduction`, async () => {
      const reduced = await analyze(variant, buildOptions(3, bounded));
      for (const unreduced of disabledReductions) {
        const full = await analyze(variant, buildOptions(3, { ...bounded, ...unreduced }));
        assert.deepEqual(full.progress, reduced.progress, JSON.stringify(unreduced));
        assert.ok(full.states >= reduced.states);
      }
    });
  }
}
