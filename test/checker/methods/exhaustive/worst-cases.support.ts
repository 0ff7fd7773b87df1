/** Shared by worst-cases.test.ts and worst-cases.slow.test.ts. */

import assert from "node:assert/strict";

import fc from "fast-check";
import { test } from "vitest";

import {
  findSccs,
  type SccDecomposition,
  type SubgraphFilter,
} from "../../../../checker/methods/exhaustive/scc.ts";
import type { StateGraph } from "../../../../checker/explore/graph.ts";
import { edgeLabelFlags } from "../../../../model/cluster/edge-labels.ts";
import {
  assertValidLasso,
  assertValidPath,
  buildLinearGraph,
  truncateGraph,
  listGraphEdges,
  arbitraryStateGraph,
  arbitraryStateFlags,
  buildGridGraph,
  computeTransitiveClosure,
  isGraphFullyExplored,
} from "./graph-helpers.ts";
import {
  countEdgesWithLabel,
  findWorstCasePath,
  type WorstCasePath,
  type WorstCaseOptions,
} from "../../../../checker/methods/exhaustive/worst-case.ts";
import { createSeededFastCheckOptions } from "../../../support/seeded.ts";

export const { campaign, election, fault, time } = edgeLabelFlags;

/**
 * Asserts that states share a component if and only if they reach each other, and that components
 * are in reverse topological order.
 */
function assertComponents(
  graph: StateGraph,
  { excludedLabels, excludedStates }: SubgraphFilter,
  result: SccDecomposition,
): void {
  const { states } = graph;
  const isIncluded = (state: number): boolean =>
    state < states && (excludedStates === null || excludedStates[state] === 0);
  const edges = listGraphEdges(graph).filter(([source, target, edgeLabels]) => {
    return isIncluded(source) && isIncluded(target) && (edgeLabels & excludedLabels) === 0;
  });
  const reaches = computeTransitiveClosure(states, edges);
  const { count, componentOf, order } = result;
  for (let a = 0; a < states; a += 1) {
    assert.equal(componentOf[a] === -1, !isIncluded(a));
    for (let b = 0; b < states; b += 1) {
      const isMutual = isIncluded(a) && isIncluded(b) && reaches(a, b) && reaches(b, a);
      assert.equal(isIncluded(a) && componentOf[a] === componentOf[b], isMutual);
    }
  }
  for (const [source, target] of edges) {
    assert.ok(
      componentOf[target]! <= componentOf[source]!,
      `the edge from ${source} to ${target} violates the reverse topological order`,
    );
  }
  const components = [...order].map((state) => componentOf[state]!);
  assert.deepEqual(
    components,
    components.toSorted((a, b) => a - b),
  );
  assert.equal(new Set(order).size, componentOf.filter((number) => number !== -1).length);
  assert.equal(new Set(components).size, count);
}

export const countLabels = (
  graph: StateGraph,
  bits: number,
  overrides: Partial<WorstCaseOptions> = {},
): WorstCasePath =>
  findWorstCasePath(graph, {
    weights: countEdgesWithLabel(graph, bits),
    until: null,
    endsWith: 0,
    ...overrides,
  });

interface WeightedEdge {
  readonly source: number;
  readonly target: number;
  readonly weight: number;
  readonly isEnd: boolean;
}

const listWeightedEdges = (
  graph: StateGraph,
  { weights, until, endsWith }: WorstCaseOptions,
): readonly WeightedEdge[] =>
  listGraphEdges(graph).map(([source, target, edgeLabels], edge) => {
    const isExcluded = until !== null && until[source] !== 0;
    const weight = weights(edge, source);
    const isEnd = endsWith === 0 || (edgeLabels & endsWith) !== 0;
    return { source, target, weight: isExcluded ? 0 : weight, isEnd };
  });

/** Returns the maximum weight of all walks of up to `maxLength` edges, by dynamic programming. */
function computeMaxWalkWeight(weightedEdges: readonly WeightedEdge[], maxLength: number): number {
  let best = new Map([[0, 0]]);
  let worst = 0;
  for (let length = 0; length < maxLength; length += 1) {
    const next = new Map<number, number>();
    for (const { source, target, weight, isEnd } of weightedEdges) {
      const before = best.get(source);
      if (before === undefined) continue;
      next.set(target, Math.max(next.get(target) ?? 0, before + weight));
      if (isEnd) worst = Math.max(worst, before + weight);
    }
    best = next;
  }
  return worst;
}

/** Computes the worst case by brute force. Returns null if it is unbounded. */
function computeWorstByBruteForce(graph: StateGraph, options: WorstCaseOptions): number | null {
  const weightedEdges = listWeightedEdges(graph, options);
  // Without a positive cycle, a walk takes at most one weighted edge from each state, so its weight
  // is at most `maxBounded`. If there is a positive cycle, a walk of `maxLength` edges can repeat
  // the cycle until the walk's weight exceeds `maxBounded`.
  const maxBounded = (graph.states + 1) * Math.max(0, ...weightedEdges.map(({ weight }) => weight));
  const maxLength = (maxBounded + 2) * (graph.states + 1);
  const withAnyEnd = weightedEdges.map((edge) => ({ ...edge, isEnd: true }));
  return computeMaxWalkWeight(withAnyEnd, maxLength) > maxBounded
    ? null
    : computeMaxWalkWeight(weightedEdges, maxLength);
}

/**
 * Asserts that a witness attains the reported weight, or that a lasso's cycle has positive weight.
 */
