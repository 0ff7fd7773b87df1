/** Tests the leader's handlers, one step at a time. */

import { expect, test } from "vitest";

import { etcd3_1_4RaftRules, etcd3_6RaftRules } from "#model/cluster/variants/variants.ts";
import { asLogIndex, asNodeId } from "#model/raft/ids.ts";
import { canProposeConfChange } from "#model/raft/leader.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState, PeerProgress } from "#model/raft/node.ts";
import {
  becomeProbe,
  canBumpCommit,
  stillNeedsPendingSnapshot,
} from "#model/raft/peer-progress.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { createSnapshotStatusMessage } from "#model/raft/step.ts";
import { assertFieldsEqual, assertAcceptsAndRejects } from "#test/support/assertions.ts";
import {
  buildLeader,
  buildLog,
  buildMessage,
  buildPeerProgress,
  buildRules,
  buildNodeMembershipFields,
  type FixtureOverrides,
} from "#test/support/builders.ts";
import { applyInputToNode, deliverToNode, tickOnce } from "./inputs.ts";

const leader = buildLeader();
const probing = { state: "probe", match: 0, paused: true } as const;
const fullWindow = { match: 3, next: 6, inflights: [4, 5] };

/**
 * Delivers a message from member 2, and returns the result of the step together with the leader's
 * progress for that member.
 */
function respond(...args: Parameters<typeof deliverToNode>) {
  const result = deliverToNode(...args);
  return { ...result, peer: result.node.progress[1]! };
}

test("sends heartbeats periodically, with the commit index capped at the peer's match index", () => {
  const waiting = tickOnce(buildLeader({}, { match: 4 }), { heartbeatTick: 2 });
  expect(waiting.sent).toStrictEqual([]);
  assertFieldsEqual(tickOnce(waiting.node, { heartbeatTick: 2 }), {
    node: { heartbeatElapsed: 0, electionElapsed: 2 },
    sent: [2, 3].map((to) => buildMessage("MsgHeartbeat", { from: 1, to, commit: 4 })),
  });
});

test("steps down unless a quorum of voters was active during an election timeout", () => {
  const due = buildLeader({ electionElapsed: 4, leadTransferee: 2 });
  const { node: withActivePeer } = respond(due, "MsgHeartbeatResp");
  assertFieldsEqual(tickOnce(due), {
    sent: [],
    logged: ["quorumNotActive", "becameFollower", "lostLeader"],
  });
  expect(tickOnce(due, { checkQuorum: false }).node.role).toBe("leader");
  assertFieldsEqual(tickOnce(withActivePeer).node, {
    leadTransferee: 0,
    progress: [true, false, false].map((recentActive) => ({ recentActive })),
  });
  expect(tickOnce(withActivePeer, etcd3_1_4RaftRules).node.progress[0]!.recentActive).toBe(false);
  expect(tickOnce({ ...withActivePeer, ...buildNodeMembershipFields([1, 3], [2]) }).node.role).toBe(
    "follower",
  );
});

test("replicates a proposal, unless it is transferring leadership or has been removed", () => {
  const propose = (node: FixtureOverrides<NodeState>, rules: FixtureOverrides<RaftRules> = {}) =>
    applyInputToNode(node, { kind: "propose" }, rules);
  assertFieldsEqual(propose(leader), {
    node: { pendingConfIndex: 0, progress: [{ match: 7 }, { next: 8, inflights: [7] }, {}] },
    sent: [2, 3].map((to) => ({
      to,
      type: "MsgApp",
      index: 6,
      logTerm: 5,
      commit: 6,
      entries: [{ term: 5, last: 7 }],
    })),
  });
  expect(propose({ ...leader, pendingConfIndex: 9 }).logged).toStrictEqual([]);
  for (const peer of [probing, fullWindow, { state: "snapshot" } as const])
    expect(propose(buildLeader({}, peer)).sent).toStrictEqual([]);
  for (const fields of [{ leadTransferee: 2 }, { progress: leader.progress.slice(1) }])
    assertFieldsEqual(propose({ ...leader, ...fields }), {
      sent: [],
      error: "raft proposal dropped",
    });
});

