/** Tests that a search stops at each of its limits, and what it returns then. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { silentProgressReporter } from "#checker/core/explore/progress-reporter.ts";
import { exploreWithTestDefaults } from "./search-helpers.ts";
import { createCountersSystem } from "./toys/closed-form-systems.ts";

const wideSystem = createCountersSystem(3, 20);
const states = 21 ** 3;

/** Creates a clock that advances by `ms` each time it is read. */
function createSteppingClock(ms: number): () => number {
  let now = 0;
  return () => {
    now += ms;
    return now;
  };
}

test("a search stops at the state limit", async () => {
  for (const maxStates of [1, 100, 4096, 4097, states - 1]) {
    const explored = await exploreWithTestDefaults(wideSystem, {
      limits: { maxStates },
    });
    assert.equal(explored.stopReason, "states");
    assert.ok(explored.states >= maxStates && explored.states <= states);
    assert.ok(explored.frontier > 0);
  }
});

test("a search with one state per level stops exactly at the state limit", async () => {
  for (const maxStates of [1, 7, 30]) {
    const explored = await exploreWithTestDefaults(createCountersSystem(1, 40), {
      limits: { maxStates },
    });
    assert.deepEqual([explored.stopReason, explored.states], ["states", maxStates]);
  }
});

test("a search is complete if its state limit is one more than the number of states", async () => {
  const explored = await exploreWithTestDefaults(wideSystem, {
    limits: { maxStates: states + 1 },
  });
  assert.equal(explored.stopReason, null);
  assert.equal(explored.states, states);
  assert.equal(explored.frontier, 0);
});

test("a search stops at the time limit", async () => {
  const limits = { deadlineMs: 1000, nowMs: createSteppingClock(100) };
  const explored = await exploreWithTestDefaults(wideSystem, { limits });
  assert.equal(explored.stopReason, "time");
  assert.ok(explored.states < states && explored.frontier > 0);
});

test("an interrupted search returns its partial graph", async () => {
  for (const interruptAt of [1, 2, 4]) {
    let polls = 0;
    const isInterrupted = (): boolean => {
      polls += 1;
      return polls === interruptAt;
    };
    const explored = await exploreWithTestDefaults(wideSystem, {
      limits: { isInterrupted },
      keepsGraph: true,
    });
    assert.equal(explored.stopReason, "interrupted");
    assert.ok(explored.states < states && explored.frontier > 0);
    const expanded = explored.states - explored.frontier;
    assert.equal(explored.graph?.states, expanded);
    assert.equal(explored.graph?.targets.length, explored.transitions);
  }
});

test("a search reports progress and yields to the event loop", async () => {
  const reports: string[] = [];
  let hasYielded = false;
  setImmediate(() => {
    hasYielded = true;
  });
  await exploreWithTestDefaults(wideSystem, {
    limits: {
      nowMs: createSteppingClock(40),
      progress: { ...silentProgressReporter, note: (text) => reports.push(text) },
    },
  });
  assert.ok(reports.length > 3);
  assert.ok(hasYielded);
  const counts = reports.map((text) => Number(text.replaceAll(/\D/g, "")));
  assert.ok(counts.at(-1)! > counts[0]!);
  assert.deepEqual(
    counts,
    counts.toSorted((a, b) => a - b),
  );
});

test("the frontier counts the states that were found but not expanded", async () => {
  const explored = await exploreWithTestDefaults(wideSystem, {
    limits: { maxStates: 5000 },
    keepsGraph: true,
  });
  const { graph } = explored;
  assert.ok(graph !== null);
  const maxTarget = graph.targets.reduce((largest, target) => Math.max(largest, target), 0);
  assert.equal(maxTarget, explored.states - 1);
  assert.equal(graph.states, explored.states - explored.frontier);
});
