/** The slow cases of check-report.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { runQuorate } from "./in-process.ts";

test("worker threads produce the same report as the main thread", async () => {
  const args = [
    "check",
    "etcd-3.4",
    "etcd-3.5",
    "--scenario",
    "rejoin",
    "--election-tick",
    "3",
    "--property",
    "ElectionSafety,EventuallyStableLeader,ElectionRounds",
    "--verbose",
    "--quiet",
  ];
  const parallel = await runQuorate(...args, "--jobs", "2");
  assert.equal(parallel.code, 1);
  assert.deepEqual(parallel, await runQuorate(...args, "--jobs", "1"));
});
