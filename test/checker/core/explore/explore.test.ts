/**
 * Tests the explorer on small systems whose state counts are known, either in closed form or from
 * other model checkers (the REJOIN-T benchmark in toys/rejoin-t.ts).
 */

import assert from "node:assert/strict";

import { test } from "vitest";

import { runPlainSearch } from "#test/checker/core/explore/plain-search.ts";
import type { InvariantProperty } from "#model/system/transition-system.ts";
import { selectBySuite, slowTest } from "#test/support/suite.ts";
import { pickSearchCounts, exploreWithTestDefaults } from "./search-helpers.ts";
import {
  createCountersSystem,
  createFullyConnectedSystem,
  createSharedCounterSystem,
  createDiningPhilosophersSystem,
  createSequentialCountersSystem,
  createLockstepClocksSystem,
  createTokenRingSystem,
} from "./toys/closed-form-systems.ts";
import {
  parseElectionBenchmarkBounds,
  electionBenchmarkReferenceCounts,
  type ElectionBenchmarkName,
} from "./toys/rejoin-t-counts.ts";
import { createElectionBenchmarkSystem } from "./toys/rejoin-t.ts";

// `npm run bench` checks the counts of a larger instance.
const smallInstances: readonly ElectionBenchmarkName[] = ["2 3 1 1"];

const largeInstances: readonly ElectionBenchmarkName[] = ["2 4 1 1", "2 3 1 3"];

const instances = selectBySuite({ fast: smallInstances, slow: largeInstances });

for (const instance of instances) {
  test(`REJOIN-T ${instance} has the same counts as in TLC, Rumur and Spin`, async () => {
    const explored = await exploreWithTestDefaults(
      createElectionBenchmarkSystem(parseElectionBenchmarkBounds(instance)),
    );
    assert.deepEqual(pickSearchCounts(explored), electionBenchmarkReferenceCounts[instance]);
    assert.equal(explored.frontier, 0);
    assert.equal(explored.stopReason, null);
  });
}

test("finds (m+1)^n states and depth n*m for n counters that count up to m", async () => {
  for (const [processCount, max] of [
    [1, 7],
    [2, 5],
    [3, 4],
    [5, 3],
    [8, 1],
  ] as const) {
    const counts = {
      states: (max + 1) ** processCount,
      transitions: processCount * max * (max + 1) ** (processCount - 1),
      depth: processCount * max,
    };
    assert.deepEqual(
      pickSearchCounts(await exploreWithTestDefaults(createCountersSystem(processCount, max))),
      counts,
      `${processCount} ${max}`,
    );
  }
});

test("counts are exact with thousands of local or shared states", async () => {
  const ring = await exploreWithTestDefaults(createTokenRingSystem(4, 3000));
  assert.deepEqual(pickSearchCounts(ring), { states: 12_004, transitions: 24_004, depth: 3003 });
  assert.deepEqual(ring.actions, { work: 12_000, pass: 12_004 });
  const counter = await exploreWithTestDefaults(createSharedCounterSystem(3, 2000));
  assert.deepEqual(pickSearchCounts(counter), { states: 2001, transitions: 6000, depth: 2000 });
  assert.deepEqual(counter.actions, { count: 6000 });
});

test("lists the transitions of each local state once", async () => {
  const ring = createTokenRingSystem(4, 100);
  const expanded: string[] = [];
  const transitions: typeof ring.transitions = (processIndex, localState) => {
    expanded.push(`${processIndex} ${ring.localStateKey(localState)}`);
    return ring.transitions(processIndex, localState);
  };
  await exploreWithTestDefaults({ ...ring, transitions });
  assert.equal(expanded.length, new Set(expanded).size);
});

test("finds the expected counts for a token ring, whose processes communicate by messages", async () => {
  for (const [processCount, max] of [
    [2, 0],
    [3, 2],
    [6, 5],
    [13, 16],
  ] as const) {
    const explored = await exploreWithTestDefaults(createTokenRingSystem(processCount, max));
    const counts = {
      states: processCount * (max + 1),
      transitions: processCount * max + processCount * (max + 1),
      depth: processCount - 1 + max,
    };
    assert.deepEqual(pickSearchCounts(explored), counts, `${processCount} ${max}`);
    assert.equal(explored.actions["pass"], processCount * (max + 1));
    assert.equal(explored.actions["work"] ?? 0, processCount * max);
  }
});

