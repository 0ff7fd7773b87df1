/** Tests the cluster of the schedulers: against the transitions of a search, and on what a server does by itself. */

import { difference } from "es-toolkit";
import { expect, test } from "vitest";

import { Random } from "#checker/core/random.ts";
import { walkRandomly } from "#checker/model-check/methods/sampling/walks.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { clusterActionKinds } from "#model/cluster/actions.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { ConcreteCluster } from "#model/cluster/concrete.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { stopMember } from "#model/cluster/faults/crash.ts";
import { memberKey } from "#model/cluster/keys/state-keys.ts";
import { selectLiveValues } from "#model/cluster/member-transition.ts";
import { createMember, type Member } from "#model/cluster/member.ts";
import { startPath } from "#model/cluster/path.ts";
import { createRestart, listActionsBeforeTick } from "#model/cluster/server-routine.ts";
import { resolveSetupRules } from "#model/cluster/setup.ts";
import { asNodeId, type NodeId } from "#model/raft/ids.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { buildNode } from "#test/support/builders.ts";
import { findCase } from "#test/support/corpus.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { slowTest } from "#test/support/suite.ts";

const ids = [1, 2, 3].map(asNodeId) as [NodeId, NodeId, NodeId];

const budgets = {
  ...{ crashes: 2, restarts: 3, partitions: 2, heals: 2, powerLosses: 1 },
  ...{ proposals: 3, transfers: 1, compactions: 3, reconfigurations: 2, reads: 2, readRetries: 1 },
};

/** Leaves out the inbox, which a scheduler keeps, and what a search forgets in order to have fewer states. */
function toComparableKey(member: Member, rules: RaftRules): string {
  const { node } = member.up ? member : stopMember(member, rules);
  return memberKey({ ...member, node: { ...node, ...selectLiveValues(node) }, inbox: [] });
}

slowTest("an action has the result that it has in a search", (context) => {
  const random = new Random(getTestSeed(context));
  const model = buildModel("etcd-3.6+parallel-fsync", { scenario: "rejoin-far-behind" });
  const setup = {
    variant: model.variant,
    scenario: { ...model.scenario, budgets, electionTick: 3, appliesLate: true as const },
    searchConfig: overrideSearchConfig(model.searchConfig, {
      ...({ delay: "async", skew: "async", loss: 2, dup: 2 } as const),
      ...({ timeouts: "eager", termNormalization: false } as const),
    }),
  };
  const searched = createUnreducedCluster(setup);
  const concrete = new ConcreteCluster(setup, stepNodeUnfrozen);

  const unseen = new Set<string>(
    difference(clusterActionKinds, ["cut", "pause", "resume", "missedTick", "input", "notice"]),
  );
  for (let walks = 0; walks < 20 || (unseen.size > 0 && walks < 1000); walks += 1) {
    for (const { action, before, after, sent } of walkRandomly(startPath(searched), random, 120)) {
      const member = before.localStates[action.member - 1]!;
      if (action.kind === "stopFaults" || (member.node.timeoutOpen && "fires" in action)) continue;
      const draws = "draws" in action && action.draws !== "open" ? action.draws : [];
      const step = concrete.apply(member, action, draws)!;

      expect(step.sent).toEqual(sent);
      expect(toComparableKey(step.member, concrete.rules)).toBe(
        toComparableKey(after.localStates[action.member - 1]!, concrete.rules),
      );
      unseen.delete(action.kind);
    }
  }
  expect([...unseen]).toEqual([]);
});

test("a member that is down can only restart", () => {
  const cluster = new ConcreteCluster(
    buildModel("etcd-3.6", { scenario: "leader-down" }),
    stepNodeUnfrozen,
  );
  const down = cluster.initial.localStates[2]!;
  const member = ids[2];

  expect(cluster.apply(down, { kind: "tick", member }, [])).toBeNull();
  expect(cluster.apply(down, { kind: "crash", member }, [])).toBeNull();
  expect(cluster.apply(down, createRestart(member, cluster.rules), [10])!.member.up).toBe(true);
});

test.for([
  ["has failed if the peer lacks it", 6, false, [{ hasFailed: true }]],
  ["has succeeded if the peer has it", 7, false, [{ hasFailed: false }]],
  ["is not reported while it is on its way", 6, true, []],
] as const)("the transfer of a snapshot %s", ([, commit, isOnItsWay, reports]) => {
  const rules = resolveSetupRules(buildModel("etcd-3.6"));
  const progress = [
    { id: 2, state: "snapshot", pendingSnapshot: 7 },
  ] as unknown as NodeState["progress"];
  const members = [{ ...buildNode({ id: 1 }), progress }, buildNode({ id: 2, commit })].map(
    createMember,
  );
  expect(listActionsBeforeTick(members, ids[0], rules, () => isOnItsWay)).toMatchObject(reports);
});

test.for([
  ["runs", {}, []],
  ["is down", { up: false }, [2]],
  ["is isolated", { isolated: true }, [2]],
  ["cannot send to the member", { broken: [{ to: ids[0], oneWay: true }] }, [2]],
  ["cannot send to another member", { broken: [{ to: ids[2], oneWay: false }] }, []],
] as const)(
  "a failure detector tells the truth about a peer that %s",
  ([, condition, reported]) => {
    const rules = resolveSetupRules(buildModel(findCase("fortify")));
    const members = ids.map((id) => ({
      ...createMember(buildNode({ id })),
      ...(id === 2 && condition),
    }));
    expect(listActionsBeforeTick(members, ids[0], rules)).toMatchObject(
      reported.map((peer) => ({ kind: "notice", peer })),
    );
  },
);
