/**
 * Tests the Markov chains that compute recovery times, and the abstraction of election timers that
 * they use. The chains deliver all messages after each tick. A "tick round" is one tick of every
 * member.
 */

import assert from "node:assert/strict";
import test from "node:test";

import {
  createCanonicalStateTable,
  createMarkovChainBuilder,
} from "../../../checker/analysis/markov/chain.ts";
import { computeLastElectionDistribution } from "../../../checker/analysis/markov/distribution.ts";
import {
  computeLinkFailureRecoveryTimes,
  createStabilityPredicate,
  findQuorumConnectedMembers,
  markMembersCutOffFromQuorumDown,
} from "../../../checker/analysis/markov/link-failures.ts";
import { createTickTransitionTable } from "../../../checker/analysis/markov/random-tick-order.ts";
import {
  applyRestartTickAdvance,
  computeFreeRunningExpiryProbability,
  tickAndDeliverAll,
} from "../../../checker/analysis/markov/schedule.ts";
import {
  canDeliverBetween,
  applyAbstractTickToTimer,
  createUntimedStateSpace,
  electionTimerOf,
  outOfBoundsStateId,
  computeNextTickExpiryProbability,
  classifyTimerRegion,
  representativeTimerByRegion,
} from "../../../checker/analysis/markov/timer-abstraction.ts";
import type {
  ClusterForTimeoutFactory,
  ElectionTimerState,
  UntimedStateSpace,
} from "../../../checker/analysis/markov/timer-abstraction.ts";
import type { SearchConfigOverrides } from "../../../model/cluster/config.ts";
import type { Member } from "../../../model/cluster/member.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import { createReducedCluster } from "../../../model/reductions/compose.ts";
import {
  assertApproximatelyEqual,
  assertFieldsEqual,
  assertAcceptsAndRejects,
} from "../../support/assertions.ts";
import {
  buildSearchConfig,
  buildLeader,
  buildLog,
  buildMembers,
  buildPeerProgress,
  buildRules,
  buildScenario,
  buildMemberBrokenLinkFields,
} from "../../support/builders.ts";
import type { FixtureOverrides, MemberFixtureOverrides } from "../../support/builders.ts";

const leader = buildLeader();
const down = { up: false };
const leaderless = { lead: 0 };

function createCluster(
  members: MemberFixtureOverrides[],
  rules: FixtureOverrides<RaftRules> = {},
  config: SearchConfigOverrides = {},
): ClusterTransitionSystem {
  const cluster = createReducedCluster(
    "test",
    buildRules(rules),
    buildScenario(),
    buildSearchConfig(config),
  );
  return { ...cluster, initial: [{ ...cluster.initial[0], localStates: buildMembers(members) }] };
}
const tickFirst = (...args: Parameters<typeof createCluster>) =>
  tickAndDeliverAll(createCluster(...args), buildMembers(args[0]), 0);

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

test("the expiry probability of a free-running timer depends on whether the follower has a leader", () => {
  // If each timer period lasts 2 or 3 ticks, the follower times out 2, 3 or 4 ticks after the last
  // message, with probabilities 2/5, 2/5 and 1/5. The expected values below are conditional on the
  // follower not having timed out earlier.
  assertApproximatelyEqual(
    [2, 3, 4].map((ticks) => computeFreeRunningExpiryProbability(ticks, 2)),
    [2 / 5, 2 / 3, 1],
  );
  const expiry = (lead: number) =>
    tickFirst([{ lead, electionElapsed: 1, timeout: 2 }, down, down], {
      electionTick: 2,
      followerTimer: "freeRunning",
    })[0]!.probability;
  assertApproximatelyEqual([expiry(2), expiry(0)], [0.4, 0.5]);
});

