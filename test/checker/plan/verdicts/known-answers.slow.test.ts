/** The slow cases of known-answers.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { check } from "#test/support/api.ts";

test("supports an election timeout of thousands of ticks", async () => {
  const config = {
    variant: "etcd-3.4",
    scenario: "rejoin",
    electionTick: 2000,
    delay: "sync",
  } as const;
  const { results } = await check(config, { properties: ["ElectionSafety"], maxStates: 1000 });
  assert.deepEqual(
    results.map(({ verdict }) => verdict),
    ["holds"],
  );
});
