/**
 * Checks liveness and reachability on an explored graph. Nothing here is specific to Raft.
 *
 * A liveness property such as "eventually there is a leader" is violated by an infinite execution. In a
 * finite graph, that is a _lasso_: a path into a cycle. The caller flags the _good_ states, such as
 * those with a leader, and we look among the strongly connected components for a cycle that avoids
 * them. The comments give each property's formula in temporal logic (CTL or LTL).
 */

import type { StateGraph } from "#checker/core/explore/graph.ts";
import {
  findSccs,
  propagateFlagsToPredecessors,
  flagStatesWithEdge,
  findSccsCached,
  unionOfLabelsByComponent,
} from "./scc.ts";
import {
  assertReachable,
  BfsPathFinder,
  findShortLasso,
  findShortestPath,
  joinPaths,
  type Lasso,
  type LassoSearchOptions,
  type GraphPath,
} from "./paths.ts";

interface AlwaysEventuallyOptions {
  /** The label bits of edges on which time passes. */
  readonly time: number;
  /** The label bits of the edges that a fair execution takes only finitely often. */
  readonly faults: number;
  /**
   * The label bits among `faults` of the edges that help, such as restarts. A state is not stuck if
   * such an edge lets time pass again.
   */
  readonly repairs?: number;
  /** Selects the states through which a lasso's cycle should pass, if possible. */
  readonly isPreferred?: LassoSearchOptions["isPreferred"];
}

/** The result of {@link checkAlwaysEventually}, with a counterexample unless the property holds. */
export type AlwaysEventuallyResult =
  | { readonly kind: "holds" }
  | { readonly kind: "violated"; readonly lasso: Lasso }
  | { readonly kind: "stuck"; readonly path: GraphPath };

/**
 * Checks that every execution from every reachable state reaches a good state (AG AF good). It
 * assumes that faults eventually stop and that time keeps passing whenever it can.
 *
 * The result is `violated` if there is a reachable cycle that advances time and contains neither a
 * fault nor a good state. Such a cycle exists if and only if a time edge lies within a strongly
 * connected component of the graph that remains after good states and fault edges are removed. Any
 * execution that avoids the good states forever repeats a time edge after its last fault, so it
 * contains such a cycle.
 *
 * The result is `stuck` if there is no such cycle, but from some state no fault-free path reaches a
 * good state or a time edge. Such a state is a deadlock or starts a Zeno execution (infinitely many
 * steps in which no time passes).
 *
 * If the search was incomplete, unexpanded (frontier) states count as good, so neither `violated`
 * nor `stuck` is ever spurious.
 */
export function checkAlwaysEventually(
  graph: StateGraph,
  good: Uint8Array,
  options: AlwaysEventuallyOptions,
): AlwaysEventuallyResult {
  if (!good.includes(0)) return { kind: "holds" };
  const { time, faults, isPreferred } = options;
  const components = findSccs(graph, faults, good);
  const labelsWithin = unionOfLabelsByComponent(graph, components, faults);
  if (labelsWithin.every((labels) => (labels & time) === 0))
    return checkNeverStuck(graph, good, options);
  const lasso = findShortLasso(graph, components.componentOf, {
    excludedLabels: faults,
    isRequiredEdge: (edge) => (graph.edgeLabels[edge]! & time) !== 0,
    isPreferred,
  });
  return { kind: "violated", lasso: assertReachable(lasso) };
}

/**
 * Checks that every fair execution eventually stays in good states and takes no `changes` edge
 * (FG good). Fairness, partial graphs and the result `stuck` are as in
 * {@link checkAlwaysEventually}.
 *
 * The result is `violated` if a reachable cycle advances time, contains no fault, and contains a
 * state that is not good or an edge with one of the label bits in `changes`. For
 * `EventuallyStableLeader`, a good state has a leader, and such a cycle is a livelock.
 */
export function checkEventuallyAlways(
  graph: StateGraph,
  good: Uint8Array,
  options: AlwaysEventuallyOptions & { readonly changes: number },
): AlwaysEventuallyResult {
  const { time, faults, changes } = options;
  const components = findSccsCached(graph, faults);
  const { componentOf } = components;
  const labelsWithin = unionOfLabelsByComponent(graph, components, faults);
  const isFair = (state: number): boolean => (labelsWithin[componentOf[state]!]! & time) !== 0;
  const isViolating = (state: number): boolean =>
    isFair(state) && (good[state] === 0 || (labelsWithin[componentOf[state]!]! & changes) !== 0);
  if (!componentOf.some((_component, state) => isViolating(state)))
    return checkNeverStuck(graph, good, options);
  const findLasso = (isRequiredEdge: LassoSearchOptions["isRequiredEdge"]): Lasso | null =>
    findShortLasso(graph, componentOf, { excludedLabels: faults, isRequiredEdge });
  const hasLabel = (edge: number, labels: number): boolean =>
    (graph.edgeLabels[edge]! & labels) !== 0;
  // The clearest cycle is one on which time passes outside the good states.
  const lasso =
    findLasso((edge, source) => good[source] === 0 && hasLabel(edge, time)) ??
    findLasso((edge, source) => isFair(source) && (good[source] === 0 || hasLabel(edge, changes)));
  const fairLasso = ensureTimePasses(graph, componentOf, assertReachable(lasso), options);
  return { kind: "violated", lasso: fairLasso };
}

