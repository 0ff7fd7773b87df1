import assert from "node:assert/strict";
import test from "node:test";

import fc from "fast-check";

import { findSccs, entireGraph } from "../../../checker/analysis/scc.ts";
import type { SccDecomposition, SubgraphFilter } from "../../../checker/analysis/scc.ts";
import type { StateGraph } from "../../../checker/explore/graph.ts";
import {
  assertValidLasso,
  assertValidPath,
  campaign,
  buildChainGraph,
  truncateGraph,
  computeShortestDistance,
  listGraphEdges,
  election,
  arbitraryStateGraph,
  fault,
  arbitraryStateFlags,
  buildStateGraph,
  buildGridGraph,
  computeTransitiveClosure,
  time,
} from "./graph-helpers.ts";
import {
  BfsPathFinder,
  isGraphFullyExplored,
  findShortestPath,
  findEdgeSource,
} from "../../../checker/analysis/paths.ts";
import type { EdgeVisitor } from "../../../checker/analysis/paths.ts";
import {
  createEdgeWeightsForLabels,
  findWorstCasePath,
} from "../../../checker/analysis/worst-case.ts";
import type { WorstCasePath, WorstCaseOptions } from "../../../checker/analysis/worst-case.ts";
import { isSlowSuite } from "../../support/suite.ts";

test("numbers components in reverse topological order", () => {
  const graph = buildStateGraph(5, [
    [0, 1, 0],
    [1, 0, 0],
    [1, 2, 0],
    [2, 3, 0],
    [3, 4, 0],
    [4, 3, 0],
  ]);
  const { count, componentOf } = findSccs(graph);
  assert.equal(count, 3);
  assert.deepEqual([...componentOf], [2, 2, 1, 0, 0]);
});

test("ignores excluded edges and states", () => {
  const ring = buildStateGraph(3, [
    [0, 1, 0],
    [1, 2, fault],
    [2, 0, 0],
  ]);
  assert.equal(findSccs(ring).count, 1);
  assert.equal(findSccs(ring, { without: fault, avoid: null }).count, 3);
  const broken = findSccs(ring, { without: 0, avoid: Uint8Array.of(0, 1, 0) });
  assert.equal(broken.count, 2);
  assert.equal(broken.componentOf[1], -1);
});

/** Do states share a component exactly when they reach each other, in the right order? */
function assertComponents(
  graph: StateGraph,
  { without, avoid }: SubgraphFilter,
  found: SccDecomposition,
): void {
  const { states } = graph;
  const isIn = (state: number): boolean => state < states && (avoid === null || avoid[state] === 0);
  const edges = listGraphEdges(graph).filter(([source, target, edgeLabels]) => {
    return isIn(source) && isIn(target) && (edgeLabels & without) === 0;
  });
  const reaches = computeTransitiveClosure(states, edges);
  const { count, componentOf, order } = found;
  for (let one = 0; one < states; one += 1) {
    assert.equal(componentOf[one] === -1, !isIn(one));
    for (let other = 0; other < states; other += 1) {
      const isMutual = isIn(one) && isIn(other) && reaches(one, other) && reaches(other, one);
      assert.equal(isIn(one) && componentOf[one] === componentOf[other], isMutual);
    }
  }
  for (const [source, target] of edges) {
    assert.ok(
      (componentOf[target] ?? 0) <= (componentOf[source] ?? 0),
      `${source} leads up to ${target}`,
    );
  }
  const numbers = [...order].map((state) => componentOf[state] ?? -1);
  assert.deepEqual(
    numbers,
    numbers.toSorted((one, other) => one - other),
  );
  assert.equal(new Set(order).size, componentOf.filter((number) => number !== -1).length);
  assert.equal(new Set(numbers).size, count);
}

test("components are the classes of states that reach each other, in reverse order", () => {
  const cases = arbitraryStateGraph(9, [fault]).chain((graph) =>
    fc.tuple(
      fc.constant(graph),
      fc.constantFrom(0, fault),
      fc.option(arbitraryStateFlags(graph.states), { freq: 1 }),
      fc.nat(graph.states),
    ),
  );
  fc.assert(
    fc.property(cases, ([graph, without, avoid, states]) => {
      const cut = { ...graph, states, starts: graph.starts.subarray(0, states + 1) };
      for (const some of [graph, cut]) {
        assertComponents(some, entireGraph, findSccs(some));
        assertComponents(some, { without, avoid }, findSccs(some, { without, avoid }));
      }
    }),
    { numRuns: 1000 },
  );
});

