/** Members come and go: what the order of an operator's steps buys. */

import assert from "node:assert/strict";
import test from "node:test";

import { check } from "../../checker/api.ts";
import type { ReplacementStep } from "../../model/cluster/config.ts";

const dead = { scenario: "replace-dead-member" };
const alone = { scenario: "replace-member", members: 2, crashes: 0 };

/** Whether every execution keeps or regains a leader, and whether one stays possible. */
async function leaderWhile(
  changes: readonly ReplacementStep[],
  start = dead,
): Promise<readonly string[]> {
  const setup = { variant: "etcd-3.5", changes, delay: "sync", ...start } as const;
  const { results } = await check(setup, {
    properties: ["EventuallyStableLeader", "StableLeaderReachable"],
  });
  return results.map(({ verdict }) => verdict);
}

test("to replace a dead member: who adds first loses the leader until the new member is up", async () => {
  assert.deepEqual(await leaderWhile(["remove", "add"]), ["holds", "holds"]);
  assert.deepEqual(await leaderWhile(["learner", "promote", "remove"]), ["holds", "holds"]);
  assert.deepEqual(await leaderWhile(["add", "remove"]), ["violated", "holds"]);
});

test("a single server that adds a voter leads nobody until that is up; with a learner it goes on", async () => {
  assert.deepEqual(await leaderWhile(["add", "remove"], alone), ["violated", "holds"]);
  assert.deepEqual(await leaderWhile(["learner", "promote", "remove"], alone), ["holds", "holds"]);
});
