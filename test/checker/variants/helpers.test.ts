/** Tests the functions that modules import from "quorate", and the `base` that modules are given. */

import assert from "node:assert/strict";

import { test } from "vitest";

import {
  andThen,
  appliedMembership,
  campaign,
  commitTo,
  deliverToSelf,
  createCluster as openCluster,
  ignore,
  isMessage,
  lastEntry,
  membershipAt,
  send,
  step,
  stepDown,
  termAt,
  truncateLog,
  type VariantStepResult,
} from "#checker/api.ts";
import { resolveVariant } from "#checker/plan/options/setup.ts";
import { createCluster } from "#model/reductions/compose.ts";
import { check } from "#test/support/api.ts";
import { buildModelSetup } from "#test/support/model.ts";
import { writeFile, writeModule } from "./modules.support.ts";

const tick = { kind: "tick", fires: false, draws: [7, 7, 7, 7] } as const;

function findMember(variant: string, role: string) {
  const { initial, getMember } = openCluster({
    variant,
    scenario: "leader-crash",
    electionTick: 5,
  });
  return getMember(initial, initial.members.find((member) => member.role === role)!.name);
}

for (const variant of ["etcd-3.1.4", "etcd-3.4", "etcd-3.6"]) {
  test(`campaign does what an election timeout does in ${variant}`, () => {
    const { node, rules } = findMember(variant, "follower");
    const expected = step({ ...node, electionElapsed: 9 }, tick, rules);
    const actual = campaign(ignore({ ...node, electionElapsed: 2 }), tick, rules);
    assert.deepEqual([actual.node, actual.sent], [expected.node, expected.sent]);
    const leader = findMember(variant, "leader").node;
    assert.deepEqual(campaign(ignore(leader), tick, rules).node, leader);
  });

  test(`stepDown does what a failed quorum check does in ${variant}, and keeps earlier messages`, () => {
    const { node, rules } = findMember(variant, "leader");
    const progress = node.progress.map((peer) => ({ ...peer, recentActive: false }));
    const expected = step({ ...node, progress, electionElapsed: 4 }, tick, rules);
    const earlier = send(ignore(node), 2, "MsgTimeoutNow");
    const actual = stepDown(earlier, tick, rules);
    assert.deepEqual([actual.node, actual.sent], [expected.node, earlier.sent]);
    assert.deepEqual(actual.events, expected.events.slice(1));
  });
}

test("commitTo does what a quorum's acknowledgment does, which deliverToSelf can stand in for", () => {
  const { node, rules } = findMember("etcd-3.4", "leader");
  const base = step as unknown as Parameters<typeof deliverToSelf<VariantStepResult>>[4];
  const written = andThen(ignore(node), (next) =>
    base(next, { kind: "propose", draws: [] }, rules),
  );
  const { index } = lastEntry(written.node);
  const from = written.sent[0]!.to;
  const acked = deliverToSelf(written, { type: "MsgAppResp", from, index }, tick, rules, base);
  const committed = commitTo(written, index, tick, rules);
  assert.deepEqual([committed.node.commit, acked.node.commit], [index, index]);
  assert.deepEqual(committed.sent, acked.sent);
  assert.deepEqual(acked.sent.slice(0, 2), written.sent);
  assert.deepEqual(commitTo(committed, index - 1, tick, rules).sent, committed.sent);
  assert.throws(() => commitTo(written, index + 1, tick, rules), /an entry in the log/);
});

test("termAt knows the terms from the last compacted entry to the end of the log", () => {
  const log = { base: { term: 2, last: 4 }, runs: [{ term: 3, last: 6 }] };
  const terms = [3, 4, 5, 6, 7].map((index) => termAt({ log }, index));
  assert.deepEqual(terms, [0, 2, 3, 3, 0]);
});

test("appliedMembership counts a change once it is applied", () => {
  const { node, rules } = findMember("etcd-3.4", "follower");
  assert.deepEqual(appliedMembership(node, rules), { voters: [1, 2, 3], learners: [] });
  const membership = { voters: [1, 2], learners: [] };
  const runs = [{ term: 1, last: 2, change: { kind: "addLearner", member: 3 } }] as const;
  const log = { base: { term: 0, last: 0, membership }, runs };
  assert.deepEqual(appliedMembership({ log, applied: 1 }, rules), membership);
  assert.deepEqual(appliedMembership({ log, applied: 2 }, rules).learners, [3]);
});

