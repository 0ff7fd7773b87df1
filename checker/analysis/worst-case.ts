/**
 * Computes worst cases, such as the maximum number of campaigns, as longest paths in a state graph
 * with weighted edges.
 */

import type { StateGraph } from "../explore/graph.ts";
import { findSccsCached } from "./scc.ts";
import type { SccDecomposition } from "./scc.ts";
import { BfsPathFinder, emptyGraphPath, findShortLasso } from "./paths.ts";
import type { Lasso, LassoSearchOptions, GraphPath } from "./paths.ts";

/**
 * Non-negative integer weights, given either as a table indexed by label or as a function of the
 * edge. If a function is given, it is called about three times per edge.
 */
export type EdgeWeights = Uint8Array | ((edge: number, source: number) => number);

export interface WorstCaseOptions {
  readonly weights: EdgeWeights;
  /** Flags the states whose outgoing edges count as weight 0, such as the stable states. */
  readonly until: Uint8Array | null;
  /**
   * The label bits of the edges that can end an execution. Weights are summed up to the last such
   * edge, and an execution without one has weight 0. If this field is 0, all edges count.
   */
  readonly endsWith: number;
  /**
   * Returns the extra weight, 0 or 1, that is added if an execution ends with this `endsWith` edge.
   */
  readonly finalWeight?: (edge: number, source: number) => number;
  /** Selects the states through which a lasso's cycle should pass, if possible. */
  readonly isPreferred?: LassoSearchOptions["isPreferred"];
}

/** A path of maximum weight, or a lasso whose cycle has positive weight. */
export type WorstCasePath =
  | {
      readonly kind: "bounded";
      /** The maximum weight. It is only a lower bound if the graph is incomplete. */
      readonly worst: number;
      /** A shortest path with that weight. */
      readonly path: GraphPath;
    }
  | { readonly kind: "unbounded"; readonly lasso: Lasso };

/** Returns weights of 1 for edges with any of these label bits, and 0 for the others. */
export const createEdgeLabelCountTable = (labelBits: number): Uint8Array =>
  Uint8Array.from({ length: 256 }, (_, edgeLabels) => ((edgeLabels & labelBits) === 0 ? 0 : 1));

/**
 * Returns the maximum weight of any finite or infinite execution from the initial state.
 *
 * The maximum is unbounded if and only if an edge of positive weight lies within a strongly
 * connected component, and therefore on a cycle. Otherwise it is the weight of a longest path in
 * the acyclic graph of components.
 *
 * For example, to compute the time until a leader is stable, `weights` counts time, `until` flags
 * the stable states, and `endsWith` is the election bit. Time in stable states and after the last
 * election is then excluded. If a later fault makes the cluster unstable again, the time until the
 * next election is added. A cycle on which time passes outside the stable states makes the result
 * unbounded.
 */
export function findWorstCasePath(graph: StateGraph, options: WorstCaseOptions): WorstCasePath {
  const { endsWith, isPreferred, finalWeight = () => 0 } = options;
  const objective = { weigh: createWeightFunction(graph, options), endsWith, finalWeight };
  const components = findSccsCached(graph, 0);
  const { componentOf } = components;
  const longest = new Int32Array(components.count);
  const isBounded = computeLongestPaths(graph, components, longest, objective);
  if (!isBounded) {
    const isRequiredEdge = (edge: number, source: number): boolean =>
      objective.weigh(edge, source) > 0;
    const lasso = findShortLasso(graph, componentOf, {
      excludedLabels: 0,
      isRequiredEdge,
      isPreferred,
    });
    if (lasso === null)
      throw new Error("the graph contains a state that is unreachable from the initial state");
    return { kind: "unbounded", lasso };
  }
  const worst = graph.states === 0 ? noFinalEdge : longest[componentOf[0]!]!;
  if (worst === noFinalEdge || (worst === 0 && endsWith === 0)) {
    return { kind: "bounded", worst: 0, path: emptyGraphPath };
  }
  const path = findShortestWitness(
    graph,
    componentOf,
    longest,
    objective,
    new BfsPathFinder(graph),
  );
  return { kind: "bounded", worst, path };
}

