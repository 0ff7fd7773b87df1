/** Tests campaigns, voting, term changes and restarts, one step at a time. */

import { expect, test } from "vitest";

import { etcd3_1_4RaftRules, etcd3_6RaftRules } from "#model/cluster/variants/variants.ts";
import { computeMaxElectionTimeout, createTimeoutWithLowerBound } from "#model/raft/election.ts";
import type { NodeInput } from "#model/raft/inputs.ts";
import { messageTypes, type MessageType } from "#model/raft/message.ts";
import type { NodeState, Role } from "#model/raft/node.ts";
import {
  optionalRuleDefinitions,
  requiredRuleDefinitions,
  type RaftRules,
} from "#model/raft/rules.ts";
import { stepNode, stepNodeUnfrozen } from "#model/raft/step.ts";
import { assertFieldsEqual, assertAcceptsAndRejects } from "#test/support/assertions.ts";
import {
  buildLeader,
  buildLog,
  buildMessage,
  buildNode,
  buildPeerProgress,
  buildRules,
  buildNodeMembershipFields,
  type FixtureOverrides,
} from "#test/support/builders.ts";
import { stepNodeWithoutApplying } from "#test/support/deferring-step.ts";
import { applyInputToNode, deliverToNode, tickOnce } from "./inputs.ts";

const expiring = { electionElapsed: 4 };
const candidate = buildNode({
  role: "candidate",
  lead: 0,
  vote: 1,
  votes: [{ from: 1, granted: true }],
});
const preCandidate = { ...candidate, role: "preCandidate" } as const;
const upToDate = { from: 3, logTerm: 5, index: 6 };
const nextTermRequest = { ...upToDate, term: 6 };
const [granted, rejected, ignored] = [
  { sent: [{ reject: false }] },
  { sent: [{ reject: true }] },
  { sent: [] },
];

test("every rule has a description and distinct values", () => {
  for (const { description, values } of Object.values({
    ...requiredRuleDefinitions,
    ...optionalRuleDefinitions,
  })) {
    expect(description).toMatch(/[.?]$/);
    expect(values.length > 1 && new Set<unknown>(values).size === values.length, description).toBe(
      true,
    );
  }
});

test("a timeout starts a campaign in the next term", () => {
  assertFieldsEqual(tickOnce({ electionElapsed: 3 }), { node: buildNode(expiring), sent: [] });
  assertFieldsEqual(tickOnce(expiring), {
    node: { ...candidate, term: 6 },
    sent: [2, 3].map((to) => buildMessage("MsgVote", { ...nextTermRequest, from: 1, to })),
    logged: [
      "startingElection",
      "becameCandidate",
      "receivedVote",
      "sentVoteRequest",
      "sentVoteRequest",
      "lostLeader",
    ],
  });
  for (const rules of [{}, { preVote: true }, etcd3_6RaftRules]) {
    assertFieldsEqual(tickOnce(expiring, { ...rules, members: [1] }).node, {
      role: "leader",
      term: 6,
      commit: 7,
    });
  }
});

test("starting a pre-vote keeps the term and the vote, unless a rule changes them", () => {
  const timeOut = (rules: FixtureOverrides<RaftRules>, role: Role = "follower") =>
    tickOnce({ ...expiring, vote: 2, role }, { preVote: true, ...rules });
  assertFieldsEqual(timeOut({}), {
    node: { role: "preCandidate", term: 5, vote: 2, lead: 0, timeoutOpen: false },
    sent: [{ type: "MsgPreVote", term: 6 }, { context: "" }],
  });
  expect(timeOut({ preCandidateKeeps: "votesAndLead" }).node.lead).toBe(2);
  const rejectedBefore = { ...expiring, votes: [{ from: 3, granted: false }] };
  assertFieldsEqual(tickOnce(rejectedBefore, { preVote: true, preCandidateKeeps: "lead" }).node, {
    lead: 2,
    votes: [{ from: 1 }],
  });
  expect(timeOut({}, "candidate").node.role).toBe("preCandidate");
});

