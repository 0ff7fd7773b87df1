/**
 * Tests the Markov chain that computes recovery times. The chain delivers all messages after each
 * tick. A "tick round" is one tick of every member.
 */

import assert from "node:assert/strict";
import test from "node:test";

import { createMarkovChainBuilder } from "../../../../checker/methods/probability/chain.ts";
import { computeLastElectionDistribution } from "../../../../checker/methods/probability/distribution.ts";
import {
  applyRestartTickAdvance,
  tickAndDeliverAll,
} from "../../../../checker/methods/probability/schedule.ts";
import type { SearchConfigOverrides } from "../../../../model/cluster/config.ts";
import type { Member } from "../../../../model/cluster/member.ts";
import type { ClusterTransitionSystem } from "../../../../model/cluster/system.ts";
import type { RaftRules } from "../../../../model/raft/rules.ts";
import { createCluster } from "../../../../model/reductions/compose.ts";
import { assertApproximatelyEqual, assertFieldsEqual } from "../../../support/assertions.ts";
import {
  buildLeader,
  buildLog,
  buildMembers,
  buildMemberBrokenLinkFields,
  buildFixtureSetup,
} from "../../../support/builders.ts";
import type { MemberFixtureOverrides } from "../../../support/builders.ts";

const leader = buildLeader();
const down = { up: false };
const leaderless = { lead: 0 };

function createClusterOf(
  members: MemberFixtureOverrides[],
  { electionTick = 5, ...rules }: Partial<RaftRules> = {},
  config: SearchConfigOverrides = {},
): ClusterTransitionSystem {
  const cluster = createCluster(buildFixtureSetup(config, { electionTick }, rules));
  return { ...cluster, initial: [{ ...cluster.initial[0], localStates: buildMembers(members) }] };
}
const tickFirst = (...args: Parameters<typeof createClusterOf>) =>
  tickAndDeliverAll(createClusterOf(...args), buildMembers(args[0]), 0);

test("a tick branches on whether the timeout expires, and delivers all resulting messages", () => {
  const expiring = { electionElapsed: 4 };
  assertApproximatelyEqual(tickFirst([expiring, leaderless, down]), [
    { probability: 0.2, campaigns: 1, elections: 1, stepDowns: 0 },
    { probability: 0.8, campaigns: 0, elections: 0 },
  ]);
  for (const first of [down, { electionElapsed: 3 }, { ...leader, ...expiring }])
    assertFieldsEqual(tickFirst([first, {}, {}]), [{ probability: 1, campaigns: 0 }]);
  assertFieldsEqual(tickFirst([leader, {}, { term: 6 }]), [{ stepDowns: 1 }]);
  const certain = { ...expiring, timeoutOpen: false };
  for (const pair of [
    [certain, { ...down, lead: 0 }],
    [certain, { ...buildMemberBrokenLinkFields(1), lead: 0 }],
    [{ ...certain, ...buildMemberBrokenLinkFields(2) }, leaderless],
  ]) {
    assertFieldsEqual(tickFirst([...pair, down]), [
      { probability: 1, campaigns: 1, members: [{}, { node: { term: 5 } }, {}] },
    ]);
  }
  assertApproximatelyEqual(
    tickFirst([certain, down, down], {}, { timeouts: "eager" }),
    Array(5).fill({ probability: 0.2 }),
  );
  assertFieldsEqual(tickFirst([leader, { log: buildLog("444") }, {}]), [
    { members: [{ up: true }, down, { up: true }] },
  ]);
});

test("restarted members fast-forward their timers as soon as their peers connect", () => {
  const connect = (...members: MemberFixtureOverrides[]) =>
    applyRestartTickAdvance(createClusterOf(members), buildMembers(members));
  const restarted = { pendingAdvanceTicks: 3, lead: 0 };
  const waiting = { pendingAdvanceTicks: 3, node: { electionElapsed: 0 } };
  assertFieldsEqual(
    connect(restarted, { ...restarted, ...down }, { ...restarted, isolated: true }),
    [{ members: [{ pendingAdvanceTicks: 0, node: { electionElapsed: 3 } }, waiting, waiting] }],
  );
  assertFieldsEqual(
    connect({ ...restarted, electionElapsed: 2, timeoutOpen: false }, restarted, down),
    [{ elections: 1, members: [{}, { node: { term: 6, electionElapsed: 3 } }, {}] }],
  );
});

