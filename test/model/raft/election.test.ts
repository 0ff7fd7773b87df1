import assert from "node:assert/strict";
import test from "node:test";

import { etcd314Rules, etcd36Rules } from "../../../model/cluster/variants.ts";
import {
  hasHeardLeaderOrCandidate,
  maxElectionTimeout,
  timeoutOfAtLeast,
} from "../../../model/raft/election.ts";
import type { Input } from "../../../model/raft/inputs.ts";
import { messageTypes } from "../../../model/raft/message.ts";
import type { MessageType } from "../../../model/raft/message.ts";
import type { NodeState, Role } from "../../../model/raft/node.ts";
import { optionalRuleDefinitions, requiredRuleDefinitions } from "../../../model/raft/rules.ts";
import type { Rules } from "../../../model/raft/rules.ts";
import { step, stepUnfrozen } from "../../../model/raft/step.ts";
import { assertFields, assertPredicate } from "../../support/assertions.ts";
import {
  buildLeader,
  buildLog,
  buildMessage,
  buildNode,
  buildProgress,
  buildRules,
  withMembership,
} from "../../support/builders.ts";
import type { Fields } from "../../support/builders.ts";
import { applyInput, deliver, tickOnce } from "./inputs.ts";

const expiring = { electionElapsed: 4 };
const candidate = buildNode({
  role: "candidate",
  lead: 0,
  vote: 1,
  votes: [{ from: 1, granted: true }],
});
const preCandidate = { ...candidate, role: "preCandidate" } as const;
const upToDate = { from: 3, logTerm: 5, index: 6 };
const nextRound = { ...upToDate, term: 6 };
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
    assert.match(description, /[.?]$/);
    assert.ok(values.length > 1 && new Set<unknown>(values).size === values.length, description);
  }
});

test("a timeout starts a campaign in the next term", () => {
  assertFields(tickOnce({ electionElapsed: 3 }), { node: buildNode(expiring), sent: [] });
  assertFields(tickOnce(expiring), {
    node: { ...candidate, term: 6 },
    sent: [2, 3].map((to) => buildMessage("MsgVote", { ...nextRound, from: 1, to })),
    logged: [
      "startingElection",
      "becameCandidate",
      "receivedVote",
      "sentVoteRequest",
      "sentVoteRequest",
      "lostLeader",
    ],
  });
  for (const rules of [{}, { preVote: true }, etcd36Rules]) {
    assertFields(tickOnce(expiring, { ...rules, members: [1] }).node, {
      role: "leader",
      term: 6,
      commit: 7,
    });
  }
});

test("a pre-vote changes only what the rules say", () => {
  const ask = (rules: Fields<Rules>, role: Role = "follower") =>
    tickOnce({ ...expiring, vote: 2, role }, { preVote: true, ...rules });
  assertFields(ask({}), {
    node: { role: "preCandidate", term: 5, vote: 2, lead: 0, timeoutOpen: false },
    sent: [{ type: "MsgPreVote", term: 6 }, { context: "" }],
  });
  assert.equal(ask({ preCandidateKeeps: "votesAndLead" }).node.lead, 2);
  assert.equal(ask({ preCandidateVote: "cleared" }).node.vote, 0);
  assert.equal(ask({ preVoteTerm: "present" }).sent[0]!.term, 5);
  assert.equal(ask({ bug: "preVoteChangesTerm" }).node.term, 6);
  assert.equal(ask({}, "candidate").node.role, "preCandidate");
  assert.equal(ask({ candidateOnTimeout: "campaigns" }).node.role, "preCandidate");
  assert.equal(ask({ candidateOnTimeout: "campaigns" }, "candidate").node.role, "candidate");
});

