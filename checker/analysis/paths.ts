/** Shortest paths and short lassos in the state graph. */

import type { StateGraph } from "../explore/graph.ts";

/**
 * A walk along edges, given as positions in `graph.targets`, which tell parallel edges apart. `states` has
 * one more: edge i leads from state i to state i + 1.
 */
export interface GraphPath {
  readonly states: readonly number[];
  readonly edges: readonly number[];
}

/** An infinite execution: the stem leads to the cycle, which has at least one edge. */
export interface Lasso {
  readonly stem: GraphPath;
  readonly cycle: GraphPath;
}

/** Whether to skip an edge, follow it, or end the path with it. */
export type EdgeDecision = "ignore" | "follow" | "arrive";

/** `length` counts the edges from the path's first state up to and including this edge. */
export type EdgeVisitor = (
  edge: number,
  source: number,
  target: number,
  length: number,
) => EdgeDecision;

/** Returns the shortest path from the initial state to a goal, or null if there is none. */
export function findShortestPath(
  graph: StateGraph,
  isGoal: (state: number) => boolean,
  walker = new BfsPathFinder(graph),
): GraphPath | null {
  if (isGoal(0)) return emptyGraphPath;
  const visitor: EdgeVisitor = (_edge, _source, target) => (isGoal(target) ? "arrive" : "follow");
  return walker.find(0, visitor);
}

export const emptyGraphPath: GraphPath = { states: [0], edges: [] };

/** Tests whether the graph has no frontier states. */
export function isGraphFullyExplored(graph: StateGraph): boolean {
  const { states, targets } = graph;
  for (const target of targets) if (target >= states) return false;
  return states > 0;
}

/** Returns the state that an edge leaves: the last one whose edges start at or before it. */
export function findEdgeSource(graph: StateGraph, edge: number): number {
  let low = 0;
  let high = graph.states;
  // As starts[low] <= edge < starts[high], low is the source once low + 1 = high.
  while (high - low > 1) {
    const middle = (low + high) >>> 1;
    if ((graph.starts[middle] as number) <= edge) low = middle;
    else high = middle;
  }
  return low;
}

const unseen = 0;
const isStart = -1;

/** Runs repeated breadth-first searches in 8 bytes per state, reusing its arrays. */
export class BfsPathFinder {
  readonly #graph: StateGraph;
  /** The edge by which a state was reached, plus one. */
  readonly #arrivals: Int32Array<ArrayBuffer>;
  readonly #queue: Int32Array<ArrayBuffer>;

  constructor(graph: StateGraph) {
    this.#graph = graph;
    this.#arrivals = new Int32Array(graph.states);
    this.#queue = new Int32Array(graph.states);
  }

  /**
   * Returns the shortest non-empty path that the visitor accepts, or null. Only its last state can
   * be on the frontier. The result is deterministic.
   */
  find(from: number, visitor: EdgeVisitor): GraphPath | null {
    if (from >= this.#graph.states) return null;
    this.#queue[0] = from;
    this.#arrivals[from] = isStart;
    const { last, reached } = this.#walk(visitor);
    const path = last === null ? null : this.#pathBy(last);
    for (let i = 0; i < reached; i += 1) this.#arrivals[this.#queue[i] as number] = unseen;
    return path;
  }

  /** Runs one search. `last` is the accepted edge, or null. */
  #walk(visitor: EdgeVisitor): { readonly last: number | null; readonly reached: number } {
    const { states, starts, targets } = this.#graph;
    const arrivals = this.#arrivals;
    const queue = this.#queue;
    let reached = 1;
    let length = 1;
    let levelEnd = 1;
    for (let i = 0; i < reached; i += 1) {
      if ((i & 0xffff) === 0) this.#graph.throwIfAborted?.();
      const source = queue[i] as number;
      const end = starts[source + 1] as number;
      for (let edge = starts[source] as number; edge < end; edge += 1) {
        const target = targets[edge] as number;
        const verdict = visitor(edge, source, target, length);
        if (verdict === "arrive") return { last: edge, reached };
        if (verdict === "ignore" || target >= states || arrivals[target] !== unseen) continue;
        arrivals[target] = edge + 1;
        queue[reached] = target;
        reached += 1;
      }
      if (i + 1 < levelEnd) continue;
      length += 1;
      levelEnd = reached;
    }
    return { last: null, reached };
  }

