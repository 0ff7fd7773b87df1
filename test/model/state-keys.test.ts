/** Tests that state keys, which the search uses to deduplicate states, depend on every field. */
import assert from "node:assert/strict";

import { test } from "vitest";

import { buildModel } from "../../checker/check/options/setup.ts";
import {
  environmentKey,
  createInitialEnvironment,
  type ClusterEnvironment,
} from "../../model/cluster/environment.ts";
import { asLogIndex, asNodeId, asTerm } from "../../model/raft/ids.ts";
import {
  memberKey,
  createInternedMemberKeyFunction,
  createMember,
  messageKey,
  getStateInterners,
  nodeStateKey,
  type Member,
} from "../../model/cluster/member.ts";
import type { Message } from "../../model/raft/message.ts";
import type { NodeState, PeerProgress } from "../../model/raft/node.ts";
import { defaultSearchConfig } from "../../model/cluster/config.ts";
import { zeroFaultBudgets } from "../../model/cluster/budgets.ts";

const peer: PeerProgress = {
  id: asNodeId(1),
  match: asLogIndex(2),
  next: asLogIndex(3),
  state: "probe",
  paused: false,
  recentActive: false,
  inflights: [asLogIndex(2)],
};

const node: NodeState = {
  id: asNodeId(1),
  term: asTerm(1),
  vote: asNodeId(1),
  lead: asNodeId(1),
  role: "leader",
  electionElapsed: 0,
  heartbeatElapsed: 0,
  timeout: 3,
  timeoutOpen: true,
  votes: [],
  leadTransferee: asNodeId(0),
  pendingConfIndex: asLogIndex(0),
  commit: asLogIndex(1),
  log: {
    base: { term: asTerm(0), last: asLogIndex(0) },
    runs: [{ term: asTerm(1), last: asLogIndex(2) }],
  },
  progress: [peer],
};

const read = {
  context: "a",
  from: asNodeId(1),
  index: asLogIndex(1),
  acks: [asNodeId(1)],
  number: 0,
};

/** Copies of the node that each differ from it in one field. */
const otherNodes: readonly NodeState[] = [
  { id: asNodeId(2) },
  { term: asTerm(2) },
  { vote: asNodeId(2) },
  { lead: asNodeId(2) },
  { role: "follower" as const },
  { electionElapsed: 1 },
  { heartbeatElapsed: 1 },
  { timeout: 4 },
  { timeoutOpen: false },
  { leadTransferee: asNodeId(2) },
  ...[true, false].map((granted) => ({ votes: [{ from: asNodeId(1), granted }] })),
  { votes: [1, 2].map((from) => ({ from: asNodeId(from), granted: true })) },
  { pendingConfIndex: asLogIndex(1) },
  { commit: asLogIndex(2) },
  { applied: asLogIndex(0) },
  { maxTimeout: 4 },
  { own: { losses: 1 } },
  { own: { losses: 2 } },
  { log: { ...node.log, base: { term: asTerm(1), last: asLogIndex(0) } } },
  { log: { ...node.log, base: { term: asTerm(0), last: asLogIndex(1) } } },
  { log: { ...node.log, runs: [{ term: asTerm(1), last: asLogIndex(3) }] } },
  { log: { ...node.log, runs: [] } },
  { progress: [] },
  { progress: [peer, peer] },
  ...[
    { id: asNodeId(2) },
    { match: asLogIndex(1) },
    { next: asLogIndex(4) },
    { state: "replicate" as const },
    { sentCommit: asLogIndex(1) },
    { pendingSnapshot: asLogIndex(1) },
  ].map((change) => ({ progress: [{ ...peer, ...change }] })),
  { reads: { pending: [read], postponed: [], count: 0 } },
  ...[
    { context: "b" },
    { from: asNodeId(2) },
    { index: asLogIndex(2) },
    { acks: [] },
    { number: 1 },
  ].map((change) => ({ reads: { pending: [{ ...read, ...change }], postponed: [], count: 0 } })),
  { reads: { pending: [], postponed: [read], count: 0 } },
  { reads: { pending: [], postponed: [], count: 1 } },
  ...[
    { paused: true },
    { recentActive: true },
    { inflights: [] },
    { inflights: [asLogIndex(9)] },
  ].map((change) => ({ progress: [{ ...peer, ...change }] })),
].map((change) => ({ ...node, ...change }));

const message: Message = {
  type: "MsgApp",
  from: asNodeId(1),
  to: asNodeId(2),
  term: asTerm(1),
  logTerm: asTerm(1),
  index: asLogIndex(1),
  commit: asLogIndex(1),
  reject: false,
  rejectHint: asLogIndex(0),
  entries: [{ term: asTerm(1), last: asLogIndex(2) }],
  context: "",
};

