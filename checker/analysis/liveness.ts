/** What must happen in the end, and what can always still happen. */

import type { StateGraph } from "../explore/graph.ts";
import { findSccs, flagBackwardReachable, flagStatesWithEdge, findSccsCached } from "./scc.ts";
import { findShortLasso, findShortestPath } from "./paths.ts";
import type { Lasso, LassoOptions, GraphPath } from "./paths.ts";

export interface EventuallyOptions {
  /** Bits of edges on which time passes. */
  readonly time: number;
  /** Bits of edges on which the environment makes something fail. */
  readonly faults: number;
  /** As in LassoOptions. */
  readonly isTelling?: LassoOptions["isTelling"];
}

/** How many states are meant, and the shortest path to one, along any edges. */
interface Some {
  readonly states: number;
  readonly path: GraphPath;
}

export type EventuallyResult =
  | { readonly kind: "holds" }
  | { readonly kind: "violated"; readonly lasso: Lasso }
  | ({ readonly kind: "stuck" } & Some);

/**
 * Does every execution, from every reachable state on, reach a good state (AG AF good)? The environment
 * makes only finitely much fail, and time passes for ever where it can.
 *
 * `violated`: a reachable cycle without faults avoids the good states, and time passes on it. Such a cycle
 * exists exactly if an edge with a time bit has both ends in one component of the graph without good states
 * and faults. If there is none, no execution avoids the good states for ever while time passes: after its
 * last fault it would take such an edge twice.
 *
 * `stuck`: there is no such cycle, but from a reachable state, without further faults, neither a good state
 * nor an edge on which time passes can be reached: a deadlock, or endlessly many steps in no time.
 *
 * In a partial graph, frontier states might be good. What is violated or stuck remains so.
 */
export function checkAlwaysEventually(
  graph: StateGraph,
  good: Uint8Array,
  options: EventuallyOptions,
): EventuallyResult {
  if (!good.includes(0)) return { kind: "holds" };
  const { time, faults } = options;
  const components = findSccs(graph, { without: faults, avoid: good });
  const lasso = lassoInTime(graph, components.componentOf, options);
  if (lasso !== null) return { kind: "violated", lasso };
  const canMove = flagStatesWithEdge(graph, faults, (bits, target) => {
    return (bits & time) !== 0 || target >= graph.states || good[target] !== 0;
  });
  flagBackwardReachable(graph, components, faults, canMove);
  for (let state = 0; state < graph.states; state += 1) if (good[state] !== 0) canMove[state] = 1;
  const stuck = unflagged(graph, canMove);
  return stuck === null ? { kind: "holds" } : { kind: "stuck", ...stuck };
}

/** `canReach` is 0 for the states that violate the property. */
export type ReachabilityResult =
  | { readonly kind: "holds" }
  | ({ readonly kind: "violated"; readonly canReach: Uint8Array } & Some);

/**
 * Can a good state be reached from every reachable state (AG EF good), along edges without any bit of
 * `without`? In a partial graph frontier states might be good, so a violation remains one.
 */
export function checkAlwaysReachable(
  graph: StateGraph,
  good: Uint8Array,
  { without }: { readonly without: number },
): ReachabilityResult {
  if (!good.includes(0)) return { kind: "holds" };
  const components = findSccsCached(graph, without);
  const flags = flagStatesWithEdge(graph, without, (_marks, target) => target >= graph.states);
  for (let state = 0; state < graph.states; state += 1) if (good[state] !== 0) flags[state] = 1;
  flagBackwardReachable(graph, components, without, flags);
  const lost = unflagged(graph, flags);
  return lost === null ? { kind: "holds" } : { kind: "violated", canReach: flags, ...lost };
}

function lassoInTime(
  graph: StateGraph,
  componentOf: Int32Array,
  { time, faults, isTelling }: EventuallyOptions,
): Lasso | null {
  if (!hasEdgeInside(graph, componentOf, time, faults)) return null;
  const isWanted = (edge: number): boolean => ((graph.edgeLabels[edge] as number) & time) !== 0;
  const lasso = findShortLasso(graph, componentOf, { without: faults, isWanted, isTelling });
  if (lasso === null) throw new Error("a state of the graph is not reachable from state 0");
  return lasso;
}

/** Does an edge with a wanted bit, and none of `without`, have both ends in one component? */
function hasEdgeInside(
  { states, starts, targets, edgeLabels }: StateGraph,
  componentOf: Int32Array,
  wanted: number,
  without: number,
): boolean {
  for (let state = 0; state < states; state += 1) {
    const component = componentOf[state] as number;
    if (component === -1) continue;
    const end = starts[state + 1] as number;
    for (let edge = starts[state] as number; edge < end; edge += 1) {
      const bits = edgeLabels[edge] as number;
      if ((bits & wanted) === 0 || (bits & without) !== 0) continue;
      const target = targets[edge] as number;
      if (target < states && componentOf[target] === component) return true;
    }
  }
  return false;
}

/** How many states have no flag, and the shortest path to one; null: none. */
function unflagged(graph: StateGraph, flags: Uint8Array): Some | null {
  let states = 0;
  for (const flag of flags) if (flag === 0) states += 1;
  if (states === 0) return null;
  const path = findShortestPath(graph, (state) => flags[state] === 0);
  if (path === null) throw new Error("a state of the graph is not reachable from state 0");
  return { states, path };
}

/* Stability, computed on the explored graph. */

export interface StableStateOptions {
  /** Bits of edges that end stability. */
  readonly restless: number;
  /** Bits of edges on which the environment makes something fail. */
  readonly faults: number;
}

/**
 * 1 for each stable state: it has a leader, and no execution from it without further faults ever takes a
 * restless edge or reaches a state without a leader. (A leader that loses its quorum steps down; that is
 * neither a campaign nor a deposition.)
 *
 * A state is unstable by itself if it has no leader or a restless edge. All states that reach an unstable
 * one are unstable too, and no others: an execution that leaves stability passes through such a state.
 *
 * In a partial graph a state with 0 is unstable, and one with 1 may still turn out to be. So a lasso that
 * avoids the 1s avoids the stable states, and a cut search causes no false violation.
 */
export function findStableStates(
  graph: StateGraph,
  hasLeader: Uint8Array,
  { restless, faults }: StableStateOptions,
): Uint8Array {
  const flags = flagStatesWithEdge(graph, faults, (bits) => (bits & restless) !== 0);
  for (let state = 0; state < graph.states; state += 1) {
    if (hasLeader[state] === 0) flags[state] = 1;
  }
  if (flags.includes(1)) flagBackwardReachable(graph, findSccsCached(graph, faults), faults, flags);
  for (let state = 0; state < graph.states; state += 1) flags[state] = flags[state] === 0 ? 1 : 0;
  return flags;
}