test("learners, sleeping followers and members with an unapplied change do not campaign", () => {
  assertFields(tickOnce({ ...expiring, ...withMembership([2, 3], [1]) }), {
    node: { electionElapsed: 5 },
    logged: [],
  });
  const unapplied = { ...withMembership([1, 2], [], { kind: "addVoter", member: 3 }), commit: 6 };
  assertFields(tickOnce({ ...expiring, ...unapplied }).events, [
    { kind: "changeNotApplied", term: 5, count: 1 },
    { kind: "switchedConfiguration", voters: [1, 2, 3] },
  ]);
  assert.equal(tickOnce({}).node.electionElapsed, 1);
  assert.deepEqual(
    [{}, candidate, { electionElapsed: 1 }].map(
      (node) => tickOnce(node, { idleFollower: "sleepsUntilLed" }).node.electionElapsed,
    ),
    [0, 1, 2],
  );
});

test("a quorum of grants wins, and each voter counts once", () => {
  assertFields(deliver(candidate, "MsgVoteResp"), {
    node: {
      role: "leader",
      lead: 1,
      pendingConfIndex: 6,
      log: buildLog("4445555"),
      progress: [
        buildProgress(1, { match: 7, next: 8 }),
        ...[2, 3].map((id) => buildProgress(id, { match: 0, state: "probe", paused: true })),
      ],
    },
    events: [
      { kind: "receivedVote", from: 2 },
      { kind: "tally", quorum: 2, granted: 2, rejected: 0 },
      { kind: "becameLeader", term: 5 },
      { kind: "electedLeader", lead: 1 },
    ],
  });
  assertFields(deliver(candidate, "MsgVoteResp", {}, etcd314Rules).node, {
    pendingConfIndex: 0,
    progress: [{ state: "probe" }, {}, {}],
  });
  assert.ok(deliver(candidate, "MsgVoteResp", {}, etcd36Rules).node.progress[0]!.recentActive);
  assertFields(
    deliver({ ...candidate, ...withMembership([1, 3], [2]) }, "MsgVoteResp", { from: 3 }).node
      .progress,
    [{ id: 1 }, { id: 2 }, { id: 3 }],
  );
  assertFields(deliver(preCandidate, "MsgPreVoteResp", { term: 6 }).node, {
    role: "candidate",
    term: 6,
  });
  assert.deepEqual(deliver(candidate, "MsgPreVoteResp").node, candidate);
  const refused = deliver(candidate, "MsgVoteResp", { reject: true }).node;
  assert.deepEqual(deliver(refused, "MsgVoteResp").node, refused);
  assert.equal(
    deliver({ ...candidate, ...withMembership([1, 3], [2]) }, "MsgVoteResp").node.role,
    "candidate",
  );
  assert.match(
    deliver({ ...candidate, ...withMembership([2]) }, "MsgVoteResp").panic!,
    /nil pointer/,
  );
});

test("the tally rule decides when a campaign is lost or won", () => {
  const refused = deliver(candidate, "MsgVoteResp", { from: 3, reject: true }).node;
  assertPredicate(
    (rules: Fields<Rules>) =>
      deliver(refused, "MsgVoteResp", { reject: true }, rules).node.role === "follower",
    {
      yes: [{}, { tally: "exactly" }, { members: [1, 2, 3, 4] }],
      no: [
        { lostCampaign: "waits" },
        { members: [1, 2, 3, 4], tally: "exactly" },
        { members: [1, 2, 3, 4, 5] },
      ],
    },
  );
  const ahead = { ...candidate, votes: [1, 3].map((from) => ({ from, granted: true })) };
  assert.equal(deliver(ahead, "MsgVoteResp").node.role, "leader");
  assertFields(deliver(ahead, "MsgVoteResp", {}, { tally: "exactly" }).node.votes, [
    { from: 1 },
    { from: 2 },
    { from: 3 },
  ]);
});