test("millions of states in a row, in a ring or in a grid need no deep stack", () => {
  const states = 1_000_000;
  assert.equal(findSccs(buildChainGraph(states, () => 0)).count, states);
  assert.equal(findSccs(buildChainGraph(states, () => 0, 0)).count, 1);
  assert.equal(findSccs(buildGridGraph(1000, 0)).count, 1_000_000);
});

test("a path found is a shortest one", () => {
  const cases = arbitraryStateGraph(9, [1]).chain((graph) =>
    fc.tuple(fc.constant(graph), fc.nat(graph.states - 1)),
  );
  fc.assert(
    fc.property(cases, ([graph, goal]) => {
      const path = findShortestPath(graph, (state) => state === goal);
      assert.ok(path !== null, "every state is reachable");
      assertValidPath(graph, path);
      assert.equal(path.states[0], 0);
      assert.equal(path.states.at(-1), goal);
      assert.equal(
        path.edges.length,
        computeShortestDistance(graph, (state) => state === goal),
      );
    }),
  );
});

test("every edge has its source, also where states without edges come between", () => {
  fc.assert(
    fc.property(arbitraryStateGraph(9, []), (graph) => {
      listGraphEdges(graph).forEach(([source], edge) =>
        assert.equal(findEdgeSource(graph, edge), source),
      );
    }),
  );
});

test("reports path lengths and resets between searches", () => {
  const walker = new BfsPathFinder(buildChainGraph(10, () => 0));
  const lengths: number[] = [];
  const toFive: EdgeVisitor = (_edge, _source, target, length) => {
    lengths.push(length);
    return target === 5 ? "arrive" : "follow";
  };
  assert.deepEqual(walker.find(2, toFive), { states: [2, 3, 4, 5], edges: [2, 3, 4] });
  assert.deepEqual(lengths, [1, 2, 3]);
  assert.equal(
    walker.find(0, () => "ignore"),
    null,
  );
});

test("allows a frontier state only at the end of a path", () => {
  const cut = truncateGraph(
    buildStateGraph(3, [
      [0, 1, 0],
      [1, 2, 0],
    ]),
    1,
  );
  assert.deepEqual(
    findShortestPath(cut, (state) => state === 1),
    { states: [0, 1], edges: [0] },
  );
  assert.equal(
    findShortestPath(cut, (state) => state === 2),
    null,
  );
});

test("a graph is closed when it has a state and no edge leaves it", () => {
  const graph = buildChainGraph(3, () => 0);
  const closed = [graph, truncateGraph(graph, 2), truncateGraph(graph, 0)].map(
    isGraphFullyExplored,
  );
  assert.deepEqual(closed, [true, false, false]);
});

const counting = (bits: number, rest: Partial<WorstCaseOptions> = {}): WorstCaseOptions => ({
  weights: createEdgeWeightsForLabels(bits),
  until: null,
  endsWith: 0,
  ...rest,
});

/** Two ways to one end: the longer one counts less. */
const diamond = buildStateGraph(5, [
  [0, 1, campaign],
  [0, 2, 0],
  [1, 4, campaign | election],
  [2, 3, 0],
  [3, 4, campaign],
]);

test("chooses the heavier of two paths", () => {
  const found = findWorstCasePath(diamond, counting(campaign));
  const path = { states: [0, 1, 4], edges: [0, 2] };
  assert.deepEqual(found, { kind: "bounded", worst: 2, path });
});

test("weights may be given per edge", () => {
  const weights = (edge: number, source: number): number => (edge === 3 ? 7 : source === 3 ? 2 : 0);
  const found = findWorstCasePath(diamond, counting(0, { weights }));
  const path = { states: [0, 2, 3, 4], edges: [1, 3, 4] };
  assert.deepEqual(found, { kind: "bounded", worst: 9, path });
});

test("finds a cycle after a hundred weighted acyclic edges", () => {
  const way = Array.from({ length: 100 }, (_none, at) => [at, at + 1, campaign] as const);
  const found = findWorstCasePath(
    buildStateGraph(102, [...way, [100, 101, campaign], [101, 100, 0]]),
    counting(campaign),
  );
  assert.ok(found.kind === "unbounded");
  assert.equal(found.lasso.stem.edges.length, 100);
  assert.equal(found.lasso.cycle.edges.length, 2);
});

