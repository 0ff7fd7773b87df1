/** The slow cases of coverage.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import type { ModelSetupOptions } from "#test/support/model.ts";
import { computeCoverage, isCovered, searchExactly } from "./coverage.support.ts";

/**
 * The configurations to explore concretely. In each, the campaigns and proposals add up to at most
 * two, so no log exceeds the two entries that the abstraction covers.
 */
const exactSearches: readonly (readonly [string, ModelSetupOptions])[] = [
  [
    "etcd-3.1.4",
    { budgets: { expiries: 2 }, searchConfig: { delay: "async", order: "any", dup: 1 } },
  ],
  ["raft-basic", { budgets: { expiries: 2, heartbeats: 1 }, searchConfig: { delay: "async" } }],
  [
    "etcd-3.6",
    { budgets: { proposals: 1, expiries: 1 }, searchConfig: { delay: "async", loss: 1 } },
  ],
  [
    "etcd-3.5",
    { budgets: { crashes: 1, restarts: 1 }, searchConfig: { delay: "sync", maxCampaigns: 2 } },
  ],
];

for (const [variant, options] of exactSearches) {
  test(`the abstraction covers every state of ${variant} with ${JSON.stringify(options)}`, async (context) => {
    const coverage = computeCoverage(variant, 2);
    const states = await searchExactly(variant, options);
    void context.annotate(`${states.length} combinations of nodes`);
    assert.equal(
      states.find((nodes) => !isCovered(coverage, nodes)),
      undefined,
    );
  });
}
