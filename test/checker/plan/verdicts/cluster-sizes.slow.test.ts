/** The slow cases of cluster-sizes.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { check } from "#test/support/api.ts";
import { compareWithUnreduced } from "./cluster-sizes.support.ts";

test("reductions change no verdict for two members with faults, or for four", async () => {
  for (const base of ["partition", "leader-crash", "bootstrap"])
    await compareWithUnreduced("etcd-3.5", base, 2);
  await compareWithUnreduced("etcd-3.4", "rejoin", 4);
});

test("half of the members are not a quorum on any network", async () => {
  for (const members of [2, 4]) {
    const verdicts = [];
    for (const variant of ["etcd-3.5", "mutant:minority-quorum"]) {
      const config = { variant, members, network: "async" } as const;
      verdicts.push((await check(config, { properties: ["ElectionSafety"] })).results[0]!.verdict);
    }
    assert.deepEqual(verdicts, ["holds", "violated"], `${members} members`);
  }
});

test("the absent-member proof covers four members, and declines two", async () => {
  const outcomes = [];
  for (const members of [2, 4]) {
    const { results } = await check(
      { variant: "etcd-3.5", scenario: "partition", members, electionTick: 3 },
      { properties: ["ElectionRounds:0"] },
    );
    outcomes.push([results[0]!.verdict, results[0]!.method === "absent-member"]);
  }
  assert.deepEqual(outcomes, [
    ["violated", false],
    ["holds", true],
  ]);
});
