/**
 * A snapshot of a search, finished or not, and the statistics that are reported about it. Both the
 * invariant search and the progress search use it.
 */

import type { ClusterTransitionSystem, ClusterState } from "#model/cluster/system.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { selectReductions } from "#model/reductions/registry.ts";
import { findGrowth } from "./growth.ts";
import type { ClusterSearchResult } from "./incompleteness.ts";
import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import type { ClusterStep } from "#model/cluster/path.ts";

/** The outcome of a search, together with the model that was explored. */
export interface SearchSnapshot {
  readonly setup: ModelSetup;
  readonly cluster: ClusterTransitionSystem;
  readonly explored: ClusterSearchResult;
  /**
   * If the search did not start in the scenario's initial state, the steps that lead from there to
   * a state with the same members as the search's initial state.
   */
  readonly prefix?: readonly ClusterStep[];
}

/**
 * Explores all states of a model within the limits, and records the graph. There must be an initial
 * state.
 */
export function exploreStateGraph(
  cluster: Omit<ClusterTransitionSystem, "initial"> & {
    readonly initial: readonly [ClusterState, ...ClusterState[]];
  },
  limits: Limits,
  isDecided?: (soFar: ClusterSearchResult) => boolean,
): Promise<ClusterSearchResult> {
  return exploreStateSpace(cluster, { properties: [], keepsGraph: true, limits, isDecided });
}

/** Returns the statistics of a search, as a method reports them. */
export function toStatistics({ setup, explored }: SearchSnapshot) {
  const { states, frontier, stopReason, boundHits, actions } = explored;
  const growth = stopReason === null ? undefined : findGrowth(explored, setup.scenario);
  return {
    states,
    frontier,
    stopReason,
    ...findPanic(explored),
    ...(growth !== undefined && { growth }),
    reductions: selectReductions(setup),
    boundHits,
    actions,
  };
}

/** Returns the field `panic` for the statistics of a search, which is absent if no member has panicked. */
export function findPanic(explored: SearchSnapshot["explored"]): { panic?: string } {
  const panicked = explored.flagStates((_, { panic }) => panic !== null).indexOf(1);
  const members = panicked === -1 ? [] : explored.stateAt(panicked).localStates;
  const [panic] = members.flatMap((member) => member.panic ?? []);
  return panic === undefined ? {} : { panic };
}