test("commits only entries of its own term that a quorum of voters has replicated", () => {
  const node = buildLeader({ commit: 1 }, probing);
  expect(respond(node, "MsgAppResp", { index: 4 }).node.commit).toBe(4);
  expect(respond(node, "MsgAppResp", { index: 3 }).node.commit).toBe(1);
  expect(
    respond({ ...node, ...buildNodeMembershipFields([1, 3], [2]), commit: 3 }, "MsgAppResp", {
      index: 6,
    }).node.commit,
  ).toBe(3);
  assertFieldsEqual(respond(node, "MsgAppResp", { from: 4 }).events, [
    { kind: "noProgress", peer: 4 },
  ]);
});

test("an accepted append ends probing and frees space in the in-flight window", () => {
  const single = { oneEntryPerAppend: true };
  assertFieldsEqual(respond(buildLeader({}, probing), "MsgAppResp", { index: 2 }, single), {
    peer: { state: "replicate", match: 2, inflights: [3, 4], paused: false, recentActive: true },
    logged: [],
  });
  expect(
    respond(
      buildLeader({}, probing),
      "MsgAppResp",
      { index: 2 },
      { ...single, appendsAfterAccept: "once" },
    ).peer.inflights,
  ).toStrictEqual([3]);
  expect(
    respond(buildLeader({}, fullWindow), "MsgAppResp", { index: 4 }).peer.inflights,
  ).toStrictEqual([5, 6]);
  const known = buildLeader({}, { ...probing, match: 6 });
  assertFieldsEqual(respond(known, "MsgAppResp", { index: 6 }).peer, {
    state: "probe",
    paused: true,
  });
  expect(respond(known, "MsgAppResp", { index: 6 }, etcd3_6RaftRules).peer.state).toBe("replicate");
  expect(respond(known, "MsgAppResp", { index: 5 }, etcd3_6RaftRules).peer.state).toBe("probe");
});

test("sends the commit index after an ack if the peer was paused (in 3.6, if the peer has not been sent that index)", () => {
  assertAcceptsAndRejects(
    ([peer, rules]: [FixtureOverrides<PeerProgress>, FixtureOverrides<RaftRules>?]) =>
      respond(buildLeader({}, { match: 5, ...peer }), "MsgAppResp", { index: 6 }, rules).sent
        .length > 0,
    {
      yes: [[probing], [{ sentCommit: 5 }, etcd3_6RaftRules]],
      no: [
        [{}],
        [{ ...probing, sentCommit: 6 }, etcd3_6RaftRules],
        [{ match: 6 }, etcd3_6RaftRules],
      ],
    },
  );
  assertAcceptsAndRejects(
    (peer: FixtureOverrides<PeerProgress>) =>
      canBumpCommit(buildPeerProgress(2, peer), asLogIndex(5)),
    {
      yes: [{ sentCommit: 4 }],
      no: [{ sentCommit: 5 }, { sentCommit: 4, next: 5 }],
    },
  );
  expect(becomeProbe(buildPeerProgress(2, { match: 2, sentCommit: 5 })).sentCommit).toBe(2);
  expect(becomeProbe(buildPeerProgress(2))).toStrictEqual(buildPeerProgress(2, { state: "probe" }));
});