const otherMessages: readonly Message[] = [
  { type: "MsgAppResp" as const },
  { from: asNodeId(2) },
  { to: asNodeId(1) },
  { term: asTerm(2) },
  { logTerm: asTerm(2) },
  { index: asLogIndex(2) },
  { commit: asLogIndex(2) },
  { reject: true },
  { rejectHint: asLogIndex(1) },
  { entries: [] },
  { context: "CampaignTransfer" as const },
  { entries: [1, 2].map((term) => ({ term: asTerm(term), last: asLogIndex(term + 1) })) },
].map((change) => ({ ...message, ...change }));

test("nodes and messages that differ in any field have different keys", () => {
  const nodeKeys = [node, ...otherNodes].map(nodeStateKey);
  assert.equal(new Set(nodeKeys).size, nodeKeys.length);
  const messageKeys = [message, ...otherMessages].map(messageKey);
  assert.equal(new Set(messageKeys).size, messageKeys.length);
});

test("equal nodes and messages have equal keys", () => {
  assert.equal(nodeStateKey(node), nodeStateKey(structuredClone(node)));
  assert.equal(messageKey(message), messageKey(structuredClone(message)));
});

const member: Member = { ...createMember(node), inbox: [{ message, age: 0 }] };

const otherMembers: readonly Member[] = [
  { node: { ...node, term: asTerm(9) } },
  { up: false },
  { isolated: true },
  { paused: 1 },
  { pendingAdvanceTicks: 1 },
  { advancing: true },
  { peerWaitTicks: 1 },
  { serverReads: { count: 1, waiting: [] } },
  { serverReads: { count: 2, waiting: [] } },
  { serverReads: { count: 2, waiting: ["1.2"] } },
  { panic: "" },
  { panic: "null" },
  { inbox: [] },
  { inbox: [{ message, age: 1 }] },
  { inbox: [0, 0].map((age) => ({ message, age })) },
  ...otherMessages.map((other) => ({ inbox: [{ message: other, age: 0 }] })),
].map((change) => ({ ...member, ...change }));

const budgets = {
  ...zeroFaultBudgets,
  crashes: 2,
  restarts: 2,
  partitions: 2,
  heals: 2,
  soloCampaigns: 2,
};
const environment = createInitialEnvironment([true, true, false], budgets, defaultSearchConfig);

const stale = { processIndex: 0, index: asLogIndex(1), floor: asLogIndex(2) };
const noClients = { committed: asLogIndex(0), floors: [0, 0, 0].map(asLogIndex), stale: null };

const otherEnvironments: readonly ClusterEnvironment[] = [
  { clocks: [0, 1, -1] },
  { clocks: [1, 0, -1] },
  { clocks: [0, 0, 0] },
  { campaigns: 1 },
  { stepDowns: 1 },
  { inFlight: 1 },
  ...[{}, { committed: asLogIndex(1) }, { floors: [0, 1, 0].map(asLogIndex) }, { stale }].map(
    (change) => ({
      clients: { ...noClients, ...change },
    }),
  ),
  ...Object.keys(environment.remainingBudget).map((name) => ({
    remainingBudget: { ...environment.remainingBudget, [name]: 7 },
  })),
].map((change) => ({ ...environment, ...change }));

test("cluster states that differ in any field have different keys", () => {
  for (const keys of [
    [member, ...otherMembers].map(memberKey),
    [environment, ...otherEnvironments].map(environmentKey),
  ]) {
    assert.equal(new Set(keys).size, keys.length);
  }
});

test("two values have the same interned ID or compact key exactly when they are equal", () => {
  const interners = getStateInterners(buildModel("etcd-3.6", {}).searchConfig);
  const compactKey = createInternedMemberKeyFunction(interners);
  const nodes = [node, ...otherNodes].map(interners.nodes.idOf);
  assert.equal(new Set(nodes).size, nodes.length);
  const messages = [message, ...otherMessages].map(interners.messages.idOf);
  assert.equal(new Set(messages).size, messages.length);
  const members = [member, ...otherMembers].map(compactKey);
  assert.equal(new Set(members).size, members.length);
  assert.deepEqual(
    [node, ...otherNodes].map((state) => interners.nodes.idOf(structuredClone(state))),
    nodes,
  );
  assert.deepEqual(
    [member, ...otherMembers].map((member) => compactKey(structuredClone(member))),
    members,
  );
});
