import assert from "node:assert/strict";
import test from "node:test";

import fc from "fast-check";

import {
  checkAlwaysEventually,
  checkAlwaysReachable,
  findStableStates,
} from "../../../checker/analysis/liveness.ts";
import { isGraphFullyExplored } from "../../../checker/analysis/paths.ts";
import type { AlwaysEventuallyResult } from "../../../checker/analysis/liveness.ts";
import type { StateGraph } from "../../../checker/explore/graph.ts";
import {
  assertValidLasso,
  assertValidPath,
  campaign,
  buildChainGraph,
  truncateGraph,
  stepDown,
  computeShortestDistance,
  listGraphEdges,
  election,
  arbitraryStateGraph,
  fault,
  arbitraryStateFlags,
  buildStateGraph,
  computeTransitiveClosure,
  time,
} from "./graph-helpers.ts";
import { isSlowSuite } from "../../support/suite.ts";

const edgeLabels = { time, faults: fault };

test("reports a cycle outside the good states on which time passes", () => {
  const graph = buildStateGraph(4, [
    [0, 1, fault],
    [0, 3, 0],
    [1, 2, 0],
    [2, 1, time],
    [2, 3, time],
    [3, 3, time],
  ]);
  const found = checkAlwaysEventually(graph, Uint8Array.of(0, 0, 0, 1), edgeLabels);
  const stem = { states: [0, 1], edges: [0] };
  const cycle = { states: [1, 2, 1], edges: [2, 3] };
  const lasso = { stem, cycle };
  assert.deepEqual(found, { kind: "violated", lasso });
});

test("ignores a cycle on which no time passes", () => {
  const graph = buildStateGraph(3, [
    [0, 1, 0],
    [1, 0, campaign],
    [1, 2, time],
    [2, 2, time],
  ]);
  const found = checkAlwaysEventually(graph, Uint8Array.of(0, 0, 1), edgeLabels);
  assert.deepEqual(found, { kind: "holds" });
});

test("ignores a cycle that needs a fault", () => {
  const graph = buildStateGraph(2, [
    [0, 0, time | fault],
    [0, 1, time],
  ]);
  const found = checkAlwaysEventually(graph, Uint8Array.of(0, 1), edgeLabels);
  assert.deepEqual(found, { kind: "holds" });
});

test("reports deadlocks and Zeno executions as stuck", () => {
  const graph = buildStateGraph(6, [
    [0, 1, time],
    [0, 2, time],
    [0, 3, time],
    [0, 5, 0],
    [2, 5, fault],
    [3, 4, 0],
    [4, 3, 0],
  ]);
  const found = checkAlwaysEventually(graph, Uint8Array.of(0, 0, 0, 0, 0, 1), edgeLabels);
  const stuck = { states: 4, path: { states: [0, 1], edges: [0] } };
  assert.deepEqual(found, { kind: "stuck", ...stuck });
});

test("does not count a goal as reachable through a fault", () => {
  const graph = buildStateGraph(3, [
    [0, 1, 0],
    [0, 2, 0],
    [1, 2, fault],
  ]);
  const good = Uint8Array.of(0, 0, 1);
  const holds = checkAlwaysReachable(graph, good, { without: 0 });
  assert.deepEqual(holds, { kind: "holds" });
  const found = checkAlwaysReachable(graph, good, { without: fault });
  const path = { states: [0, 1], edges: [0] };
  assert.deepEqual(found, { kind: "violated", canReach: Uint8Array.of(1, 0, 1), states: 1, path });
});

