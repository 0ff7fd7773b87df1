/** Shared by explore.test.ts and explore.slow.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { pickSearchCounts, exploreWithTestDefaults } from "./search-helpers.ts";
import {
  parseElectionBenchmarkBounds,
  electionBenchmarkReferenceCounts,
  type ElectionBenchmarkName,
} from "./toys/rejoin-t-counts.ts";
import { createElectionBenchmarkSystem } from "./toys/rejoin-t.ts";

export function testReferenceCounts(instances: readonly ElectionBenchmarkName[]): void {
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
}