interface Objective {
  readonly weigh: (edge: number, source: number) => number;
  readonly endsWith: number;
  readonly finalWeight: (edge: number, source: number) => number;
}

function createWeightFunction(
  { edgeLabels }: StateGraph,
  { weights, until }: WorstCaseOptions,
): Objective["weigh"] {
  const weigh: Objective["weigh"] =
    typeof weights === "function" ? weights : (edge) => weights[edgeLabels[edge]!]!;
  if (until === null) return weigh;
  return (edge, source) => (until[source] === 0 ? weigh(edge, source) : 0);
}

/** The longest-path value that marks a component from which no `endsWith` edge is reachable. */
const noFinalEdge = -1;

/**
 * Computes the longest path from each component, in one pass in reverse topological order. Returns
 * false if the weight is unbounded.
 */
function computeLongestPaths(
  graph: StateGraph,
  { componentOf, order }: SccDecomposition,
  longest: Int32Array,
  objective: Objective,
): boolean {
  const initialValue = objective.endsWith === 0 ? 0 : noFinalEdge;
  for (let i = 0; i < order.length;) {
    const component = componentOf[order[i]!]!;
    longest[component] = initialValue;
    for (; i < order.length && componentOf[order[i]!] === component; i += 1) {
      if ((i & 0xffff) === 0) graph.throwIfAborted?.();
      const maxWeight = computeMaxWeightFrom(graph, order[i]!, componentOf, longest, objective);
      if (maxWeight === Infinity) return false;
      if (maxWeight > 0x7fffffff) throw new RangeError("the worst case exceeds 2^31 - 1");
      longest[component] = maxWeight;
    }
  }
  return true;
}

/**
 * Returns the maximum weight from a state given the maximum weights of its successors. Returns
 * Infinity if one of the state's outgoing edges has positive weight and lies on a cycle.
 */
function computeMaxWeightFrom(
  { states, starts, targets, edgeLabels }: StateGraph,
  source: number,
  componentOf: Int32Array,
  longest: Int32Array,
  { weigh, endsWith, finalWeight }: Objective,
): number {
  const component = componentOf[source]!;
  const end = starts[source + 1]!;
  let maxWeight = longest[component]!;
  for (let edge = starts[source]!; edge < end; edge += 1) {
    const target = targets[edge]!;
    const weight = weigh(edge, source);
    // The target may be a frontier state, whose successors are unknown. Treat it as a state without
    // outgoing edges, so that the result is a lower bound.
    let rest = endsWith === 0 ? 0 : noFinalEdge;
    if (target < states) {
      const targetComponent = componentOf[target]!;
      if (targetComponent === component && weight > 0) return Infinity;
      rest = longest[targetComponent]!;
    }
    if (rest < 1 && (edgeLabels[edge]! & endsWith) !== 0) rest = finalWeight(edge, source);
    if (rest !== noFinalEdge && rest + weight > maxWeight) maxWeight = rest + weight;
  }
  return maxWeight;
}

/**
 * Finds the path with the fewest edges among those of maximum weight. The breadth-first search
 * follows only edges after which the maximum is still attainable.
 */
function findShortestWitness(
  { states, edgeLabels }: StateGraph,
  componentOf: Int32Array,
  longest: Int32Array,
  { weigh, endsWith, finalWeight }: Objective,
  pathFinder: BfsPathFinder,
): GraphPath {
  const path = pathFinder.find(0, (edge, source, target) => {
    const remaining = longest[componentOf[source]!]! - weigh(edge, source);
    const mayEnd = endsWith === 0 || (edgeLabels[edge]! & endsWith) !== 0;
    if (mayEnd && remaining <= 1 && remaining === finalWeight(edge, source)) return "accept";
    if (remaining < 0 || target >= states) return "ignore";
    return longest[componentOf[target]!] === remaining ? "follow" : "ignore";
  });
  if (path === null) throw new Error("no path attains the computed maximum weight");
  return path;
}