/** The same by brute force, over pairs of states. */
function plainly(graph: StateGraph, good: Uint8Array): { isViolated: boolean; isStuck: boolean[] } {
  const edges = listGraphEdges(graph);
  const isBad = (state: number): boolean => state < graph.states && good[state] === 0;
  const reaches = computeTransitiveClosure(graph.states, edges, ([source, target, bits]) => {
    return isBad(source) && isBad(target) && (bits & fault) === 0;
  });
  const isViolated = edges.some(([source, target, bits]) => {
    const isTime = (bits & time) !== 0 && (bits & fault) === 0;
    return isTime && isBad(source) && isBad(target) && reaches(target, source);
  });
  const isStuck = [...good.subarray(0, graph.states)].map((isGood, state) => {
    return (
      !edges.some(([source, target, bits]) => {
        const isWayOut = (bits & time) !== 0 || !isBad(target);
        return (bits & fault) === 0 && isWayOut && isBad(source) && reaches(state, source);
      }) && isGood === 0
    );
  });
  return { isViolated, isStuck };
}

function assertShown(graph: StateGraph, good: Uint8Array, found: AlwaysEventuallyResult): void {
  if (found.kind === "violated") {
    assertValidLasso(graph, found.lasso);
    const edges = listGraphEdges(graph);
    const bits = found.lasso.cycle.edges.map((edge) => edges[edge]?.[2] ?? 0);
    assert.ok(
      bits.some((some) => (some & time) !== 0),
      "no time passes",
    );
    assert.ok(
      bits.every((some) => (some & fault) === 0),
      "a fault",
    );
    const { states } = found.lasso.cycle;
    assert.ok(
      states.every((state) => good[state] === 0),
      "a good state",
    );
  }
  if (found.kind === "stuck") assertValidPath(graph, found.path);
}

const questions = arbitraryStateGraph(8, [time, fault]).chain((graph) =>
  fc.tuple(fc.constant(graph), arbitraryStateFlags(graph.states), fc.nat(graph.states)),
);

test("AG AF agrees with brute force", () => {
  const kinds = { holds: 0, violated: 0, stuck: 0 };
  fc.assert(
    fc.property(questions, ([graph, good]) => {
      const found = checkAlwaysEventually(graph, good, edgeLabels);
      const { isViolated, isStuck } = plainly(graph, good);
      assert.equal(found.kind === "violated", isViolated);
      const stuck = isStuck.filter((is) => is).length;
      assert.equal(found.kind === "stuck", !isViolated && stuck > 0);
      if (found.kind === "stuck") {
        assert.equal(found.states, stuck);
        assert.equal(
          found.path.edges.length,
          computeShortestDistance(graph, (state) => isStuck[state] === true),
        );
      }
      assertShown(graph, good, found);
      kinds[found.kind] += 1;
    }),
    { numRuns: 1000 },
  );
  assert.ok(Math.min(...Object.values(kinds)) > 50, JSON.stringify(kinds));
});

test("a violation in a partial graph is one in the full graph", () => {
  fc.assert(
    fc.property(questions, ([graph, good, states]) => {
      const found = checkAlwaysEventually(truncateGraph(graph, states), good, edgeLabels);
      const whole = checkAlwaysEventually(graph, good, edgeLabels);
      assertShown(graph, good, found);
      if (isGraphFullyExplored(truncateGraph(graph, states))) assert.deepEqual(found, whole);
      if (found.kind === "violated") assert.equal(whole.kind, "violated");
      if (found.kind === "stuck") assert.notEqual(whole.kind, "holds");
    }),
    { numRuns: 1000 },
  );
});

test("AG EF agrees with brute force, including on partial graphs", () => {
  fc.assert(
    fc.property(questions, ([graph, good, states]) => {
      const edges = listGraphEdges(graph).filter(([, , bits]) => (bits & fault) === 0);
      const reaches = computeTransitiveClosure(graph.states, edges);
      const isLost = [...good].map((_good, from) => {
        return !good.some((isGood, to) => isGood === 1 && reaches(from, to));
      });
      const found = checkAlwaysReachable(graph, good, { without: fault });
      assert.equal(found.kind === "violated" ? found.states : 0, isLost.filter((is) => is).length);
      const length = found.kind === "violated" ? found.path.edges.length : Infinity;
      assert.equal(
        length,
        computeShortestDistance(graph, (state) => isLost[state] === true),
      );
      const localState = checkAlwaysReachable(truncateGraph(graph, states), good, {
        without: fault,
      });
      if (isGraphFullyExplored(truncateGraph(graph, states))) assert.deepEqual(localState, found);
      if (localState.kind === "holds") return;
      assertValidPath(graph, localState.path);
      assert.equal(isLost[localState.path.states.at(-1) ?? 0], true);
    }),
    { numRuns: 1000 },
  );
});

