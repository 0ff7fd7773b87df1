import assert from "node:assert/strict";
import test from "node:test";

import { BreadthFirstSearch } from "../../../checker/explore/bfs.ts";
import { noSearchLimits } from "../../../checker/explore/explore.ts";
import { runNaiveSearch } from "./naive-search.ts";
import type { InvariantProperty } from "../../../checker/explore/system.ts";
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
import { parseRejoinTBounds, rejoinTReferenceCounts } from "./toys/rejoin-t-counts.ts";
import type { RejoinTInstanceName } from "./toys/rejoin-t-counts.ts";
import { createRejoinTSystem } from "./toys/rejoin-t.ts";
import { isSlowSuite, slowTest } from "../../support/suite.ts";

const rejoinLines: readonly RejoinTInstanceName[] = ["2 3 1 1", "2 4 1 1"];
const deepRejoinLines: readonly RejoinTInstanceName[] = ["2 3 1 3", "2 3 1 6"];

for (const parameters of [...rejoinLines, ...(isSlowSuite ? deepRejoinLines : [])]) {
  test(`REJOIN-T ${parameters} has the counts that other checkers find`, async () => {
    const explored = await exploreWithTestDefaults(
      createRejoinTSystem(parseRejoinTBounds(parameters)),
    );
    assert.deepEqual(pickSearchCounts(explored), rejoinTReferenceCounts[parameters]);
    assert.equal(explored.frontier, 0);
    assert.equal(explored.stopReason, null);
  });
}

slowTest("the plain search finds the counts of REJOIN-T 2 3 1 1 too", async () => {
  const system = createRejoinTSystem(parseRejoinTBounds("2 3 1 1"));
  const plain = runNaiveSearch(system);
  const explored = await exploreWithTestDefaults(system);
  assert.deepEqual(pickSearchCounts(plain), rejoinTReferenceCounts["2 3 1 1"]);
  assert.deepEqual(explored.boundHits, plain.refused);
});

test("n counters up to m have (m+1)^n states, n*m steps deep", async () => {
  for (const [processCount, most] of [
    [1, 7],
    [2, 5],
    [3, 4],
    [5, 3],
    [8, 1],
  ] as const) {
    const counts = {
      states: (most + 1) ** processCount,
      transitions: processCount * most * (most + 1) ** (processCount - 1),
      depth: processCount * most,
    };
    assert.deepEqual(
      pickSearchCounts(await exploreWithTestDefaults(createCountersSystem(processCount, most))),
      counts,
      `${processCount} ${most}`,
    );
  }
});

test("counts stay exact when ids outgrow their bits", async () => {
  for (const keepsGraph of [false, true]) {
    // 4 slots have 13 bits each in one word, and 3 leave 10 bits to the shared part.
    const ring = await exploreWithTestDefaults(createTokenRingSystem(4, 3000), { keepsGraph });
    assert.deepEqual(pickSearchCounts(ring), { states: 12_004, transitions: 24_004, depth: 3003 });
    const ledgers = await exploreWithTestDefaults(createSharedCounterSystem(3, 2000), {
      keepsGraph,
    });
    assert.deepEqual(pickSearchCounts(ledgers), { states: 2001, transitions: 6000, depth: 2000 });
    assert.equal(ledgers.actions["count"], 6000);
  }
});

test("widening the states keeps all progress and the cached model results", () => {
  const ring = createTokenRingSystem(4, 3000);
  const expanded: string[] = [];
  const transitions: typeof ring.transitions = (processIndex, localState) => {
    expanded.push(`${processIndex} ${ring.localStateKey(localState)}`);
    return ring.transitions(processIndex, localState);
  };
  const search = new BreadthFirstSearch({ ...ring, transitions }, [], true);
  while (search.frontier > 0) {
    const before = search.stateCount;
    search.advance();
    assert.ok(search.stateCount >= before);
  }
  // Only the call that overflowed is repeated.
  assert.ok(expanded.length - new Set(expanded).size <= 2);
  assert.deepEqual(search.pathTo(search.stateCount - 1)[0], ring.initial[0]);
  const { pass, work } = search.host.readCounters().actions;
  assert.deepEqual({ pass, work }, { pass: 12_004, work: 12_000 });
});

test("a full cache of model results does not stop the search", () => {
  const search = new BreadthFirstSearch(createTokenRingSystem(3, 3000), [], false, 4096);
  while (search.frontier > 0 && !search.isOutOfMemory) search.advance();
  assert.deepEqual([search.stateCount, search.transitions], [9003, 18_003]);
});

test("passes a token by message to the next process", async () => {
  for (const [processCount, most] of [
    [2, 0],
    [3, 2],
    [6, 5],
    // So many slots that a part has 4 bits, and the 17th part of a slot needs a fifth.
    [13, 16],
  ] as const) {
    const explored = await exploreWithTestDefaults(createTokenRingSystem(processCount, most));
    const counts = {
      states: processCount * (most + 1),
      transitions: processCount * most + processCount * (most + 1),
      depth: processCount - 1 + most,
    };
    assert.deepEqual(pickSearchCounts(explored), counts, `${processCount} ${most}`);
    assert.equal(explored.actions["pass"], processCount * (most + 1));
    assert.equal(explored.actions["work"], processCount * most);
  }
});

/** A ring of n has a Lucas number of sets without neighbours, a path a Fibonacci number. */
function fibonacci(at: number): number {
  return at < 2 ? at : fibonacci(at - 1) + fibonacci(at - 2);
}
const lucas = (at: number): number => fibonacci(at - 1) + fibonacci(at + 1);