test("a heartbeat response allows one more append", () => {
  assertFieldsEqual(respond(buildLeader({}, fullWindow), "MsgHeartbeatResp").peer, {
    inflights: [5, 6],
    sentCommit: undefined,
  });
  assertFieldsEqual(
    respond(buildLeader({}, fullWindow), "MsgHeartbeatResp", {}, etcd3_6RaftRules),
    {
      peer: { ...fullWindow, paused: true, sentCommit: 6 },
      sent: [{ entries: [] }],
    },
  );
  expect(
    respond(buildLeader({}, { match: 5, inflights: [6] }), "MsgHeartbeatResp").peer.inflights,
  ).toStrictEqual([6]);
  const known = buildLeader({}, { ...probing, match: 6 });
  assertFieldsEqual(respond(known, "MsgHeartbeatResp", {}, etcd3_6RaftRules), {
    peer: { paused: false },
    sent: [{ entries: [] }],
  });
  expect(respond(known, "MsgHeartbeatResp").sent).toStrictEqual([]);
  expect(respond(leader, "MsgHeartbeatResp", {}, etcd3_6RaftRules).sent).toStrictEqual([]);
});

test("a rejected append lowers the peer's next index, unless the rejection is stale", () => {
  const reject = (
    peer: FixtureOverrides<PeerProgress>,
    fields: FixtureOverrides<Message>,
    rules = {},
  ) => respond(buildLeader({}, peer), "MsgAppResp", { reject: true, index: 6, ...fields }, rules);
  assertFieldsEqual(reject({ match: 2 }, {}), {
    peer: { state: "probe", next: 3, paused: true },
    logged: ["receivedAppendRejection", "decreasedProgress"],
  });
  assertFieldsEqual(reject(probing, { rejectHint: 4 }).sent, [{ index: 4 }]);
  assertFieldsEqual(reject(probing, { rejectHint: 9 }).sent, [{ index: 5 }]);
  assertFieldsEqual(reject(probing, { rejectHint: 5, logTerm: 4 }).sent, [{ index: 3 }]);
  assertFieldsEqual(reject({ ...probing, match: 2 }, {}).sent, [{ index: 0 }]);
  assertFieldsEqual(reject({ ...probing, match: 2 }, {}, etcd3_6RaftRules).sent, [{ index: 2 }]);
  expect(reject({}, {}).sent).toStrictEqual([]);
  expect(reject(probing, { index: 5 }).sent).toStrictEqual([]);
});

const compacted = { log: buildLog("444|555") };

test("sends a snapshot to an active peer that needs compacted entries", () => {
  const node = buildLeader(compacted, { ...probing, paused: false, next: 3 });
  assertFieldsEqual(applyInputToNode(node, { kind: "propose" }), {
    sent: [],
    events: [2, 3].map((to) => ({ kind: "heldBackSnapshot", to })),
  });
  assertFieldsEqual(respond(node, "MsgHeartbeatResp"), {
    peer: { state: "snapshot", pendingSnapshot: 3, next: 3, paused: false, inflights: [] },
    events: [
      { kind: "sentSnapshot", firstIndex: 4, pendingSnapshot: 0 },
      { kind: "pausedForSnapshot", pendingSnapshot: 3, waiting: true },
    ],
  });
  expect(respond(node, "MsgHeartbeatResp").sent).toStrictEqual([
    buildMessage("MsgSnap", { from: 1, to: 2, index: 3, logTerm: 4 }),
  ]);
  assertFieldsEqual(
    respond({ ...node, applied: 6 }, "MsgHeartbeatResp", {}, etcd3_6RaftRules).peer,
    {
      next: 7,
      sentCommit: 6,
    },
  );
  assertFieldsEqual(
    respond(buildLeader(compacted, { ...probing, next: 4 }), "MsgHeartbeatResp").sent,
    [{ type: "MsgApp", entries: [{ last: 6 }] }],
  );
  expect(
    respond(buildLeader(compacted, { match: 0, next: 2 }), "MsgAppResp", { index: 1 }).sent,
  ).toStrictEqual([]);
});

