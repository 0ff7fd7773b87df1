/**
 * Selects the states of a scenario's graph in which a client submits the write of
 * `EventuallyCommitted`.
 *
 * Take a cluster whose leader has crashed. A write during the election may be lost, so nothing is
 * required there. Then a new leader catches its followers up, and finally it only sends heartbeats. In
 * these last two stages, something is required for a write:
 *
 * - A state is *settled* if it lies on a cycle on which time passes under one leader, with no fault,
 *   repair or request. Every fair execution that has a stable leader ends among such states. From one
 *   of them on, any connected member may get the write at any time, and it must be committed.
 * - A state is *early* if it is not settled, but its leader has a quorum and can last until the cluster
 *   settles. There, only a write that the leader appends must commit, so it goes straight to the
 *   leader.
 *
 * A settled state is also *stable* if only a fault or a request could force its leader to step down.
 */

import type { ClusterSearchResult } from "#checker/core/exhaustive/incompleteness.ts";
import { flagStatesWithLeader } from "#checker/core/exhaustive/progress/state-flags.ts";
import type { SearchSnapshot } from "#checker/core/exhaustive/search-snapshot.ts";
import { findStableStates } from "#checker/core/graph/liveness.ts";
import {
  findSccsCached,
  flagStatesWithEdge,
  propagateFlagsToPredecessors,
  unionOfLabelsByComponent,
} from "#checker/core/graph/scc.ts";
import { isRunningLeader } from "#checker/core/properties/client-write.ts";
import {
  edgeLabelFlags,
  faultOrRepairLabels,
  leaderChangeLabels,
} from "#model/cluster/edge-labels.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";

/** The labels of the steps that a fair execution need not take. Even a flapping link may stay as it is. */
export const optionalLabels = faultOrRepairLabels | edgeLabelFlags.request | edgeLabelFlags.flap;

/** The labels of the steps that a cycle of settled states does not have. */
const unsettlingLabels = optionalLabels | leaderChangeLabels;

/** The origins of each kind, as state numbers in ascending order. */
interface WriteOrigins {
  readonly early: readonly number[];
  /** One state of each cycle is enough, because the search of the write reaches the others from it. */
  readonly settled: readonly number[];
  /** Those of `settled` that are stable. */
  readonly stable: readonly number[];
}

export function listWriteOrigins({ setup, explored }: SearchSnapshot): WriteOrigins {
  const graph = explored.graph!;
  const isSettled = flagSettledStates(explored);
  const canSettle = isSettled.slice();
  propagateFlagsToPredecessors(graph, unsettlingLabels, canSettle);
  const hasQuorum = flagStatesWithLeader(explored, findDeclaredQuorum(setup.variant.rules));

  const early: number[] = [];
  const firstStateByCycle = new Map<number, number>();
  findSccsCached(graph, unsettlingLabels).componentOf.forEach((component, state) => {
    if (isSettled[state] && !firstStateByCycle.has(component))
      firstStateByCycle.set(component, state);
    if (!isSettled[state] && canSettle[state] && hasQuorum[state]) early.push(state);
  });

  const settled = [...firstStateByCycle.values()];
  const isStable = flagStableSettledStates(explored);
  return { early, settled, stable: settled.filter((state) => isStable[state]) };
}

export function flagSettledStates(explored: ClusterSearchResult): Uint8Array {
  const components = findSccsCached(explored.graph!, unsettlingLabels);
  const labelsWithin = unionOfLabelsByComponent(explored.graph!, components, unsettlingLabels);
  const hasLeader = flagStatesWithAnyLeader(explored);
  return Uint8Array.from(components.componentOf, (component, state) =>
    labelsWithin[component]! & edgeLabelFlags.time ? hasLeader[state]! : 0,
  );
}

/** Flags the settled states that keep their leader unless a step has one of the labels in `faults`. */
export function flagStableSettledStates(
  explored: ClusterSearchResult,
  hasLeader = flagStatesWithAnyLeader(explored),
  faults = optionalLabels,
): Uint8Array {
  const graph = explored.graph!;

  // In a partial graph, the leader may be lost in an unexplored state. So a state with an edge to one
  // counts as having no leader.
  const bordersOnFrontier = flagStatesWithEdge(
    graph,
    faults,
    (_, target) => target >= graph.states,
  );
  const isKnownToLead = bordersOnFrontier.map((borders, state) =>
    borders ? 0 : hasLeader[state]!,
  );

  const stability = { destabilizing: leaderChangeLabels, faults };
  const isStable = findStableStates(graph, isKnownToLead, stability);
  return flagSettledStates(explored).map((isSettled, state) => isSettled & isStable[state]!);
}

/** Flags the states that have a leader, with or without a majority, since a variant may commit without one. */
const flagStatesWithAnyLeader = (explored: ClusterSearchResult): Uint8Array =>
  explored.flagStates((_processIndex, member) => isRunningLeader(member));