test("a member that is not eligible to campaign does not start an election when it ticks", () => {
  assertFieldsEqual(tickOnce({ ...expiring, ...buildNodeMembershipFields([2, 3], [1]) }), {
    node: { electionElapsed: 5 },
    logged: [],
  });
  const unapplied = {
    ...buildNodeMembershipFields([1, 2], [], { kind: "addVoter", member: 3 }),
    commit: 6,
  };
  assertFieldsEqual(tickOnce({ ...expiring, ...unapplied }).events, [
    { kind: "changeNotApplied", term: 5, count: 1 },
    { kind: "switchedConfiguration", voters: [1, 2, 3] },
  ]);
  expect(tickOnce({}).node.electionElapsed).toBe(1);
});

test("a new leader of etcd 3.1 finds its uncommitted membership change, and refuses another", () => {
  const change = { kind: "remove", member: 3 } as const;
  const elect = (commit: number) => {
    const runs = [5, 6].map((last) => ({ term: 5, last, change }));
    const log = {
      base: { term: 4, last: 4, membership: { voters: [1, 2, 3], learners: [] } },
      runs,
    };
    return deliverToNode(
      { ...candidate, log, commit, applied: commit },
      "MsgVoteResp",
      {},
      etcd3_1_4RaftRules,
    );
  };
  const propose = (commit: number) =>
    applyInputToNode(elect(commit).node, { kind: "propose", change }, etcd3_1_4RaftRules).logged;
  expect(propose(6)).toStrictEqual([]);
  expect(propose(5)).toStrictEqual(["refusedChange"]);
  expect(elect(4).panic).toBe("unexpected multiple uncommitted config entry");
});

test("a candidate wins with a quorum of votes, and counts each voter once", () => {
  assertFieldsEqual(deliverToNode(candidate, "MsgVoteResp"), {
    node: {
      role: "leader",
      lead: 1,
      pendingConfIndex: 6,
      log: buildLog("4445555"),
      progress: [
        buildPeerProgress(1, { match: 7, next: 8 }),
        ...[2, 3].map((id) => buildPeerProgress(id, { match: 0, state: "probe", paused: true })),
      ],
    },
    events: [
      { kind: "receivedVote", from: 2 },
      { kind: "tally", quorum: 2, granted: 2, rejected: 0 },
      { kind: "becameLeader", term: 5 },
      { kind: "electedLeader", lead: 1 },
    ],
  });
  assertFieldsEqual(deliverToNode(candidate, "MsgVoteResp", {}, etcd3_1_4RaftRules).node, {
    pendingConfIndex: 0,
    progress: [{ state: "probe" }, {}, {}],
  });
  expect(
    deliverToNode(candidate, "MsgVoteResp", {}, etcd3_6RaftRules).node.progress[0]!.recentActive,
  ).toBe(true);
  assertFieldsEqual(
    deliverToNode({ ...candidate, ...buildNodeMembershipFields([1, 3], [2]) }, "MsgVoteResp", {
      from: 3,
    }).node.progress,
    [{ id: 1 }, { id: 2 }, { id: 3 }],
  );
  assertFieldsEqual(deliverToNode(preCandidate, "MsgPreVoteResp", { term: 6 }).node, {
    role: "candidate",
    term: 6,
  });
  expect(deliverToNode(candidate, "MsgPreVoteResp").node).toStrictEqual(candidate);
  const afterRejection = deliverToNode(candidate, "MsgVoteResp", { reject: true }).node;
  expect(deliverToNode(afterRejection, "MsgVoteResp").node).toStrictEqual(afterRejection);
  expect(
    deliverToNode({ ...candidate, ...buildNodeMembershipFields([1, 3], [2]) }, "MsgVoteResp").node
      .role,
  ).toBe("candidate");
  expect(
    deliverToNode({ ...candidate, ...buildNodeMembershipFields([2]) }, "MsgVoteResp").panic!,
  ).toMatch(/nil pointer/);
});

