/** Detects the cases in which time or a timer stops in the model, although it would go on in a real cluster. */

import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { hasCycle } from "#checker/core/graph/scc.ts";
import type { SearchSnapshot } from "#checker/core/exhaustive/search-snapshot.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";

/** Lists the reasons why a complete graph without a counterexample does not establish progress. */
export const explainStoppedTime = memoizeByObject(({ explored }: SearchSnapshot): Reason[] =>
  // No timeout expires on such a cycle, so any leader would appear to be stable.
  hasCycle(explored.graph!, edgeLabelFlags.time | edgeLabelFlags.flap)
    ? [{ kind: "timelessCycle" }]
    : [],
);

/** Says why a count of campaigns is no worst case, if a member that can never return was kept from more. */
export function explainStoppedCampaigns({ setup, explored }: SearchSnapshot): Reason[] {
  const { budgets, targets, unlimitedFaults, cluster = [] } = setup.scenario;
  const isolated = cluster.flatMap(({ condition }, i) => (condition === "isolated" ? [i + 1] : []));
  const hasEnoughHeals =
    unlimitedFaults === true || budgets.heals >= budgets.partitions + isolated.length;
  const canHeal = hasEnoughHeals && isolated.every((id) => targets.includes(id));
  return !canHeal && explored.boundHits["soloCampaigns"] ? [{ kind: "soloCampaigns" }] : [];
}