test("restarted members fast-forward their timers as soon as their peers connect", () => {
  const connect = (...members: MemberFixtureOverrides[]) =>
    applyRestartTickAdvance(createCluster(members), buildMembers(members));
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
    createCluster([waiting, waiting, down], { electionTick: 2 }),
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
    createMarkovChainBuilder(createCluster(members), maxStates).build([0, 1, 2]);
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
    const cluster = createCluster(members, { checkQuorum: false });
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

test("the state table merges states that are equal after renumbering and records exceeded bounds", () => {
  const [a, b] = [buildMembers([{ term: 7 }]), buildMembers([{ term: 8 }])];
  const table = createCanonicalStateTable(createCluster([]));
  assert.deepEqual([a, b].map(table.idOfState), [0, 0]);
  assert.deepEqual(
    [a, b].map(createCanonicalStateTable({ ...createCluster([]), canonical: null }).idOfState),
    [0, 1],
  );
  const withLargeGap = buildMembers([
    { commit: 0, log: { base: { term: 4, last: 2 ** 20 }, runs: [] } },
  ]);
  assert.deepEqual([a, withLargeGap].map(table.boundHitOf), [null, "largeGap"]);
  assert.deepEqual(table.boundHits(), ["largeGap"]);
});

const timer = (elapsed: number, timeout = 5, isOpen = true) => ({ elapsed, timeout, isOpen });

test("ticking a timer has the same effect as ticking the timer that represents its region in the abstraction", () => {
  assert.deepEqual(
    [3, 4, 5].map((elapsed) => classifyTimerRegion(timer(elapsed), 5, true)),
    ["belowElectionTick", "reachingElectionTick", "pastElectionTick"],
  );
  assert.equal(classifyTimerRegion(timer(4), 5, false), "belowElectionTick");
  assert.deepEqual(
    [timer(3), timer(4), timer(7, 8), timer(4, 5, false)].map((before) =>
      computeNextTickExpiryProbability(before, 5),
    ),
    [0, 0.2, 0.5, 1],
  );
  const { pastElectionTick, expiring } = representativeTimerByRegion;
  const ticked = { ...pastElectionTick, elapsed: pastElectionTick.elapsed + 1 };
  assert.deepEqual(
    [timer(5, 8), timer(5, 6), timer(7, 8)].map((before) =>
      applyAbstractTickToTimer(ticked, pastElectionTick, before, 5),
    ),
    [timer(6, 8), timer(6, 7), timer(8, 9, false)],
  );
  assert.deepEqual(
    applyAbstractTickToTimer({ ...pastElectionTick, elapsed: 0 }, pastElectionTick, timer(5, 8), 5),
    timer(0, 8),
  );
  assert.deepEqual(
    applyAbstractTickToTimer({ ...expiring, elapsed: 0 }, expiring, timer(5, 6), 5),
    timer(0, 6, false),
  );
});

const createFactory =
  (
    members: MemberFixtureOverrides[],
    rules: FixtureOverrides<RaftRules> = {},
  ): ClusterForTimeoutFactory =>
  (electionTick, symmetry) =>
    createCluster(
      members.map((member) => ({ ...member, timeout: electionTick })),
      { ...rules, electionTick },
      { symmetry: symmetry === "members" },
    );

test("the tick transition table yields the same outcomes as ticking the full model", () => {
  const timers = [
    timer(0),
    timer(4),
    timer(4, 5, false),
    timer(5, 7),
    timer(7, 8),
    timer(8, 9, false),
  ];
  for (const preVote of [false, true]) {
    const abstraction = createUntimedStateSpace(
      createFactory([], { preVote }),
      buildMembers([{}, {}, down]),
    );
    const table = createTickTransitionTable(abstraction, 3, buildRules());
    const cluster = createCluster([], { preVote });
    const compare = (second: MemberFixtureOverrides, state: ElectionTimerState[]) => {
      const members = buildMembers(
        [{ lead: 3 }, second, down].map((fields, i) => ({
          ...fields,
          electionElapsed: state[i]!.elapsed,
          timeout: state[i]!.timeout,
          timeoutOpen: state[i]!.isOpen,
        })),
      );
      const actual: unknown[] = [];
      table.forEachOutcome(
        abstraction.untimedIdOf(members),
        state.map(table.codeOf),
        1,
        (untimed, codes, probability) =>
          actual.unshift([untimed, codes.map(table.timerAt), probability]),
      );
      assert.deepEqual(
        actual,
        tickAndDeliverAll(cluster, members, 1).map((outcome) => [
          abstraction.untimedIdOf(outcome.members),
          outcome.members.map(({ node }) => electionTimerOf(node)),
          outcome.probability,
        ]),
      );
    };
    for (const peerTimer of timers) {
      for (const ownTimer of timers) compare({}, [peerTimer, ownTimer, timer(1)]);
      for (const ownTimer of timers.slice(0, 2))
        compare({ ...leader, lead: 2 }, [peerTimer, ownTimer, timer(1)]);
    }
    const codes: number[] = [];
    assert.deepEqual([table.unpack(table.pack(7, [3, 0, 69]), codes), codes], [7, [3, 0, 69]]);
    for (const invalid of [timer(5), timer(0, 10)])
      assert.throws(() => table.codeOf(invalid), /timer/);
  }
});

test("symmetries are the permutations that preserve broken links and leave crashed members in place", () => {
  const createAbstraction = (...members: MemberFixtureOverrides[]) =>
    createUntimedStateSpace(createFactory(members), buildMembers(members));
  assert.equal(createAbstraction({}, {}, {}).symmetries.length, 5);
  assertFieldsEqual(createAbstraction(buildMemberBrokenLinkFields(3), {}, {}).symmetries, [
    { processIndexes: [2, 1, 0] },
  ]);
  assert.deepEqual(createAbstraction({}, down, down).symmetries, []);
  const { symmetries, untimedIdOf } = createAbstraction({}, {}, down);
  const ahead = { lead: 0, term: 6 };
  assert.equal(
    symmetries[0]!.untimedIdOf(untimedIdOf(buildMembers([ahead, leaderless, down]))),
    untimedIdOf(buildMembers([leaderless, ahead, down])),
  );
});

test("marks as down the members whose messages cannot reach any possible leader", () => {
  const oneWay = (...peers: number[]) => ({ broken: peers.map((to) => ({ to, oneWay: true })) });
  const [cannotSend, cannotReceive] = [
    buildMembers([oneWay(2, 3), {}, {}]),
    buildMembers([{}, oneWay(1), oneWay(1)]),
  ];
  assert.deepEqual([cannotSend, cannotReceive].map(findQuorumConnectedMembers), [
    [1, 2],
    [1, 2],
  ]);
  assert.deepEqual(
    markMembersCutOffFromQuorumDown(cannotSend),
    cannotSend.with(0, { ...cannotSend[0]!, ...down }),
  );
  assert.deepEqual(markMembersCutOffFromQuorumDown(cannotReceive), cannotReceive);
  assertAcceptsAndRejects(
    ([from, to]: [number, number]) =>
      canDeliverBetween(buildMembers([buildMemberBrokenLinkFields(2, 4), {}, {}, down]), from, to),
    {
      yes: [
        [0, 2],
        [2, 0],
      ],
      no: [
        [0, 1],
        [1, 0],
        [2, 3],
        [3, 2],
        [2, 4],
        [4, 2],
      ],
    },
  );
});

test("a cluster is stable if a connected majority follows the leader and no timer expires before the next heartbeat", () => {
  const isStable = (members: MemberFixtureOverrides[], elapsed = [0, 0, 0], ticked = 0) =>
    createStabilityPredicate(
      () => buildMembers(members),
      (ticks) => timer(ticks),
      buildRules(),
    )(0, elapsed, ticked);
  const isolated = buildMemberBrokenLinkFields(1, 2);
  assertAcceptsAndRejects(isStable, {
    yes: [
      [leader, {}, {}],
      [leader, {}, { ...isolated, term: 9 }],
      [leader, {}, { ...leader, ...isolated, term: 4 }],
    ],
    no: [
      [{}, {}, {}],
      [leader, down, down],
      [leader, {}, leaderless],
      [leader, {}, { term: 4 }],
      [leader, {}, { role: "preCandidate" }],
      [leader, {}, { ...leader, ...isolated, term: 6 }],
    ],
  });
  assertAcceptsAndRejects(
    ([elapsed, ticked]: [number[], number]) => isStable([leader, {}, {}], elapsed, ticked),
    {
      yes: [
        [[3, 3, 3], 0],
        [[0, 4, 0], 0b010],
        [[0, 2, 0], 0b001],
      ],
      no: [
        [[4, 0, 0], 0],
        [[0, 4, 0], 0],
        [[0, 3, 0], 0b001],
      ],
    },
  );
  assert.ok(
    isStable(
      [
        {
          ...leader,
          progress: leader.progress.with(1, buildPeerProgress(2, { recentActive: true })),
        },
        {},
        {},
      ],
      [4, 0, 0],
    ),
  );
});

test("computes stabilization times for a healthy cluster, a truncated search and a livelock", () => {
  const active = buildLeader({}, { recentActive: true });
  assertApproximatelyEqual(
    computeLinkFailureRecoveryTimes(createFactory([active, {}, {}]), 3, 100),
    {
      worst: 0,
      meanTicks: 0,
      p99Ticks: 0,
      neverStableProbability: 0,
      states: 2,
      isComplete: true,
    },
  );
  assertFieldsEqual(
    computeLinkFailureRecoveryTimes(
      createFactory([{ ...active, ...buildMemberBrokenLinkFields(2, 3) }, {}, {}]),
      3,
      3,
    ),
    { worst: null, meanTicks: null, p99Ticks: null, neverStableProbability: 0, isComplete: false },
  );
  const deadlocked = createFactory(
    [{ ...active, ...buildMemberBrokenLinkFields(2, 3) }, { vote: 1 }, { vote: 1 }],
    { preVote: true, preVoteNeeds: "freeVote" },
  );
  assertApproximatelyEqual(computeLinkFailureRecoveryTimes(deadlocked, 2, 1000), {
    worst: "unbounded",
    meanTicks: null,
    p99Ticks: null,
    neverStableProbability: 1,
    isComplete: true,
  });
});

test("without leases, an isolated leader is replaced at the first timeout", () => {
  // A follower times out after 3, 4 or 5 ticks. In the last tick round before the links broke,
  // zero, one or both followers ticked after the leader. These three cases are equally likely, and
  // their mean times to the first timeout are 32/9, 26/9 and 23/9 ticks, so the overall mean is 3
  // ticks.
  const members = [
    { lead: 2 },
    { ...leader, lead: 2, ...buildMemberBrokenLinkFields(1, 3) },
    { lead: 2 },
  ];
  assertApproximatelyEqual(
    computeLinkFailureRecoveryTimes(createFactory(members, { checkQuorum: false }), 3, 1000),
    {
      worst: 5,
      meanTicks: 3,
      p99Ticks: 5,
      neverStableProbability: 0,
      isComplete: true,
    },
  );
});

test("the tick transition table computes the outcomes once per state and member", () => {
  let calls = 0;
  const abstraction: UntimedStateSpace = {
    ...createUntimedStateSpace(createFactory([]), []),
    isLeader: () => true,
    listTickOutcomes: () => {
      calls += 1;
      return [];
    },
  };
  const table = createTickTransitionTable(abstraction, 3, buildRules());
  for (const state of [0, 1, 2, 3, 0]) {
    for (const member of [0, 1, 2]) table.forEachOutcome(state, [0, 0, 0], member, () => {});
  }
  assert.equal(calls, 4 * 3);
});

test("an outcome whose ID is too large to be packed exactly counts as out of bounds", () => {
  const abstraction = createUntimedStateSpace(createFactory([]), []);
  // Five members with 140 timer codes each leave room for IDs up to 2^53 / 140^5.
  const largestId = 167_473;
  const table = createTickTransitionTable(
    {
      ...abstraction,
      isLeader: () => true,
      listTickOutcomes: () =>
        [largestId, largestId + 1].map((id) => ({
          untimed: id,
          timers: Array<ElectionTimerState>(5).fill(representativeTimerByRegion.pastElectionTick),
          probability: 0.5,
        })),
    },
    5,
    buildRules({ electionTick: 7 }),
  );
  const ids: number[] = [];
  table.forEachOutcome(0, [0, 0, 0, 0, 0], 0, (id) => ids.push(id));
  assert.deepEqual(ids, [largestId, outOfBoundsStateId]);
  const largestCodes = Array<number>(5).fill(139);
  assert.ok(Number.isSafeInteger(table.pack(largestId, largestCodes)));
  assert.ok(!Number.isSafeInteger(table.pack(largestId + 1, largestCodes)));
});
