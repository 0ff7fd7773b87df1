/**
 * Checks whether a state that a search took for a dead end really is one, by visiting what can follow
 * it.
 *
 * The caller says which steps count as a way out: for a deadlock, any step on which time passes. A
 * state can also look stuck only because a bound of the model, such as the capacity of a channel,
 * disables the next step. A real cluster would go on, so we report that case separately.
 */

import { clusterStateKey } from "#model/cluster/cluster.ts";
import { listEnabledSteps, type ClusterStep } from "#model/cluster/path.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import { computeSuccessors } from "#model/system/successors.ts";

/** The bounds that disable steps which a real cluster would take, with their names for users. */
const artificialBounds: Readonly<Record<string, string>> = {
  capacity: "--set capacity",
  campaigns: "--set maxCampaigns",
};

export type DeadEndResult =
  /** "closed": every state that can follow was visited. "open": there are more than `maxStates`. */
  | { readonly outcome: "closed" | "open" | "wayOut" }
  | { readonly outcome: "bounded"; readonly bound: string };

interface DeadEndOptions {
  /** The labels of the steps to skip. */
  readonly excludedLabels: number;
  readonly isWayOut: (step: ClusterStep) => boolean;
  readonly maxStates: number;
}

/**
 * Visits the states that can follow `start`. It goes depth first, because a bound is usually reached
 * only after many steps.
 */
export function exploreDeadEnd(
  cluster: ClusterTransitionSystem,
  start: ClusterState,
  { excludedLabels, isWayOut, maxStates }: DeadEndOptions,
): DeadEndResult {
  const seen = new Set([clusterStateKey(start)]);
  const pending = [start];
  for (let state; (state = pending.pop()) !== undefined;) {
    if (seen.size > maxStates) return { outcome: "open" };
    const bound = computeSuccessors(cluster, state).refused.find(
      (name) => name in artificialBounds,
    );
    if (bound !== undefined) return { outcome: "bounded", bound: artificialBounds[bound]! };
    for (const step of listEnabledSteps(cluster, state)) {
      if ((step.edgeLabels & excludedLabels) !== 0) continue;
      if (isWayOut(step)) return { outcome: "wayOut" };
      const key = clusterStateKey(step.after);
      if (!seen.has(key)) pending.push(step.after);
      seen.add(key);
    }
  }
  return { outcome: "closed" };
}
