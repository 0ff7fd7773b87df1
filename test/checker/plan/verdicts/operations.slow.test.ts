/** The slow cases of operations.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { check } from "#checker/api.ts";
import { createScenario } from "./operations.support.ts";
import { findCase } from "#test/support/corpus.ts";

test("a removed leader that keeps running drops every write (etcd-io/raft#83)", async () => {
  const changes = [{ kind: "remove", member: "a" }] as const;
  for (const [variant, removedMembers, verdict, summary] of [
    ["etcd-3.6", "stop", "holds", /a removed member stops/],
    ["etcd-3.6", "keep-running", "violated", /a removed member keeps running/],
    [findCase("step-down-on-removal"), "keep-running", "holds", /keeps running/],
  ] as const) {
    const scenario = createScenario({ changes, removedMembers });
    const report = await check({ variant, scenario }, { properties: ["EventuallyCommitted"] });
    assert.equal(report.results[0]?.verdict, verdict);
    assert.match(report.checks[0]!.assumptions.summary, summary);
  }
});

test("after a compaction, a member that has fallen behind catches up from a snapshot", async () => {
  const config = { variant: "etcd-3.6", electionTick: 3, compactions: 1 };
  const { results, explorations } = await check(config, { properties: ["EventuallyCaughtUp"] });
  assert.equal(results[0]?.verdict, "holds");
  assert.ok(explorations.some(({ actions }) => (actions?.["compact"] ?? 0) > 0));
});

test("a change that the leader would drop does not stop time", async () => {
  const remove = (member: string) => ({ kind: "remove", member }) as const;
  for (const [members, transfers] of [
    [["a", "b"], 0],
    [["c"], 1],
  ] as const) {
    const scenario = createScenario({
      changes: members.map(remove),
      removedMembers: "keep-running",
    });
    const { results } = await check(
      { variant: "etcd-3.6", scenario, transfers },
      { properties: ["EventuallyStableLeader"] },
    );
    assert.notEqual(results[0]!.verdict, "unknown", results[0]!.reason ?? "");
  }
});