function assertWitness(graph: StateGraph, options: WorstCaseOptions, result: WorstCasePath): void {
  const weightedEdges = listWeightedEdges(graph, options);
  const weigh = (edge: number): number => weightedEdges[edge]!.weight;
  if (result.kind === "unbounded") {
    assertValidLasso(graph, result.lasso);
    assert.ok(
      result.lasso.cycle.edges.some((edge) => weigh(edge) > 0),
      "the cycle must have positive weight",
    );
    return;
  }
  assertValidPath(graph, result.path);
  assert.equal(result.path.states[0], 0);
  assert.equal(
    result.path.edges.reduce((sum, edge) => sum + weigh(edge), 0),
    result.worst,
  );
  const last = result.path.edges.at(-1);
  if (last !== undefined) assert.equal(weightedEdges[last]?.isEnd, true);
}

const arbitraryCase = arbitraryStateGraph(7, [campaign, election, time]).chain((graph) => {
  const perEdge = fc.array(fc.nat(3), { minLength: 20, maxLength: 20 }).map(
    (list) =>
      (edge: number): number =>
        list[edge % list.length]!,
  );
  const singleEdge = fc.nat(19).map(
    (weightedEdge) =>
      (edge: number): number =>
        edge === weightedEdge ? 2 : 0,
  );
  const options = fc.record({
    weights: fc.oneof(
      fc.constantFrom(countEdgesWithLabel(graph, time), countEdgesWithLabel(graph, campaign)),
      perEdge,
      singleEdge,
    ),
    until: fc.option(arbitraryStateFlags(graph.states)),
    endsWith: fc.constantFrom(0, election),
  });
  return fc.tuple(fc.constant(graph), options, fc.nat(graph.states));
});

export function testGeneratedGraphs({
  runs,
  side,
  states,
}: {
  runs: number;
  side: number;
  states: number;
}): void {
  test("findSccs groups exactly the mutually reachable states of random graphs", (context) => {
    const cases = arbitraryStateGraph(9, [fault]).chain((graph) =>
      fc.tuple(
        fc.constant(graph),
        fc.constantFrom(0, fault),
        fc.option(arbitraryStateFlags(graph.states), { freq: 1 }),
        fc.nat(graph.states),
      ),
    );
    fc.assert(
      fc.property(cases, ([graph, excludedLabels, excludedStates, states]) => {
        const truncated = { ...graph, states, starts: graph.starts.subarray(0, states + 1) };
        for (const testedGraph of [graph, truncated]) {
          assertComponents(
            testedGraph,
            { excludedLabels: 0, excludedStates: null },
            findSccs(testedGraph),
          );
          assertComponents(
            testedGraph,
            { excludedLabels, excludedStates },
            findSccs(testedGraph, { excludedLabels, excludedStates }),
          );
        }
      }),
      createSeededFastCheckOptions(context, runs),
    );
  });

  test("findSccs handles large graphs without overflowing the stack", () => {
    const states = side * side;
    assert.equal(findSccs(buildLinearGraph(states, () => 0)).count, states);
    assert.equal(findSccs(buildLinearGraph(states, () => 0, 0)).count, 1);
    assert.equal(findSccs(buildGridGraph(side, 0)).count, states);
  });

  test("findWorstCasePath agrees with a brute-force search and returns a path with the reported weight", (context) => {
    const kinds = { bounded: 0, unbounded: 0 };
    fc.assert(
      fc.property(arbitraryCase, ([graph, options]) => {
        const result = findWorstCasePath(graph, options);
        const worst = result.kind === "unbounded" ? null : result.worst;
        assert.equal(worst, computeWorstByBruteForce(graph, options));
        assertWitness(graph, options, result);
        kinds[result.kind] += 1;
      }),
      createSeededFastCheckOptions(context, runs),
    );
    assert.ok(Math.min(...Object.values(kinds)) > 50, JSON.stringify(kinds));
  });

  test("a partial graph gives a lower bound, or a lasso that also exists in the full graph", (context) => {
    fc.assert(
      fc.property(arbitraryCase, ([graph, options, states]) => {
        const partial = truncateGraph(graph, states);
        const result = findWorstCasePath(partial, options);
        const fullResult = findWorstCasePath(graph, options);
        assertWitness(graph, options, result);
        if (isGraphFullyExplored(partial)) assert.deepEqual(result, fullResult);
        if (result.kind === "unbounded") assert.equal(fullResult.kind, "unbounded");
        else if (fullResult.kind === "bounded")
          assert.ok(
            result.worst <= fullResult.worst,
            "the lower bound exceeds the true worst case",
          );
        if (result.kind === "bounded")
          assert.equal(result.worst, computeWorstByBruteForce(partial, options));
      }),
      createSeededFastCheckOptions(context, runs),
    );
  });

  test("no path shorter than the witness attains the worst case", (context) => {
    fc.assert(
      fc.property(arbitraryCase, ([graph, options]) => {
        const result = findWorstCasePath(graph, options);
        if (result.kind === "unbounded" || result.worst === 0) return;
        const maxLength = result.path.edges.length - 1;
        const worst = computeMaxWalkWeight(listWeightedEdges(graph, options), maxLength);
        assert.ok(worst < result.worst, "a shorter path has the same weight");
      }),
      createSeededFastCheckOptions(context, runs),
    );
  });

  test("findWorstCasePath handles large graphs without overflowing the stack", () => {
    const chainResult = countLabels(
      buildLinearGraph(states, (i) => (i % (states / 1000) === 0 ? time : 0)),
      time,
    );
    assert.equal(chainResult.kind === "bounded" && chainResult.worst, 1000);
    const ring = buildLinearGraph(states, (i) => (i === states - 1 ? time : 0), 0);
    const ringResult = countLabels(ring, time);
    assert.equal(ringResult.kind === "unbounded" && ringResult.lasso.cycle.edges.length, states);
    const gridResult = countLabels(buildGridGraph(side, time), time);
    assert.equal(gridResult.kind === "bounded" && gridResult.path.edges.length, side - 1);
  });
}
