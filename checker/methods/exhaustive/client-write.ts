/**
 * Extends a cluster with the write of `EventuallyCommitted` (see properties/client-write.ts).
 *
 * The write is submitted once the cluster has settled: its leader is stable, and its state lies on
 * a fair cycle. Every fair execution that has a stable leader ends among such states. The write may
 * be submitted at any point of the cycle.
 *
 * With the built-in rules, one order of deliveries is enough, for the reasons given in
 * model/reductions/stable-leader.ts: the leader appends the one entry whenever it arrives, and then
 * replicates it to each follower independently.
 */

import {
  edgeLabelFlags,
  faultOrRepairLabels,
  leaderChangeLabels,
} from "../../../model/cluster/edge-labels.ts";
import type { ClusterTransitionSystem, ClusterState } from "../../../model/cluster/system.ts";
import { zeroFaultBudgets } from "../../../model/cluster/budgets.ts";
import { withWriteRenumbered } from "../../../model/reductions/canonical.ts";
import {
  followWrite,
  isOrdinaryAction,
  isRunningLeader,
  listUnsubmittedWrites,
  appendsUnasked,
} from "../../properties/client-write.ts";
import { findStableStates } from "./liveness.ts";
import { flagStatesWithLeader } from "./progress-analysis.ts";
import {
  findSccsCached,
  flagStatesWithEdge,
  unionOfLabelsByComponent,
  unionOfEdgeLabels,
} from "./scc.ts";
import type { ClusterSearchResult } from "./incompleteness.ts";

/** Returns one settled state of each strongly connected component, in ascending order. */
export function listSettledStates(explored: ClusterSearchResult): number[] {
  const { componentOf } = findSccsCached(explored.graph!, findOptionalLabels(explored));
  const first = new Map<number, number>();
  flagSettledStates(explored, flagStatesWithAnyLeader(explored)).forEach((isSettled, state) => {
    if (isSettled && !first.has(componentOf[state]!)) first.set(componentOf[state]!, state);
  });
  return [...first.values()];
}

/** Returns the labels of the steps that need not happen. An unspent request does not unsettle a cluster. */
const findOptionalLabels = ({ graph }: ClusterSearchResult): number =>
  faultOrRepairLabels | (unionOfEdgeLabels(graph!) & edgeLabelFlags.request);

/** Flags the states that have a leader, with or without a majority. */
export const flagStatesWithAnyLeader = (explored: ClusterSearchResult): Uint8Array =>
  explored.flagStates((_processIndex, member) => isRunningLeader(member));

/** In a partial graph, a state that can reach an unexpanded state does not count as settled. */
export function flagSettledStates(
  explored: ClusterSearchResult,
  hasLeader = flagStatesWithLeader(explored),
): Uint8Array {
  const graph = explored.graph!;
  const faults = findOptionalLabels(explored);
  const isOpen = flagStatesWithEdge(graph, faults, (_labels, target) => target >= graph.states);
  const isKnownToLead = isOpen.map((flag, state) => Number(flag === 0 && hasLeader[state] !== 0));
  const stable = findStableStates(graph, isKnownToLead, {
    destabilizing: leaderChangeLabels,
    faults,
  });
  const components = findSccsCached(graph, faults);
  const labelsWithin = unionOfLabelsByComponent(graph, components, faults);
  return stable.map((isStable, state) =>
    labelsWithin[components.componentOf[state]!]! & edgeLabelFlags.time ? isStable : 0,
  );
}

/** Converts a settled state to the initial states of {@link withClientWrite}, one for each leader. */
export function prepareForWrite({ localStates, shared }: ClusterState): ClusterState[] {
  // States that differ only in unspent faults have the same future.
  const unspent = { ...zeroFaultBudgets, losses: 0, dups: 0, proposals: 1 };
  return listUnsubmittedWrites(localStates).map((write) => ({
    localStates: localStates.map(({ isInStableCluster, ...member }) => member),
    shared: { ...shared, remainingBudget: { ...shared.remainingBudget, ...unspent }, write },
  }));
}

/**
 * Restricts a cluster to its ordinary steps and one write, and follows that write until every member
 * has committed it. The scenario must allow a write, and initial states must come from
 * {@link prepareForWrite}.
 *
 * @param ordersDeliveries - Whether to deliver messages in only one order, before any other step.
 * @param goesOn - Whether to go on after that commit, because joint consensus has yet to end.
 */
export function withClientWrite(
  plain: ClusterTransitionSystem,
  ordersDeliveries: boolean,
  goesOn = false,
): ClusterTransitionSystem {
  const cluster = followWrite(plain);
  return {
    ...cluster,
    canonical: withWriteRenumbered(cluster.canonical),
    transitions: (processIndex, member) => {
      const { transitions, ample, refused } = cluster.transitions(processIndex, member);
      const allowed = transitions.filter(
        ({ action }) => isOrdinaryAction(action, member) || action.kind === "propose",
      );
      const first = allowed.findIndex((transition) =>
        ordersDeliveries ? transition.kind === "deliver" : transition === transitions[ample ?? -1],
      );
      return { transitions: allowed, ample: first === -1 ? null : first, refused };
    },
    guard: (shared, effect) => {
      const { connected, committedBy } = shared.write!;
      if (appendsUnasked(shared.write!, effect)) return { shared: null, refusedBy: "ownEntries" };
      const isOver = !goesOn && connected.every((id) => committedBy.includes(id));
      const isOutsider = connected.every((id) => id !== effect.processIndex + 1);
      return isOver || (effect.spends === "proposals" && isOutsider)
        ? { shared: null, refusedBy: "proposals" }
        : cluster.guard(shared, effect);
    },
  };
}
