/** Tests the detection of stable clusters, in which the leader can no longer change. */

import { expect, test } from "vitest";

import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import type { InFlightMessage } from "#model/cluster/member.ts";
import type { Message } from "#model/raft/message.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { createStableLeaderReduction } from "#model/reductions/stable-leader.ts";
import { assertAcceptsAndRejects } from "#test/support/assertions.ts";
import {
  buildSearchConfig,
  buildLeader,
  buildMember,
  buildMembers,
  buildPeerProgress,
  buildRules,
  buildInFlightMessage,
  type FixtureOverrides,
  type MemberFixtureOverrides,
} from "#test/support/builders.ts";

const createReduction = (
  config: SearchConfigOverrides = {},
  rules: FixtureOverrides<RaftRules> = {},
) => createStableLeaderReduction(buildRules(rules), buildSearchConfig(config));

/**
 * With a delay of 1, a follower waits up to 3 ticks for a heartbeat, and a round trip takes 4
 * ticks. Both fit into the election timeout of 5 ticks, so the reduction applies.
 */
const delayed = createReduction({ delay: 1 })!;
const mayBeStable = (fields: MemberFixtureOverrides, reduction = delayed) =>
  reduction.localView(buildMember(fields)) !== "";
const findLeader = (members: MemberFixtureOverrides[], reduction = delayed) =>
  reduction.findStableLeader(buildMembers(members).map(reduction.localView));
const heartbeat = buildInFlightMessage("MsgHeartbeat");
const leader = buildLeader();

test("the reduction applies only if heartbeats and their responses arrive within an election timeout", () => {
  assertAcceptsAndRejects((config: SearchConfigOverrides) => createReduction(config) !== null, {
    yes: [{}, { delay: "sync" }, { skew: 2 }, { delay: 1 }],
    no: [
      { dup: 1 },
      { delay: "async" },
      { skew: "async" },
      { skew: 3 },
      { loss: 1 },
      { order: "any" },
      { delay: 2 },
    ],
  });
  expect(createReduction({ delay: 1 }, { heartbeatTick: 3 })).toBeNull();
  expect(createReduction({ skew: 2 }, { electionTick: 4 })).toBeNull();
});

test("a follower in a stable cluster is connected and cannot time out before the next heartbeat", () => {
  assertAcceptsAndRejects(mayBeStable, {
    yes: [{}, { electionElapsed: 1 }, { electionElapsed: 2, timeout: 6 }],
    no: [
      { electionElapsed: 2 },
      { up: false },
      { isolated: true },
      { pendingAdvanceTicks: 1 },
      { advancing: true },
      { lead: 0 },
      { lead: 1 },
      { role: "preCandidate" },
    ],
  });
});

test("a cluster is not stable if a message in flight can raise the term or start a campaign", () => {
  assertAcceptsAndRejects((item: InFlightMessage) => mayBeStable({ inbox: [heartbeat, item] }), {
    yes: [
      buildInFlightMessage("MsgVote"),
      buildInFlightMessage("MsgVote", { term: 4 }),
      buildInFlightMessage("MsgPreVote", { term: 6 }),
      buildInFlightMessage("MsgPreVoteResp", { term: 6 }),
    ],
    no: [
      buildInFlightMessage("MsgProp"),
      buildInFlightMessage("MsgTransferLeader"),
      buildInFlightMessage("MsgTimeoutNow"),
      buildInFlightMessage("MsgVote", { term: 6 }),
      buildInFlightMessage("MsgPreVoteResp", { term: 6, reject: true }),
    ],
  });
  expect(mayBeStable({ ...leader, inbox: [buildInFlightMessage("MsgApp", { term: 6 })] })).toBe(
    false,
  );
});

test("a cluster is stable only if a message from the latest leader arrives before the member times out", () => {
  const due = buildInFlightMessage("MsgApp", {}, 1);
  const newer = buildInFlightMessage("MsgApp", { term: 6 });
  assertAcceptsAndRejects(
    (inbox: InFlightMessage[]) => mayBeStable({ lead: 0, electionElapsed: 4, inbox }),
    {
      yes: [[due], [heartbeat, due], [due, heartbeat], [heartbeat, { ...newer, age: 1 }]],
      no: [
        [heartbeat],
        [newer, due],
        [due, newer],
        [buildInFlightMessage("MsgApp", { term: 4 }, 1)],
        [buildInFlightMessage("MsgVote", {}, 1)],
      ],
    },
  );
  expect(mayBeStable({ electionElapsed: 3, inbox: [heartbeat] })).toBe(true);
});

