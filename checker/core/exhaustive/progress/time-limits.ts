/**
 * Detects the cases in which time or a timer stops in the model, although it would go on in a real
 * cluster.
 *
 * For example, two members may exchange messages forever without a clock ticking. No election timeout
 * expires on that cycle, so the graph shows no livelock, and a progress property would hold for the
 * wrong reason. We report it as unknown instead.
 */

import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { hasCycle } from "#checker/core/graph/scc.ts";
import type { SearchSnapshot } from "#checker/core/exhaustive/search-snapshot.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";

/** Lists the reasons why a complete graph without a counterexample does not establish progress. */
export const explainStoppedTime = memoizeByObject(({ explored }: SearchSnapshot): Reason[] =>
  // Look for a cycle without the edges on which time passes or a link flaps.
  hasCycle(explored.graph!, edgeLabelFlags.time | edgeLabelFlags.flap)
    ? [{ kind: "timelessCycle" }]
    : [],
);

/**
 * Returns a reason if the count of campaigns is only a lower bound. That is so if a member stays
 * isolated forever: it would really campaign without end, but the bound "soloCampaigns" has stopped it.
 */
export function explainStoppedCampaigns({ setup, explored }: SearchSnapshot): Reason[] {
  const { budgets, targets, unlimitedFaults, cluster = [] } = setup.scenario;
  const isolated = cluster.flatMap(({ condition }, i) => (condition === "isolated" ? [i + 1] : []));
  const hasEnoughHeals =
    unlimitedFaults === true || budgets.heals >= budgets.partitions + isolated.length;
  const canHeal = hasEnoughHeals && isolated.every((id) => targets.includes(id));
  return !canHeal && explored.boundHits["soloCampaigns"] ? [{ kind: "soloCampaigns" }] : [];
}
