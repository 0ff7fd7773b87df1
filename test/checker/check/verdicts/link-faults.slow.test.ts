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
