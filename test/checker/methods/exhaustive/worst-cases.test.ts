/**
 * Tests strongly connected components, shortest paths and worst-case paths on hand-built and random
 * graphs.
 */

import assert from "node:assert/strict";

import fc from "fast-check";
import { test } from "vitest";

import { findSccs } from "../../../../checker/methods/exhaustive/scc.ts";
import {
  assertValidPath,
  buildLinearGraph,
  truncateGraph,
  computeShortestDistance,
  listGraphEdges,
  arbitraryStateGraph,
  buildGraphFromEdges,
  isGraphFullyExplored,
  type LabeledEdge,
} from "./graph-helpers.ts";
import {
  BfsPathFinder,
  findShortestPath,
  findEdgeSource,
  type EdgeVisitor,
} from "../../../../checker/methods/exhaustive/paths.ts";
import { assertFieldsEqual } from "../../../support/assertions.ts";
import { createSeededFastCheckOptions } from "../../../support/seeded.ts";
import {
  campaign,
  countLabels,
  election,
  fault,
  testGeneratedGraphs,
  time,
} from "./worst-cases.support.ts";

test("findSccs numbers components in reverse topological order", () => {
  const graph = buildGraphFromEdges(5, [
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

test("findSccs ignores excluded edges and states", () => {
  const ring = buildGraphFromEdges(3, [
    [0, 1, 0],
    [1, 2, fault],
    [2, 0, 0],
  ]);
  assert.equal(findSccs(ring).count, 1);
  assert.equal(findSccs(ring, { excludedLabels: fault, excludedStates: null }).count, 3);
  const withoutState = findSccs(ring, {
    excludedLabels: 0,
    excludedStates: Uint8Array.of(0, 1, 0),
  });
  assert.equal(withoutState.count, 2);
  assert.equal(withoutState.componentOf[1], -1);
});

test("findShortestPath returns a path of minimal length", (context) => {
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
    createSeededFastCheckOptions(context, 100),
  );
});

test("findEdgeSource finds the source of every edge, even if some states have no edges", (context) => {
  fc.assert(
    fc.property(arbitraryStateGraph(9, []), (graph) => {
      listGraphEdges(graph).forEach(([source], edge) =>
        assert.equal(findEdgeSource(graph, edge), source),
      );
    }),
    createSeededFastCheckOptions(context, 100),
  );
});

test("BfsPathFinder reports path lengths and can be reused for another search", () => {
  const pathFinder = new BfsPathFinder(buildLinearGraph(10, () => 0));
  const lengths: number[] = [];
  const findStateFive: EdgeVisitor = (_edge, _source, target, length) => {
    lengths.push(length);
    return target === 5 ? "accept" : "follow";
  };
  assert.deepEqual(pathFinder.find(2, findStateFive), { states: [2, 3, 4, 5], edges: [2, 3, 4] });
  assert.deepEqual(lengths, [1, 2, 3]);
  assert.equal(
    pathFinder.find(0, () => "ignore"),
    null,
  );
});

test("findShortestPath allows a frontier state only at the end of a path", () => {
  const truncated = truncateGraph(
    buildGraphFromEdges(3, [
      [0, 1, 0],
      [1, 2, 0],
    ]),
    1,
  );
  assert.deepEqual(
    findShortestPath(truncated, (state) => state === 1),
    { states: [0, 1], edges: [0] },
  );
  assert.equal(
    findShortestPath(truncated, (state) => state === 2),
    null,
  );
});

test("a graph is fully explored if it is non-empty and has no edge to a frontier state", () => {
  const graph = buildLinearGraph(3, () => 0);
  const verdicts = [graph, truncateGraph(graph, 2), truncateGraph(graph, 0)].map(
    isGraphFullyExplored,
  );
  assert.deepEqual(verdicts, [true, false, false]);
});

/** This graph has two paths to state 4. The longer one has the lower weight. */
const diamond = buildGraphFromEdges(5, [
  [0, 1, campaign],
  [0, 2, 0],
  [1, 4, campaign | election],
  [2, 3, 0],
  [3, 4, campaign],
]);

test("findWorstCasePath chooses the heavier of two paths", () => {
  const result = countLabels(diamond, campaign);
  const path = { states: [0, 1, 4], edges: [0, 2] };
  assert.deepEqual(result, { kind: "bounded", worst: 2, path });
});

test("findWorstCasePath accepts a weight function", () => {
  const weights = (edge: number, source: number): number => {
    if (edge === 3) return 7;
    return source === 3 ? 2 : 0;
  };
  const result = countLabels(diamond, 0, { weights });
  const path = { states: [0, 2, 3, 4], edges: [1, 3, 4] };
  assert.deepEqual(result, { kind: "bounded", worst: 9, path });
});

test("findWorstCasePath finds a cycle at the end of a path of 100 weighted edges", () => {
  const prefix = Array.from({ length: 100 }, (_, i) => [i, i + 1, campaign] as const);
  const result = countLabels(
    buildGraphFromEdges(102, [...prefix, [100, 101, campaign], [101, 100, 0]]),
    campaign,
  );
  assert.ok(result.kind === "unbounded");
  assert.equal(result.lasso.stem.edges.length, 100);
  assert.equal(result.lasso.cycle.edges.length, 2);
});

test("findWorstCasePath ignores a cycle of weight zero", () => {
  const graph = buildGraphFromEdges(3, [
    [0, 1, campaign],
    [1, 0, time],
    [1, 1, 0],
    [1, 2, time],
  ]);
  assert.equal(countLabels(graph, campaign).kind, "unbounded");
  const withZeroCycle = buildGraphFromEdges(3, [
    [0, 1, 0],
    [1, 0, time],
    [1, 2, campaign],
  ]);
  const result = countLabels(withZeroCycle, campaign);
  const path = { states: [0, 1, 2], edges: [0, 2] };
  assert.deepEqual(result, { kind: "bounded", worst: 1, path });
});

test("findWorstCasePath returns a short lasso if the weight is unbounded", () => {
  const graph = buildGraphFromEdges(5, [
    [0, 1, 0],
    [1, 2, 0],
    [2, 3, 0],
    [2, 3, campaign],
    [3, 4, 0],
    [4, 1, 0],
    [3, 2, 0],
  ]);
  const result = countLabels(graph, campaign);
  const stem = { states: [0, 1, 2], edges: [0, 1] };
  const cycle = { states: [2, 3, 2], edges: [3, 5] };
  assert.deepEqual(result, { kind: "unbounded", lasso: { stem, cycle } });
});

test("findWorstCasePath chooses the cycle that gives the shorter lasso", () => {
  const graph = buildGraphFromEdges(7, [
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
  const result = countLabels(graph, campaign);
  assert.deepEqual(result.kind === "unbounded" && result.lasso.cycle.states, [4, 5, 4]);
});

/**
 * In this graph a leader is elected and replaced, and the second leader is stable one tick later.
 */
const stabilizing = buildGraphFromEdges(5, [
  [0, 1, time | election],
  [1, 2, time],
  [2, 3, election],
  [3, 4, time],
  [4, 4, time],
]);

test("findWorstCasePath measures the time to a stable leader up to that leader's election", () => {
  const until = Uint8Array.of(0, 0, 0, 0, 1);
  const result = countLabels(stabilizing, time, { until, endsWith: election });
  const path = { states: [0, 1, 2, 3], edges: [0, 1, 2] };
  assert.deepEqual(result, { kind: "bounded", worst: 2, path });
  const untilStable = countLabels(stabilizing, time, { until });
  assert.equal(untilStable.kind === "bounded" && untilStable.worst, 3);
});

test("the worst case is unbounded if time passes on a cycle of unstable states, even without an election", () => {
  const until = new Uint8Array(5);
  const result = countLabels(stabilizing, time, { until, endsWith: election });
  assert.equal(result.kind, "unbounded");
});

test("the worst case is zero if no path contains an election", () => {
  const graph = buildLinearGraph(3, () => time);
  const result = countLabels(graph, time, { endsWith: election });
  const path = { states: [0], edges: [] };
  assert.deepEqual(result, { kind: "bounded", worst: 0, path });
});

test("findWorstCasePath counts from the last reset, and only then omits the final weight", () => {
  const measure = (...extraEdges: LabeledEdge[]) => {
    const graph = buildGraphFromEdges(6, [
      [0, 1, time],
      [1, 5, election],
      [1, 2, fault],
      [2, 3, time],
      ...extraEdges,
    ]);
    return countLabels(graph, time, { endsWith: election, resets: fault, finalWeight: () => 1 });
  };
  assertFieldsEqual(measure([3, 4, time], [4, 5, election]), {
    worst: 2,
    path: { states: [0, 1, 5] },
  });
  assertFieldsEqual(measure([3, 4, time], [4, 5, time | election]), {
    worst: 3,
    path: { states: [0, 1, 2, 3, 4, 5] },
  });
});

test("findWorstCasePath reports the worst cases with no exception and with a few", () => {
  const edges: LabeledEdge[] = [
    [0, 1, campaign],
    [1, 0, campaign | fault],
    [1, 2, fault],
  ];
  const count = (...extraEdges: LabeledEdge[]) =>
    countLabels(buildGraphFromEdges(3, [...edges, ...extraEdges]), campaign, {
      exceptions: { labels: fault, max: 2 },
    });
  assertFieldsEqual(count(), { worst: 1, worstWithExceptions: [3, 5], path: { states: [0, 1] } });
  assertFieldsEqual(count([2, 2, campaign]), { kind: "unbounded" });
});

testGeneratedGraphs({ runs: 250, side: 200, states: 50_000 });
