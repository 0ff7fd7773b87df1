/** The fast explorer against the plain rules on the cluster itself: the beginning of each graph. */

import assert from "node:assert/strict";
import test from "node:test";

import { noSearchLimits } from "../../../checker/explore/explore.ts";
import { canonicalizeState, globalStateKey } from "../../../checker/explore/successors.ts";
import { computeReducedSuccessors } from "./naive-search.ts";
import { createCluster, resolveSetup } from "../../../checker/check/setup.ts";
import type { SetupOptions } from "../../../checker/check/setup.ts";
import { scenarioNames } from "../../../model/cluster/scenarios.ts";
import { listOutgoingEdges, exploreWithTestDefaults } from "./search-helpers.ts";
import { isSlowSuite } from "../../support/suite.ts";

type Options = Pick<SetupOptions, "budgets" | "searchConfig">;

const settings: Readonly<Record<string, Options>> = {
  "by default": { budgets: {}, searchConfig: {} },
  "with loss and copies, in any order": {
    budgets: {},
    searchConfig: { loss: 1, dup: 1, order: "any", delay: 1 },
  },
  "with every draw at its reset": { budgets: {}, searchConfig: { timeouts: "eager" } },
  "with no bound on delay and skew": {
    budgets: {},
    searchConfig: { delay: "async", skew: "async" },
  },
  "with every fault and request": {
    budgets: { crashes: 1, restarts: 1, partitions: 1, heals: 1, proposals: 1, transfers: 1 },
    searchConfig: { countedStepDowns: 2, maxCampaigns: 3 },
  },
};

/** Compares what leaves each of the first states, in order, with its marks. */
async function assertPlain(variant: string, scenario: string, options: Options): Promise<void> {
  const system = createCluster(resolveSetup(variant, { scenario, ...options }));
  const limits = { ...noSearchLimits, maxStates: isSlowSuite ? 250 : 100 };
  const explored = await exploreWithTestDefaults(system, { limits, keepsGraph: true });
  const { graph, states, stateAt } = explored;
  assert.ok(graph !== null && graph.states > 0);
  const keys = Array.from({ length: states }, (_, number) =>
    globalStateKey(system, stateAt(number)),
  );
  for (let number = 0; number < graph.states; number += 1) {
    const edges = listOutgoingEdges(graph, number);
    const found: readonly unknown[] = edges.map(([target, edgeLabels]) => [
      keys[target],
      edgeLabels,
    ]);
    const plain = computeReducedSuccessors(system, stateAt(number)).steps.map(
      ({ after, edgeLabels }) => [
        globalStateKey(system, canonicalizeState(system, after)),
        edgeLabels,
      ],
    );
    assert.deepEqual(found, plain, `${variant}, ${scenario}, state ${number}`);
  }
}

for (const [name, options] of Object.entries(settings)) {
  test(`the cluster's graph is what its rules say ${name}`, async () => {
    for (const scenario of scenarioNames) {
      for (const variant of ["etcd-3.1.4", "etcd-3.4+prevote"]) {
        await assertPlain(variant, scenario, options);
      }
    }
  });
}
