/** Strongly connected components, found without recursion in 16 bytes per state. */

import type { StateGraph } from "../explore/graph.ts";

/** The part of the graph that an analysis covers. */
export interface SubgraphFilter {
  /** Edges with any of these label bits are excluded. */
  readonly without: number;
  /** Flagged states are excluded, with their edges. */
  readonly avoid: Uint8Array | null;
}

export const entireGraph: SubgraphFilter = { without: 0, avoid: null };

/**
 * Components are numbered in reverse topological order: an edge leads into its own component or one with a
 * lower number. So an analysis that follows `order` meets each component after all that it leads to.
 */
export interface SccDecomposition {
  readonly count: number;
  /** The component of each state, or -1 if the state is excluded. */
  readonly componentOf: Int32Array<ArrayBuffer>;
  /** All states that are not left out, by component, lowest number first. */
  readonly order: Int32Array<ArrayBuffer>;
}

/**
 * Tarjan's algorithm in Pearce's form ("A space-efficient algorithm for finding strongly connected
 * components", 2016), with explicit stacks. Targets outside the graph are skipped: states at the frontier
 * have no known successors, so they close no cycle.
 */
export function findSccs(
  graph: StateGraph,
  subgraph: SubgraphFilter = entireGraph,
): SccDecomposition {
  const tarjan = new Tarjan(graph, subgraph);
  for (let root = 0; root < graph.states; root += 1) tarjan.visitFrom(root);
  return tarjan.components();
}

/** The components of graphs that are still in use. */
const shared = new WeakMap<StateGraph, Map<number, SccDecomposition>>();

/** Memoizes `findSccs` by graph and excluded labels. Callers must not modify the result. */
export function findSccsCached(graph: StateGraph, without: number): SccDecomposition {
  const known = shared.get(graph) ?? new Map<number, SccDecomposition>();
  shared.set(graph, known);
  const leavesOut = without !== 0 && (unionOfEdgeLabels(graph) & without) !== 0;
  const key = leavesOut ? without : 0;
  const components = known.get(key) ?? findSccs(graph, { without: key, avoid: null });
  known.set(key, components);
  return components;
}

/** Returns the label bits that occur on at least one edge. */
export function unionOfEdgeLabels({ edgeLabels }: StateGraph): number {
  let union = 0;
  for (let edge = 0; edge < edgeLabels.length; edge += 1) union |= edgeLabels[edge] as number;
  return union;
}

const unvisited = 0;
const leftOut = -1;
/** `found` of a state in component 0; in component c it is this minus c. */
const inFirst = -2;

class Tarjan {
  readonly #graph: StateGraph;
  readonly #without: number;
  /**
   * For a state in progress, the lowest index (from 1) that it is known to reach; for one whose component
   * is complete, `inFirst` minus the component's number. Negative values never count as a lower index, so
   * edges into a complete component or to a state left out have no effect.
   */
  readonly #found: Int32Array<ArrayBuffer>;
  /** Complete states from the front; from the back, states that wait for the root of their component. */
  readonly #order: Int32Array<ArrayBuffer>;
  /** The current path: its states (inverted once known not to be a root), and the next edge of each. */
  readonly #path: Int32Array<ArrayBuffer>;
  readonly #next: Int32Array<ArrayBuffer>;
  #index = 1;
  #complete = 0;
  #waiting: number;
  #count = 0;

  constructor(graph: StateGraph, { without, avoid }: SubgraphFilter) {
    this.#graph = graph;
    this.#without = without;
    this.#found = new Int32Array(graph.states);
    this.#order = new Int32Array(graph.states);
    this.#path = new Int32Array(graph.states);
    this.#next = new Int32Array(graph.states);
    this.#waiting = graph.states;
    if (avoid === null) return;
    for (let state = 0; state < graph.states; state += 1) {
      if (avoid[state] !== 0) this.#found[state] = leftOut;
    }
  }