test("resumes replication after a snapshot is acknowledged or its status is reported", () => {
  const node = buildLeader(compacted, { state: "snapshot", match: 0, next: 1, pendingSnapshot: 5 });
  const recovered = { peer: { state: "replicate" }, logged: ["recoveredFromSnapshot"] };
  assertFieldsEqual(respond(node, "MsgAppResp", { index: 5 }), recovered);
  assertFieldsEqual(respond(node, "MsgAppResp", { index: 3 }, etcd3_6RaftRules), recovered);
  assertFieldsEqual(respond(node, "MsgAppResp", { index: 5 }, etcd3_1_4RaftRules), {
    peer: { state: "probe", match: 5, next: 6, paused: true },
  });
  assertFieldsEqual(respond(node, "MsgAppResp", { index: 3 }), {
    peer: { state: "snapshot" },
    logged: [],
  });
  assertFieldsEqual(respond(node, "MsgSnapStatus"), {
    peer: { ...probing, next: 6 },
    logged: ["snapshotSucceeded"],
  });
  assertFieldsEqual(
    respond(node, "MsgSnapStatus", createSnapshotStatusMessage(node, asNodeId(2), true)),
    { peer: { ...probing, next: 1 }, logged: ["snapshotFailed"] },
  );
  expect(respond(leader, "MsgSnapStatus").node).toStrictEqual(leader);
  expect(
    stillNeedsPendingSnapshot(
      buildPeerProgress(2, probing),
      node.log,
      buildRules(etcd3_6RaftRules),
    ),
  ).toBe(false);
});

test("accepts one membership change at a time", () => {
  const input = { kind: "propose", change: { kind: "remove", member: 3 } } as const;
  const first = applyInputToNode(leader, input);
  assertFieldsEqual(applyInputToNode(first.node, input), {
    node: {
      pendingConfIndex: 7,
      log: { runs: [{}, { last: 7, change: input.change }, { last: 8, change: undefined }] },
    },
    events: [{ kind: "refusedChange", index: 7, applied: 6 }],
  });
  assertAcceptsAndRejects(
    (node: FixtureOverrides<NodeState>) => canProposeConfChange(buildLeader(node)),
    {
      yes: [{ pendingConfIndex: 6 }, { commit: 3 }],
      no: [{ pendingConfIndex: 6, applied: 5 }],
    },
  );
});

test("updates its replication state after applying a membership change", () => {
  const apply = (node: FixtureOverrides<NodeState>) =>
    tickOnce(buildLeader(node), { heartbeatTick: 2 });
  const adding = buildNodeMembershipFields([1, 3], [], { kind: "addLearner", member: 2 });
  assertFieldsEqual(
    apply({ ...adding, progress: leader.progress.toSpliced(1, 1), leadTransferee: 3 }),
    {
      node: {
        leadTransferee: 3,
        progress: [{ id: 1 }, { id: 2, ...probing, recentActive: true }, buildPeerProgress(3)],
      },
      sent: [{ to: 2, index: 5 }],
    },
  );
  const removing = (member: number) => {
    const { applied, log } = buildNodeMembershipFields([1, 2, 3, 4], [], {
      kind: "remove",
      member,
    });
    const progress = [7, 7, 6, 7].map((match, i) => buildPeerProgress(i + 1, { match, next: 8 }));
    return apply({
      applied,
      progress,
      leadTransferee: 4,
      log: { ...log, runs: [...log.runs, { term: 5, last: 7 }] },
    });
  };
  assertFieldsEqual(removing(4), {
    node: { commit: 7, applied: 7, leadTransferee: 0 },
    sent: [{ to: 2 }, { to: 3 }],
  });
  assertFieldsEqual(removing(1), { node: { commit: 6 }, sent: [] });
});

