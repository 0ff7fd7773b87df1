/** Breaks each fact on which the proof from any state relies. The outcome is the claim that then fails. */

import { range, uniq } from "es-toolkit";
import { expect, test } from "vitest";

import { LimitReachedError, Limits } from "#checker/core/explore/limits.ts";
import { checkFacts } from "#checker/model-check/methods/proofs/any-state/facts.ts";
import { proveFromAnyState } from "#checker/model-check/methods/proofs/any-state/prove.ts";
import {
  listRepresentatives,
  type AbstractMember,
} from "#checker/model-check/methods/proofs/any-state/representatives.ts";
import {
  listReplies,
  listTallies,
  listTimeouts,
  type AbstractMessage,
} from "#checker/model-check/methods/proofs/any-state/steps.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import { buildLog, buildMessage, buildRules } from "#test/support/builders.ts";
import { specify } from "#test/support/specify.ts";
import {
  alsoReply,
  describeAttempt,
  editStep,
  ignoreInput,
  noEdit,
  sendTwice,
  type Edit,
} from "./edits.support.ts";
import { anyStateProof } from "#checker/model-check/methods/proofs/any-state/any-state-proof.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { ask } from "./untimed.support.ts";

const rules = buildRules({ preVote: true, electionTick: 3 });
const toProtocol = (edit: Edit) => ({ rules, step: editStep(edit) });
const deposed = { role: "follower" } as const;

/** Changes the handling of a message whose term is this far above its receiver's. */
const atGap = (trigger: string, gap: number, change: Edit[1]): Edit => [
  trigger,
  (step) =>
    step.message.term === step.before.term + gap &&
    (typeof change === "function" ? change(step) : change),
];

const atLastTick = (fields: object): Edit => [
  "leader tick",
  ({ before: { electionElapsed, progress } }) =>
    electionElapsed === 2 && progress.some(({ state }) => state === "snapshot") && fields,
];

specify(
  "heartbeats and timers",
  (edit: Edit) => describeAttempt(() => checkFacts(toProtocol(edit))),
  {
    accepted: { "the built-in rules": noEdit },
    "no step panics or lowers a term": {
      "a panic": ["MsgApp", { panic: "bad" }],
      "a lower term": ["MsgApp", { term: 1 }],
    },
    "members follow only leaders (F5)": { "no leader is recorded": ["MsgApp", { lead: 0 }] },
    "members follow a leader (F2)": {
      "a candidate stays one": atGap("MsgApp", 0, { role: "candidate" }),
      "the term is overtaken": atGap("MsgSnap", 1, { term: 9 }),
      "the timer keeps running": atGap("MsgApp", 2, { electionElapsed: 1 }),
      "an old leader is silent": atGap("leader MsgApp", 1, { sent: [] }),
      "two answers": ["MsgApp", sendTwice],
      "an answer of another type": ["MsgApp", { inEach: { type: "MsgVoteResp" } }],
      "an answer in another term": ["MsgApp", { inEach: { term: 1 } }],
      "an answer to another member": ["MsgApp", { inEach: { to: 2 } }],
    },
    "a stale leader is told (F3)": {
      "no answer": atGap("MsgHeartbeat", -2, { sent: [] }),
      "an answer of another type": atGap("MsgHeartbeat", -1, { inEach: { type: "MsgProp" } }),
      "an answer in an old term": atGap("MsgHeartbeat", -1, { inEach: { term: 1 } }),
      "the term changes": atGap("MsgApp", -1, { term: 9, lead: 0 }),
      "the vote changes": atGap("MsgApp", -1, { vote: 2 }),
      "the role changes": atGap("candidate MsgApp", -1, deposed),
      "the timer is reset": atGap("MsgApp", -1, { electionElapsed: 0 }),
      "the timeout changes": atGap("MsgApp", -1, { timeout: 4 }),
      "the tally is lost": atGap("MsgApp", -1, { votes: [] }),
      "the log changes": atGap("MsgApp", -1, { log: buildLog("1") }),
    },
    "a response teaches a higher term (F3)": {
      "the next term is ignored": atGap("MsgAppResp", 1, ignoreInput),
      "a later term is answered": atGap("MsgAppResp", 2, alsoReply("MsgAppResp")),
    },
    "members store what they acknowledge (F2)": {
      "the log stays": ["MsgApp", ({ before }) => ({ log: before.log })],
    },
    "no timer expires early (F4)": {
      "the last tick of a lease drops the leader": [
        "follower tick",
        ({ after }) => after.electionElapsed === 2 && { lead: 0 },
      ],
      "a timeout may be short": ["follower tick", ({ fires }) => fires && { lead: 0 }],
      "a tick sends a message": ["follower tick", { sent: [buildMessage("MsgPreVote")] }],
    },
    "members keep following a leader (F2)": {
      "a late heartbeat is not answered": [
        "MsgHeartbeat",
        ({ before }) => before.electionElapsed === 2 && { sent: [] },
      ],
      "a late heartbeat resets no timer": [
        "MsgHeartbeat",
        ({ before }) => before.electionElapsed === 2 && before,
      ],
    },
    "every timer expires (F4)": {
      "not the longest one": ["tick", (step) => !step.fires && ignoreInput(step)],
      "not with an old log": [
        "preCandidate tick",
        (step) => lastTerm(step.before.log) < step.before.term && ignoreInput(step),
      ],
      "not with an entry of the term": [
        "candidate tick",
        (step) => lastTerm(step.before.log) === step.before.term && ignoreInput(step),
      ],
    },
    "a leader stays in office (F1)": {
      "it omits a heartbeat": ["leader tick", ({ sent }) => ({ sent: sent.slice(1) })],
      "it sends appends instead": ["leader tick", { inEach: { type: "MsgApp" } }],
      "its last tick raises its term": atLastTick({ term: 9 }),
      "its last tick deposes it": atLastTick(deposed),
      "it needs every member": [
        "leader tick",
        ({ before: { electionElapsed, progress, id } }) =>
          electionElapsed === 2 &&
          progress.some((peer) => peer.id !== id && !peer.recentActive) &&
          deposed,
      ],
      "it needs an early answer": [
        "leader tick",
        ({ before: { progress, id } }) =>
          progress.every((peer) => peer.id === id || !peer.recentActive) && deposed,
      ],
      "an early answer deposes it": [
        "leader MsgHeartbeatResp",
        ({ before }) => before.electionElapsed === 0 && deposed,
      ],
      "the answers of all depose it": [
        "leader MsgHeartbeatResp",
        ({ after: { progress, id } }) =>
          progress.every((peer) => peer.id === id || peer.recentActive) && deposed,
      ],
      "a late rejection deposes it": [
        "leader MsgVoteResp",
        ({ message }) => message.reject && deposed,
      ],
      "a late pre-vote deposes it": [
        "leader MsgPreVoteResp",
        ({ message }) => !message.reject && deposed,
      ],
      "a snapshot silences it": [
        "leader tick",
        ({ before }) =>
          before.progress.some(({ state, paused }) => paused && state === "snapshot") && {
            sent: [],
          },
      ],
    },
  },
);

