/** Tests the idle-member abstraction. See model/reductions/idle-members.ts for the terminology. */
import assert from "node:assert/strict";
import test from "node:test";

import type { SearchConfigOverrides } from "../../../model/cluster/config.ts";
import { createEmptySharedEffect } from "../../../model/cluster/member-transition.ts";
import type { ModelMemberTransition } from "../../../model/cluster/member-transition.ts";
import { memberKey } from "../../../model/cluster/member.ts";
import type { InFlightMessage, Member } from "../../../model/cluster/member.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import {
  clearIrrelevantTimer,
  deliversBeforeNextTick,
  dropPreVotesOfStaleMembers,
  findStaleMembers,
  isLosslessFifo,
  abstractTimerForSafetySearch,
  markFirstDeliveryAmpleIfStable,
  rejectsPreVotesForShorterLogs,
  extractStaleMemberCheckFields,
  createAmpleDeliveryRunner,
} from "../../../model/reductions/idle-members.ts";
import { assertAcceptsAndRejects } from "../../support/assertions.ts";
import {
  buildSearchConfig,
  buildLog,
  buildMember,
  buildMembers,
  buildRules,
  buildInFlightMessage,
} from "../../support/builders.ts";
import type { FixtureOverrides, MemberFixtureOverrides } from "../../support/builders.ts";

const rules = buildRules();
const running = { electionElapsed: 3, timeout: 7, timeoutOpen: false };
const heartbeat = buildInFlightMessage("MsgHeartbeat");
const busyMembers: MemberFixtureOverrides[] = [
  { up: false },
  { role: "leader" },
  { pendingAdvanceTicks: 1 },
  { advancing: true },
];

test("deliversBeforeNextTick and isLosslessFifo classify network configurations", () => {
  assertAcceptsAndRejects(
    (config: SearchConfigOverrides) => deliversBeforeNextTick(buildSearchConfig(config)),
    {
      yes: [{}, { delay: "sync" }],
      no: [{ delay: 1 }, { delay: "async" }, { loss: 1 }],
    },
  );
  assertAcceptsAndRejects(
    (config: SearchConfigOverrides) => isLosslessFifo(buildSearchConfig(config)),
    {
      yes: [{}],
      no: [{ order: "any" }, { loss: 1 }],
    },
  );
});

test("abstractTimerForSafetySearch discards the drawn timeout and caps the elapsed ticks", () => {
  const normalize = (member: Member) =>
    abstractTimerForSafetySearch(member, rules, buildSearchConfig());
  for (const fields of [{ timeout: 7 }, { timeoutOpen: false }, { electionElapsed: 6 }]) {
    assert.deepEqual(
      normalize(buildMember({ electionElapsed: 5, ...fields })),
      buildMember({ electionElapsed: 5 }),
    );
  }
  for (const fields of [...busyMembers, { timeout: 10 }, { timeout: 5, timeoutOpen: true }]) {
    const member = buildMember({ ...running, ...fields });
    assert.equal(normalize(member), member);
  }
});

test("abstractTimerForSafetySearch resets a timer early only if no leader is known and the delay is 0", () => {
  const isReset = (item: InFlightMessage, lead = 0, delay = 0) => {
    const member = buildMember({
      ...running,
      lead,
      inbox: [buildInFlightMessage("MsgAppResp"), item],
    });
    return (
      abstractTimerForSafetySearch(member, rules, buildSearchConfig({ delay })).node
        .electionElapsed === 0
    );
  };
  assertAcceptsAndRejects(isReset, {
    yes: [heartbeat, buildInFlightMessage("MsgApp"), buildInFlightMessage("MsgVote", { term: 6 })],
    no: [
      buildInFlightMessage("MsgVote"),
      buildInFlightMessage("MsgApp", { term: 4 }),
      buildInFlightMessage("MsgPreVote", { term: 6 }),
      buildInFlightMessage("MsgPreVoteResp", { term: 6 }),
    ],
  });
  assert.ok(!isReset(heartbeat, 2));
  assert.ok(!isReset(heartbeat, 0, 1));
});

test("clearIrrelevantTimer applies the same timer reset that a message in flight will cause", () => {
  const [kept, restarted, redrawn] = [
    {},
    { electionElapsed: 0 },
    { electionElapsed: 0, timeout: 5, timeoutOpen: true },
  ];
  const candidate = { role: "candidate", lead: 0 } as const;
  const voteRequest = buildInFlightMessage("MsgVote", { term: 6 });
  const check = (
    fields: MemberFixtureOverrides,
    item: InFlightMessage,
    timer: MemberFixtureOverrides,
    ownRules = rules,
  ) => {
    const before = { ...running, ...fields, inbox: [buildInFlightMessage("MsgAppResp"), item] };
    assert.deepEqual(
      clearIrrelevantTimer(buildMember(before), ownRules),
      buildMember({ ...before, ...timer }),
    );
  };
  check({}, heartbeat, restarted);
  check({}, buildInFlightMessage("MsgApp"), restarted);
  check({ lead: 0, electionElapsed: 5 }, heartbeat, restarted);
  check(candidate, heartbeat, redrawn);
  check(candidate, voteRequest, redrawn);
  check({}, buildInFlightMessage("MsgAppResp", { term: 6 }), redrawn);
  check({}, buildInFlightMessage("MsgPreVoteResp", { term: 6, reject: true }), redrawn);
  check({}, buildInFlightMessage("MsgPreVoteResp", { term: 6 }), kept);
  check(candidate, buildInFlightMessage("MsgPreVote", { term: 6 }), kept);
  check({}, buildInFlightMessage("MsgApp", { term: 4 }), kept);
  check({ lead: 0 }, voteRequest, kept);
  check({ role: "preCandidate" }, voteRequest, kept);
  check({}, heartbeat, kept, buildRules({ timeoutDrawn: "once" }));
  for (const fields of [...busyMembers, { electionElapsed: 5 }]) check(fields, heartbeat, kept);
});

