/** The effect of the order of membership changes. */

import assert from "node:assert/strict";
import test from "node:test";

import { check } from "../../checker/api.ts";
import type { MemberReplacementStep } from "../../model/cluster/config.ts";

const dead = { scenario: "replace-dead-member" };
const alone = { scenario: "replace-member", members: 2, crashes: 0 };

/** Whether every execution keeps or regains a leader, and whether one stays possible. */
async function leaderWhile(
  changes: readonly MemberReplacementStep[],
  start = dead,
): Promise<readonly string[]> {
  const setup = { variant: "etcd-3.5", changes, delay: "sync", ...start } as const;
  const { results } = await check(setup, {
    properties: ["EventuallyStableLeader", "StableLeaderReachable"],
  });
  return results.map(({ verdict }) => verdict);
}

test("adding before removing a dead member loses the quorum until the new one starts", async () => {
  assert.deepEqual(await leaderWhile(["remove", "add"]), ["holds", "holds"]);
  assert.deepEqual(await leaderWhile(["learner", "promote", "remove"]), ["holds", "holds"]);
  assert.deepEqual(await leaderWhile(["add", "remove"]), ["violated", "holds"]);
});

test("a single server loses its quorum by adding a voter, but not a learner", async () => {
  assert.deepEqual(await leaderWhile(["add", "remove"], alone), ["violated", "holds"]);
  assert.deepEqual(await leaderWhile(["learner", "promote", "remove"], alone), ["holds", "holds"]);
});