const voter = { term: "top", isLeaderless: true, isNotAhead: true } as const;
const campaigning = (role: "preCandidate" | "candidate"): AbstractMember => ({
  ...voter,
  campaign: { role, granted: 0, rejected: 0 },
});
const toMessage = (type: AbstractMessage["type"]): AbstractMessage => ({
  type,
  term: type.startsWith("MsgPre") ? "next" : "top",
  reject: false,
});

function runElectionSteps(edit: Edit): void {
  const protocol = toProtocol(edit);
  listTimeouts(campaigning("candidate"), protocol);
  for (const role of ["preCandidate", "candidate"] as const)
    for (const type of ["MsgPreVoteResp", "MsgVoteResp"] as const)
      listTallies(campaigning(role), toMessage(type), protocol);
  for (const type of ["MsgPreVote", "MsgVote"] as const)
    listReplies(voter, toMessage(type), protocol);
}

const changeLastRequest = (fields: object): Edit => [
  "tick",
  ({ sent }) => ({ sent: sent.with(1, { ...sent[1]!, ...fields }) }),
];

specify("the steps of an election", (edit: Edit) => describeAttempt(() => runElectionSteps(edit)), {
  accepted: { "the built-in rules": noEdit },
  "a campaign skips no term": { "it skips one": ["tick", { term: 11 }] },
  "a timeout starts a new campaign (F4)": {
    "it sends nothing": ["tick", { sent: [] }],
    "it keeps a leader": ["tick", { lead: 2 }],
    "it keeps a rejection": [
      "tick",
      ({ before, after }) => ({
        votes: [...after.votes, ...before.votes.filter(({ granted }) => !granted)],
      }),
    ],
  },
  "all get the same request": {
    "another receiver": changeLastRequest({ to: 1 }),
    "another type": changeLastRequest({ type: "MsgVote" }),
    "another term": changeLastRequest({ term: 1 }),
    "another last term": changeLastRequest({ logTerm: 1 }),
    "another last index": changeLastRequest({ index: 1 }),
    "a request that overrides leases": changeLastRequest({ context: "CampaignTransfer" }),
  },
  "a campaign only moves forward": {
    "it goes back": ["candidate MsgPreVoteResp", { role: "preCandidate" }],
    "it asks again": ["preCandidate MsgPreVoteResp", { role: "preCandidate" }],
  },
  "only awaited responses count": {
    "a pre-vote counts as a vote": [
      "candidate MsgPreVoteResp",
      ({ before }) => ({ votes: [...before.votes, { from: 2, granted: true }] }),
    ],
  },
  "a new leader sends an append (F1)": { "it sends nothing": ["MsgVoteResp", { sent: [] }] },
  "the others only answer": {
    "one answers twice": ["MsgPreVote", sendTwice],
    "one sends a request": ["MsgPreVote", { inEach: { type: "MsgVote" } }],
    "one enters the next term": ["MsgVote", { term: 10, lead: 0 }],
  },
  "a pre-vote changes nothing (F5)": {
    "it resets the timer": ["MsgPreVote", { electionElapsed: 0 }],
  },
});

