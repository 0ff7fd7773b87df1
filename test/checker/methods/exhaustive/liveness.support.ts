/** Shared by liveness.test.ts and liveness.slow.test.ts. */

import assert from "node:assert/strict";

import fc from "fast-check";
import { test } from "vitest";

import {
  checkAlwaysEventually,
  checkAlwaysReachable,
  findStableStates,
  type AlwaysEventuallyResult,
} from "../../../../checker/methods/exhaustive/liveness.ts";
import type { StateGraph } from "../../../../checker/explore/graph.ts";
import { edgeLabelFlags } from "../../../../model/cluster/edge-labels.ts";
import {
  assertValidLasso,
  assertValidPath,
  buildLinearGraph,
  truncateGraph,
  computeShortestDistance,
  listGraphEdges,
  arbitraryStateGraph,
  arbitraryStateFlags,
  computeTransitiveClosure,
  isGraphFullyExplored,
} from "./graph-helpers.ts";
import { createSeededFastCheckOptions } from "../../../support/seeded.ts";

export const { campaign, stepDown, election, fault, time } = edgeLabelFlags;

export const livenessOptions = { time, faults: fault };

export function assertValidWitness(
  graph: StateGraph,
  good: Uint8Array,
  result: AlwaysEventuallyResult,
): void {
  if (result.kind === "violated") {
    assertValidLasso(graph, result.lasso);
    const edges = listGraphEdges(graph);
    const labels = result.lasso.cycle.edges.map((edge) => edges[edge]![2]);
    assert.ok(
      labels.some((label) => (label & time) !== 0),
      "time must pass on the cycle",
    );
    assert.ok(
      labels.every((label) => (label & fault) === 0),
      "the cycle must not contain a fault",
    );
    const { states } = result.lasso.cycle;
    assert.ok(
      states.every((state) => good[state] === 0),
      "the cycle must not contain a good state",
    );
  }
  if (result.kind === "stuck") assertValidPath(graph, result.path);
}

export const arbitraryCase = arbitraryStateGraph(8, [time, fault]).chain((graph) =>
  fc.tuple(fc.constant(graph), arbitraryStateFlags(graph.states), fc.nat(graph.states)),
);

export const stabilityOptions = { destabilizing: campaign | stepDown, faults: fault };

const arbitraryLeaderCase = arbitraryStateGraph(9, [stepDown, fault]).chain((graph) =>
  fc.tuple(fc.constant(graph), arbitraryStateFlags(graph.states), fc.nat(graph.states)),
);

export function testGeneratedGraphs({ runs, states }: { runs: number; states: number }): void {
  test("a violation in a partial graph is also a violation in the full graph", (context) => {
    fc.assert(
      fc.property(arbitraryCase, ([graph, good, states]) => {
        const result = checkAlwaysEventually(truncateGraph(graph, states), good, livenessOptions);
        const fullResult = checkAlwaysEventually(graph, good, livenessOptions);
        assertValidWitness(graph, good, result);
        if (isGraphFullyExplored(truncateGraph(graph, states)))
          assert.deepEqual(result, fullResult);
        if (result.kind === "violated") assert.equal(fullResult.kind, "violated");
        if (result.kind === "stuck") assert.notEqual(fullResult.kind, "holds");
      }),
      createSeededFastCheckOptions(context, runs),
    );
  });

  test("AG EF agrees with brute force, including on partial graphs", (context) => {
    fc.assert(
      fc.property(arbitraryCase, ([graph, good, states]) => {
        const edges = listGraphEdges(graph).filter(([, , labels]) => (labels & fault) === 0);
        const reaches = computeTransitiveClosure(graph.states, edges);
        const isTrapped = [...good].map((_, from) => {
          return !good.some((isGood, to) => isGood === 1 && reaches(from, to));
        });
        const result = checkAlwaysReachable(graph, good, { excludedLabels: fault });
        assert.equal(
          result.kind === "violated" ? result.states : 0,
          isTrapped.filter(Boolean).length,
        );
        const length = result.kind === "violated" ? result.path.edges.length : Infinity;
        assert.equal(
          length,
          computeShortestDistance(graph, (state) => isTrapped[state] === true),
        );
        const partial = checkAlwaysReachable(truncateGraph(graph, states), good, {
          excludedLabels: fault,
        });
        if (isGraphFullyExplored(truncateGraph(graph, states))) assert.deepEqual(partial, result);
        if (partial.kind === "holds") return;
        assertValidPath(graph, partial.path);
        assert.equal(isTrapped[partial.path.states.at(-1) ?? 0], true);
      }),
      createSeededFastCheckOptions(context, runs),
    );
  });

  test("handles long chains and rings without recursion", () => {
    const good = new Uint8Array(states);
    const chainResult = checkAlwaysEventually(
      buildLinearGraph(states, () => time),
      good,
      livenessOptions,
    );
    assert.equal(chainResult.kind === "stuck" && chainResult.path.edges.length, states - 1);
    const ringResult = checkAlwaysEventually(
      buildLinearGraph(states, () => time, 0),
      good,
      livenessOptions,
    );
    assert.equal(ringResult.kind === "violated" && ringResult.lasso.cycle.edges.length, states);
    good[states - 1] = 1;
    assert.equal(
      checkAlwaysEventually(
        buildLinearGraph(states, () => time),
        good,
        livenessOptions,
      ).kind,
      "holds",
    );
  });

  test("stable states match brute force, and a partial graph over-approximates them", (context) => {
    fc.assert(
      fc.property(arbitraryLeaderCase, ([graph, leaderFlags, states]) => {
        const hasLeader = leaderFlags.map((flag, state) => (state % 3 === 0 ? flag : 1));
        const edges = listGraphEdges(graph).filter(([, , labels]) => (labels & fault) === 0);
        const reaches = computeTransitiveClosure(graph.states, edges);
        const expected = [...hasLeader].map((_, from) => {
          const losesLeader = hasLeader.some((flag, to) => flag === 0 && reaches(from, to));
          const canStepDown = edges.some(([source, , labels]) => {
            return (labels & stepDown) !== 0 && reaches(from, source);
          });
          return losesLeader || canStepDown ? 0 : 1;
        });
        assert.deepEqual([...findStableStates(graph, hasLeader, stabilityOptions)], expected);
        const partial = findStableStates(truncateGraph(graph, states), hasLeader, stabilityOptions);
        assert.equal(partial.length, states);
        const missed = expected.filter((flag, state) => flag > (partial[state] ?? 1));
        assert.deepEqual(missed, []);
      }),
      createSeededFastCheckOptions(context, runs),
    );
  });

  test("propagates instability through a long chain", () => {
    const graph = buildLinearGraph(states, (i) => (i === states - 2 ? campaign : time));
    const stable = findStableStates(graph, new Uint8Array(states).fill(1), stabilityOptions);
    assert.deepEqual([stable[0], stable[states - 2], stable[states - 1]], [0, 0, 1]);
  });
}