test("in a stable cluster, a member's first delivery is marked as ample unless another transition is already ample", () => {
  const select = (kinds: string[], timeout: number, ample: number | null = null) => {
    const transitions = kinds.map((kind) => ({ kind }) as ModelMemberTransition);
    return markFirstDeliveryAmpleIfStable(
      { transitions, ample, refused: [] },
      buildMember({ timeout }),
      rules,
    ).ample;
  };
  assert.equal(select(["tick", "deliver", "deliver"], 10), 1);
  assert.equal(select(["tick", "deliver", "deliver"], 10, 2), 2);
  assert.equal(select(["tick"], 10), null);
  assert.equal(select(["deliver"], 5), null);
});

test("createAmpleDeliveryRunner stops before the first ample delivery that affects another member, and caches the result", () => {
  for (const effect of [
    { sharedEffect: createEmptySharedEffect(0) },
    { messages: [{ to: 1, message: heartbeat.message }] },
  ]) {
    let calls = 0;
    const deliverAll = createAmpleDeliveryRunner((_, { node: { term } }) => {
      calls += 1;
      const transition: Partial<ModelMemberTransition> = {
        localState: buildMember({ term: term + 1 }),
        sharedEffect: null,
        messages: [],
        ...(term === 7 && effect),
      };
      return {
        transitions: [transition as ModelMemberTransition],
        ample: term < 9 ? 0 : null,
        refused: [],
      };
    }, memberKey);
    assert.deepEqual(
      [5, 6, 8].map((term) => deliverAll(0, buildMember({ term })).node.term),
      [7, 7, 9],
    );
    assert.equal(calls, 5);
  }
});

test("rejectsPreVotesForShorterLogs detects rules under which a stale member cannot win a pre-vote", () => {
  assertAcceptsAndRejects(
    (fields: FixtureOverrides<RaftRules>) =>
      rejectsPreVotesForShorterLogs(buildRules({ preVote: true, ...fields })),
    {
      yes: [{}, { members: [1, 2] }],
      no: [
        { preVote: false },
        { members: [1] },
        { bug: "minorityQuorum" },
        { bug: "noLogComparisonInVotes" },
        { preVoteNeeds: "noLeader" },
      ],
    },
  );
});

const stale = { lead: 0, log: buildLog("444") };
const findStale = (members: MemberFixtureOverrides[]) =>
  findStaleMembers(buildMembers(members).map(extractStaleMemberCheckFields));

test("findStaleMembers requires a member to be idle, with no leader and no pre-vote from a peer", () => {
  assert.deepEqual(findStale([{}, stale, {}]), [1]);
  assertAcceptsAndRejects(
    (fields: MemberFixtureOverrides) => findStale([{ ...stale, ...fields }, {}, {}]).includes(0),
    {
      yes: [
        {
          role: "preCandidate",
          votes: [
            { from: 1, granted: true },
            { from: 2, granted: false },
          ],
        },
        { inbox: [heartbeat, buildInFlightMessage("MsgPreVoteResp", { reject: true })] },
      ],
      no: [
        { up: false },
        { isolated: true },
        { pendingAdvanceTicks: 1 },
        { role: "candidate" },
        { lead: 2 },
        { votes: [{ from: 2, granted: true }] },
        { inbox: [buildInFlightMessage("MsgPreVoteResp")] },
      ],
    },
  );
});

test("findStaleMembers requires a member's log to remain a proper prefix of every other log", () => {
  const appends = (...indexes: number[]) => ({
    inbox: indexes.map((index) => buildInFlightMessage("MsgApp", { index })),
  });
  assertAcceptsAndRejects(
    (other: MemberFixtureOverrides) => findStale([stale, {}, other]).includes(0),
    {
      yes: [{ term: 4 }, { inbox: [heartbeat] }, appends(3, 6)],
      no: [{ term: 6 }, { log: stale.log }, { log: buildLog("4455") }, appends(6, 2)],
    },
  );
});

test("dropPreVotesOfStaleMembers drops the pre-vote messages of stale members only", () => {
  const inbox = [
    buildInFlightMessage("MsgPreVote"),
    buildInFlightMessage("MsgPreVote", { from: 3 }),
    heartbeat,
    buildInFlightMessage("MsgPreVoteResp"),
  ];
  const member = buildMember({
    ...running,
    role: "preCandidate",
    votes: [{ from: 1, granted: true }],
    inbox,
  });
  assert.deepEqual(
    dropPreVotesOfStaleMembers(0, member, [0], rules),
    buildMember({ inbox: inbox.slice(0, 3) }),
  );
  assert.deepEqual(dropPreVotesOfStaleMembers(0, member, [1], rules), {
    ...member,
    inbox: inbox.slice(1),
  });
});
