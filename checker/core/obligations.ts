/**
 * Verifies the part of a trace's claim that its steps alone cannot show.
 *
 * Take a trace that ends in a state from which no leader can ever be elected. The judge can confirm the
 * steps, but "ever" is a statement about all executions that can follow. Such a statement is an *obligation*
 * (see judge/ruling.ts). In a check, the search that found the trace has shown the obligation. A replay has
 * only the file, so it searches again from the trace's states.
 */

import { range } from "es-toolkit";

import {
  edgeLabelFlags,
  faultOrRepairLabels,
  leaderChangeLabels,
} from "#model/cluster/edge-labels.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { assumesFairTimeouts } from "#model/cluster/timers/collisions.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import type { TraceClaim } from "#traces/format/documents.ts";
import type { ClusterSearchResult } from "./exhaustive/incompleteness.ts";
import {
  findLongestPath,
  prepareGraph,
  startsWithoutWayToLeader,
} from "./exhaustive/progress/progress-analysis.ts";
import { searchFrom, type SearchOutcome } from "./exhaustive/progress/search-from.ts";
import { flagStatesWithLeader } from "./exhaustive/progress/state-flags.ts";
import { searchWayOut } from "./exhaustive/progress/trap.ts";
import {
  flagSettledStates,
  flagStableSettledStates,
  optionalLabels,
} from "./exhaustive/progress/write/write-origins.ts";
import { createConcreteCluster } from "./judge/concrete-cluster.ts";
import {
  doubt,
  refute,
  type Confirmation,
  type ModelExecution,
  type Obligation,
  type Ruling,
} from "./judge/ruling.ts";
import { isOrdinaryAction } from "./properties/client-write.ts";
import { timeToStableLeader } from "./properties/progress-properties.ts";
import { dependsOnFairTimeouts, findProgressProperty } from "./properties/properties.ts";
import { recoveryGoals } from "./properties/recovery.ts";

/**
 * Returns `confirmation` if it has no obligation or a search shows the obligation, and otherwise a
 * rejection.
 */
export function searchObligation(execution: ModelExecution, confirmation: Confirmation): Ruling {
  const { claim, obligation } = confirmation;
  if (obligation === undefined) return confirmation;

  switch (searches[obligation](execution, claim)) {
    case "shown":
      return confirmation;
    case "undecided":
      return doubt("too many states can follow its steps");
    case "refuted":
      return refute(describeRefutation(claim));
  }
}

function describeRefutation({ kind, goal, property }: TraceClaim): string {
  if (kind === "trap")
    return `the state in which faults stop is not shown to be a trap for "${goal}"`;
  return `the ${kind === "lasso" ? "cycle" : "execution"} does not violate ${property}`;
}

const searches: Record<
  Obligation,
  (execution: ModelExecution, claim: TraceClaim) => SearchOutcome
> = {
  goalIsUnreachable: showGoalIsUnreachable,
  leaderIsUnreachable: showLeaderIsUnreachable,
  leaderIsUnstable: showLeaderIsUnstable,
  clusterHadSettled: (execution) => showSettledBeforeWrite(execution, flagSettledStates),
  leaderWasStable: (execution) => showSettledBeforeWrite(execution, flagStableSettledStates),
};

/** Shows that the cluster cannot recover from the state in which the trace's faults stop. */
function showGoalIsUnreachable({ setup, path }: ModelExecution, claim: TraceClaim): SearchOutcome {
  const goal = recoveryGoals.find(({ name }) => name === claim.goal)!;
  const { outcome } = searchWayOut(setup, path.steps[claim.step! - 1]!.after.localStates, goal);
  if (outcome === "undecided") return "undecided";
  return outcome === "trap" ? "shown" : "refuted";
}

/** Shows that no stable leader can follow the trace without a new fault. Restarts and heals may occur. */
function showLeaderIsUnreachable(
  { setup, path }: ModelExecution,
  claim: TraceClaim,
): SearchOutcome {
  return searchFrom(setup, [path.state], edgeLabelFlags.fault, (explored) => {
    if (startsWithoutWayToLeader(prepare(explored, setup, claim))) return "shown";

    // One stable leader refutes the obligation, so the rest of the graph need not be searched.
    const faultsAndRequests = faultOrRepairLabels | edgeLabelFlags.request;
    const hasLeader = flagStatesWithLeader(explored, findDeclaredQuorum(setup.variant.rules));
    const isStable = flagStableSettledStates(explored, hasLeader, faultsAndRequests);
    return isStable.includes(1) ? "refuted" : "undecided";
  });
}

/** Shows that the cluster can go on forever without a stable leader, even without faults and repairs. */
function showLeaderIsUnstable({ setup, path }: ModelExecution, claim: TraceClaim): SearchOutcome {
  const collisions = stopsColliding(setup, claim) ? edgeLabelFlags.collision : 0;
  return searchFrom(setup, [path.state], faultOrRepairLabels | collisions, (explored) => {
    const longest = findLongestPath(prepare(explored, setup, claim), timeToStableLeader);
    return longest.kind === "unbounded" ? "shown" : "undecided";
  });
}

/** Tests whether the claimed property assumes that timeouts eventually stop colliding with elections. */
const stopsColliding = ({ searchConfig }: ModelSetup, { property }: TraceClaim): boolean =>
  assumesFairTimeouts(searchConfig.network) &&
  dependsOnFairTimeouts(findProgressProperty(property)!);

const prepare = (explored: ClusterSearchResult, setup: ModelSetup, claim: TraceClaim) =>
  prepareGraph(explored, stopsColliding(setup, claim), createConcreteCluster(setup));

/**
 * Shows that the cluster had settled under a leader before the client's write (see write-origins.ts).
 * Any state between the last leader change, fault or request and the write may be the settled one.
 */
function showSettledBeforeWrite(
  { setup, path: { states, steps } }: ModelExecution,
  flagStates: typeof flagSettledStates,
): SearchOutcome {
  const write = steps.findLastIndex(({ action }) => action.kind === "propose");
  const unsettles = ({ action, before, edgeLabels }: ClusterStep): boolean =>
    (edgeLabels & leaderChangeLabels) !== 0 ||
    !isOrdinaryAction(action, before.localStates[action.member - 1]!);
  const first = 1 + steps.slice(0, write).findLastIndex(unsettles);

  // The trace's budget includes the write, but the budget of the scenario that must have settled does not.
  const candidates = range(first, write + 1).map((i) => {
    const { localStates, shared } = states[i]!;
    const remainingBudget = { ...shared.remainingBudget };
    remainingBudget.proposals -= 1;
    return { localStates, shared: { ...shared, remainingBudget } };
  });

  return searchFrom(setup, candidates, optionalLabels, (explored) => {
    const isCandidate = (state: number): boolean => explored.pathTo(state).length === 1;
    const hadSettled = flagStates(explored).some((flag, state) => flag && isCandidate(state));
    return hadSettled ? "shown" : "undecided";
  });
}
