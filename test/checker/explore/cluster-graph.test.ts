/**
 * Checks that the explorer and the naive reference search compute the same successors for Raft
 * clusters. Each search is limited to a few hundred states at most.
 */

import assert from "node:assert/strict";
import test from "node:test";

import { noSearchLimits } from "../../../checker/explore/explore.ts";

import { buildModelSetup } from "../../../checker/check/setup.ts";
import { createTransitionSystemForSetup } from "../../../checker/variants/transition-system.ts";
import type { ModelSetupOptions } from "../../../checker/check/setup.ts";
import { scenarioNames } from "../../../model/cluster/scenarios.ts";
import { assertEdgesMatchNaiveSuccessors } from "./compare-searches.ts";
import { exploreWithTestDefaults } from "./search-helpers.ts";
import { isSlowSuite } from "../../support/suite.ts";

type Options = Pick<ModelSetupOptions, "budgets" | "searchConfig">;

const settings: Readonly<Record<string, Options>> = {
  "by default": { budgets: {}, searchConfig: {} },
  "with loss, duplication and reordering": {
    budgets: {},
    searchConfig: { loss: 1, dup: 1, order: "any", delay: 1 },
  },
  "with eager timeouts": { budgets: {}, searchConfig: { timeouts: "eager" } },
  "with unbounded delay and clock skew": {
    budgets: {},
    searchConfig: { delay: "async", skew: "async" },
  },
  "with every fault and request": {
    budgets: { crashes: 1, restarts: 1, partitions: 1, heals: 1, proposals: 1, transfers: 1 },
    searchConfig: { countedStepDowns: 2, maxCampaigns: 3 },
  },
};

async function assertGraphMatches(
  variant: string,
  scenario: string,
  options: Options,
): Promise<void> {
  const system = createTransitionSystemForSetup(buildModelSetup(variant, { scenario, ...options }));
  const limits = { ...noSearchLimits, maxStates: isSlowSuite ? 250 : 100 };
  const explored = await exploreWithTestDefaults(system, { limits, keepsGraph: true });
  assert.ok(explored.graph !== null && explored.graph.states > 0);
  assertEdgesMatchNaiveSuccessors(system, explored, Infinity);
}

for (const [name, options] of Object.entries(settings)) {
  test(`the explorer and the naive search compute the same successors ${name}`, async () => {
    for (const scenario of scenarioNames) {
      for (const variant of ["etcd-3.1.4", "etcd-3.4+prevote"]) {
        await assertGraphMatches(variant, scenario, options);
      }
    }
  });
}