test("a vote needs a free vote and an up-to-date log", () => {
  const staleLog = { ...upToDate, index: 5 };
  assertFields(deliver({ lead: 0, ...expiring }, "MsgVote", upToDate), {
    ...granted,
    node: { vote: 3, electionElapsed: 0 },
  });
  assertFields(deliver({ vote: 3 }, "MsgVote", upToDate), granted);
  assertFields(deliver({}, "MsgVote", upToDate), rejected);
  assertFields(deliver({}, "MsgVote", upToDate, { voteNeeds: "noVote" }), granted);
  assertFields(deliver(candidate, "MsgVote", upToDate, { preVoteTerm: "present" }), rejected);
  assertFields(deliver(candidate, "MsgVote", upToDate, { bug: "twoVotesInOneTerm" }), granted);
  assertFields(deliver({ vote: 3 }, "MsgVote", staleLog), rejected);
  assertFields(deliver({ vote: 3 }, "MsgVote", staleLog, { repeatedVote: "granted" }), granted);
  assertFields(deliver({ vote: 3 }, "MsgPreVote", staleLog, { repeatedVote: "granted" }), rejected);
  assertFields(
    deliver({ lead: 0 }, "MsgVote", staleLog, {
      repeatedVote: "granted",
      preVoteNeeds: "noLeader",
    }),
    rejected,
  );
  const learner = { lead: 0, ...withMembership([2, 3], [1]) };
  assertFields(deliver(learner, "MsgVote", upToDate), granted);
  assertFields(deliver(learner, "MsgVote", upToDate, { learnerVotes: "never" }), ignored);
  assertFields(deliver({ lead: 0 }, "MsgVote", upToDate, { learnerVotes: "never" }), granted);
});

test("a pre-vote is granted without being recorded", () => {
  const voter = { ...candidate, ...expiring };
  assertFields(deliver(voter, "MsgPreVote", nextRound), {
    node: voter,
    sent: [{ type: "MsgPreVoteResp", term: 6, reject: false }],
  });
  assertFields(
    deliver(voter, "MsgPreVote", nextRound, {
      grantedPreVote: "resetsTimer",
      preVoteGrantTerm: "voters",
    }),
    { node: candidate, sent: [{ term: 5 }] },
  );
  assertFields(deliver(voter, "MsgPreVote", nextRound, { preVoteNeeds: "freeVote" }), rejected);
  assertFields(
    deliver({ electionElapsed: 5 }, "MsgPreVote", nextRound, { preVoteNeeds: "noLeader" }),
    rejected,
  );
  assertFields(deliver(voter, "MsgPreVote", upToDate), rejected);
  assertFields(deliver(voter, "MsgPreVote", upToDate, { preVoteTerm: "present" }), granted);
  const ignoring = { candidateOnPreVote: "ignores" } as const;
  assertFields(deliver(voter, "MsgPreVote", upToDate, ignoring), ignored);
  assertFields(deliver(voter, "MsgPreVote", nextRound, ignoring), granted);
  assertFields(deliver(voter, "MsgVote", upToDate, ignoring), rejected);
  assertFields(deliver({}, "MsgPreVote", upToDate, ignoring), rejected);
});

test("a rejected request wakes only a follower that sleeps until asked", () => {
  assert.equal(deliver({}, "MsgVote").node.electionElapsed, 0);
  assert.deepEqual(
    [{}, expiring].map(
      (node) =>
        deliver(node, "MsgVote", {}, { idleFollower: "sleepsUntilAsked" }).node.electionElapsed,
    ),
    [1, 4],
  );
});