test("an election that may be decided before the leader's message arrives prevents stability", () => {
  assertAcceptsAndRejects(
    (item: InFlightMessage) =>
      mayBeStable({ role: "preCandidate", term: 4, inbox: [heartbeat, item] }),
    {
      yes: [
        buildInFlightMessage("MsgVote"),
        buildInFlightMessage("MsgVoteResp", { term: 4, reject: true }),
        buildInFlightMessage("MsgAppResp", { term: 4 }),
        buildInFlightMessage("MsgPreVoteResp", { reject: true }),
      ],
      no: [
        buildInFlightMessage("MsgVote", { term: 4 }),
        buildInFlightMessage("MsgVoteResp", { term: 4 }),
        buildInFlightMessage("MsgPreVoteResp"),
      ],
    },
  );
});

test("if a round trip can take a whole election timeout, a leader is stable only with a recently active quorum", () => {
  const late = buildLeader({ electionElapsed: 1 });
  assertAcceptsAndRejects(
    (node: MemberFixtureOverrides) =>
      mayBeStable(node, createReduction({ delay: 1 }, { electionTick: 4 })!),
    {
      yes: [
        { ...late, progress: late.progress.with(1, buildPeerProgress(2, { recentActive: true })) },
      ],
      no: [leader, late],
    },
  );
  expect(mayBeStable(late)).toBe(true);
  expect(
    mayBeStable(late, createReduction({ delay: 1 }, { electionTick: 4, checkQuorum: false })!),
  ).toBe(true);
});

test("a cluster is stable only if all members agree on the leader and the term", () => {
  expect(findLeader([leader, {}, {}])).toBe(1);
  expect(findLeader([{ lead: 2 }, { ...leader, lead: 2 }, { term: 4, inbox: [heartbeat] }])).toBe(
    2,
  );
  for (const third of [{ lead: 2 }, { term: 4 }, { up: false }])
    expect(findLeader([leader, {}, third])).toBeNull();
  expect(findLeader([{ lead: 2 }, {}, {}])).toBeNull();
});

test("a pre-candidate prevents stability only if it may still be granted a pre-vote", () => {
  const fromLeader = buildInFlightMessage("MsgHeartbeat", { from: 1 });
  const preCandidate: MemberFixtureOverrides = { role: "preCandidate", inbox: [fromLeader] };
  const withPreVoteRequest = (fields: FixtureOverrides<Message> = {}, age = 0) => ({
    timeout: 9,
    inbox: [
      fromLeader,
      buildInFlightMessage(
        "MsgPreVote",
        { from: 3, term: 6, logTerm: 5, index: 6, ...fields },
        age,
      ),
    ],
  });
  const leaseEnding = { electionElapsed: 4 };
  assertAcceptsAndRejects(
    (voter: MemberFixtureOverrides) => findLeader([leader, voter, preCandidate]) === 1,
    {
      yes: [
        { ...withPreVoteRequest(), electionElapsed: 3 },
        { ...withPreVoteRequest({}, 1), ...leaseEnding },
        { ...withPreVoteRequest({ index: 5 }), ...leaseEnding },
        { ...withPreVoteRequest({ term: 4 }), ...leaseEnding },
        { ...withPreVoteRequest({ term: 5 }), vote: 1 },
        withPreVoteRequest({ type: "MsgVote", term: 5 }),
      ],
      no: [
        { ...withPreVoteRequest(), ...leaseEnding },
        withPreVoteRequest({ term: 5 }),
        { ...withPreVoteRequest({ term: 5 }), vote: 3 },
        { ...withPreVoteRequest(), lead: 0 },
        { ...withPreVoteRequest(), term: 4 },
      ],
    },
  );
  expect(findLeader([leader, withPreVoteRequest({ term: 5 }), {}])).toBe(1);
  expect(
    findLeader([{ ...leader, ...withPreVoteRequest(), ...leaseEnding }, {}, preCandidate]),
  ).toBe(1);
  expect(
    findLeader(
      [leader, withPreVoteRequest(), preCandidate],
      createReduction({}, { checkQuorum: false })!,
    ),
  ).toBeNull();
});
