/** Shared by memory.test.ts and memory.slow.test.ts. */

import assert from "node:assert/strict";

import type { SearchResult } from "#checker/explore/explore.ts";
import { exploreWithTestDefaults } from "./search-helpers.ts";
import { createCountersSystem } from "./toys/closed-form-systems.ts";

export const counters = createCountersSystem(3, 16);

/** Asserts that a search ran out of memory, and that its graph is a prefix of the full graph. */
export async function assertPartialGraph(explored: SearchResult<number, number>): Promise<void> {
  assert.equal(explored.stopReason, "memory");
  assert.equal(explored.isDecided, false);
  const { graph, states, frontier } = explored;
  assert.ok(graph !== null && frontier > 0);
  assert.equal(graph.states, states - frontier);
  assert.equal(graph.targets.length, explored.transitions);
  const full = await exploreWithTestDefaults(counters, { keepsGraph: true });
  assert.deepEqual(graph.starts, full.graph?.starts.subarray(0, graph.states + 1));
  assert.deepEqual(graph.targets, full.graph?.targets.subarray(0, explored.transitions));
  assert.deepEqual(explored.pathTo(states - 1), full.pathTo(states - 1));
}

/** Explores a system that calls `fail` in the middle of the search. */
export const exploreUntil = (fail: () => unknown): Promise<SearchResult<number, number>> =>
  exploreWithTestDefaults(
    {
      ...counters,
      transitions: (processIndex, value) => {
        if (processIndex === 1 && value === 9) fail();
        return counters.transitions(processIndex, value);
      },
    },
    { keepsGraph: true },
  );