test("a lease blocks vote requests, except those of a transfer", () => {
  const untilTimeout = { lease: "untilTimeout" } as const;
  assertPredicate(
    ([node, rules]: [Fields<NodeState>, Fields<Rules>?]) =>
      deliver(node, "MsgVote", nextRound, rules).node.term === 5,
    {
      yes: [
        [expiring],
        [{ lead: 3 }],
        [{}, { checkQuorum: false, lease: "always" }],
        [{ electionElapsed: 5 }, untilTimeout],
      ],
      no: [
        [{ electionElapsed: 5 }],
        [{ lead: 0 }],
        [{}, { checkQuorum: false }],
        [{ lead: 3 }, untilTimeout],
        [{ lead: 0 }, untilTimeout],
      ],
    },
  );
  assertFields(deliver(expiring, "MsgVote", nextRound), {
    ...ignored,
    events: [{ kind: "leaseNotExpired", type: "MsgVote", remaining: 1 }],
  });
  assertFields(deliver({}, "MsgVote", nextRound, { refusedVote: "answered" }), rejected);
  for (const rules of [{}, untilTimeout])
    assertFields(
      deliver({}, "MsgVote", { ...nextRound, context: "CampaignTransfer" }, rules),
      granted,
    );
});

test("only a leader's message names the leader, except in etcd 3.1", () => {
  const findNaming = (term: number, rules = {}) =>
    messageTypes.filter((type) => deliver(candidate, type, { term }, rules).node.lead === 2);
  for (const term of [5, 6])
    assert.deepEqual(findNaming(term), ["MsgApp", "MsgHeartbeat", "MsgSnap"]);
  assert.ok(findNaming(6, etcd314Rules).includes("MsgAppResp"));
  assert.ok(!findNaming(6, etcd314Rules).includes("MsgVote"));
});

test("a message of a lower term is answered only to reveal the current term", () => {
  const findAnswered = (rules = {}) =>
    messageTypes.filter((type) => deliver({}, type, { term: 4 }, rules).sent.length > 0);
  assert.deepEqual(findAnswered(), ["MsgApp", "MsgPreVote", "MsgHeartbeat"]);
  assert.deepEqual(
    findAnswered({
      answersOldLeader: "never",
      lowerTermPreVote: "ignored",
      refusedVote: "answered",
    }),
    ["MsgVote"],
  );
  assertPredicate(
    (rules: Fields<Rules>) =>
      deliver({}, "MsgApp", { term: 4 }, { checkQuorum: false, ...rules }).sent.length > 0,
    {
      yes: [{ preVote: true }, { answersOldLeader: "always" }],
      no: [{}, { preVote: true, answersOldLeader: "checkQuorum" }],
    },
  );
});

const responses = ["MsgAppResp", "MsgHeartbeatResp", "MsgVoteResp", "MsgPreVoteResp"] as const;

test("in hashicorp/raft only the role that sent a request reads its response", () => {
  const rpc = { refusedVote: "answered", deposedTerm: "own" } as const;
  const findRead = (node: Fields<NodeState>, term = 7, rules: Fields<Rules> = rpc) =>
    responses.filter((type) =>
      deliver(node, type, { term, reject: true }, rules).logged.includes("becameFollower"),
    );
  assert.deepEqual(findRead({}, 6, {}), responses);
  assert.deepEqual(findRead({}), []);
  assert.deepEqual(findRead(candidate), ["MsgVoteResp"]);
  assert.deepEqual(findRead(preCandidate), ["MsgPreVoteResp"]);
  assert.deepEqual(findRead(preCandidate, 6), []);
  assert.deepEqual(findRead(buildLeader()), ["MsgAppResp", "MsgHeartbeatResp"]);
  assert.equal(deliver(preCandidate, "MsgPreVoteResp", { term: 6 }, rpc).node.role, "candidate");
  assertPredicate(
    (type: MessageType) => deliver(buildLeader(), type, { term: 7 }, rpc).node.term === 5,
    { yes: responses, no: ["MsgApp"] },
  );
  assert.equal(deliver(buildLeader(), "MsgAppResp", { term: 7 }).node.term, 7);
});

test("responses of non-members are dropped", () => {
  assertPredicate(
    (type: MessageType) => deliver(withMembership([1, 3]), type, { term: 6 }).node.term === 5,
    { yes: responses, no: ["MsgApp", "MsgReadIndexResp"] },
  );
  assert.equal(deliver(withMembership([1, 3], [2]), "MsgAppResp", { term: 6 }).node.term, 6);
});