test("the tally rule decides when a campaign is lost or won", () => {
  const afterRejection = deliverToNode(candidate, "MsgVoteResp", { from: 3, reject: true }).node;
  assertAcceptsAndRejects(
    (rules: FixtureOverrides<RaftRules>) =>
      deliverToNode(afterRejection, "MsgVoteResp", { reject: true }, rules).node.role ===
      "follower",
    {
      yes: [{}, { tally: "exactly" }, { members: [1, 2, 3, 4] }],
      no: [{ members: [1, 2, 3, 4], tally: "exactly" }, { members: [1, 2, 3, 4, 5] }],
    },
  );
  const ahead = { ...candidate, votes: [1, 3].map((from) => ({ from, granted: true })) };
  expect(deliverToNode(ahead, "MsgVoteResp").node.role).toBe("leader");
  assertFieldsEqual(deliverToNode(ahead, "MsgVoteResp", {}, { tally: "exactly" }).node.votes, [
    { from: 1 },
    { from: 2 },
    { from: 3 },
  ]);
});

test("a member grants a vote only if it has not voted for anyone else and the candidate's log is up to date", () => {
  const staleLog = { ...upToDate, index: 5 };
  assertFieldsEqual(deliverToNode({ lead: 0, ...expiring }, "MsgVote", upToDate), {
    ...granted,
    node: { vote: 3, electionElapsed: 0 },
  });
  assertFieldsEqual(deliverToNode({ vote: 3 }, "MsgVote", upToDate), granted);
  assertFieldsEqual(deliverToNode({}, "MsgVote", upToDate), rejected);
  assertFieldsEqual(deliverToNode({}, "MsgVote", upToDate, { voteNeeds: "noVote" }), granted);
  assertFieldsEqual(deliverToNode({ vote: 3 }, "MsgVote", staleLog), rejected);
  const learner = { lead: 0, ...buildNodeMembershipFields([2, 3], [1]) };
  assertFieldsEqual(deliverToNode(learner, "MsgVote", upToDate), granted);
});

test("a pre-vote is granted without being recorded", () => {
  const voter = { ...candidate, ...expiring };
  assertFieldsEqual(deliverToNode(voter, "MsgPreVote", nextTermRequest), {
    node: voter,
    sent: [{ type: "MsgPreVoteResp", term: 6, reject: false }],
  });
  assertFieldsEqual(
    deliverToNode(voter, "MsgPreVote", nextTermRequest, { preVoteGrantTerm: "voters" }),
    { node: voter, sent: [{ term: 5 }] },
  );
  assertFieldsEqual(deliverToNode(voter, "MsgPreVote", upToDate), rejected);
});

test("a member ignores vote requests during a lease, unless they are part of a leader transfer", () => {
  assertAcceptsAndRejects(
    ([node, rules]: [FixtureOverrides<NodeState>, FixtureOverrides<RaftRules>?]) =>
      deliverToNode(node, "MsgVote", nextTermRequest, rules).node.term === 5,
    {
      yes: [[expiring], [{ lead: 3 }]],
      no: [[{ electionElapsed: 5 }], [{ lead: 0 }], [{}, { checkQuorum: false }]],
    },
  );
  assertFieldsEqual(deliverToNode(expiring, "MsgVote", nextTermRequest), {
    ...ignored,
    events: [{ kind: "leaseNotExpired", type: "MsgVote", remaining: 1 }],
  });
  assertFieldsEqual(
    deliverToNode({}, "MsgVote", { ...nextTermRequest, context: "CampaignTransfer" }),
    granted,
  );
});

test("records the sender as the leader only for messages that a leader sends, except in etcd 3.1", () => {
  const findTypesThatSetLeader = (term: number, rules = {}) =>
    messageTypes.filter((type) => deliverToNode(candidate, type, { term }, rules).node.lead === 2);
  for (const term of [5, 6])
    expect(findTypesThatSetLeader(term)).toStrictEqual(["MsgApp", "MsgHeartbeat", "MsgSnap"]);
  expect(findTypesThatSetLeader(6, etcd3_1_4RaftRules)).toContain("MsgAppResp");
  expect(findTypesThatSetLeader(6, etcd3_1_4RaftRules)).not.toContain("MsgVote");
});

test("replies to a message with a lower term only if the rules require it for that message type", () => {
  const findAnsweredTypes = (rules = {}) =>
    messageTypes.filter((type) => deliverToNode({}, type, { term: 4 }, rules).sent.length > 0);
  expect(findAnsweredTypes()).toStrictEqual(["MsgApp", "MsgPreVote", "MsgHeartbeat"]);
  expect(
    findAnsweredTypes({
      checkQuorum: false,
      lowerTermPreVote: "ignored",
    }),
  ).toStrictEqual([]);
  assertAcceptsAndRejects(
    (rules: FixtureOverrides<RaftRules>) =>
      deliverToNode({}, "MsgApp", { term: 4 }, { checkQuorum: false, ...rules }).sent.length > 0,
    {
      yes: [{ preVote: true }, { answersOldLeader: "always" }],
      no: [{}, { preVote: true, answersOldLeader: "checkQuorum" }],
    },
  );
});