  components(): SccDecomposition {
    const componentOf = this.#found;
    for (let state = 0; state < componentOf.length; state += 1) {
      componentOf[state] = inFirst - (componentOf[state] as number);
    }
    // A state left out got inFirst - leftOut, which is -1.
    return { count: this.#count, componentOf, order: this.#order.subarray(0, this.#complete) };
  }

  /** Depth first from `root`; `from` is the end of the path, `depth` its position there. */
  visitFrom(root: number): void {
    if (this.#found[root] !== unvisited) return;
    const { states, starts, targets, edgeLabels } = this.#graph;
    const without = this.#without;
    const found = this.#found;
    const path = this.#path;
    const next = this.#next;
    let depth = 0;
    let from = root;
    let edge = this.#begin(root, 0);
    for (;;) {
      const end = starts[from + 1] as number;
      let target = -1;
      for (; edge < end; edge += 1) {
        if (((edgeLabels[edge] as number) & without) !== 0) continue;
        target = targets[edge] as number;
        if (target >= states) continue;
        const reached = found[target] as number;
        if (reached === unvisited) break;
        if (reached > 0 && reached < (found[from] as number)) {
          found[from] = reached;
          path[depth] = ~from;
        }
      }
      if (edge < end) {
        // The edge is read again on return, to pass on what its target reaches.
        next[depth] = edge;
        depth += 1;
        from = target;
        edge = this.#begin(from, depth);
        continue;
      }
      if ((path[depth] as number) >= 0) this.#closeComponent(from);
      else this.#order[(this.#waiting -= 1)] = from;
      if (depth === 0) return;
      depth -= 1;
      from = path[depth] as number;
      if (from < 0) from = ~from;
      edge = next[depth] as number;
    }
  }

  /** Puts a state at the end of the path; returns the first of its edges. */
  #begin(state: number, depth: number): number {
    if ((this.#index & 0xffff) === 1) this.#graph.throwIfAborted?.();
    this.#found[state] = this.#index;
    this.#index += 1;
    this.#path[depth] = state;
    return this.#graph.starts[state] as number;
  }

  /**
   * Completes the component of `root`, which is left last. The others are the waiting states that were
   * first visited after it: they reach no lower index than the root's, unlike the states that waited
   * before.
   */
  #closeComponent(root: number): void {
    const found = this.#found;
    const order = this.#order;
    const least = found[root] as number;
    const number = inFirst - this.#count;
    // Complete states, waiting states and the path are disjoint, so front and back never meet.
    while (this.#waiting < order.length) {
      const state = order[this.#waiting] as number;
      if ((found[state] as number) < least) break;
      this.#waiting += 1;
      found[state] = number;
      order[this.#complete] = state;
      this.#complete += 1;
    }
    found[root] = number;
    order[this.#complete] = root;
    this.#complete += 1;
    this.#count += 1;
  }
}

/* Backward reachability. */

/**
 * Sets the flag of every state from which a flagged one can be reached, in the part of the graph that the
 * components cover, along edges without any bit of `without`. A flagged state that was left out counts as a
 * target too.
 * Components come in reverse topological order, so all flags that a component leads to are final when its
 * turn comes. Its own states reach each other, and get the same flag.
 */
export function flagBackwardReachable(
  graph: StateGraph,
  { componentOf, order }: SccDecomposition,
  without: number,
  flags: Uint8Array,
): void {
  for (let i = 0; i < order.length;) {
    if ((i & 0xffff) === 0) graph.throwIfAborted?.();
    const first = i;
    const component = componentOf[order[i] as number] as number;
    let isFlagged = false;
    for (; i < order.length && componentOf[order[i] as number] === component; i += 1) {
      isFlagged ||= leadsToFlag(graph, order[i] as number, without, flags);
    }
    if (!isFlagged) continue;
    for (let member = first; member < i; member += 1) flags[order[member] as number] = 1;
  }
}

/** Tests whether a state or one of its successors is flagged. */
function leadsToFlag(
  { states, starts, targets, edgeLabels }: StateGraph,
  state: number,
  without: number,
  flags: Uint8Array,
): boolean {
  if (flags[state] !== 0) return true;
  const end = starts[state + 1] as number;
  for (let edge = starts[state] as number; edge < end; edge += 1) {
    const target = targets[edge] as number;
    const isLeftOut = ((edgeLabels[edge] as number) & without) !== 0 || target >= states;
    if (!isLeftOut && flags[target] !== 0) return true;
  }
  return false;
}

/**
 * Flags each state that has a wanted edge without a bit of `without`. `isWanted` also decides on
 * edges to frontier states.
 */
export function flagStatesWithEdge(
  { states, starts, targets, edgeLabels }: StateGraph,
  without: number,
  isWanted: (edgeLabels: number, target: number) => boolean,
): Uint8Array {
  const flags = new Uint8Array(states);
  for (let state = 0; state < states; state += 1) {
    const end = starts[state + 1] as number;
    for (let edge = starts[state] as number; edge < end; edge += 1) {
      const bits = edgeLabels[edge] as number;
      if ((bits & without) !== 0 || !isWanted(bits, targets[edge] as number)) continue;
      flags[state] = 1;
      break;
    }
  }
  return flags;
}
