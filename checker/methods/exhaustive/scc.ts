/** Computes strongly connected components without recursion, using 16 bytes of memory per state. */

import type { StateGraph } from "#checker/explore/graph.ts";

/** Selects the part of a graph that an analysis covers. */
export interface SubgraphFilter {
  /** The label bits that exclude an edge. */
  readonly excludedLabels: number;
  /** A flag per state that excludes the state and its edges, or null to include all states. */
  readonly excludedStates: Uint8Array | null;
}

const entireGraph: SubgraphFilter = { excludedLabels: 0, excludedStates: null };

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

/**
 * Finds the strongly connected components with Pearce's variant of Tarjan's algorithm ("A
 * space-efficient algorithm for finding strongly connected components", 2016). Edges to frontier
 * states, which the search found but did not expand, are skipped. Such states have no known
 * successors and cannot lie on a cycle.
 */
export function findSccs(
  graph: StateGraph,
  subgraph: SubgraphFilter = entireGraph,
): SccDecomposition {
  const tarjan = new Tarjan(graph, subgraph);
  for (let root = 0; root < graph.states; root += 1) tarjan.visitFrom(root);
  return tarjan.components();
}

/** Cached decompositions, by graph and excluded labels. */
const sccCache = new WeakMap<StateGraph, Map<number, SccDecomposition>>();

/** Memoizes `findSccs` by graph and excluded labels. Callers must not modify the result. */
export function findSccsCached(graph: StateGraph, excludedLabels: number): SccDecomposition {
  const cached = sccCache.get(graph) ?? new Map<number, SccDecomposition>();
  sccCache.set(graph, cached);
  const key = excludedLabels === 0 ? 0 : unionOfEdgeLabels(graph) & excludedLabels;
  const components =
    cached.get(key) ?? findSccs(graph, { excludedLabels: key, excludedStates: null });
  cached.set(key, components);
  return components;
}

/** Tests whether the edges without any of the `excludedLabels` form a cycle, such as a self-loop. */
export function hasCycle(graph: StateGraph, excludedLabels: number): boolean {
  const { states, starts, targets, edgeLabels } = graph;
  for (let state = 0; state < states; state += 1) {
    for (let edge = starts[state]!; edge < starts[state + 1]!; edge += 1)
      if (targets[edge] === state && (edgeLabels[edge]! & excludedLabels) === 0) return true;
  }
  return findSccs(graph, { excludedLabels, excludedStates: null }).count < states;
}

