/** The slow cases of progress-search.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { replay } from "#checker/api.ts";
import { Limits } from "#checker/explore/limits.ts";
import { searchProgress } from "#checker/methods/exhaustive/progress-search.ts";
import { findProgressProperty } from "#checker/properties/properties.ts";
import { check } from "#test/support/api.ts";
import { buildModelSetup } from "#test/support/model.ts";

test("the liveness search stops at the first lasso", async () => {
  const { findings, searches } = await searchProgress(
    buildModelSetup("etcd-3.1.4", {
      electionTick: 8,
      searchConfig: { delay: "sync", abstraction: "progress" },
    }),
    [findProgressProperty("EventuallyStableLeader")!],
    new Limits(),
  );
  assert.deepEqual(
    searches.map(({ frontier, stopReason }) => [frontier! > 0, stopReason]),
    [[true, null]],
  );
  const { trace } = findings[0]!;
  assert.equal(trace?.claim.kind, "lasso");
  assert.ok(replay(trace).ok);
});

test("a restart that the budget still allows need not happen", async () => {
  const { results, traces } = await check(
    { variant: "etcd-3.5", scenario: "leader-crash", electionTick: 3, proposals: 0 },
    { properties: ["EventuallyStableLeader", "TimeToStableLeader"] },
  );
  assert.deepEqual(
    results.map(({ verdict }) => verdict),
    ["holds", "holds"],
  );
  assert.ok(replay(traces["TimeToStableLeader"]!).ok);
});