test("ignores a cycle of weight zero", () => {
  const graph = buildStateGraph(3, [
    [0, 1, campaign],
    [1, 0, time],
    [1, 1, 0],
    [1, 2, time],
  ]);
  assert.equal(findWorstCasePath(graph, counting(campaign)).kind, "unbounded");
  const harmless = buildStateGraph(3, [
    [0, 1, 0],
    [1, 0, time],
    [1, 2, campaign],
  ]);
  const found = findWorstCasePath(harmless, counting(campaign));
  const path = { states: [0, 1, 2], edges: [0, 2] };
  assert.deepEqual(found, { kind: "bounded", worst: 1, path });
});

test("returns a short lasso for an unbounded weight", () => {
  const graph = buildStateGraph(5, [
    [0, 1, 0],
    [1, 2, 0],
    [2, 3, 0],
    [2, 3, campaign],
    [3, 4, 0],
    [4, 1, 0],
    [3, 2, 0],
  ]);
  const found = findWorstCasePath(graph, counting(campaign));
  const stem = { states: [0, 1, 2], edges: [0, 1] };
  const cycle = { states: [2, 3, 2], edges: [3, 5] };
  assert.deepEqual(found, { kind: "unbounded", lasso: { stem, cycle } });
});

test("of two cycles the one that makes the lasso shorter is shown", () => {
  const graph = buildStateGraph(7, [
    [0, 1, campaign],
    [1, 2, 0],
    [2, 3, 0],
    [3, 0, 0],
    [0, 4, 0],
    [4, 5, campaign],
    [5, 4, 0],
    [5, 6, 0],
    [6, 6, campaign],
  ]);
  const found = findWorstCasePath(graph, counting(campaign));
  assert.deepEqual(found.kind === "unbounded" && found.lasso.cycle.states, [4, 5, 4]);
});

/** An election that fails, one that lasts, a tick till all know; then nothing but time. */
const settling = buildStateGraph(5, [
  [0, 1, time | election],
  [1, 2, time],
  [2, 3, election],
  [3, 4, time],
  [4, 4, time],
]);

test("ticks until stable end with the stable leader's election", () => {
  const until = Uint8Array.of(0, 0, 0, 0, 1);
  const found = findWorstCasePath(settling, counting(time, { until, endsWith: election }));
  const path = { states: [0, 1, 2, 3], edges: [0, 1, 2] };
  assert.deepEqual(found, { kind: "bounded", worst: 2, path });
  const untilKnown = findWorstCasePath(settling, counting(time, { until }));
  assert.equal(untilKnown.kind === "bounded" && untilKnown.worst, 3);
});

test("time without end outside the stable states is unbounded, election or not", () => {
  const until = new Uint8Array(5);
  const found = findWorstCasePath(settling, counting(time, { until, endsWith: election }));
  assert.equal(found.kind, "unbounded");
});

test("without an election nothing counts", () => {
  const graph = buildChainGraph(3, () => time);
  const found = findWorstCasePath(graph, counting(time, { endsWith: election }));
  const path = { states: [0], edges: [] };
  assert.deepEqual(found, { kind: "bounded", worst: 0, path });
});

interface WeighedEdge {
  readonly source: number;
  readonly target: number;
  readonly weight: number;
  readonly isEnd: boolean;
}

const weighed = (
  graph: StateGraph,
  { weights, until, endsWith }: WorstCaseOptions,
): readonly WeighedEdge[] =>
  listGraphEdges(graph).map(([source, target, edgeLabels], edge) => {
    const isOver = until !== null && until[source] !== 0;
    const weight =
      typeof weights === "function" ? weights(edge, source) : (weights[edgeLabels] ?? 0);
    const isEnd = endsWith === 0 || (edgeLabels & endsWith) !== 0;
    return { source, target, weight: isOver ? 0 : weight, isEnd };
  });

/** The same by brute force: the most over all walks of up to so many edges. */
function worstOfWalks(all: readonly WeighedEdge[], lengthMax: number): number {
  let best = new Map([[0, 0]]);
  let worst = 0;
  for (let length = 0; length < lengthMax; length += 1) {
    const next = new Map<number, number>();
    for (const { source, target, weight, isEnd } of all) {
      const before = best.get(source);
      if (before === undefined) continue;
      next.set(target, Math.max(next.get(target) ?? 0, before + weight));
      if (isEnd) worst = Math.max(worst, before + weight);
    }
    best = next;
  }
  return worst;
}

/** null: unbounded. */
function plainWorst(graph: StateGraph, options: WorstCaseOptions): number | null {
  const all = weighed(graph, options);
  // Where no cycle counts, an edge that counts is taken once, and a state lies before each: no walk
  // counts more than this. Where one does, it has at most so many states, and goes beyond this.
  const most = (graph.states + 1) * Math.max(0, ...all.map(({ weight }) => weight));
  const lengthMax = (most + 2) * (graph.states + 1);
  const anywhere = all.map((edge) => ({ ...edge, isEnd: true }));
  return worstOfWalks(anywhere, lengthMax) > most ? null : worstOfWalks(all, lengthMax);
}