test("n dining philosophers have a Lucas number of states", async () => {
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
      clocks: 0,
    });
    const edgeLabels = explored.graph?.edgeLabels ?? new Uint8Array();
    assert.equal(edgeLabels.filter((mark) => mark === 1).length, transitions / 2);
    assert.equal(edgeLabels.filter((mark) => mark === 2).length, transitions / 2);
  }
});

test("a canonical form makes a graph without end finite", async () => {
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

test("without canonicalization the same graph stops at the state limit", async () => {
  const unreduced = { ...createLockstepClocksSystem(3), canonical: null };
  const explored = await exploreWithTestDefaults(unreduced, {
    limits: { ...noSearchLimits, maxStates: 1000 },
  });
  assert.equal(explored.stopReason, "states");
  assert.ok(explored.states >= 1000 && explored.frontier > 0);
});

type CounterProperty = InvariantProperty<number, number>;

const never: CounterProperty = {
  name: "Never",
  description: "",
  source: "",
  checkState: () => null,
  checkTransition: null,
  relevant: () => false,
};
const sumBelow = (most: number): CounterProperty => ({
  ...never,
  checkState: ({ localStates }) =>
    localStates.reduce((sum, localState) => sum + localState, 0) < most ? null : "too much",
  relevant: ({ localStates }) => localStates.every((localState) => localState > 0),
});
const noStepTo = (value: number): CounterProperty => ({
  ...never,
  checkState: null,
  checkTransition: (before, after) => (after === value && before === value - 1 ? "stepped" : null),
});

test("a property is found broken at the least depth, on a state or on a step", async () => {
  const explored = await exploreWithTestDefaults(createCountersSystem(3, 4), {
    properties: [sumBelow(7), noStepTo(3), sumBelow(0), never],
  });
  const depths = explored.violations.map((violation) => violation?.depth ?? null);
  assert.deepEqual(depths, [7, 3, 0, null]);
  assert.equal(explored.states, 125);
  assert.equal(explored.relevant[0], 4 ** 3);
});

test("a violation names the step on which it happens, and the path to it is shortest", async () => {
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

test("the search stops once every property is broken, unless it is to go on", async () => {
  const stopped = await exploreWithTestDefaults(createCountersSystem(2, 400), {
    properties: [sumBelow(1)],
    exploresAll: false,
  });
  assert.equal(stopped.isDecided, true);
  assert.equal(stopped.stopReason, null);
  assert.ok(stopped.frontier > 0 && stopped.states < 401 ** 2);
  const wentOn = await exploreWithTestDefaults(createCountersSystem(2, 400), {
    properties: [sumBelow(1)],
    exploresAll: true,
  });
  assert.equal(wentOn.isDecided, false);
  assert.equal(wentOn.states, 401 ** 2);
});

test("throws on an undeclared bound", async () => {
  await assert.rejects(
    () => exploreWithTestDefaults({ ...createDiningPhilosophersSystem(3), bounds: [] }),
    /does not declare the bound/,
  );
});

test("states of one, two and three words are found alike, however far their table grows", async () => {
  for (const [processCount, most] of [
    [3, 79],
    [7, 5],
    [15, 1],
  ] as const) {
    for (const keepsGraph of [false, true]) {
      const explored = await exploreWithTestDefaults(createCountersSystem(processCount, most), {
        keepsGraph,
      });
      assert.equal(explored.states, (most + 1) ** processCount);
      assert.equal(explored.transitions, processCount * most * (most + 1) ** (processCount - 1));
      assert.equal(explored.depth, processCount * most);
    }
  }
});

test("states that have all but their last word in common are told apart", async () => {
  const most = 260;
  for (const [runners, words] of [
    [6, 2],
    [13, 3],
  ] as const) {
    const counts = {
      states: runners * most + (most + 1) ** 2,
      transitions: runners * most + 2 * most * (most + 1),
      depth: runners * most + 2 * most,
    };
    for (const keepsGraph of [false, true]) {
      const explored = await exploreWithTestDefaults(
        createSequentialCountersSystem(runners, most),
        { keepsGraph },
      );
      assert.deepEqual(pickSearchCounts(explored), counts, `${words} words`);
    }
  }
});

test("a table that grows loses none of its states: all of them are found again later", async () => {
  const [processCount, most] = [3, 40];
  const states = (most + 1) ** processCount;
  const counts = { states, transitions: processCount * most * states, depth: processCount };
  for (const keepsGraph of [false, true]) {
    assert.deepEqual(
      pickSearchCounts(
        await exploreWithTestDefaults(createFullyConnectedSystem(processCount, most), {
          keepsGraph,
        }),
      ),
      counts,
    );
  }
});

test("reports each violation once and continues with the other properties", async () => {
  const above = (most: number): InvariantProperty<number, number> => ({
    name: `AtMost:${most}`,
    description: "",
    source: "",
    checkState: ({ localStates }) => (Math.max(...localStates) > most ? "more" : null),
    checkTransition: null,
    relevant: () => true,
  });
  const heard: (readonly number[])[] = [];
  const explored = await exploreWithTestDefaults(createCountersSystem(2, 5), {
    properties: [above(1), above(9), above(3)],
    onViolation: (...found) => heard.push(found),
  });
  assert.deepEqual(heard, [
    [0, 2],
    [2, 4],
  ]);
  assert.equal(explored.states, 36);
});
