/** Computes the maximum total edge weight of any execution. */

import type { StateGraph } from "../explore/graph.ts";
import { findSccsCached } from "./scc.ts";
import type { SccDecomposition } from "./scc.ts";
import { BfsPathFinder, emptyGraphPath, findShortLasso } from "./paths.ts";
import type { Lasso, LassoSearchOptions, GraphPath } from "./paths.ts";

/**
 * Non-negative integer weights, as a table indexed by label or as a function of the edge. A
 * function is called about three times per edge.
 */
export type EdgeWeights = Uint8Array | ((edge: number, source: number) => number);

export interface WorstCaseOptions {
  readonly weights: EdgeWeights;
  /** Edges that leave a flagged state have weight 0. */
  readonly until: Uint8Array | null;
  /**
   * Weights count only up to an execution's last edge with one of these label bits, and not at all
   * if it has none. With 0, all edges count.
   */
  readonly endsWith: number;
  /** See `LassoOptions`. */
  readonly isTelling?: LassoSearchOptions["isTelling"];
}

export type WorstCasePath =
  | {
      readonly kind: "bounded";
      /** In a partial graph, this is a lower bound. */
      readonly worst: number;
      /** A shortest path with that weight. */
      readonly path: GraphPath;
    }
  | { readonly kind: "unbounded"; readonly lasso: Lasso };

/** Returns weights of 1 for edges with any of these label bits, and 0 for the others. */
export const createEdgeWeightsForLabels = (bits: number): Uint8Array =>
  Uint8Array.from({ length: 256 }, (_none, edgeLabels) => ((edgeLabels & bits) === 0 ? 0 : 1));

/**
 * Returns the maximum weight of any finite or infinite execution from the initial state.
 *
 * It is unbounded exactly if an edge of positive weight lies within one component, and so on a
 * cycle. Otherwise it is a longest path in the acyclic graph of components.
 *
 * For the time to a stable leader, `weights` counts time, `until` flags the stable states, and
 * `endsWith` is the election bit. Time in stable states and after the last election is then
 * excluded. If a later fault ends stability, the time until the next election is added. A cycle on
 * which time passes outside the stable states makes the result unbounded.
 */
export function findWorstCasePath(graph: StateGraph, options: WorstCaseOptions): WorstCasePath {
  const { endsWith, isTelling } = options;
  const counting = { weigh: createWeightFunction(graph, options), endsWith };
  const components = findSccsCached(graph, 0);
  const { componentOf } = components;
  const longest = new Int32Array(components.count);
  const isBounded = fillLongest(graph, components, longest, counting);
  if (!isBounded) {
    const isWanted = (edge: number, source: number): boolean => counting.weigh(edge, source) > 0;
    const lasso = findShortLasso(graph, componentOf, { without: 0, isWanted, isTelling });
    if (lasso === null) throw new Error("a state of the graph is not reachable from state 0");
    return { kind: "unbounded", lasso };
  }
  const worst = graph.states === 0 ? noEnd : (longest[componentOf[0] as number] as number);
  if (worst === noEnd || (worst === 0 && endsWith === 0)) {
    return { kind: "bounded", worst: 0, path: emptyGraphPath };
  }
  const path = shortestWorst(graph, componentOf, longest, counting, new BfsPathFinder(graph));
  return { kind: "bounded", worst, path };
}

interface Counting {
  readonly weigh: (edge: number, source: number) => number;
  readonly endsWith: number;
}

function createWeightFunction(
  { edgeLabels }: StateGraph,
  { weights, until }: WorstCaseOptions,
): Counting["weigh"] {
  const weigh: Counting["weigh"] =
    typeof weights === "function"
      ? weights
      : (edge) => weights[edgeLabels[edge] as number] as number;
  if (until === null) return weigh;
  return (edge, source) => (until[source] === 0 ? weigh(edge, source) : 0);
}

/** Marks a component that reaches no `endsWith` edge. */
const noEnd = -1;

/**
 * Computes the longest path from each component, in one pass in reverse topological order. Returns
 * false if it is unbounded.
 */
function fillLongest(
  graph: StateGraph,
  { componentOf, order }: SccDecomposition,
  longest: Int32Array,
  counting: Counting,
): boolean {
  const nothing = counting.endsWith === 0 ? 0 : noEnd;
  for (let i = 0; i < order.length;) {
    const component = componentOf[order[i] as number] as number;
    longest[component] = nothing;
    for (; i < order.length && componentOf[order[i] as number] === component; i += 1) {
      if ((i & 0xffff) === 0) graph.throwIfAborted?.();
      const most = maxWeightFrom(graph, order[i] as number, componentOf, longest, counting);
      if (most === Infinity) return false;
      if (most > 0x7fffffff) throw new RangeError("a worst case beyond 2^31 - 1");
      longest[component] = most;
    }
  }
  return true;
}

/** Returns the maximum weight from a state given those of its successors, or Infinity. */
function maxWeightFrom(
  { states, starts, targets, edgeLabels }: StateGraph,
  source: number,
  componentOf: Int32Array,
  longest: Int32Array,
  { weigh, endsWith }: Counting,
): number {
  const component = componentOf[source] as number;
  const end = starts[source + 1] as number;
  let most = longest[component] as number;
  for (let edge = starts[source] as number; edge < end; edge += 1) {
    const target = targets[edge] as number;
    const weight = weigh(edge, source);
    // Assume nothing about the successors of a frontier state.
    let rest = endsWith === 0 ? 0 : noEnd;
    if (target < states) {
      const into = componentOf[target] as number;
      if (into === component && weight > 0) return Infinity;
      rest = longest[into] as number;
    }
    if (rest === noEnd && ((edgeLabels[edge] as number) & endsWith) !== 0) rest = 0;
    if (rest !== noEnd && rest + weight > most) most = rest + weight;
  }
  return most;
}

/**
 * Finds the shortest path of maximum weight, by breadth-first search over the edges that attain
 * their source's value.
 */
function shortestWorst(
  { states, edgeLabels }: StateGraph,
  componentOf: Int32Array,
  longest: Int32Array,
  { weigh, endsWith }: Counting,
  walker: BfsPathFinder,
): GraphPath {
  const path = walker.find(0, (edge, source, target) => {
    const left = (longest[componentOf[source] as number] as number) - weigh(edge, source);
    const mayEnd = endsWith === 0 || ((edgeLabels[edge] as number) & endsWith) !== 0;
    if (left === 0 && mayEnd) return "arrive";
    if (left < 0 || target >= states) return "ignore";
    return longest[componentOf[target] as number] === left ? "follow" : "ignore";
  });
  if (path === null) throw new Error("no path counts what the longest one does");
  return path;
}
