/** Tests that `--expect` accepts only the expected violation, and what follows from it. */

import { join } from "node:path";

import { expect, test } from "vitest";

import { runCheckAndParseReport } from "../variants/support.ts";

const neverCommit = join(import.meta.dirname, "cases/verdicts/never-commit.mjs");
const options = "--scenario rejoin --no-out --expect EventuallyStableLeader=violated";

test("an expected livelock covers unbounded rounds, and the write that it holds up", async () => {
  const { code, result } = await runCheckAndParseReport("etcd-3.4", `${options} --election-tick 3`);
  expect(code).toBe(0);
  for (const name of ["ElectionRounds", "EventuallyCommitted"])
    expect(result(name)).toMatchObject({ verdict: "violated", expected: "violated" });
});

test("it does not cover a write that fails under a stable leader", async () => {
  const { code, result } = await runCheckAndParseReport(
    neverCommit,
    `${options} --election-tick 3 --property EventuallyStableLeader,EventuallyCommitted`,
  );
  expect(result("EventuallyStableLeader").expected).toBe("violated");
  expect(result("EventuallyCommitted").expected).toBeUndefined();
  expect(code).toBe(1);
});