/** Returns the label bits that occur on at least one edge. */
export function unionOfEdgeLabels({ edgeLabels }: StateGraph): number {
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

const unvisited = 0;
const excluded = -1;
/** The `lowLink` of a state in completed component `c` is `firstComponentCode - c`. */
const firstComponentCode = -2;

class Tarjan {
  readonly #graph: StateGraph;
  readonly #excludedLabels: number;
  /**
   * For a state that is being visited, the lowest DFS index (from 1) that it is known to reach.
   * Completed and excluded states have negative values, so edges to them have no effect.
   */
  readonly #lowLink: Int32Array<ArrayBuffer>;
  /** Completed states fill this array from the front. Tarjan's stack grows from the back. */
  readonly #order: Int32Array<ArrayBuffer>;
  /**
   * The DFS path and the next edge of each state on it. A state that is known not to be the root of
   * a component is stored as `~state`.
   */
  readonly #path: Int32Array<ArrayBuffer>;
  readonly #nextEdge: Int32Array<ArrayBuffer>;
  #index = 1;
  #completedCount = 0;
  #stackTop: number;
  #count = 0;

  constructor(graph: StateGraph, { excludedLabels, excludedStates }: SubgraphFilter) {
    this.#graph = graph;
    this.#excludedLabels = excludedLabels;
    this.#lowLink = new Int32Array(graph.states);
    this.#order = new Int32Array(graph.states);
    this.#path = new Int32Array(graph.states);
    this.#nextEdge = new Int32Array(graph.states);
    this.#stackTop = graph.states;
    if (excludedStates === null) return;
    for (let state = 0; state < graph.states; state += 1) {
      if (excludedStates[state] !== 0) this.#lowLink[state] = excluded;
    }
  }

  components(): SccDecomposition {
    const componentOf = this.#lowLink;
    for (let state = 0; state < componentOf.length; state += 1) {
      componentOf[state] = firstComponentCode - componentOf[state]!;
    }
    // Excluded states now have the value firstComponentCode - excluded, which is -1.
    return {
      count: this.#count,
      componentOf,
      order: this.#order.subarray(0, this.#completedCount),
    };
  }

  /** Runs a depth-first search from `root`, unless it has already been visited or is excluded. */
  visitFrom(root: number): void {
    if (this.#lowLink[root] !== unvisited) return;
    const { states, starts, targets, edgeLabels } = this.#graph;
    const excludedLabels = this.#excludedLabels;
    const lowLink = this.#lowLink;
    const path = this.#path;
    const nextEdge = this.#nextEdge;
    let depth = 0;
    let from = root;
    let edge = this.#push(root, 0);
    for (;;) {
      const end = starts[from + 1]!;
      let target = -1;
      for (; edge < end; edge += 1) {
        if ((edgeLabels[edge]! & excludedLabels) !== 0) continue;
        target = targets[edge]!;
        if (target >= states) continue;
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
        from = target;
        edge = this.#push(from, depth);
        continue;
      }
      if (path[depth]! >= 0) this.#closeComponent(from);
      else this.#order[(this.#stackTop -= 1)] = from;
      if (depth === 0) return;
      depth -= 1;
      from = path[depth]!;
      if (from < 0) from = ~from;
      edge = nextEdge[depth]!;
    }
  }

  /** Pushes a state onto the DFS path and returns the index of its first edge. */
  #push(state: number, depth: number): number {
    if ((this.#index & 0xffff) === 1) this.#graph.throwIfAborted?.();
    this.#lowLink[state] = this.#index;
    this.#index += 1;
    this.#path[depth] = state;
    return this.#graph.starts[state]!;
  }

  /**
   * Completes the component of `root`. The component also contains the states on Tarjan's stack
   * whose low link is not below the root's.
   */
  #closeComponent(root: number): void {
    const lowLink = this.#lowLink;
    const order = this.#order;
    const rootIndex = lowLink[root]!;
    const componentCode = firstComponentCode - this.#count;
    // No state is both completed and on the stack or the DFS path, so the completed states at the
    // front of `order` never overwrite the stack at its back.
    while (this.#stackTop < order.length) {
      const state = order[this.#stackTop]!;
      if (lowLink[state]! < rootIndex) break;
      this.#stackTop += 1;
      lowLink[state] = componentCode;
      order[this.#completedCount] = state;
      this.#completedCount += 1;
    }
    lowLink[root] = componentCode;
    order[this.#completedCount] = root;
    this.#completedCount += 1;
    this.#count += 1;
  }
}

/**
 * Flags every state that can reach a flagged state within the subgraph that the components cover.
 * Edges with any label in `excludedLabels` are ignored. A flagged state outside the subgraph still
 * causes its predecessors in the subgraph to be flagged.
 *
 * Components are processed in reverse topological order, so the flags of their successors are
 * final. All states of one component reach each other and get the same flag.
 */
export function propagateFlagsToPredecessors(
  graph: StateGraph,
  { componentOf, order }: SccDecomposition,
  excludedLabels: number,
  flags: Uint8Array,
): void {
  for (let i = 0; i < order.length;) {
    if ((i & 0xffff) === 0) graph.throwIfAborted?.();
    const first = i;
    const component = componentOf[order[i]!]!;
    let isFlagged = false;
    for (; i < order.length && componentOf[order[i]!] === component; i += 1) {
      isFlagged ||= isFlaggedOrHasFlaggedSuccessor(graph, order[i]!, excludedLabels, flags);
    }
    if (!isFlagged) continue;
    for (let member = first; member < i; member += 1) flags[order[member]!] = 1;
  }
}

/** Tests whether a state or one of its successors is flagged. */
function isFlaggedOrHasFlaggedSuccessor(
  { states, starts, targets, edgeLabels }: StateGraph,
  state: number,
  excludedLabels: number,
  flags: Uint8Array,
): boolean {
  if (flags[state] !== 0) return true;
  const end = starts[state + 1]!;
  for (let edge = starts[state]!; edge < end; edge += 1) {
    const target = targets[edge]!;
    const isExcluded = (edgeLabels[edge]! & excludedLabels) !== 0 || target >= states;
    if (!isExcluded && flags[target] !== 0) return true;
  }
  return false;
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
