/** Detects vacuous results, in which a property holds only because the model never exercises it. */

import { edgeLabelFlags } from "../../model/cluster/edge-labels.ts";
import { checkAlwaysReachable } from "../analysis/liveness.ts";
import { flagStatesWithEdge } from "../analysis/scc.ts";
import type {
  ClusterSearchResult,
  ProgressFindings,
  WithheldVerdict,
} from "../analysis/progress.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import type { ProgressProperty } from "../properties/properties.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";

interface Search {
  readonly setup: ModelSetup;
  readonly explored: ClusterSearchResult;
}

const noStepsReason = "no member ever takes a step";

/**
 * Checks an invariant for vacuity after a complete search found no violation. Returns the reason
 * why the result is vacuous, or null if the search exercised the invariant.
 *
 * @param relevantStates - The number of states that satisfied the property's `relevant` predicate.
 */
export function findInvariantVacuity(
  { kind }: ClusterInvariant,
  explored: ClusterSearchResult,
  relevantStates: number,
): string | null {
  if (explored.transitions === 0) return noStepsReason;
  if (relevantStates > 0) return null;
  return kind === "reads"
    ? "no read can coincide with a change of term"
    : "no reachable state exercises the property";
}

/**
 * Downgrades the finite worst-case values and "holds" verdicts of progress properties to vacuous or
 * unknown if the state graph does not justify them. Violations are not changed.
 */
export function withholdVacuousProgress(
  progress: ProgressFindings,
  search: Search,
): ProgressFindings {
  const worst = progress.worst.map((finding) => {
    const withheld =
      typeof finding.worst === "number" ? findWithheldVerdict(finding.name, search) : null;
    if (withheld === null) return finding;
    if (withheld.verdict === "vacuous")
      return { ...finding, worst: null, evidence: null, withheld };
    return { ...finding, worst: null, atLeast: Number(finding.worst), withheld };
  });
  const liveness = progress.liveness.map((finding) =>
    finding.verdict === "holds"
      ? { ...finding, ...findWithheldVerdict(finding.name, search) }
      : finding,
  );
  return { ...progress, worst, liveness };
}

function findWithheldVerdict(
  name: ProgressProperty["analysis"],
  { setup, explored }: Search,
): WithheldVerdict | null {
  if (explored.transitions === 0) return { verdict: "vacuous", reason: noStepsReason };
  if (name === "StepDowns" || name === "Disruptions") {
    const hasLeader = explored.flagStates(
      (_processIndex, { up, node }) => up && node.role === "leader",
    );
    if (!hasLeader.includes(1)) return { verdict: "vacuous", reason: "no member is ever leader" };
  }
  if (
    name === "TimeToStableLeader" &&
    explored.flagStates((_processIndex, { up }) => up).includes(0)
  ) {
    return {
      verdict: "unknown",
      reason:
        "all members can be down at once, and time does not advance in the model while they are down",
    };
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
    return {
      verdict: "unknown",
      reason:
        "time cannot advance if the --solo-campaigns limit is reached and the partition cannot heal. Increase --heals.",
    };
  }
  if (setup.variant.rules.module !== undefined && hasTimelock(explored)) {
    return {
      verdict: "unknown",
      reason: "time can stop forever, for example because members exchange messages indefinitely",
    };
  }
  return null;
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

/**
 * Returns the caveats to print with a verdict if timer expirations are limited by a budget instead
 * of being driven by clocks. Returns an empty list for any other model.
 */
export function listTimeoutBudgetCaveats({
  scenario: { budgets },
  searchConfig,
}: ModelSetup): string[] {
  if (searchConfig.network.timers !== "free") return [];
  return [
    `this result covers only executions within the limits --expiries ${budgets.expiries} and --heartbeats ${budgets.heartbeats ?? 0}. ` +
      "A search with --network sync or --delay N does not limit timeouts or heartbeats, so it may find violations beyond these limits.",
  ];
}
