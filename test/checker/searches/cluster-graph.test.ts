/** The fast explorer against the plain rules on the cluster itself: the beginning of each graph. */

import assert from "node:assert/strict";
import test from "node:test";

import { noLimits } from "../../../checker/explore/explore.ts";
import { canonicalize, stateKey } from "../../../checker/explore/successors.ts";
import { reducedSuccessors } from "./plain-search.ts";
import { createCluster, resolveSetup } from "../../../checker/check/setup.ts";
import type { SetupOptions } from "../../../checker/check/setup.ts";
import { scenarioNames } from "../../../model/cluster/scenarios.ts";
import { edgesFrom, exploring } from "./exploring.ts";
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
  const limits = { ...noLimits, maxStates: isSlowSuite ? 250 : 100 };
  const explored = await exploring(system, { limits, keepsGraph: true });
  const { graph, states, stateAt } = explored;
  assert.ok(graph !== null && graph.states > 0);
  const keys = Array.from({ length: states }, (_, number) => stateKey(system, stateAt(number)));
  for (let number = 0; number < graph.states; number += 1) {
    const edges = edgesFrom(graph, number);
    const found: readonly unknown[] = edges.map(([target, edgeLabels]) => [
      keys[target],
      edgeLabels,
    ]);
    const plain = reducedSuccessors(system, stateAt(number)).steps.map(({ after, edgeLabels }) => [
      stateKey(system, canonicalize(system, after)),
      edgeLabels,
    ]);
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
