/**
 * Tests the proof that a partitioned or crashed ("absent") member cannot disrupt the leader, and
 * compares its verdicts with those of the exact search, which enumerates concrete states.
 */

import { expect, test, vi } from "vitest";

import type { ModelOptions } from "#checker/api.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { absentMemberProof } from "#checker/model-check/methods/proofs/absent-member/absent-member-proof.ts";
import { verifyAbsentMemberCannotDisrupt } from "#checker/model-check/methods/proofs/absent-member/absent-member.ts";
import {
  eraseLogAndFlowControl,
  MemberTimingAutomaton,
} from "#checker/model-check/methods/proofs/absent-member/timing-automaton.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import * as clusters from "#model/cluster/cluster.ts";
import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import * as modules from "#model/cluster/variants/variant-modules.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { exploreWithTestDefaults } from "#test/checker/core/explore/search-helpers.ts";
import { check } from "#test/support/api.ts";
import { checkCore } from "#test/support/core.ts";
import { findCase } from "#test/support/corpus.ts";
import { tryProof } from "#test/support/proofs.ts";
import { specify } from "#test/support/specify.ts";
import { slowTest } from "#test/support/suite.ts";
import { alsoReply, describeAttempt, editStep, noEdit, type Edit } from "./edits.support.ts";
import { ask, buildSmallSetup } from "./untimed.support.ts";

const partition = (variant: string, options: ModelOptions = {}): ModelSetup =>
  resolveModelOptions(variant, {
    scenario: "partition",
    electionTick: 3,
    noReduction: ["term-normalization"],
    ...options,
  });

const verify = (setup: ModelSetup, maxStates = Infinity) =>
  tryProof(verifyAbsentMemberCannotDisrupt(setup, new Limits({ maxStates })));

test("check uses the proof to verify a cluster with PreVote and delayed messages", async () => {
  const { results } = await check(
    { variant: "etcd-3.4+prevote", scenario: "partition", delay: 1 },
    { properties: ["liveness", "StepDowns:0"] },
  );
  for (const { method, verdict, worstCase } of results) {
    expect([method, verdict, worstCase?.value ?? 0]).toStrictEqual(["absent-member", "holds", 0]);
  }
});

test("the result of the proof states its bound on appended writes", async () => {
  const { results } = await check(
    { variant: "etcd-3.5", scenario: "partition", electionTick: 3, proposals: 1 },
    { properties: ["StepDowns:0"] },
  );
  expect(results[0]!.notes!.join()).toMatch(/appends at most 1 write, counting each duplicate/);
});

test("returns no proof if the absent member can raise its term", async () => {
  for (const variant of ["etcd-3.1.4", "etcd-3.4", "mutant:pre-vote-changes-term"]) {
    expect(await verify(partition(variant)), variant).toBeNull();
  }
});

test("the proof takes per-member rule overrides into account", async () => {
  const setup = partition("etcd-3.5");
  const verifyWith = (memberOverrides: NonNullable<ModelSetup["scenario"]["memberOverrides"]>) =>
    verify({ ...setup, scenario: { ...setup.scenario, memberOverrides } });
  expect(await verifyWith({ 1: { preVote: false } })).not.toBe(null);
  expect(await verifyWith({ 2: { preVote: false } })).toBeNull();
  expect(await verifyWith({ 1: { checkQuorum: false } })).toBeNull();
});

test("returns no proof if its preconditions fail or a limit is reached", async () => {
  const cases: ModelOptions[] = [
    { targets: ["sn-2"] },
    { targets: ["mn-0", "mn-1"] },
    { transfers: 1 },
    { broken: ["1--3"] },
    { scenario: "rejoin", targets: ["mn-1"], crashes: 1 },
    { delay: 1 },
    { delay: 1, electionTick: 5, capacity: 1 },
  ];
  for (const options of cases)
    expect(await verify(partition("etcd-3.5", options)), JSON.stringify(options)).toBeNull();
  expect(await verify(partition("etcd-3.5"), 10)).toBeNull();
});

test("decides only what follows from a leader that never changes, with one target", async () => {
  const names = ["NoPanic", "StepDowns:0", "EventuallyStableLeader", "EventuallyCaughtUp"];
  const task = ask(partition("etcd-3.5"), names);
  expect(task.properties.filter(absentMemberProof.accepts)).toEqual(task.properties.slice(1, 3));
  expect(await verify(partition("etcd-3.5", { targets: ["mn-0", "mn-1"] }))).toBeNull();
});