specify(
  "the whole proof",
  (edit: Edit) => describeAttempt(() => proveFromAnyState(toProtocol(edit), new Limits())),
  {
    "members follow a leader (F2)": {
      "heartbeats are not answered": ["MsgHeartbeat", { sent: [] }],
    },
    "terms stop rising": {
      "only pre-votes are granted": ["MsgVote", { inEach: { reject: true } }],
    },
  },
);

test("the representatives of an unknown member have every role, vote, lease, term and order of logs", () => {
  const nodes = listRepresentatives(
    { term: "lower", isLeaderless: false, isNotAhead: false },
    rules,
  );
  const first = nodes.filter(({ id, term }) => id === 1 && term === 6);
  expect(uniq(nodes.map(({ id, term }) => `${id}@${term}`)).join(" ")).toBe(
    "1@6 1@7 1@8 3@6 3@7 3@8",
  );
  expect(uniq(first.map(({ log }) => `${lastIndex(log)}@${lastTerm(log)}`)).join(" ")).toBe(
    "5@2 4@2 6@1 0@0 6@2 4@3 5@6",
  );
  expect(uniq(nodes.filter(({ log }) => lastIndex(log) === 5).map(({ commit }) => commit))).toEqual(
    [0, 5],
  );
  expect(uniq(first.map(({ vote }) => vote))).toEqual([1, 0, 3, 4]);
  expect(
    uniq(first.map((node) => `${node.role} of ${node.lead} at ${node.electionElapsed}`)),
  ).toEqual([
    "candidate of 0 at 1",
    "preCandidate of 0 at 1",
    "follower of 0 at 1",
    "follower of 4 at 3",
    "follower of 3 at 1",
    "follower of 4 at 2",
    "leader of 1 at 1",
  ]);
});

test.for([false, true])(
  "of seven members, a tally keeps its counts and adds one (reject: %s)",
  (reject) => {
    const protocol = { ...toProtocol(noEdit), rules: buildRules({ members: range(1, 8) }) };
    const campaign = { role: "candidate", granted: 1, rejected: 1 } as const;
    expect(
      listTallies({ ...voter, campaign }, { ...toMessage("MsgVoteResp"), reject }, protocol),
    ).toMatchObject([
      {
        member: {
          isNotAhead: false,
          campaign: { ...campaign, [reject ? "rejected" : "granted"]: 2 },
        },
      },
    ]);
  },
);

test("a campaigner's outcomes stay apart if only one of its logs counts a vote", () => {
  const edit: Edit = [
    "MsgVoteResp",
    (step) => lastTerm(step.before.log) < step.before.term && ignoreInput(step),
  ];
  const rejection = { ...toMessage("MsgVoteResp"), reject: true };
  const steps = listTallies(campaigning("candidate"), rejection, toProtocol(edit));
  expect(steps.map(({ member }) => member.campaign!.rejected)).toEqual([0, 1]);
});

test("the method decides one property, and reuses a proof only for equal rules and within the limit", async () => {
  const toTask = (variant: string) =>
    ask(buildModel(variant, { members: 2, electionTick: 3 }), [
      "EventuallyStableLeader",
      "StepDowns",
    ]);
  const task = toTask("etcd-3.6");
  const [property] = task.properties;
  expect(task.properties.filter(anyStateProof.accepts)).toEqual([property]);
  const { findings, searches } = await anyStateProof.run(task, new Limits());
  expect(findings).toEqual([{ property, verdict: "holds" }]);
  await expect(
    anyStateProof.run(task, new Limits({ maxStates: searches[0]!.states })),
  ).rejects.toThrow(LimitReachedError);
  await expect(anyStateProof.run(toTask("etcd-3.1.4+prevote"), new Limits())).rejects.toThrow(
    /cannot show .*; see \S+README\.md/,
  );
});