const responses = ["MsgAppResp", "MsgHeartbeatResp", "MsgVoteResp", "MsgPreVoteResp"] as const;

test("drops responses from non-members", () => {
  assertAcceptsAndRejects(
    (type: MessageType) =>
      deliverToNode(buildNodeMembershipFields([1, 3]), type, { term: 6 }).node.term === 5,
    { yes: responses, no: ["MsgApp", "MsgReadIndexResp"] },
  );
  expect(
    deliverToNode(buildNodeMembershipFields([1, 3], [2]), "MsgAppResp", { term: 6 }).node.term,
  ).toBe(6);
});

test("a new term draws a new timeout, and a heartbeat resets only the elapsed ticks", () => {
  const timer = { electionElapsed: 3, timeout: 7, timeoutOpen: false };
  const fresh = { electionElapsed: 0, timeout: 5, timeoutOpen: true };
  assertFieldsEqual(deliverToNode(timer, "MsgAppResp", { term: 6 }).node, fresh);
  assertFieldsEqual(deliverToNode(timer, "MsgHeartbeat").node, { ...timer, electionElapsed: 0 });
  expect(computeMaxElectionTimeout(buildRules())).toBe(9);
  expect(createTimeoutWithLowerBound(9, buildRules()).timeoutOpen).toBe(false);
});

test("a response with a higher term makes a member a follower in that term", () => {
  for (const node of [{}, buildLeader()]) {
    for (const type of responses) {
      assertFieldsEqual(deliverToNode(node, type, { term: 7, reject: true }).node, {
        role: "follower",
        term: 7,
      });
    }
  }
});

test("a member keeps the last random timeout drawn in a step", () => {
  const node = buildNode({ electionElapsed: 5, timeout: 6, timeoutOpen: false });
  const input: NodeInput = { kind: "tick", fires: false, draws: [7, 8] };
  assertFieldsEqual(stepNode(node, input, buildRules({ members: [1] })), {
    drawn: 2,
    node: { timeout: 8, timeoutOpen: false },
  });
});

test("a restart keeps only the hard state and the log", () => {
  const node = buildLeader({
    reads: { pending: [], postponed: [{ from: 0, context: "a" }], count: 0 },
  });
  const reboot = (rules: FixtureOverrides<RaftRules> = {}, before = node) =>
    applyInputToNode(before, { kind: "restart", advance: 3 }, rules);
  expect(reboot().node).toStrictEqual(
    buildNode({ lead: 0, vote: 1, commit: 6, electionElapsed: 3 }),
  );
  expect(reboot().logged).toStrictEqual(["switchedConfiguration", "becameFollower", "newRaft"]);
  expect(reboot(etcd3_1_4RaftRules).logged).toStrictEqual(["becameFollower", "newRaft"]);
  const grown = buildNode({
    ...buildNodeMembershipFields([1, 2], [], { kind: "addVoter", member: 3 }),
    commit: 6,
    applied: 6,
  });
  assertFieldsEqual(reboot({}, grown).events, [
    { voters: [1, 2] },
    { term: 5 },
    { peers: [1, 2], applied: 0 },
    { voters: [1, 2, 3] },
  ]);
});

test("stepNodeUnfrozen matches stepNode, and errors other than library panics are rethrown", () => {
  const node = buildNode({ ...expiring, ...buildNodeMembershipFields([1, 2, 3]), commit: 6 });
  const input: NodeInput = { kind: "tick", fires: true, draws: "open" };
  expect(stepNodeUnfrozen(node, input, buildRules())).toStrictEqual(
    stepNode(node, input, buildRules()),
  );
  expect(stepNodeWithoutApplying(node, input, buildRules()).node.applied).toBe(3);
  expect(() => applyInputToNode({}, { kind: "unknown" } as never)).toThrow(/unhandled case/);
});