/** Does the witness attain what is claimed, and is the lasso one that counts? */
function assertWitness(graph: StateGraph, options: WorstCaseOptions, found: WorstCasePath): void {
  const all = weighed(graph, options);
  const weigh = (edge: number): number => all[edge]?.weight ?? 0;
  if (found.kind === "unbounded") {
    assertValidLasso(graph, found.lasso);
    assert.ok(
      found.lasso.cycle.edges.some((edge) => weigh(edge) > 0),
      "nothing counts",
    );
    return;
  }
  assertValidPath(graph, found.path);
  assert.equal(found.path.states[0], 0);
  assert.equal(
    found.path.edges.reduce((sum, edge) => sum + weigh(edge), 0),
    found.worst,
  );
  const last = found.path.edges.at(-1);
  if (last !== undefined) assert.equal(all[last]?.isEnd, true);
}

const questions = arbitraryStateGraph(7, [campaign, election, time]).chain((graph) => {
  const perEdge = fc.array(fc.nat(3), { minLength: 20, maxLength: 20 }).map(
    (list) =>
      (edge: number): number =>
        list[edge % list.length] ?? 0,
  );
  const rare = fc.nat(19).map(
    (wanted) =>
      (edge: number): number =>
        edge === wanted ? 2 : 0,
  );
  const options = fc.record({
    weights: fc.oneof(
      fc.constantFrom(createEdgeWeightsForLabels(time), createEdgeWeightsForLabels(campaign)),
      perEdge,
      rare,
    ),
    until: fc.option(arbitraryStateFlags(graph.states)),
    endsWith: fc.constantFrom(0, election),
  });
  return fc.tuple(fc.constant(graph), options, fc.nat(graph.states));
});

test("worst cases are those of all walks, and their witnesses attain them", () => {
  const kinds = { bounded: 0, unbounded: 0 };
  fc.assert(
    fc.property(questions, ([graph, options]) => {
      const found = findWorstCasePath(graph, options);
      const worst = found.kind === "unbounded" ? null : found.worst;
      assert.equal(worst, plainWorst(graph, options));
      assertWitness(graph, options, found);
      kinds[found.kind] += 1;
    }),
    { numRuns: 1000 },
  );
  assert.ok(Math.min(...Object.values(kinds)) > 50, JSON.stringify(kinds));
});

test("a partial graph gives a lower bound or a real lasso", () => {
  fc.assert(
    fc.property(questions, ([graph, options, states]) => {
      const localState = truncateGraph(graph, states);
      const found = findWorstCasePath(localState, options);
      const whole = findWorstCasePath(graph, options);
      assertWitness(graph, options, found);
      if (isGraphFullyExplored(localState)) assert.deepEqual(found, whole);
      if (found.kind === "unbounded") assert.equal(whole.kind, "unbounded");
      else if (whole.kind === "bounded") assert.ok(found.worst <= whole.worst, "too much");
      if (found.kind === "bounded") assert.equal(found.worst, plainWorst(localState, options));
    }),
    { numRuns: 1000 },
  );
});

test("no shorter path than the witness counts as much", () => {
  fc.assert(
    fc.property(questions, ([graph, options]) => {
      const found = findWorstCasePath(graph, options);
      if (found.kind === "unbounded" || found.worst === 0) return;
      const lengthMax = found.path.edges.length - 1;
      const worst = worstOfWalks(weighed(graph, options), lengthMax);
      assert.ok(worst < found.worst, "a shorter path does");
    }),
    { numRuns: 1000 },
  );
});

test("very many states in a row, in a ring or in a grid are counted without a deep stack", () => {
  const states = isSlowSuite ? 1_000_000 : 200_000;
  const side = isSlowSuite ? 1000 : 500;
  const row = findWorstCasePath(
    buildChainGraph(states, (at) => (at % (states / 1000) === 0 ? time : 0)),
    counting(time),
  );
  assert.equal(row.kind === "bounded" && row.worst, 1000);
  const ring = buildChainGraph(states, (at) => (at === states - 1 ? time : 0), 0);
  const round = findWorstCasePath(ring, counting(time));
  assert.equal(round.kind === "unbounded" && round.lasso.cycle.edges.length, states);
  const square = findWorstCasePath(buildGridGraph(side, time), counting(time));
  assert.equal(square.kind === "bounded" && square.path.edges.length, side - 1);
});
