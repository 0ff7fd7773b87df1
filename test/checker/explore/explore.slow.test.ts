/** The slow cases of explore.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { runNaiveSearch } from "./naive-search.ts";
import { pickSearchCounts, exploreWithTestDefaults } from "./search-helpers.ts";
import {
  parseElectionBenchmarkBounds,
  electionBenchmarkReferenceCounts,
  type ElectionBenchmarkName,
} from "./toys/rejoin-t-counts.ts";
import { createElectionBenchmarkSystem } from "./toys/rejoin-t.ts";
import { testReferenceCounts } from "./explore.support.ts";

const largeInstances: readonly ElectionBenchmarkName[] = ["2 4 1 1", "2 3 1 3"];

testReferenceCounts(largeInstances);

test("the naive search also finds the reference counts of REJOIN-T 2 3 1 1", async () => {
  const system = createElectionBenchmarkSystem(parseElectionBenchmarkBounds("2 3 1 1"));
  const naive = runNaiveSearch(system);
  const explored = await exploreWithTestDefaults(system);
  assert.deepEqual(pickSearchCounts(naive), electionBenchmarkReferenceCounts["2 3 1 1"]);
  assert.deepEqual(explored.boundHits, naive.refused);
});
