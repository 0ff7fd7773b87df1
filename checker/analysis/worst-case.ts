/** Exact worst cases: the most that can be counted along any one execution. */

import type { StateGraph } from "../explore/graph.ts";
import { findSccsCached } from "./scc.ts";
import type { SccDecomposition } from "./scc.ts";
import { BfsPathFinder, emptyPath, findShortLasso } from "./paths.ts";
import type { Lasso, LassoOptions, GraphPath } from "./paths.ts";

/**
 * What an edge counts, an integer from 0 on: by its marks, in a table of 256 entries, or by the edge
 * itself. A function is called about three times per edge.
 */
export type EdgeWeights = Uint8Array | ((edge: number, source: number) => number);

export interface WorstCaseOptions {
  readonly weights: EdgeWeights;
  /** Edges count only if their source has 0 here; null: everywhere. */
  readonly until: Uint8Array | null;
  /**
   * Counting ends with the last edge of an execution that has any of these mark bits. An execution without
   * one counts nothing. 0: counting does not end.
   */
  readonly endsWith: number;
  /** As in LassoOptions. */
  readonly isTelling?: LassoOptions["isTelling"];
}

export type WorstCasePath =
  | {
      readonly kind: "bounded";
      /** In a partial graph, the most found so far. */
      readonly worst: number;
      /** A shortest path on which that much is counted. */
      readonly path: GraphPath;
    }
  | { readonly kind: "unbounded"; readonly lasso: Lasso };

/** A table of weights: 1 for edges with any of these mark bits. */
export const weightsForEdgeLabels = (bits: number): Uint8Array =>
  Uint8Array.from({ length: 256 }, (_none, edgeLabels) => ((edgeLabels & bits) === 0 ? 0 : 1));

/**
 * The most counted along any execution from state 0, finite or infinite.
 *
 * It is unbounded exactly if an edge that counts has both ends in one component: a cycle goes through it,
 * and each further round counts more. Otherwise an execution counts only on its way from one component to a
 * lower one, and the worst case is a longest path over components.
 *
 * For example, the ticks until a stable leader's election: `weights` count time, `until` is the stable
 * states, and `endsWith` is the bit of elections. So time in stable states does not count, nor does time
 * after the last election, in which the others only learn of the leader. If a later fault ends stability,
 * the time after it counts too, up to the next election. A cycle in which time passes outside the stable
 * states makes the result unbounded. If nothing fails after an execution has become stable, its last
 * election is the stable leader's.
 */
export function findWorstCase(graph: StateGraph, options: WorstCaseOptions): WorstCasePath {
  const { endsWith, isTelling } = options;
  const counting = { weigh: weighing(graph, options), endsWith };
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
    return { kind: "bounded", worst: 0, path: emptyPath };
  }
  const path = shortestWorst(graph, componentOf, longest, counting, new BfsPathFinder(graph));
  return { kind: "bounded", worst, path };
}

interface Counting {
  readonly weigh: (edge: number, source: number) => number;
  readonly endsWith: number;
}

function weighing(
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

/** No path from here ends with an edge that ends counting. */
const noEnd = -1;

/**
 * Per component, the most counted along a path from it; false: unbounded. All its states have the same
 * value, as paths between them count nothing. Every edge leads to its own component or one that is done, so
 * one pass in order is enough.
 */
function fillLongest(
  graph: StateGraph,
  { componentOf, order }: SccDecomposition,
  longest: Int32Array,
  counting: Counting,
): boolean {
  const nothing = counting.endsWith === 0 ? 0 : noEnd;
  for (let at = 0; at < order.length;) {
    const component = componentOf[order[at] as number] as number;
    longest[component] = nothing;
    for (; at < order.length && componentOf[order[at] as number] === component; at += 1) {
      if ((at & 0xffff) === 0) graph.throwIfAborted?.();
      const most = mostFrom(graph, order[at] as number, componentOf, longest, counting);
      if (most === Infinity) return false;
      if (most > 0x7fffffff) throw new RangeError("a worst case beyond 2^31 - 1");
      longest[component] = most;
    }
  }
  return true;
}

/** The most counted from a state, given the values of its targets; Infinity: unbounded. */
function mostFrom(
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
    // At the frontier nothing is known to be counted, nor that counting ends.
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
 * The shortest path on which the most is counted: breadth first along edges whose weight and whose target's
 * value make up the value of their source. The path ends as soon as nothing is left to count.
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