test("the first of two leaderless followers to time out wins the election", () => {
  const waiting = { lead: 0, timeout: 2 };
  const builder = createMarkovChainBuilder(
    createClusterOf([waiting, waiting, down], { electionTick: 2 }),
    100,
  );
  const chain = builder.build([0, 1, 2]);
  assertApproximatelyEqual(computeLastElectionDistribution(chain), {
    distribution: [0, 0, 0.75, 0.25],
    campaigns: 1,
    stepDowns: 0,
  });
  assert.equal(chain.isTruncated, false);
  assert.deepEqual(builder.boundHits(), []);
});

test("a chain is truncated at its state limit, and only states with a stable leader are goal states", () => {
  const build = (members: MemberFixtureOverrides[], maxStates: number) =>
    createMarkovChainBuilder(createClusterOf(members), maxStates).build([0, 1, 2]);
  assertFieldsEqual(build([leader, {}, {}], 2), {
    isTruncated: true,
    isGoal: [false, false, false],
    transitions: [[{ to: 1 }], [{ to: 2 }], []],
  });
  assertFieldsEqual(build([down, down, down], 1), { isTruncated: false, isGoal: [false] });
  assert.ok(build([leader, {}, {}], 50).isGoal.every(Boolean));
});

test("merging the outcomes of a tick round preserves the expected counts", () => {
  const expiring = { lead: 0, electionElapsed: 4 };
  for (const members of [
    [expiring, { ...expiring, term: 6 }, { ...expiring, term: 9, timeoutOpen: false }],
    [expiring, expiring, { ...leader, lead: 3 }],
  ]) {
    const cluster = createClusterOf(members, { checkQuorum: false });
    const expected = { campaigns: 0, elections: 0, stepDowns: 0 };
    const counters = ["campaigns", "elections", "stepDowns"] as const;
    const visit = (state: readonly Member[], index: number, weight: number) => {
      for (const outcome of tickAndDeliverAll(cluster, state, index)) {
        for (const name of counters) expected[name] += weight * outcome.probability * outcome[name];
        if (index < 2) visit(outcome.members, index + 1, weight * outcome.probability);
      }
    };
    visit(cluster.initial[0].localStates, 0, 1);
    const [round] = createMarkovChainBuilder(cluster, 1).build([0, 1, 2]).transitions;
    for (const name of counters)
      assertApproximatelyEqual(
        round!.reduce((sum, edge) => sum + edge.probability * edge[name], 0),
        expected[name],
      );
    assert.equal(
      new Set(round!.map(({ to, elections }) => `${to} ${elections > 0}`)).size,
      round!.length,
    );
  }
});

test("the builder records the bounds that canonicalizing a state exceeds", () => {
  const listBoundHits = (first: MemberFixtureOverrides) =>
    createMarkovChainBuilder(createClusterOf([first]), 1).boundHits();
  assert.deepEqual(listBoundHits({}), []);
  const log = { base: { term: 4, last: 2 ** 20 }, runs: [] };
  assert.deepEqual(listBoundHits({ commit: 0, log }), ["largeGap"]);
});

test("states that are equal after renumbering are one state of the chain", () => {
  // Every campaign fails, because the other members have longer logs and are never ticked.
  const cluster = createClusterOf([
    { ...leaderless, log: buildLog("444") },
    leaderless,
    leaderless,
  ]);
  const isTruncated = (system: ClusterTransitionSystem) =>
    createMarkovChainBuilder(system, 50).build([0]).isTruncated;
  assert.deepEqual([cluster, { ...cluster, canonical: null }].map(isTruncated), [false, true]);
});
