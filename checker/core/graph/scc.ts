/**
 * Computes strongly connected components (SCCs), and the queries that build on them.
 *
 * Every cycle lies within one SCC. So "can elections repeat forever?" becomes "does some SCC contain an
 * election edge?". Graphs have millions of states, so the algorithm uses no recursion, and only 16
 * bytes of memory per state.
 */

import { memoize } from "es-toolkit";

import type { StateGraph } from "#checker/core/explore/graph.ts";
import { memoizeByObject } from "#model/memoize.ts";

/**
 * The strongly connected components of a graph, numbered in reverse topological order: an edge
 * never leads to a component with a higher number. An analysis that follows `order` therefore
 * visits each component after all of its successors.
 */
export interface SccDecomposition {
  readonly count: number;
  /** The component of each state, or -1 if the state is excluded. */
  readonly componentOf: Int32Array<ArrayBuffer>;
  /** All included states, sorted by component. */
  readonly order: Int32Array<ArrayBuffer>;
}

const unvisited = 0;
const excluded = -1;
/** The `lowLink` of a state in completed component `c` is `firstComponentCode - c`. */
const firstComponentCode = -2;

/**
 * Finds the strongly connected components with Pearce's variant of Tarjan's algorithm ("A
 * space-efficient algorithm for finding strongly connected components", 2016). Edges to frontier
 * states, which the search found but did not expand, are skipped. Such states have no known
 * successors and cannot lie on a cycle.
 *
 * @param excludedLabels - The label bits that exclude an edge.
 * @param excludedStates - A flag per state that excludes the state and its edges, or null to include all states.
 */
export function findSccs(
  graph: StateGraph,
  excludedLabels = 0,
  excludedStates: Uint8Array | null = null,
): SccDecomposition {
  const { states, starts, targets, edgeLabels } = graph;
  /**
   * For a state that is being visited, the lowest DFS index (from 1) that it is known to reach.
   * Completed and excluded states have negative values, so edges to them have no effect.
   */
  const lowLink = new Int32Array(states);
  /** Completed states fill this array from the front. Tarjan's stack grows from the back. */
  const order = new Int32Array(states);
  /**
   * The DFS path and the next edge of each state on it. A state that is known not to be the root of
   * a component is stored as `~state`.
   */
  const path = new Int32Array(states);
  const nextEdge = new Int32Array(states);
  let index = 1;
  let completedCount = 0;
  let stackTop = states;
  let count = 0;

  if (excludedStates !== null) {
    for (let state = 0; state < states; state += 1)
      if (excludedStates[state] !== 0) lowLink[state] = excluded;
  }
  // Run a depth-first search from each state, unless it has already been visited or is excluded.
  for (let root = 0; root < states; root += 1) {
    if (lowLink[root] !== unvisited) continue;
    path[0] = root;
    for (let depth = 0; depth >= 0;) {
      const from = path[depth]! < 0 ? ~path[depth]! : path[depth]!;
      let edge = nextEdge[depth]!;
      if (lowLink[from] === unvisited) {
        if ((index & 0xffff) === 1) graph.throwIfAborted?.();
        lowLink[from] = index;
        index += 1;
        edge = starts[from]!;
      }
      const end = starts[from + 1]!;
      for (; edge < end; edge += 1) {
        const target = targets[edge]!;
        if ((edgeLabels[edge]! & excludedLabels) !== 0 || target >= states) continue;
        const targetLink = lowLink[target]!;
        if (targetLink === unvisited) break;
        if (targetLink > 0 && targetLink < lowLink[from]!) {
          lowLink[from] = targetLink;
          path[depth] = ~from;
        }
      }
      if (edge < end) {
        // This edge is examined again when the search backtracks, to propagate its target's low
        // link.
        nextEdge[depth] = edge;
        depth += 1;
        path[depth] = targets[edge]!;
        continue;
      }

      if (path[depth]! < 0) order[(stackTop -= 1)] = from;
      else {
        // Complete the component of which `from` is the root. It also contains the states on Tarjan's
        // stack whose low link is not below the root's.
        // No state is both completed and on the stack or the DFS path, so the completed states at the
        // front of `order` never overwrite the stack at its back.
        for (; stackTop < states && lowLink[order[stackTop]!]! >= lowLink[from]!; stackTop += 1) {
          lowLink[order[stackTop]!] = firstComponentCode - count;
          order[completedCount++] = order[stackTop]!;
        }
        lowLink[from] = firstComponentCode - count;
        order[completedCount++] = from;
        count += 1;
      }
      depth -= 1;
    }
  }
  for (let state = 0; state < states; state += 1)
    lowLink[state] = firstComponentCode - lowLink[state]!;
  // Excluded states now have the value firstComponentCode - excluded, which is -1.
  return { count, componentOf: lowLink, order: order.subarray(0, completedCount) };
}

