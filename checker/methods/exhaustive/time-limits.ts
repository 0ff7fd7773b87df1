/** Detects the cases in which time stops in the model, although it would pass in a real cluster. */

import { edgeLabelFlags } from "../../../model/cluster/edge-labels.ts";
import { memoizeByObject } from "../../../model/memoize.ts";
import { hasCycle } from "./scc.ts";
import type { FinishedSearch } from "./finished-search.ts";
import type { Reason } from "../reasons.ts";

/** Lists the reasons why a complete graph without a counterexample does not establish progress. */
export const explainStoppedTime = memoizeByObject(
  ({ setup, explored }: FinishedSearch): Reason[] => {
    // A partitioned member cannot tick once it reaches `soloCampaigns`, the limit on its campaigns.
    // Because clock skew is bounded, the other members then stop ticking too. Unless the partition
    // heals, this can hide violations.
    const { budgets, targets, unlimitedFaults, cluster = [] } = setup.scenario;
    const isolated = cluster.flatMap(({ condition }, i) =>
      condition === "isolated" ? [i + 1] : [],
    );
    const hasEnoughHeals =
      unlimitedFaults === true || budgets.heals >= budgets.partitions + isolated.length;
    const alwaysHeals = hasEnoughHeals && isolated.every((id) => targets.includes(id));
    if (!alwaysHeals && (explored.boundHits["soloCampaigns"] ?? 0) > 0)
      return [{ kind: "soloCampaigns" }];
    // No timeout expires on such a cycle, so any leader would appear to be stable.
    if (hasCycle(explored.graph!, edgeLabelFlags.time | edgeLabelFlags.flap))
      return [{ kind: "timelessCycle" }];
    return [];
  },
);
