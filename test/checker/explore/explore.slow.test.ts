/** The slow cases of explore.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { runPlainSearch } from "#checker/explore/plain-search.ts";
import { pickSearchCounts, exploreWithTestDefaults } from "./search-helpers.ts";
import {
  parseElectionBenchmarkBounds,
  electionBenchmarkReferenceCounts,
} from "./toys/rejoin-t-counts.ts";
import { createElectionBenchmarkSystem } from "./toys/rejoin-t.ts";

test("the naive search also finds the reference counts of REJOIN-T 2 3 1 1", async () => {
  const system = createElectionBenchmarkSystem(parseElectionBenchmarkBounds("2 3 1 1"));
  const naive = runPlainSearch(system);
  const explored = await exploreWithTestDefaults(system);
  assert.deepEqual(pickSearchCounts(naive), electionBenchmarkReferenceCounts["2 3 1 1"]);
  assert.deepEqual(explored.boundHits, naive.refused);
});