test("handles long chains and rings without recursion", () => {
  const states = isSlowSuite ? 1_000_000 : 200_000;
  const good = new Uint8Array(states);
  const row = checkAlwaysEventually(
    buildChainGraph(states, () => time),
    good,
    edgeLabels,
  );
  assert.equal(row.kind === "stuck" && row.path.edges.length, states - 1);
  const ring = checkAlwaysEventually(
    buildChainGraph(states, () => time, 0),
    good,
    edgeLabels,
  );
  assert.equal(ring.kind === "violated" && ring.lasso.cycle.edges.length, states);
  good[states - 1] = 1;
  assert.equal(
    checkAlwaysEventually(
      buildChainGraph(states, () => time),
      good,
      edgeLabels,
    ).kind,
    "holds",
  );
});

const unrest = { restless: campaign | stepDown, faults: fault };

test("a leader is stable once nothing but a fault can disturb it", () => {
  const graph = buildStateGraph(5, [
    [0, 1, campaign | election],
    [1, 2, time],
    [1, 0, stepDown],
    [2, 2, time],
    [2, 3, fault],
    [3, 4, 0],
  ]);
  // 1 may be deposed; 3 loses its leader, without a deposition.
  assert.deepEqual(
    [...findStableStates(graph, Uint8Array.of(0, 1, 1, 1, 0), unrest)],
    [0, 0, 1, 0, 0],
  );
});

test("a leader that is there but may see a campaign is not stable", () => {
  const graph = buildStateGraph(3, [
    [0, 1, time],
    [1, 2, campaign],
  ]);
  assert.deepEqual([...findStableStates(graph, Uint8Array.of(1, 1, 1), unrest)], [0, 0, 1]);
});

const leaderGraphs = arbitraryStateGraph(9, [stepDown, fault]).chain((graph) =>
  fc.tuple(fc.constant(graph), arbitraryStateFlags(graph.states), fc.nat(graph.states)),
);

test("stable states are those that brute force finds, and more in a partial graph", () => {
  fc.assert(
    fc.property(leaderGraphs, ([graph, someLead, states]) => {
      const hasLeader = someLead.map((flag, state) => (state % 3 === 0 ? flag : 1));
      const edges = listGraphEdges(graph).filter(([, , bits]) => (bits & fault) === 0);
      const reaches = computeTransitiveClosure(graph.states, edges);
      const plain = [...hasLeader].map((_has, from) => {
        const isLeft = hasLeader.some((has, to) => has === 0 && reaches(from, to));
        const isDisturbed = edges.some(([source, , bits]) => {
          return (bits & stepDown) !== 0 && reaches(from, source);
        });
        return isLeft || isDisturbed ? 0 : 1;
      });
      assert.deepEqual([...findStableStates(graph, hasLeader, unrest)], plain);
      const localState = findStableStates(truncateGraph(graph, states), hasLeader, unrest);
      assert.equal(localState.length, states);
      const lost = plain.filter((flag, state) => flag > (localState[state] ?? 1));
      assert.deepEqual(lost, []);
    }),
    { numRuns: 1000 },
  );
});

test("propagates instability through a million states", () => {
  const states = 1_000_000;
  const graph = buildChainGraph(states, (at) => (at === states - 2 ? campaign : time));
  const stable = findStableStates(graph, new Uint8Array(states).fill(1), unrest);
  assert.deepEqual([stable[0], stable[states - 2], stable[states - 1]], [0, 0, 1]);
});
