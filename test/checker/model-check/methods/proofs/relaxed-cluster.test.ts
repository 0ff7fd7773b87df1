/** Specifies each shortcut of the proof with relaxed timers, at a timeout of 7 ticks and a delay and skew of 1. */

import { createRelaxedCluster } from "#checker/model-check/methods/proofs/round-bound/relaxed-cluster.ts";
import type { RemainingBudget } from "#model/cluster/environment.ts";
import type { Message } from "#model/raft/message.ts";
import {
  buildFixtureSetup,
  buildInFlightMessage,
  buildLeader,
  buildLog,
  buildMember,
  buildMembers,
  buildMessage,
  type FixtureOverrides,
  type MemberFixtureOverrides as Fields,
} from "#test/support/builders.ts";
import { specify } from "#test/support/specify.ts";

type Budget = Partial<RemainingBudget> & { skew?: number };

const createCluster = ({ losses = 0, skew = 1, ...budgets }: Budget = {}) =>
  createRelaxedCluster(
    buildFixtureSetup(
      { delay: 1, skew, loss: losses },
      { electionTick: 7, budgets },
      { preVote: true },
    ),
  );

const awaiting = (type: Message["type"], fields: FixtureOverrides<Message> = {}, age = 0) => ({
  inbox: [buildInFlightMessage(type, { from: 1, to: 2, ...fields }, age)],
});

/** Member 1 leads the other two in term 5. Unless `third` says so, member 3 has no entry of that term. */
function isSettled({
  first,
  second,
  third,
  budget,
}: {
  first?: Fields;
  second?: Fields;
  third?: Fields;
  budget?: Budget;
}) {
  const cluster = createCluster(budget);
  const localStates = buildMembers([
    { ...buildLeader(), ...first },
    { log: buildLog("4"), ...second },
    { log: buildLog("4"), ...third },
  ]);
  return cluster.isTerminal({ ...cluster.initial[0], localStates });
}

const joining = { lead: 0, ...awaiting("MsgApp") };
const asking = { ...joining, role: "preCandidate" } as const;
const grant = awaiting("MsgPreVoteResp", { term: 6, from: 3 }).inbox;
const asked = awaiting("MsgPreVote", { term: 6, from: 2, to: 1 });
const late = { electionElapsed: 5 };

specify("a leader is sure to last", isSettled, {
  yes: {
    "all timers have just enough left": {
      first: { electionElapsed: 2 },
      second: { electionElapsed: 3 },
    },
    "it has already heard a quorum": { first: buildLeader(late, { recentActive: true }) },
    "a heartbeat is due in time": { second: { ...late, ...awaiting("MsgHeartbeat") } },
    "an older append is due in time": {
      second: { electionElapsed: 6, ...awaiting("MsgApp", {}, 1) },
    },
    "its first append is on the way": { second: asking },
    "a pre-vote is over": { first: asked, second: { inbox: grant } },
    "a member stays cut off": { second: { isolated: true, term: 6 } },
    "nothing needs a repair": { budget: { restarts: 1, heals: 1 } },
  },
  no: {
    "there is none": { first: { role: "follower" } },
    "it is cut off": { first: { isolated: true } },
    "a message may be lost": { budget: { losses: 1 } },
    "a member may crash": { budget: { crashes: 1 } },
    "a member may be cut off": { budget: { partitions: 1 } },
    "a member may restart": { second: { up: false }, budget: { restarts: 1 } },
    "a partition may heal": { second: { isolated: true }, budget: { heals: 1 } },
    "its quorum check may come too soon": { first: { electionElapsed: 3 } },
    "a larger skew may bring it": { first: { electionElapsed: 1 }, budget: { skew: 2 } },
    "a lease may end too soon": { second: { electionElapsed: 4 } },
    "a heartbeat may be late": { second: { electionElapsed: 6, ...awaiting("MsgHeartbeat") } },
    "a heartbeat is stale": { second: { ...late, ...awaiting("MsgHeartbeat", { term: 4 }) } },
    "a heartbeat is from another member": {
      second: { ...late, ...awaiting("MsgHeartbeat", { from: 3 }) },
    },
    "a message renews no lease": { second: { ...late, ...awaiting("MsgVote") } },
    "a tick advance is pending": { second: { pendingAdvanceTicks: 1 } },
    "a member has a higher term": { second: { ...joining, term: 6 } },
    "a message has a higher term": { first: awaiting("MsgAppResp", { term: 6 }) },
    "a rejection has a higher term": {
      second: awaiting("MsgPreVoteResp", { term: 6, reject: true }),
    },
    "there is a candidate": { second: { ...joining, role: "candidate" } },
    "there is an old leader": { second: { ...joining, role: "leader", term: 4 } },
    "a pre-candidate still knows it": { second: { role: "preCandidate" } },
    "a member knows it from an earlier term": { second: { term: 4 } },
    "a member has not heard of it": { second: { lead: 0 } },
    "only a heartbeat announces it": { second: { lead: 0, ...awaiting("MsgHeartbeat") } },
    "only a stale append is on the way": {
      second: { lead: 0, ...awaiting("MsgApp", { term: 4 }) },
    },
    "a pre-vote is requested": { first: asked, second: asking },
    "a pre-vote is granted": { second: { ...asking, inbox: [...asking.inbox, ...grant] } },
  },
});

const upToDate = { log: buildLog("45") };
const holders = { first: upToDate, third: upToDate };
const preCandidate = { lead: 0, role: "preCandidate" } as const;