test("membershipAt and truncateLog count a change from its index on", () => {
  const { node, rules } = findMember("etcd-3.4", "follower");
  assert.deepEqual(membershipAt(node, 1, rules), { voters: [1, 2, 3], learners: [] });
  const base = { term: 1, last: 2, membership: { voters: [1, 2], learners: [] } };
  const runs = [{ term: 1, last: 5, change: { kind: "addLearner", member: 3 } }] as const;
  const log = { base, runs };
  assert.deepEqual(membershipAt({ log }, 4, rules).learners, []);
  assert.deepEqual(membershipAt({ log }, 5, rules).learners, [3]);
  assert.deepEqual(truncateLog({ log }, 9), log);
  assert.deepEqual(truncateLog({ log }, 4), { base, runs: [{ term: 1, last: 4 }] });
  assert.deepEqual(truncateLog({ log }, 0), { base, runs: [] });
});

test("send and lastEntry build etcd's vote request", () => {
  const { node, rules } = findMember("etcd-3.4", "follower");
  const { node: candidate, sent } = campaign(ignore(node), tick, rules);
  const { term: logTerm, index } = lastEntry(candidate);
  const message = sent[0]!;
  assert.deepEqual(send(ignore(candidate), message.to, "MsgVote", { logTerm, index }).sent, [
    message,
  ]);
  const input = { kind: "deliver", message, draws: [] } as const;
  assert.deepEqual(
    [isMessage(input, "MsgApp", "MsgVote"), isMessage(input, "MsgApp"), isMessage(tick, "MsgVote")],
    [true, false, false],
  );
});

test("a module imports the helpers without an installation, and nothing else", async () => {
  const config = {
    scenario: "leader-crash",
    electionTick: 2,
    crashes: 0,
    restarts: 0,
    proposals: 0,
  };
  const options = { properties: ["StepDowns:0"] };
  const body = 'if (node.role === "leader") return stepDown(r, input, rules)';
  const variant = writeModule(body, 'import { stepDown } from "quorate";');
  assert.equal((await check({ variant, ...config }, options)).results[0]?.verdict, "violated");
  await assert.rejects(
    check(
      { variant: writeModule("check()", 'import { check } from "quorate";'), ...config },
      options,
    ),
    /can import only types and andThen, .* from "quorate", not check/,
  );
});

test("the durable fields of own survive a crash, and the others do not", () => {
  const write = (durable: string) =>
    writeFile(`export const variant = { extends: "etcd-3.4", own: { kept: 0, lost: 0 }, durable: ${durable},
      step: (node, input, rules, base) => base(node, input, rules) };`);
  const cluster = createCluster(buildModelSetup(write('["kept"]'), { scenario: "leader-crash" }));
  let member = cluster.initial[0].localStates.find(({ node }) => node.role === "leader")!;
  member = { ...member, node: { ...member.node, own: { kept: 1, lost: 1 } } };
  for (const kind of ["crash", "restart"]) {
    const { transitions } = cluster.transitions(member.node.id - 1, member);
    member = transitions.find((transition) => transition.kind === kind)!.localState;
    assert.deepEqual(member.node.progress, []);
  }
  assert.deepEqual(member.node.own, { kept: 1, lost: 0 });
  assert.throws(
    () => resolveVariant(write('["keep"]')),
    /variant\.durable: .* which has kept, lost/,
  );
});

test("the base of a module that extends a mutant has the mutant's bug", async () => {
  const variant = writeFile(`export const variant = { extends: "mutant:term-not-kept-over-restart",
    step: (node, input, rules, base) => base(node, input, rules) };`);
  const config = { variant, scenario: "leader-crash", electionTick: 2 };
  const { results } = await check(config, { properties: ["TermMonotonic"] });
  assert.equal(results[0]?.verdict, "violated");
});