test("a free-running timer survives a new term and may last three timeouts", () => {
  const rules = buildRules({ followersTimer: "runsOn" });
  const timer = { electionElapsed: 3, timeout: 7, timeoutOpen: false };
  const fresh = { electionElapsed: 0, timeout: 5, timeoutOpen: true };
  assertFields(deliver(timer, "MsgAppResp", { term: 6 }, rules).node, timer);
  assertFields(deliver(timer, "MsgAppResp", { term: 6 }).node, fresh);
  assertFields(deliver({ ...candidate, ...timer }, "MsgAppResp", { term: 6 }, rules).node, fresh);
  assertFields(deliver(timer, "MsgHeartbeat", {}, rules).node, fresh);
  assertFields(deliver(timer, "MsgHeartbeat").node, { ...timer, electionElapsed: 0 });
  assert.deepEqual(
    [
      maxElectionTimeout(rules, true),
      maxElectionTimeout(rules, false),
      maxElectionTimeout(buildRules(), true),
    ],
    [13, 9, 9],
  );
  assert.equal(timeoutOfAtLeast(9, rules).timeoutOpen, false);
  assertPredicate((node: Fields<NodeState>) => hasHeardLeaderOrCandidate(buildNode(node)), {
    yes: [{}, { lead: 0, vote: 2 }],
    no: [{ lead: 0 }, candidate],
  });
});

test("the last draw of a step sets the timeout, unless it is drawn once per process", () => {
  const node = buildNode({ electionElapsed: 5, timeout: 6, timeoutOpen: false });
  const input: Input = { kind: "tick", fires: false, draws: [7, 8] };
  const once = buildRules({ timeoutDrawn: "once" });
  assertFields(step(node, input, buildRules({ members: [1] })), {
    drawn: 2,
    node: { timeout: 8, timeoutOpen: false },
  });
  assertFields(step(node, input, once), { drawn: 0, node: { timeout: 6 } });
  assert.equal(step(node, { kind: "restart", advance: 0, draws: [7] }, once).node.timeout, 7);
});

test("a restart keeps only the hard state and the log", () => {
  const node = buildLeader({
    reads: { pending: [], postponed: [{ from: 0, context: "a" }], count: 0 },
  });
  const reboot = (rules: Fields<Rules> = {}, before = node) =>
    applyInput(before, { kind: "restart", advance: 3 }, rules);
  assert.deepEqual(reboot().node, buildNode({ lead: 0, vote: 1, commit: 6, electionElapsed: 3 }));
  assert.deepEqual(reboot().logged, ["switchedConfiguration", "becameFollower", "newRaft"]);
  assert.deepEqual(reboot(etcd314Rules).logged, ["becameFollower", "newRaft"]);
  assert.equal(reboot({ bug: "voteNotKeptOverRestart" }).node.vote, 0);
  assert.equal(reboot({ bug: "termNotKeptOverRestart" }).node.term, 0);
  const grown = buildNode({
    ...withMembership([1, 2], [], { kind: "addVoter", member: 3 }),
    commit: 6,
    applied: 6,
  });
  assertFields(reboot({}, grown).events, [
    { voters: [1, 2] },
    { term: 5 },
    { peers: [1, 2], applied: 0 },
    { voters: [1, 2, 3] },
  ]);
});

test("a step leaves its argument unchanged and does not mistake a bug for a panic", () => {
  const node = buildNode({ ...expiring, ...withMembership([1, 2, 3]), commit: 6 });
  const input: Input = { kind: "tick", fires: true, draws: "open" };
  assert.deepEqual(stepUnfrozen(node, input, buildRules()), step(node, input, buildRules()));
  assert.equal(step(node, input, buildRules(), true).node.applied, 3);
  assert.throws(() => applyInput({}, { kind: "unknown" } as never), /unhandled case/);
});