/** If no time passes on the cycle, appends a detour through a time edge of the same component. */
function ensureTimePasses(
  graph: StateGraph,
  componentOf: Int32Array,
  { stem, cycle }: Lasso,
  { time, faults }: AlwaysEventuallyOptions,
): Lasso {
  const isTimeEdge = (edge: number): boolean => (graph.edgeLabels[edge]! & time) !== 0;
  if (cycle.edges.some(isTimeEdge)) return { stem, cycle };
  const start = cycle.states[0]!;
  const pathFinder = new BfsPathFinder(graph);
  const findPath = (from: number, isLast: (edge: number, target: number) => boolean): GraphPath =>
    pathFinder.find(from, (edge, _source, target) => {
      const isFault = (graph.edgeLabels[edge]! & faults) !== 0;
      if (isFault || componentOf[target] !== componentOf[start]) return "ignore";
      return isLast(edge, target) ? "accept" : "follow";
    })!;
  let detour = findPath(start, isTimeEdge);
  const end = detour.states.at(-1)!;
  if (end !== start) {
    const back = findPath(end, (_edge, target) => target === start);
    detour = joinPaths(detour, back);
  }
  return { stem, cycle: joinPaths(cycle, detour) };
}

/** Checks that every state can reach a good state or a time edge without a fault. */
function checkNeverStuck(
  graph: StateGraph,
  good: Uint8Array,
  { time, faults, repairs = 0 }: AlwaysEventuallyOptions,
): AlwaysEventuallyResult {
  const excludedLabels = faults & ~repairs;
  const result = checkAlwaysReachable(graph, good, { excludedLabels, goodLabels: time });
  if (result.kind === "holds") return result;
  return { kind: "stuck", path: result.path };
}

/**
 * The result of {@link checkAlwaysReachable}. In a violation, `canReach` is 0 for the states from
 * which no good state is reachable, and `path` is the shortest path to one of them.
 */
type AlwaysReachableResult =
  | { readonly kind: "holds" }
  | { readonly kind: "violated"; readonly canReach: Uint8Array; readonly path: GraphPath };

/**
 * Checks that a good state is reachable from every reachable state (AG EF good), ignoring edges
 * that have any of the label bits in `excludedLabels`. Unexpanded states count as good, so a
 * violation is real even if the search was incomplete. So does a state that has an edge with any of
 * the label bits in `goodLabels`.
 */
export function checkAlwaysReachable(
  graph: StateGraph,
  good: Uint8Array,
  { excludedLabels, goodLabels = 0 }: { excludedLabels: number; goodLabels?: number },
): AlwaysReachableResult {
  if (!good.includes(0)) return { kind: "holds" };
  const flags = flagStatesWithEdge(
    graph,
    excludedLabels,
    (labels, target) => (labels & goodLabels) !== 0 || target >= graph.states,
  );
  for (let state = 0; state < graph.states; state += 1) if (good[state] !== 0) flags[state] = 1;
  propagateFlagsToPredecessors(graph, excludedLabels, flags);
  if (!flags.includes(0)) return { kind: "holds" };
  const path = assertReachable(findShortestPath(graph, (state) => flags[state] === 0));
  return { kind: "violated", canReach: flags, path };
}

interface StableStateOptions {
  /** The label bits of edges that end stability. */
  readonly destabilizing: number;
  /** The label bits of fault edges. */
  readonly faults: number;
}

/**
 * Flags the stable states: those from which no fault-free execution takes a `destabilizing` edge or
 * reaches a state without a leader.
 *
 * In a partial graph, unflagged states are certainly unstable, but flagged ones may be unstable
 * too. A lasso that avoids the flagged states is therefore a real violation.
 */
export function findStableStates(
  graph: StateGraph,
  hasLeader: Uint8Array,
  { destabilizing, faults }: StableStateOptions,
): Uint8Array {
  const flags = flagStatesWithEdge(graph, faults, (labels) => (labels & destabilizing) !== 0);
  for (let state = 0; state < graph.states; state += 1) {
    if (hasLeader[state] === 0) flags[state] = 1;
  }
  if (flags.includes(1)) propagateFlagsToPredecessors(graph, faults, flags);
  for (let state = 0; state < graph.states; state += 1) flags[state] = flags[state] === 0 ? 1 : 0;
  return flags;
}