/**
 * Returns the nth Fibonacci number. The philosophers who are eating form an independent set of the
 * ring. The number of independent sets is a Lucas number for a ring and a Fibonacci number for a
 * path, which gives the expected counts below.
 */
function fibonacci(n: number): number {
  return n < 2 ? n : fibonacci(n - 1) + fibonacci(n - 2);
}

const lucas = (n: number): number => fibonacci(n - 1) + fibonacci(n + 1);

test("the state count of n dining philosophers is the nth Lucas number", async () => {
  for (const processCount of [3, 4, 5, 8, 13]) {
    const explored = await exploreWithTestDefaults(createDiningPhilosophersSystem(processCount), {
      keepsGraph: true,
    });
    const transitions = 2 * processCount * fibonacci(processCount - 1);
    assert.deepEqual(
      pickSearchCounts(explored),
      { states: lucas(processCount), transitions, depth: Math.floor(processCount / 2) },
      String(processCount),
    );
    assert.deepEqual(explored.boundHits, {
      forks: processCount * lucas(processCount) - transitions,
    });
    const edgeLabels = explored.graph?.edgeLabels ?? new Uint8Array();
    assert.equal(edgeLabels.filter((labels) => labels === 1).length, transitions / 2);
    assert.equal(edgeLabels.filter((labels) => labels === 2).length, transitions / 2);
  }
});

test("canonicalization makes an infinite graph finite", async () => {
  for (const processCount of [1, 2, 3, 6]) {
    const explored = await exploreWithTestDefaults(createLockstepClocksSystem(processCount));
    const counts = {
      states: 2 ** processCount - 1,
      transitions: processCount * 2 ** (processCount - 1),
      depth: processCount - 1,
    };
    assert.deepEqual(pickSearchCounts(explored), counts, String(processCount));
  }
});

test("without canonicalization, the search of an infinite graph stops at the state limit", async () => {
  const unreduced = { ...createLockstepClocksSystem(3), canonical: null };
  const explored = await exploreWithTestDefaults(unreduced, {
    limits: { maxStates: 1000 },
  });
  assert.equal(explored.stopReason, "states");
  assert.ok(explored.states >= 1000 && explored.frontier > 0);
});

type CounterProperty = InvariantProperty<number, number>;

const alwaysHolds: CounterProperty = {
  name: "AlwaysHolds",
  description: "",
  source: "",
  checkState: () => null,
  checkTransition: null,
  relevant: () => false,
};
const sumBelow = (max: number): CounterProperty => ({
  ...alwaysHolds,
  checkState: ({ localStates }) =>
    localStates.reduce((sum, localState) => sum + localState, 0) < max
      ? null
      : "the sum is too large",
  relevant: ({ localStates }) => localStates.every((localState) => localState > 0),
});

const noStepTo = (value: number): CounterProperty => ({
  ...alwaysHolds,
  checkState: null,
  checkTransition: (before, after) =>
    after === value && before === value - 1 ? "the counter took the forbidden step" : null,
});

test("finds violations of state and step invariants at their minimum depth", async () => {
  const explored = await exploreWithTestDefaults(createCountersSystem(3, 4), {
    properties: [sumBelow(7), noStepTo(3), sumBelow(0), alwaysHolds],
  });
  const depths = explored.violations.map((violation) => violation?.depth ?? null);
  assert.deepEqual(depths, [7, 3, 0, null]);
  assert.equal(explored.states, 125);
  assert.equal(explored.relevant[0], 4 ** 3);
});

