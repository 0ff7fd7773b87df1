/** Tests that `--skip` hides only the skipped property, and that a default check ends at a violation. */

import { expect, test } from "vitest";

import type { VariantModule } from "#checker/api.ts";
import { check } from "#test/support/api.ts";
import { runCheckAndParseReport } from "#test/checker/variants/support.ts";
import { findCase } from "#test/support/corpus.ts";

const neverCommit = findCase("never-commit.mjs");

test("to skip a livelock is also to skip the rounds and the write that it holds up", async () => {
  const options = "--scenario rejoin --no-out --skip EventuallyStableLeader --election-tick 3";
  const { code, result } = await runCheckAndParseReport("etcd-3.4", options);
  expect([code, result("ElectionSafety").verdict]).toEqual([0, "holds"]);
  for (const name of ["EventuallyStableLeader", "ElectionRounds", "EventuallyCommitted"])
    expect(result(name)).toMatchObject({ verdict: "unknown", notChecked: "byOption" });
});

test("a module that never commits fails even if its base's livelock is skipped", async () => {
  const config = { variant: neverCommit, electionTick: 3 };
  expect((await check(config, { skip: ["EventuallyStableLeader"] })).verdict).toBe("fail");
});

test("a module that changes nothing does not pass if safety is skipped", async () => {
  const variant: VariantModule = {
    extends: "etcd-3.6",
    step: (node, input, rules, base) => base(node, input, rules),
  };
  const skip = ["safety", "LinearizableReads", "EventuallyStableLeader"];
  expect((await check({ variant, quick: true }, { skip })).verdict).toBe("unknown");
});

test("a livelock of five members does not wait for the proof of safety", async () => {
  const { results } = await check({ variant: "etcd-3.1.4", members: 5 });
  const livelock = results.find(({ verdict }) => verdict === "violated")!;
  expect(livelock.property).toBe("EventuallyStableLeader");
  const safety = results.filter(({ property }) => property === "ElectionSafety");
  expect(safety.map(({ notChecked }) => notChecked)).toEqual(["stopped", "stopped", "stopped"]);
});
