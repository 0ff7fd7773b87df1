/**
 * Detects the cases in which a complete state graph without a counterexample does not establish a
 * progress property: the model never exercises it, or time stops in the model.
 */

import { edgeLabelFlags } from "../../../model/cluster/edge-labels.ts";
import { checkAlwaysReachable } from "../../analysis/liveness.ts";
import { flagStatesWithEdge } from "../../analysis/scc.ts";
import type { ClusterSearchResult } from "../../analysis/search-gaps.ts";
import type { ProgressProperty } from "../../properties/progress.ts";
import { noStepsVacuity } from "./finished-search.ts";
import type { FinishedSearch } from "./finished-search.ts";

/** Returns the reason why no execution exercises a property, or null if one does. */
export function findProgressVacuity(
  property: ProgressProperty,
  { explored }: FinishedSearch,
): string | null {
  if (explored.transitions === 0) return noStepsVacuity;
  if (property.expectation !== "boundedCount" || !property.needsLeader) return null;
  const hasLeader = explored.flagStates(
    (_processIndex, { up, node }) => up && node.role === "leader",
  );
  return hasLeader.includes(1) ? null : "no member is ever leader";
}

/** Returns the reason why time can stop in the model although it would pass in a real cluster. */
export function listTimeGaps(
  property: ProgressProperty | null,
  { setup, explored }: FinishedSearch,
): string[] {
  if (
    property?.expectation === "boundedTime" &&
    explored.flagStates((_processIndex, { up }) => up).includes(0)
  ) {
    return [
      "all members can be down at once, and time does not advance in the model while they are down",
    ];
  }
  // A partitioned member cannot tick once it reaches `soloCampaigns`, the limit on its campaigns.
  // Because clock skew is bounded, the other members then stop ticking too. Unless the partition
  // heals, this can hide violations.
  const { budgets, targets, unlimitedFaults, cluster = [] } = setup.scenario;
  const isolated = cluster.flatMap(({ condition }, i) => (condition === "isolated" ? [i + 1] : []));
  const hasEnoughHeals =
    unlimitedFaults === true || budgets.heals >= budgets.partitions + isolated.length;
  const alwaysHeals = hasEnoughHeals && isolated.every((id) => targets.includes(id));
  if (!alwaysHeals && (explored.boundHits["soloCampaigns"] ?? 0) > 0) {
    return [
      "time cannot advance if the scenario's soloCampaigns limit is reached and the partition cannot heal; increase --heals",
    ];
  }
  if (setup.variant.rules.module !== undefined && hasTimelock(explored))
    return ["time can stop forever, for example because members exchange messages indefinitely"];
  return [];
}

/**
 * Tests whether the cluster can reach a state from which time never advances. No timeout expires
 * after such a state, so any leader would appear to be stable.
 */
function hasTimelock({ graph }: ClusterSearchResult): boolean {
  if (graph === null) return false;
  const canTick = flagStatesWithEdge(graph, 0, (labels) => (labels & edgeLabelFlags.time) !== 0);
  return checkAlwaysReachable(graph, canTick, { excludedLabels: 0 }).kind === "violated";
}