test("a counterexample is a shortest path and ends with the violating step", async () => {
  const explored = await exploreWithTestDefaults(createCountersSystem(2, 4), {
    properties: [noStepTo(3)],
  });
  const [violation] = explored.violations;
  assert.ok(violation !== null && violation !== undefined);
  const path = violation.path();
  assert.equal(path.length, violation.depth + 1);
  const [before, after] = path.slice(-2);
  assert.ok(before !== undefined && after !== undefined);
  const changed = before.localStates.map((localState, processIndex) => [
    localState,
    after.localStates[processIndex],
  ]);
  assert.ok(changed.some(([from, to]) => from === 2 && to === 3));
});

test("stops once every property is violated, unless exploresAll is set", async () => {
  const stopped = await exploreWithTestDefaults(createCountersSystem(2, 40), {
    properties: [sumBelow(1)],
    exploresAll: false,
  });
  assert.equal(stopped.isDecided, true);
  assert.equal(stopped.stopReason, null);
  assert.ok(stopped.frontier > 0 && stopped.states < 41 ** 2);
  const exhaustive = await exploreWithTestDefaults(createCountersSystem(2, 40), {
    properties: [sumBelow(1)],
    exploresAll: true,
  });
  assert.equal(exhaustive.isDecided, false);
  assert.equal(exhaustive.states, 41 ** 2);
});

test("counts are exact for few and for many processes", async () => {
  for (const [processCount, max] of [
    [3, 20],
    [7, 3],
    [13, 1],
  ] as const) {
    for (const keepsGraph of [false, true]) {
      const explored = await exploreWithTestDefaults(createCountersSystem(processCount, max), {
        keepsGraph,
      });
      assert.equal(explored.states, (max + 1) ** processCount);
      assert.equal(explored.transitions, processCount * max * (max + 1) ** (processCount - 1));
      assert.equal(explored.depth, processCount * max);
    }
  }
});

test("distinguishes states that differ only in their last processes", async () => {
  const max = 100;
  for (const sequentialCount of [6, 13]) {
    const counts = {
      states: sequentialCount * max + (max + 1) ** 2,
      transitions: sequentialCount * max + 2 * max * (max + 1),
      depth: sequentialCount * max + 2 * max,
    };
    for (const keepsGraph of [false, true]) {
      const explored = await exploreWithTestDefaults(
        createSequentialCountersSystem(sequentialCount, max),
        { keepsGraph },
      );
      assert.deepEqual(pickSearchCounts(explored), counts, String(sequentialCount));
    }
  }
});

test("the visited set keeps every state when it grows", async () => {
  const [processCount, max] = [3, 16];
  const states = (max + 1) ** processCount;
  const counts = { states, transitions: processCount * max * states, depth: processCount };
  for (const keepsGraph of [false, true]) {
    assert.deepEqual(
      pickSearchCounts(
        await exploreWithTestDefaults(createFullyConnectedSystem(processCount, max), {
          keepsGraph,
        }),
      ),
      counts,
    );
  }
});

test("reports each violation once and continues with the other properties", async () => {
  const atMost = (max: number): InvariantProperty<number, number> => ({
    name: `AtMost:${max}`,
    description: "",
    source: "",
    checkState: ({ localStates }) =>
      Math.max(...localStates) > max ? "a counter is too large" : null,
    checkTransition: null,
    relevant: () => true,
  });
  const reported = new Set<{ depth: number } | null>();
  const explored = await exploreWithTestDefaults(createCountersSystem(2, 5), {
    properties: [atMost(1), atMost(9), atMost(3)],
    isDecided({ violations }) {
      for (const violation of violations) reported.add(violation);
      return false;
    },
  });
  const [first, never, second] = explored.violations;
  assert.deepEqual([first?.depth, never, second?.depth], [2, null, 4]);
  assert.deepEqual([...reported], [null, first, second]);
  assert.equal(explored.states, 36);
});

slowTest("the naive search also finds the reference counts of REJOIN-T 2 3 1 1", async () => {
  const system = createElectionBenchmarkSystem(parseElectionBenchmarkBounds("2 3 1 1"));
  const naive = runPlainSearch(system);
  const explored = await exploreWithTestDefaults(system);
  assert.deepEqual(pickSearchCounts(naive), electionBenchmarkReferenceCounts["2 3 1 1"]);
  assert.deepEqual(explored.boundHits, naive.refused);
});
