/** Shared by progress-reductions.test.ts and progress-reductions.slow.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { findStableStates } from "../../../checker/methods/exhaustive/liveness.ts";
import { buildModelSetup } from "../../support/model.ts";
import { resolveSetupRules, type ModelSetup } from "../../../model/cluster/setup.ts";
import { edgeLabelFlags } from "../../../model/cluster/edge-labels.ts";
import type { SearchConfigOverrides } from "../../../model/cluster/config.ts";
import { createStableLeaderReduction } from "../../../model/reductions/stable-leader.ts";
import { createCluster } from "../../../model/reductions/compose.ts";
import { progressProperties } from "../../../checker/properties/progress-properties.ts";
import type { ModelClusterState } from "../../../traces/format/record.ts";
import { countBisimulationClasses } from "./bisimulation.ts";
import {
  exploreWithTestDefaults,
  analyzeProgressVerdicts,
} from "../../checker/explore/search-helpers.ts";

export const buildSetup = (
  variant: string,
  electionTick: number,
  searchConfig: SearchConfigOverrides,
) => buildModelSetup(variant, { electionTick, budgets: {}, searchConfig });

const exploreGraph = (variant: string, electionTick: number, searchConfig: SearchConfigOverrides) =>
  exploreWithTestDefaults(createCluster(buildSetup(variant, electionTick, searchConfig)), {
    keepsGraph: true,
  });

type Case = readonly [variant: string, electionTick: number, searchConfig: SearchConfigOverrides];

/** Returns a predicate that tests whether the stable-leader reduction considers a state stable. */
export function createStabilityDetector({
  variant,
  scenario,
  searchConfig,
}: ModelSetup): (state: ModelClusterState) => boolean {
  const rules = resolveSetupRules({ variant, scenario });
  const reduction = createStableLeaderReduction(rules, searchConfig);
  return ({ localStates }) =>
    reduction !== null && reduction.findStableLeader(localStates.map(reduction.localView)) !== null;
}

export function testProgressAbstraction(cases: readonly Case[]): void {
  for (const [variant, electionTick, searchConfig] of cases) {
    const title = `${variant}, election tick ${electionTick}, ${JSON.stringify(searchConfig)}`;

    test(`the progress abstraction preserves verdicts and bisimulation classes: ${title}`, async () => {
      const [full, reduced] = [
        await exploreGraph(variant, electionTick, searchConfig),
        await exploreGraph(variant, electionTick, { ...searchConfig, abstraction: "progress" }),
      ];
      // No part of the abstraction applies if messages can be lost.
      if (searchConfig.loss === undefined) assert.ok(reduced.states < full.states);
      else assert.equal(reduced.states, full.states);
      assert.deepEqual(
        analyzeProgressVerdicts(reduced, ...progressProperties.map(({ name }) => name)),
        analyzeProgressVerdicts(full, ...progressProperties.map(({ name }) => name)),
      );
      assert.equal(countBisimulationClasses(reduced), countBisimulationClasses(full));
    });
  }

  test("the stable-leader reduction detects many of the stable states, and no others", async () => {
    for (const [variant, electionTick, searchConfig] of cases) {
      const { maxCampaigns, loss, order } = searchConfig;
      if ((maxCampaigns ?? loss ?? order) !== undefined) continue;
      const isDetected = createStabilityDetector(buildSetup(variant, electionTick, searchConfig));
      const { graph, states, stateAt, flagStates } = await exploreGraph(
        variant,
        electionTick,
        searchConfig,
      );
      assert.ok(graph !== null);
      const hasLeader = flagStates((_processIndex, { up, node }) => up && node.role === "leader");
      const stable = findStableStates(graph, hasLeader, {
        destabilizing: edgeLabelFlags.campaign | edgeLabelFlags.stepDown,
        faults: 0,
      });
      let detectedCount = 0;
      for (let state = 0; state < states; state += 1) {
        if (!isDetected(stateAt(state))) continue;
        assert.equal(
          stable[state],
          1,
          `${variant}: state ${state} is detected as stable but is not`,
        );
        detectedCount += 1;
      }
      const all = stable.reduce((sum, flag) => sum + flag, 0);
      assert.ok(detectedCount > 0.85 * all, `${variant}: ${detectedCount} of ${all}`);
    }
  });
}
