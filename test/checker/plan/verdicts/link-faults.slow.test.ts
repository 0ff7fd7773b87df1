/** The slow cases of link-faults.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { checkWithOverrides } from "./link-faults.support.ts";

test("one cut link livelocks basic Raft, but not Raft with PreVote and leases", async () => {
  const overrides = { broken: ["mn-0--sn-2"] };
  assert.deepEqual(await checkWithOverrides("raft-basic", overrides, ["StepDowns"]), {
    StepDowns: "unbounded",
  });
  assert.deepEqual(await checkWithOverrides("etcd-3.4+prevote", overrides, ["StepDowns"]), {
    StepDowns: 0,
  });
});

test("a flapping link deposes the leader only without PreVote", async () => {
  const overrides = { flappingLinks: ["mn-0--sn-2"], unlimitedFaults: true } as const;
  assert.deepEqual(await checkWithOverrides("etcd-3.4", overrides, ["StepDowns"]), {
    StepDowns: "unbounded",
  });
  assert.deepEqual(await checkWithOverrides("etcd-3.4+prevote", overrides, ["StepDowns"]), {
    StepDowns: 0,
  });
});

test("applies per-member rules and timeouts", async () => {
  const flapping = { flappingLinks: ["mn-0--sn-2"], unlimitedFaults: true } as const;
  const properties = ["StepDowns:0"];
  const onFlappingMember = { ...flapping, memberOverrides: { "mn-0": { preVote: false } } };
  const onOtherMember = { ...flapping, memberOverrides: { "mn-1": { preVote: false } } };
  assert.deepEqual(await checkWithOverrides("etcd-3.4+prevote", onFlappingMember, properties), {
    "StepDowns:0": "violated",
  });
  assert.deepEqual(await checkWithOverrides("etcd-3.4+prevote", onOtherMember, properties), {
    "StepDowns:0": "holds",
  });
  const slow = {
    broken: ["sn-2--mn-0", "sn-2--mn-1"],
    memberOverrides: { "mn-0": { electionTick: 8 } },
  };
  const found = await checkWithOverrides("etcd-3.4+prevote", slow, [
    "ElectionRounds",
    "TimeToStableLeader",
  ]);
  assert.deepEqual(found["ElectionRounds"], 1);
});
