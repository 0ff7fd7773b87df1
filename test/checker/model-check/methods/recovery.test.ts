/** Tests the search for traps, and the replay and rendering of its traces. */

import { once } from "es-toolkit";
import { expect, test } from "vitest";

import { createUnreducedStateMachine } from "#checker/core/exhaustive/traces/concretize.ts";
import { searchWayOut } from "#checker/core/exhaustive/progress/trap.ts";
import { withStopOfFaults } from "#checker/core/exhaustive/traces/stop-of-faults.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { isSuspected } from "#checker/core/findings/finding.ts";
import { eventuallyRecovers, recoveryGoals } from "#checker/core/properties/recovery.ts";
import { mustRecover } from "#checker/core/properties/must-recover.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import type { Member } from "#model/cluster/member.ts";
import { asLogIndex, asTerm, type NodeId } from "#model/raft/ids.ts";
import { pauseApply } from "#model/raft/membership.ts";
import type { ConfChange } from "#model/raft/node.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor } from "#test/support/plan.ts";
import { testSeed } from "#test/support/seeded.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { parseTraceDocument } from "#traces/format/read.ts";
import { recordTrace } from "#traces/format/record.ts";
import { formatCounterexample } from "#traces/render/counterexample.ts";
import { checkRecovery } from "./recovery.support.ts";

const findTrap = once(async () => (await checkRecovery("etcd-3.1.4+prevote", 0.1)).trace!);

extendedTest(
  "a trace to a trap has one stop of faults, replays, and says what the cluster cannot do",
  async () => {
    const trace = await findTrap();
    const { kind, step, goal } = trace.claim;
    expect([kind, goal]).toStrictEqual(["trap", "elect"]);
    expect.assert(trace.steps[step! - 1]!.action.kind === "stopFaults");
    expect(trace.reason).toMatch(/can never elect a leader/);
    expect(parseTraceDocument(JSON.stringify(trace)).ok).toBe(true);
    expect(verifyTrace(trace, null).ok).toBe(true);
    expect(formatCounterexample(trace).join("\n")).toMatch(
      /faults stop here, but the cluster cannot recover/,
    );
  },
);

slowTest("a sample without a trap is unknown", async () => {
  const finding = await checkRecovery("etcd-3.4", 0.03);
  expect([finding.verdict, finding.notes ?? []]).toStrictEqual(["undecided", []]);
});

const setup = buildModel("etcd-3.5", {
  scenario: "bootstrap",
  electionTick: 2,
  reconfigurations: 1,
});
const [{ localStates: fresh }] = createUnreducedCluster(setup).initial;
const crash = (member: Member): Member => ({ ...member, up: false });

slowTest(
  "replay rejects the claim of a trap that has a way out, although every step is valid",
  async () => {
    const { claim, reason } = await findTrap();
    const faulty = createUnreducedStateMachine(createUnreducedCluster(setup));
    const machine = withStopOfFaults(faulty, setup, recoveryGoals[0]!, []);
    const stop = machine.successors(machine.initial).slice(0, 1);
    const forged = recordTrace({ ...setup, claim: { ...claim, step: 1 }, reason }, machine, stop);
    for (const [steps, problem] of [
      [forged.steps, /all steps are valid, but .* not shown to be a trap/],
      [[], /faults never stop/],
    ] as const) {
      const replayed = verifyTrace({ ...forged, steps }, null);
      expect(replayed.ok ? "" : replayed.error).toMatch(problem);
    }
  },
);

slowTest(
  "the search finds a way to every goal of a correct cluster, with or without normalization",
  () => {
    for (const goal of recoveryGoals) {
      for (const numbering of ["renumbered", "exact"] as const) {
        const { outcome } = searchWayOut(setup, fresh.with(2, crash(fresh[2]!)), goal, numbering);
        expect(outcome, goal.name).toBe("wayOut");
      }
    }
  },
);

test("recovery is required only of a majority of the committed and of each pending membership", () => {
  const [first, second, third] = fresh as [Member, Member, Member];
  function withPending(member: Member, change: ConfChange): Member {
    const runs = [{ term: asTerm(1), last: asLogIndex(1), change }];
    return { ...member, node: { ...member.node, log: { ...member.node.log, runs } } };
  }
  const removing = (member: Member) =>
    withPending(first, { kind: "remove", member: member.node.id });
  expect(mustRecover([first, second, crash(third)], undefined)).toBe(true);
  expect(mustRecover([first, crash(second), crash(third)], undefined)).toBe(false);
  expect(mustRecover([removing(third), second, crash(third)], undefined)).toBe(true);
  expect(mustRecover([removing(second), second, crash(third)], undefined)).toBe(false);
});

