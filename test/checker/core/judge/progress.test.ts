/** Tests that slow progress and the bounds of a model are not taken for violations. */

import { expect, test } from "vitest";

import { verifyTrace } from "#checker/library/replay/verify.ts";
import { checkCore } from "#test/support/core.ts";
import { findCase } from "#test/support/corpus.ts";
import { slowTest } from "#test/support/suite.ts";

async function checkCase(variant: string, scenario: string, ...properties: string[]) {
  const found = await checkCore({ variant, scenario: findCase(scenario) }, properties);
  for (const trace of Object.values(found.traces)) expect(verifyTrace(trace).ok).toBe(true);
  return found;
}

test("a member that catches up with a distant term causes no livelock", async () => {
  const { findings } = await checkCase("etcd-3.4", "terms-behind.json", "ElectionRounds");
  expect(findings).toMatchObject([{ verdict: "holds", worstCase: { bound: "exact", value: 10 } }]);
});

slowTest("the others go on once an isolated member may not campaign again", async () => {
  const lost = await checkCase("etcd-3.4", "never-heals.json", "EventuallyStableLeader");
  expect(lost.findings).toMatchObject([{ verdict: "violated" }]);
  // A restart can still bring a quorum, but the terms drift too far apart for the search to show that.
  const open = await checkCase("etcd-3.4", "cut-off-limited.json", "StableLeaderReachable");
  expect(open.findings).toMatchObject([{ verdict: "undecided" }]);
  expect(open.traces["StableLeaderReachable"]).toMatchObject({
    claim: { kind: "walk" },
    reason: expect.stringContaining("loses track of node.term") as string,
  });
});