test.for([
  [0, 0],
  [1, 3],
] as const)(
  "%i writes and two duplicates append at most %i entries",
  async ([proposals, maxWrites]) => {
    const build = vi.spyOn(MemberTimingAutomaton.prototype, "build");
    await verify(partition("etcd-3.5", { proposals, dup: 2 }), 0);
    expect(build.mock.contexts).toMatchObject([{ maxWrites }]);
  },
);

/** Member 1 leads, and member 2 is absent. */
function attemptProof({ edit = noEdit, quorum }: { edit?: Edit; quorum?: QuorumRule }) {
  const { createUnreducedCluster } = clusters;
  vi.spyOn(clusters, "createUnreducedCluster").mockImplementationOnce((setup) =>
    createUnreducedCluster(setup, { stepNode: editStep(edit) }),
  );
  vi.spyOn(modules, "findDeclaredQuorum").mockReturnValue(quorum);
  const setup = buildSmallSetup([{ role: "leader" }, {}, {}], { targets: [2] });
  return describeAttempt(() =>
    verifyAbsentMemberCannotDisrupt(setup, new Limits({ maxStates: 2000 })),
  );
}

specify("the proof gives up on", attemptProof, {
  accepted: { "the others are a declared quorum": { quorum: ({ ids }) => ids.includes(3) } },
  "the module's quorum needs the member that can fail": {
    "they are not": { quorum: ({ ids }) => ids.includes(2) },
  },
  "the faulty member disrupts the leader": {
    "it restarts in a new term": { edit: ["restart", { term: 6 }] },
  },
  "the leader is disrupted": {
    "another member's shortest timeout expires": {
      edit: ["follower tick", ({ before, fires }) => before.id === 3 && fires && { term: 6 }],
    },
    "a pre-vote deposes it": { edit: ["leader MsgPreVote", { role: "follower" }] },
    "the absent member's answer deposes it": {
      edit: ["MsgHeartbeatResp", ({ message }) => message.from === 2 && { role: "follower" }],
    },
    "only the absent member answers": {
      edit: ["MsgHeartbeat", ({ before }) => before.id === 3 && { sent: [] }],
    },
  },
  "an endless exchange of messages between two ticks": {
    "each answer causes a heartbeat": { edit: ["MsgHeartbeatResp", alsoReply("MsgHeartbeat")] },
  },
});

slowTest(
  "the proof agrees with the exact search for safe and unsafe election timeouts",
  async () => {
    const cases: ModelOptions[] = [
      { delay: 0, electionTick: 2 },
      { delay: 0, electionTick: 3 },
      { delay: 1, electionTick: 3 },
      { loss: 2, electionTick: 3 },
      { dup: 1, electionTick: 3 },
      { skew: 2, electionTick: 3 },
    ];
    for (const options of cases) {
      const { verdicts } = await checkCore(
        { variant: "etcd-3.5", scenario: "partition", noReduction: ["abstraction"], ...options },
        ["ElectionRounds:0"],
      );
      const proof = await verify(partition("etcd-3.5", options));
      expect(verdicts[0], JSON.stringify(options)).toBe(proof === null ? "violated" : "holds");
    }
  },
);

slowTest("the proof covers every state of an exact search with one client write", async () => {
  const setup = partition("etcd-3.5", { proposals: 1, crashes: 0 });
  const { automaton, explored } = (await verify(setup))!;
  const nodes = new Set(automaton.nodes.map(nodeStateKey));
  const project = memoizeByObject(eraseLogAndFlowControl);
  const timingKey = (members: readonly Member[]): string =>
    members
      .toSpliced(1, 1)
      .map(({ node }) => nodeStateKey(project(node)))
      .join();
  const timings = new Set(
    Array.from({ length: explored.states }, (_, i) => timingKey(explored.stateAt(i).localStates)),
  );

  const exact = await exploreWithTestDefaults(createReducedCluster(setup));
  let hasStaleLog = false;
  for (let i = 0; i < exact.states; i += 1) {
    const { localStates } = exact.stateAt(i);
    expect(
      localStates.every(({ up, node }) => !up || nodes.has(nodeStateKey(node))),
      `nodes of state ${i}`,
    ).toBe(true);
    expect(timings.has(timingKey(localStates)), `timers of state ${i}`).toBe(true);
    hasStaleLog ||= lastIndex(localStates[1]!.node.log) < localStates[2]!.node.commit;
  }
  expect(hasStaleLog).toBe(true);
});

slowTest("the proof gives up early if every tick appends an entry", async () => {
  const setup = partition(findCase("noop-each-tick"));
  const limits = new Limits({ maxStates: 2000 });
  expect(await describeAttempt(() => verifyAbsentMemberCannotDisrupt(setup, limits))).toBe(
    "logs grow forever",
  );
});
