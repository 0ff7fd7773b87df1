/** Checks that variants which get stuck have a trap, and that etcd has none. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { testSeed } from "#test/support/seeded.ts";
import { verifyTrace } from "#checker/replay/verify.ts";
import { runCheckAndParseReport } from "#test/checker/variants/support.ts";
import { checkRecovery } from "./recovery.support.ts";
import { findCase } from "#test/support/corpus.ts";

const unreachableGoals = {
  [findCase("learner-ignores-votes.variant.mjs")]: "elect",
  [findCase("no-commit-after-change.variant.mjs")]: "catchUp",
  [findCase("redislabs-49.variant.mjs")]: "catchUp",
  [findCase("refuses-demotion.variant.mjs")]: "catchUp",
  [findCase("sole-voter-keeps-answer.variant.mjs")]: "followerRead",
  [findCase("ovs-1250116.variant.mjs")]: "follow",
  [findCase("no-resume.variant.mjs")]: "catchUp",
  [findCase("scylladb-10379.variant.mjs")]: "follow",
  [findCase("one-read.variant.mjs")]: "read",
  [findCase("dragonboat-223.variant.mjs")]: "transfer",
  [findCase("patient.variant.ts")]: "elect",
  [findCase("snapshot-keeps-members.variant.mjs")]: "apply",
  [findCase("promotes-when-elected.variant.mjs")]: "elect",
  [findCase("stale-change-flag.variant.mjs")]: "change",
  [findCase("sticky-forever.variant.mjs")]: "elect",
  [findCase("transfer-never-ends.variant.mjs")]: "commit",
  "checker/examples/bugs/etcd-8243.json": "elect",
  "checker/examples/bugs/etcd-8501.json": "elect",
  "checker/examples/bugs/etcd-10355.json": "elect",
  "checker/examples/bugs/tikv-16429-fix.variant.ts": "elect",
  "checker/examples/variants/witness.variant.ts": "elect",
};

for (const [variant, goal] of Object.entries(unreachableGoals)) {
  test(`${variant} has a trap for the goal "${goal}", which replays with seed ${testSeed}`, async () => {
    const { result, trace } = await checkRecovery(variant);
    assert.deepEqual([result.verdict, trace?.claim.goal], ["violated", goal]);
    assert.ok(verifyTrace(trace!, null).ok);
  });
}

test.for([
  // A member does not campaign before it has applied a change, so this one may also elect nobody.
  ["never-applies", /can never (apply|elect)/],
  ["never-leaves", /can never leave joint consensus by itself/],
] as const)(`%s has a trap, which replays with seed ${testSeed}`, async ([name, reason]) => {
  const { trace } = await checkRecovery(findCase(`${name}.variant.mjs`));
  assert.match(trace!.reason, reason);
  assert.ok(verifyTrace(trace!, null).ok);
});

for (const variant of [
  "etcd-3.1.4",
  "etcd-3.4+prevote",
  "etcd-3.5",
  "etcd-3.6+joint",
  "etcd-3.6",
  "etcd-3.7",
]) {
  test(`${variant} recovers in every attempt`, async () => {
    const { result } = await checkRecovery(variant, 0.2);
    assert.deepEqual([result.verdict, result.suspected], ["unknown", undefined]);
  });
}

test("the default check takes the whole sample of traps only if the proof from any state fails", async () => {
  const unproved = await runCheckAndParseReport("etcd-3.1.4+prevote", "--election-tick 3");
  assert.deepEqual([unproved.code, unproved.result("EventuallyRecovers").verdict], [1, "violated"]);
  const proved = await runCheckAndParseReport("etcd-3.4+prevote", "--election-tick 3");
  assert.ok(proved.result("EventuallyRecovers").basis!.states < 60_000);
});