specify("if only a majority follows, a leader is sure to last", isSettled, {
  yes: {
    "the other may restart": { ...holders, second: { up: false }, budget: { restarts: 1 } },
    "its timer is being advanced": { ...holders, second: { pendingAdvanceTicks: 1 } },
    "it asks for pre-votes": { ...holders, first: { ...upToDate, ...asked }, second: preCandidate },
    "it has its own pre-vote": {
      ...holders,
      second: { ...preCandidate, votes: [{ from: 2, granted: true }] },
    },
  },
  no: {
    "a holder lacks its entry": { first: upToDate, second: preCandidate },
    "it lacks an entry of its term": {
      first: { log: buildLog("4") },
      second: preCandidate,
      third: upToDate,
    },
    "a holder's lease may end": {
      ...holders,
      second: preCandidate,
      third: { ...upToDate, ...late },
    },
    "a holder's timer is being advanced": {
      ...holders,
      second: preCandidate,
      third: { ...upToDate, pendingAdvanceTicks: 1 },
    },
    "a holder's grant is in flight": { ...holders, second: { ...preCandidate, inbox: grant } },
    "a holder's grant is recorded": {
      ...holders,
      second: { ...preCandidate, votes: [{ from: 3, granted: true }] },
    },
    "the other may return with a higher term": {
      ...holders,
      second: { up: false, term: 6 },
      budget: { restarts: 1 },
    },
    "the other is a candidate": { ...holders, second: { lead: 0, role: "candidate" } },
    "a message has a higher term": {
      ...holders,
      second: { ...preCandidate, ...awaiting("MsgAppResp", { term: 6 }) },
    },
  },
});

type Arrival = [
  receiver: Fields,
  type: Message["type"],
  fields?: FixtureOverrides<Message>,
  budget?: Budget,
];

/** Returns member 1 after member 2 has sent it a message. */
const receive = ([receiver, type, fields, budget]: Arrival) =>
  createCluster(budget).receive(
    0,
    buildMember({ ...receiver, timeout: 7 }),
    buildMessage(type, fields),
  ).outcomes[0]!.localState;

const candidate = { role: "candidate", lead: 0, vote: 1 } as const;

specify(
  "a message is delivered at once",
  (arrival: Arrival) => receive(arrival).inbox.every(({ message }) => message.type !== arrival[1]),
  {
    yes: {
      "a follower gets a pre-vote": [{}, "MsgPreVoteResp", { term: 6 }],
      "a follower gets a vote": [{}, "MsgVoteResp"],
      "a follower gets an acknowledgment": [{}, "MsgAppResp"],
      "a follower gets an answer to a heartbeat": [{}, "MsgHeartbeatResp"],
      "no quorum check can come first": [buildLeader(late), "MsgHeartbeatResp"],
    },
    no: {
      "it is a request": [{}, "MsgHeartbeat"],
      "it has a higher term": [{}, "MsgAppResp", { term: 6 }],
      "a pre-candidate gets a pre-vote": [
        { role: "preCandidate", lead: 0 },
        "MsgPreVoteResp",
        { term: 6 },
      ],
      "a candidate gets a vote": [candidate, "MsgVoteResp"],
      "a candidate may lead by then": [candidate, "MsgAppResp"],
      "only an older message is due before a quorum check": [
        { ...buildLeader({ electionElapsed: 6 }), ...awaiting("MsgVote", { from: 2, to: 1 }, 1) },
        "MsgHeartbeatResp",
        { from: 3 },
      ],
      "a quorum check may come first": [buildLeader({ electionElapsed: 6 }), "MsgHeartbeatResp"],
      "a tick advance may bring that check": [
        { ...buildLeader(late), pendingAdvanceTicks: 1 },
        "MsgHeartbeatResp",
      ],
      "a snapshot awaits its report": [buildLeader({}, { state: "snapshot" }), "MsgHeartbeatResp"],
      "a write may come first": [buildLeader(), "MsgHeartbeatResp", {}, { proposals: 1 }],
      "it may be lost": [buildLeader(), "MsgHeartbeatResp", {}, { losses: 1 }],
    },
  },
);

function describeTimer(arrival: Arrival): string {
  const { node, pendingAdvanceTicks } = receive(arrival);
  return `at ${node.electionElapsed}, with ${pendingAdvanceTicks} to advance`;
}

const advancing = { ...late, advancing: true, pendingAdvanceTicks: 2 };

specify("a timer is", describeTimer, {
  "at 0, with 0 to advance": { "its renewal is certain": [late, "MsgHeartbeat"] },
  "at 5, with 0 to advance": {
    "nothing renews it": [late, "MsgVote"],
    "its renewal may be lost": [late, "MsgHeartbeat", {}, { losses: 1 }],
    "its renewal may be cut off": [late, "MsgHeartbeat", {}, { partitions: 1 }],
  },
  "at 7, with 0 to advance": {
    "no leader is known": [{ lead: 0 }, "MsgVote"],
    "the lease has ended": [{ electionElapsed: 9 }, "MsgVote"],
  },
  "at 5, with 2 to advance": {
    "an advance may end the lease": [{ ...late, pendingAdvanceTicks: 2 }, "MsgHeartbeat"],
  },
  "at 6, with 1 to advance": { "an advance goes on during a lease": [advancing, "MsgVote"] },
  "at 7, with 1 to advance": {
    "an advance has no lease to end": [{ ...advancing, lead: 0 }, "MsgVote"],
  },
});