test("transfers leadership to a voter as soon as the voter has caught up", () => {
  const transfer = (node: FixtureOverrides<NodeState>, to = 2) =>
    applyInputToNode(node, { kind: "transferLeader", to });
  assertFieldsEqual(transfer(leader), {
    sent: [{ type: "MsgTimeoutNow", to: 2 }],
    logged: ["transferStarted", "sentTimeoutNowAtOnce"],
  });
  const { node, sent } = transfer(buildLeader({}, { match: 4 }));
  assertFieldsEqual(sent, [{ type: "MsgApp" }]);
  assertFieldsEqual(respond(node, "MsgAppResp", { index: 6 }).events, [
    { kind: "sentTimeoutNow", to: 2 },
  ]);
  for (const fields of [{ index: 5 }, { index: 6, from: 3 }])
    expect(respond(node, "MsgAppResp", fields).sent).toStrictEqual([]);
  assertFieldsEqual(transfer(node).events, [{ kind: "transferAlreadyPending", to: 2 }]);
  assertFieldsEqual(transfer(node, 1).events, [
    { kind: "transferAborted", to: 2 },
    { kind: "transferToSelf" },
  ]);
  expect(transfer(buildLeader(buildNodeMembershipFields([1, 3], [2]))).logged).toStrictEqual([
    "transferToLearner",
  ]);
});

const read = (
  node: FixtureOverrides<NodeState>,
  context: string,
  rules: FixtureOverrides<RaftRules> = {},
) => applyInputToNode(node, { kind: "readIndex", context }, rules);
const answered = (...contexts: string[]) => ({
  readStates: contexts.map((context) => ({ context, index: 6 })),
});

test("a quorum of heartbeat responses releases a read and all earlier ones", () => {
  for (const [heartbeatContext, first, second] of [
    ["request", "a", "b"],
    ["number", "1", "2"],
  ] as const) {
    const rules = { heartbeatContext };
    const { node, sent } = read(read(leader, "a", rules).node, "b", rules);
    assertFieldsEqual(sent, [{ context: second }, { context: second }]);
    expect(tickOnce(node, rules).sent).toStrictEqual(sent);
    assertFieldsEqual(respond(node, "MsgHeartbeatResp", { context: first }, rules), {
      ...answered("a"),
      node: { reads: { pending: [{ context: "b", acks: [1] }] } },
    });
    const done = respond(node, "MsgHeartbeatResp", { context: second }, rules);
    assertFieldsEqual(done, answered("a", "b"));
    expect(done.node.reads?.count).toBe(heartbeatContext === "number" ? 2 : undefined);
    expect(read(node, "a", rules).node.reads!.pending).toHaveLength(
      heartbeatContext === "number" ? 3 : 2,
    );
    expect(respond(node, "MsgAppResp", { term: 6 }, rules).node.reads).toBeUndefined();
  }
});

test("counts each member's acknowledgment of a read only once", () => {
  let { node } = read(buildLeader(buildNodeMembershipFields([1, 3, 4, 5], [2])), "a");
  for (const from of [3, 3, 2])
    node = respond(node, "MsgHeartbeatResp", { from, context: "a" }).node;
  assertFieldsEqual(node.reads, { pending: [{ acks: [1, 2, 3] }] });
});

test("serves reads immediately with lease-based reads or as the only voter", () => {
  const lease = { readOnly: "leaseBased" } as const;
  assertFieldsEqual(read(leader, "a", { members: [1] }), answered("a"));
  assertFieldsEqual(
    respond(leader, "MsgReadIndex", { from: 1, context: "a" }, lease),
    answered("a"),
  );
  assertFieldsEqual(respond(leader, "MsgReadIndex", { context: "a" }, lease).sent, [
    { type: "MsgReadIndexResp", to: 2, context: "a", index: 6 },
  ]);
});

test("handles a read before the first commit of its term according to the earlyRead rule", () => {
  const early = buildLeader({ commit: 3 }, probing);
  expect(read(early, "a", { earlyRead: "dropped" }).node).toStrictEqual(early);
  assertFieldsEqual(read(early, "a", { earlyRead: "answered" }).node.reads, {
    pending: [{ index: 3 }],
  });
  const { node } = read(read(early, "a").node, "b");
  assertFieldsEqual(respond(node, "MsgAppResp", { index: 6 }).node.reads, {
    pending: answered("a", "b").readStates,
    postponed: [],
  });
  expect(respond(node, "MsgAppResp", { term: 6 }).node.reads).toStrictEqual(node.reads);
});