  #pathBy(last: number): GraphPath {
    const edges = [last];
    const states = [this.#graph.targets[last] as number];
    for (;;) {
      const source = findEdgeSource(this.#graph, edges.at(-1) ?? last);
      states.push(source);
      const arrival = this.#arrivals[source] as number;
      if (arrival === isStart) break;
      edges.push(arrival - 1);
    }
    return { states: states.reverse(), edges: edges.reverse() };
  }
}

/* Constraints on the cycle of a lasso. */

export interface LassoSearchOptions {
  /** The label bits of excluded edges. They must match those used for the components. */
  readonly without: number;
  /** The cycle must have such an edge; both its ends are in one component. */
  readonly isWanted: (edge: number, source: number) => boolean;
  /** A cycle through a wanted edge that leaves such a state is preferred. */
  readonly isTelling?: ((state: number) => boolean) | undefined;
}

/** The number of candidate edges to try. */
const maxCandidates = 64;

/**
 * Finds a short lasso through a wanted edge near the initial state. Returns null if there is none.
 */
export function findShortLasso(
  graph: StateGraph,
  componentOf: Int32Array,
  { without, isWanted, isTelling }: LassoSearchOptions,
): Lasso | null {
  if (isTelling !== undefined) {
    const isBoth = (edge: number, source: number): boolean =>
      isTelling(source) && isWanted(edge, source);
    const telling = findShortLasso(graph, componentOf, { without, isWanted: isBoth });
    if (telling !== null) return telling;
  }
  const walker = new BfsPathFinder(graph);
  const isInside = (edge: number, source: number, target: number): boolean => {
    if (target >= graph.states || ((graph.edgeLabels[edge] as number) & without) !== 0)
      return false;
    return componentOf[source] !== -1 && componentOf[source] === componentOf[target];
  };
  const candidates: { readonly edge: number; readonly length: number }[] = [];
  walker.find(0, (edge, source, target, length) => {
    if (isInside(edge, source, target) && isWanted(edge, source)) candidates.push({ edge, length });
    return candidates.length === maxCandidates ? "arrive" : "follow";
  });
  let cycle: GraphPath | null = null;
  let totalMin = Infinity;
  for (const { edge, length } of candidates) {
    const found = cycleThrough(graph, edge, isInside, walker, totalMin - 1 - length);
    if (found !== null) [cycle, totalMin] = [found, length + found.edges.length];
  }
  if (cycle === null) return null;
  const onCycle = new Set(cycle.states);
  const stem = findShortestPath(graph, (state) => onCycle.has(state), walker);
  return stem === null ? null : { stem, cycle: rotateCycle(cycle, stem.states.at(-1) ?? 0) };
}

/** Returns the shortest cycle that starts with an edge, or null if it exceeds the length limit. */
function cycleThrough(
  graph: StateGraph,
  edge: number,
  isInside: (edge: number, source: number, target: number) => boolean,
  walker: BfsPathFinder,
  most: number,
): GraphPath | null {
  if (most < 1) return null;
  const source = findEdgeSource(graph, edge);
  const target = graph.targets[edge] as number;
  if (source === target) return { states: [source, source], edges: [edge] };
  const back = walker.find(target, (next, from, to, length) => {
    if (length >= most || !isInside(next, from, to)) return "ignore";
    return to === source ? "arrive" : "follow";
  });
  return back === null ? null : { states: [source, ...back.states], edges: [edge, ...back.edges] };
}

/** Rotates a cycle so that it starts at `first`. */
function rotateCycle({ states, edges }: GraphPath, first: number): GraphPath {
  const at = Math.max(0, states.indexOf(first));
  return {
    states: [...states.slice(at, -1), ...states.slice(0, at), first],
    edges: [...edges.slice(at), ...edges.slice(0, at)],
  };
}
