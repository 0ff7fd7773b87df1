/**
 * Compares each invariant, on random walks, with a reference implementation that follows the
 * definition in the Raft paper. Also tests a few behaviors of the cluster model directly, because
 * no property would detect a regression in them.
 */

import assert from "node:assert/strict";

import { test } from "vitest";

import { buildModelSetup } from "../../support/model.ts";
import { computeSuccessors } from "../../../checker/explore/successors.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import { createCluster } from "../../../model/reductions/compose.ts";
import { testOnRandomWalks, type State } from "./reference-invariants.support.ts";

testOnRandomWalks(8);

/** Returns the state after taking the first enabled step of each given kind, in order. */
function runSteps(system: ClusterTransitionSystem, ...kinds: readonly string[]): State {
  return kinds.reduce<State>((state, kind) => {
    const step = computeSuccessors(system, state).steps.find(
      ({ transition }) =>
        (transition as { readonly action: { readonly kind: string } }).action.kind === kind,
    );
    assert.ok(step !== undefined, `no ${kind} step is enabled`);
    return step.after;
  }, system.initial[0]);
}

const faults = {
  budgets: { crashes: 1, restarts: 1, proposals: 3 },
  scenario: "leader-crash",
} as const;

test("a crash drops the messages in flight to the member", () => {
  const system = createCluster(buildModelSetup("etcd-3.4", { ...faults, searchConfig: {} }));
  const crashed = runSteps(system, "propose", "crash").localStates.find(({ up }) => !up);
  assert.deepEqual(crashed?.inbox, []);
});

test("a restarted etcd 3.4 member advances electionTick - 2 ticks once its peers connect", () => {
  const system = createCluster(
    buildModelSetup("etcd-3.4", { ...faults, electionTick: 10, searchConfig: {} }),
  );
  const pendingTicks = runSteps(system, "crash", "restart").localStates.map(
    ({ pendingAdvanceTicks }) => pendingAdvanceTicks,
  );
  assert.equal(Math.max(...pendingTicks), 8);
});

test("a channel holds no more messages than its capacity", () => {
  const searchConfig = { capacity: 2, delay: "async", skew: "async" } as const;
  const system = createCluster(buildModelSetup("etcd-3.4", { ...faults, searchConfig }));
  const refusedAfter = (...proposals: readonly string[]): readonly string[] =>
    computeSuccessors(system, runSteps(system, ...proposals)).refused;
  assert.deepEqual(refusedAfter("propose"), []);
  assert.deepEqual(refusedAfter("propose", "propose"), ["capacity"]);
});