/**
 * Memoizes `findSccs` by graph. Callers must not modify the result.
 *
 * Most labels lie on no cycle: a crash, for example, spends a budget. Excluding such edges changes no
 * component, and leaves their order valid. So most analyses of a graph share one decomposition.
 */
export const findSccsCached = (graph: StateGraph, excludedLabels: number): SccDecomposition =>
  getSccCache(graph)(excludedLabels === 0 ? 0 : unionOfLabelsOnCycles(graph) & excludedLabels);

const getSccCache = memoizeByObject((graph: StateGraph) =>
  memoize((excludedLabels: number) => findSccs(graph, excludedLabels)),
);

const unionOfLabelsOnCycles = memoizeByObject((graph: StateGraph): number =>
  unionOfEdgeLabels({ edgeLabels: unionOfLabelsByComponent(graph, findSccsCached(graph, 0), 0) }),
);

/** Tests whether the edges without any of the `excludedLabels` form a cycle, such as a self-loop. */
export function hasCycle(graph: StateGraph, excludedLabels: number): boolean {
  const { states, starts, targets, edgeLabels } = graph;
  for (let state = 0; state < states; state += 1) {
    for (let edge = starts[state]!; edge < starts[state + 1]!; edge += 1)
      if (targets[edge] === state && (edgeLabels[edge]! & excludedLabels) === 0) return true;
  }
  return findSccs(graph, excludedLabels).count < states;
}

/** Returns the label bits that occur on at least one edge. */
export function unionOfEdgeLabels({ edgeLabels }: Pick<StateGraph, "edgeLabels">): number {
  let union = 0;
  for (let edge = 0; edge < edgeLabels.length; edge += 1) union |= edgeLabels[edge]!;
  return union;
}

/**
 * Returns, for each component, the label bits that occur on the edges within it. These are the
 * edges that lie on a cycle. `excludedLabels` must be those with which the components were computed.
 */
export function unionOfLabelsByComponent(
  { states, starts, targets, edgeLabels }: StateGraph,
  { componentOf, count }: SccDecomposition,
  excludedLabels: number,
): Uint16Array {
  const unions = new Uint16Array(count);
  for (let state = 0; state < states; state += 1) {
    const component = componentOf[state]!;
    if (component === -1) continue;
    const end = starts[state + 1]!;
    for (let edge = starts[state]!; edge < end; edge += 1) {
      const labels = edgeLabels[edge]!;
      const target = targets[edge]!;
      if ((labels & excludedLabels) === 0 && target < states && componentOf[target] === component)
        unions[component]! |= labels;
    }
  }
  return unions;
}

/**
 * Flags every state that can reach a flagged state. Edges with any label in `excludedLabels` are
 * ignored.
 *
 * Components are processed in reverse topological order, so the flags of their successors are
 * final. All states of one component reach each other and get the same flag.
 */
export function propagateFlagsToPredecessors(
  graph: StateGraph,
  excludedLabels: number,
  flags: Uint8Array,
): void {
  const { states, starts, targets, edgeLabels } = graph;
  const { componentOf, order } = findSccsCached(graph, excludedLabels);
  for (let i = 0; i < order.length;) {
    if ((i & 0xffff) === 0) graph.throwIfAborted?.();
    const first = i;
    const component = componentOf[order[i]!]!;
    let isFlagged = false;
    for (; i < order.length && componentOf[order[i]!] === component; i += 1) {
      const state = order[i]!;
      isFlagged ||= flags[state] !== 0;
      for (let edge = starts[state]!; !isFlagged && edge < starts[state + 1]!; edge += 1) {
        const isExcluded = (edgeLabels[edge]! & excludedLabels) !== 0 || targets[edge]! >= states;
        isFlagged = !isExcluded && flags[targets[edge]!] !== 0;
      }
    }
    if (!isFlagged) continue;
    for (let member = first; member < i; member += 1) flags[order[member]!] = 1;
  }
}

/**
 * Flags each state that has an edge which satisfies `isMatch`. Edges with any label in
 * `excludedLabels` are ignored, but edges to frontier states are included.
 */
export function flagStatesWithEdge(
  { states, starts, targets, edgeLabels }: StateGraph,
  excludedLabels: number,
  isMatch: (edgeLabels: number, target: number) => boolean,
): Uint8Array {
  const flags = new Uint8Array(states);
  for (let state = 0; state < states; state += 1) {
    const end = starts[state + 1]!;
    for (let edge = starts[state]!; edge < end; edge += 1) {
      const labels = edgeLabels[edge]!;
      if ((labels & excludedLabels) !== 0 || !isMatch(labels, targets[edge]!)) continue;
      flags[state] = 1;
      break;
    }
  }
  return flags;
}
