/** Runs the explorer with test defaults: no clock, limits or progress output. */

import type { StateSpaceSearchOptions, SearchResult } from "../../../checker/explore/explore.ts";
import type { StateGraph } from "../../../checker/explore/graph.ts";
import { exploreStateSpace, noSearchLimits } from "../../../checker/explore/explore.ts";
import type { TransitionSystem } from "../../../checker/explore/system.ts";
import { randomWalk } from "../../../checker/check/simulate.ts";
import type { ClusterAction } from "../../../model/cluster/actions.ts";
import type { StateMachine } from "../../../traces/trace/record.ts";

export const exploreWithTestDefaults = <
  LocalState,
  Shared,
  Action,
  Message,
  SharedEffect,
  Observation,
  SharedObservation,
>(
  system: TransitionSystem<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  >,
  options: Partial<StateSpaceSearchOptions<Observation, SharedObservation>> = {},
): Promise<SearchResult<LocalState, Shared>> =>
  exploreStateSpace(system, {
    properties: [],
    limits: noSearchLimits,
    keepsGraph: false,
    exploresAll: true,
    nowMs: () => 0,
    isInterrupted: () => false,
    onProgress: () => undefined,
    ...options,
  });

/** What must agree between searches. */
export const pickSearchCounts = ({
  states,
  transitions,
  depth,
}: {
  readonly states: number;
  readonly transitions: number;
  readonly depth: number;
}): { readonly states: number; readonly transitions: number; readonly depth: number } => ({
  states,
  transitions,
  depth,
});

/** What leaves a state in the explored graph: each successor's number, and the edge's marks. */
export function listOutgoingEdges(
  { starts, targets, edgeLabels }: StateGraph,
  state: number,
): readonly (readonly [number, number])[] {
  const [start, end] = [starts[state] ?? 0, starts[state + 1] ?? 0];
  const marksThere = edgeLabels.subarray(start, end);
  return Array.from(targets.subarray(start, end), (target, at) => [target, marksThere[at] ?? 0]);
}

/** Of the first steps of a random walk; fewer where nothing more can happen. */
export function listRandomWalkActions(
  machine: StateMachine,
  seed: number,
  steps: number,
): readonly ClusterAction[] {
  const actions: ClusterAction[] = [];
  for (const { action } of randomWalk(machine, seed)) {
    actions.push(action);
    if (actions.length === steps) break;
  }
  return actions;
}
