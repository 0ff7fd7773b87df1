/** A graph of concrete states, built by breadth-first search. It knows nothing of properties. */

import type { Step, Successors } from "./model.ts";

export interface Edge {
  readonly from: number;
  readonly to: number;
  readonly step: Step;
}

/** States are named by their positions in `states`. The starts come first. */
export interface Graph<State> {
  readonly states: readonly State[];
  readonly edges: readonly Edge[];
  /** The states that may have more successors than the graph shows. */
  readonly open: readonly number[];
}

/** Lists the successors of at most `maxStates` states. */
export function explore<State>(
  starts: readonly State[],
  keyOf: (state: State) => string,
  listSuccessors: (state: State) => Successors<State>,
  maxStates: number,
): Graph<State> {
  const graph = { states: [] as State[], edges: [] as Edge[], open: [] as number[] };
  const numbers = new Map<string, number>();
  function add(state: State): number {
    const key = keyOf(state);
    if (!numbers.has(key)) numbers.set(key, graph.states.push(state) - 1);
    return numbers.get(key)!;
  }
  starts.forEach(add);
  for (const [from, state] of graph.states.entries()) {
    const { next, isOpen } = from < maxStates ? listSuccessors(state) : { next: [], isOpen: true };
    for (const { step, state } of next) graph.edges.push({ from, to: add(state), step });
    if (isOpen) graph.open.push(from);
  }
  return graph;
}

function groupBySource(edges: readonly Edge[]): (state: number) => readonly Edge[] {
  const groups: Edge[][] = [];
  for (const edge of edges) (groups[edge.from] ??= []).push(edge);
  return (state) => groups[state] ?? [];
}

const reverse = (edges: readonly Edge[]): Edge[] =>
  edges.map(({ from, to, step }) => ({ from: to, to: from, step }));

/** Returns the starts, and the states that the edges lead to from them. */
export function findDescendants(edges: readonly Edge[], starts: Iterable<number>): Set<number> {
  const leaving = groupBySource(edges);
  const reached = new Set(starts);
  for (const state of reached) for (const { to } of leaving(state)) reached.add(to);
  return reached;
}

/** Returns the goals, and the states from which the edges lead to one. */
export const findAncestors = (edges: readonly Edge[], goals: Iterable<number>): Set<number> =>
  findDescendants(reverse(edges), goals);

/** Lists the strongly connected components (Kosaraju). No edge leads to an earlier one. */
function listComponents(edges: readonly Edge[]): Set<number>[] {
  const [leaving, entering] = [groupBySource(edges), groupBySource(reverse(edges))];
  const finished: number[] = [];
  const unassigned = new Set<number>();
  const stack = edges.map(({ from }) => ({ state: from, isFinished: false }));
  while (stack.length > 0) {
    const { state, isFinished } = stack.pop()!;
    if (isFinished) finished.push(state);
    if (unassigned.has(state)) continue;
    unassigned.add(state);
    stack.push({ state, isFinished: true });
    for (const { to } of leaving(state)) stack.push({ state: to, isFinished: false });
  }
  return finished.reverse().flatMap((root) => {
    if (!unassigned.delete(root)) return [];
    const component = new Set([root]);
    for (const state of component)
      for (const { to } of entering(state)) if (unassigned.delete(to)) component.add(to);
    return [component];
  });
}

/** Lists the components with a cycle through an edge that passes `isNeeded`. */
export function listCycles(edges: readonly Edge[], isNeeded: (edge: Edge) => boolean): number[][] {
  const needed = groupBySource(edges.filter(isNeeded));
  return listComponents(edges).flatMap((component) => {
    const states = [...component];
    return states.some((state) => needed(state).some(({ to }) => component.has(to)))
      ? [states]
      : [];
  });
}

/** Returns the most steps that pass `counts` on a path from state 0, which may be infinite. */
export function countOnLongestPath(
  edges: readonly Edge[],
  counts: (step: Step) => boolean,
): number {
  const leaving = groupBySource(edges);
  const most = new Map<number, number>();
  for (const component of listComponents(edges).reverse()) {
    let best = 0;
    for (const { to, step } of [...component].flatMap(leaving)) {
      if (!component.has(to)) best = Math.max(best, Number(counts(step)) + most.get(to)!);
      else if (counts(step)) best = Infinity;
    }
    for (const state of component) most.set(state, best);
  }
  return most.get(0) ?? 0;
}