test("a server that has not applied its log is no excuse", () => {
  const paused = fresh.map((each) => ({ ...each, node: pauseApply(each.node)! }));
  expect(mustRecover(paused, undefined)).toBe(true);
});

test("that nobody can win is no excuse if all members run, and voters have the newest log", () => {
  // The sole voter a has promoted b, which has the newest log and takes itself for a learner.
  const [a, b, c] = fresh.map(({ node }) => node.id) as [NodeId, NodeId, NodeId];
  const base = { ...fresh[0]!.node.log.base, membership: { voters: [a], learners: [b, c] } };
  const runs = [
    { term: asTerm(1), last: asLogIndex(1), change: { kind: "addVoter", member: b } as const },
    { term: asTerm(1), last: asLogIndex(2) },
  ];
  const members = fresh.map((member): Member => {
    const commit = asLogIndex(Number(member.node.id === a));
    const log = { base, runs: member.node.id === b ? runs : runs.slice(0, 1) };
    return { ...member, node: { ...member.node, log, commit, applied: commit } };
  });
  expect(mustRecover(members, undefined)).toBe(true);
  expect(mustRecover(members.with(2, crash(members[2]!)), undefined)).toBe(false);
});

test("a member has applied a log only if it has the leader's membership, in any order", () => {
  const { isMet } = recoveryGoals.find(({ name }) => name === "apply")!;
  const [a, b, c] = fresh.map(({ node }) => node.id) as [NodeId, NodeId, NodeId];
  function isAppliedWith(voters: NodeId[], learners: NodeId[]): boolean {
    const [first, second, third] = fresh as [Member, Member, Member];
    const base = { ...third.node.log.base, membership: { voters, learners } };
    return isMet!([
      { ...first, node: { ...first.node, role: "leader" } },
      second,
      { ...third, node: { ...third.node, log: { base, runs: [] } } },
    ]);
  }
  expect(isAppliedWith([c, b, a], [])).toBe(true);
  expect(isAppliedWith([a, b], [c])).toBe(false);
});

test("a check of one scenario cannot ask for EventuallyRecovers", () => {
  const properties = [eventuallyRecovers.name];
  for (const options of [{ scenario: "rejoin" }, { loss: 1 }])
    expect(() => planFor("etcd-3.5", { properties, ...options })).toThrow(/EventuallyRecovers/);
  expect(() => planFor("etcd-3.5", { properties, seed: 2 })).not.toThrow();
});

// Checks that variants which get stuck have a trap, and that etcd has none.

const unreachableGoals = {
  [findCase("learner-ignores-votes.variant.mjs")]: "elect",
  [findCase("redislabs-49.variant.mjs")]: "catchUp",
  [findCase("sole-voter-keeps-answer.variant.mjs")]: "followerRead",
  [findCase("ovs-1250116.variant.mjs")]: "follow",
  [findCase("one-read.variant.mjs")]: "read",
  [findCase("dragonboat-223.variant.mjs")]: "transfer",
  [findCase("snapshot-keeps-members.variant.mjs")]: "apply",
  [findCase("stale-change-flag.variant.mjs")]: "change",
  [findCase("transfer-never-ends.variant.mjs")]: "commit",
  "checker/examples/bugs/etcd-8243.json": "elect",
  "checker/examples/bugs/etcd-8501.json": "elect",
  "checker/examples/bugs/etcd-10355.json": "elect",
  "checker/examples/bugs/tikv-16429-fix.variant.ts": "elect",
};

for (const [variant, goal] of Object.entries(unreachableGoals)) {
  extendedTest(
    `${variant} has a trap for the goal "${goal}", which replays with seed ${testSeed}`,
    async () => {
      const { verdict, trace } = await checkRecovery(variant);
      expect([verdict, trace?.claim.goal]).toStrictEqual(["violated", goal]);
      expect(verifyTrace(trace!, null).ok).toBe(true);
    },
  );
}

extendedTest.for([
  // A member does not campaign before it has applied a change, so this one may also elect nobody.
  ["never-applies", /can never (apply|elect)/],
  ["never-leaves", /can never leave joint consensus by itself/],
] as const)(`%s has a trap, which replays with seed ${testSeed}`, async ([name, reason]) => {
  const { trace } = await checkRecovery(findCase(`${name}.variant.mjs`));
  expect(trace!.reason).toMatch(reason);
  expect(verifyTrace(trace!, null).ok).toBe(true);
});

for (const variant of ["etcd-3.1.4", "etcd-3.6+joint"]) {
  extendedTest(`${variant} recovers in every attempt`, async () => {
    const finding = await checkRecovery(variant, 0.2);
    expect([finding.verdict, isSuspected(finding)]).toStrictEqual(["undecided", false]);
  });
}
