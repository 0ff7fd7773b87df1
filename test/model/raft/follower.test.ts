/** Tests the follower's message handlers, one step at a time. */

import { expect, test } from "vitest";

import {
  etcd3_1_4RaftRules,
  etcd3_4RaftRules,
  etcd3_5RaftRules,
} from "#model/cluster/variants/variants.ts";
import { asLogIndex, asTerm } from "#model/raft/ids.ts";
import { findConflictByTerm } from "#model/raft/log.ts";
import { compactLog, membershipOf, listUnappliedConfChanges } from "#model/raft/membership.ts";
import { assertFieldsEqual } from "#test/support/assertions.ts";
import {
  buildLog,
  buildNode,
  buildRules,
  buildNodeMembershipFields,
} from "#test/support/builders.ts";
import { applyInputToNode, deliverToNode } from "./inputs.ts";

const appendAfter = (index: number, logTerm: number, term: number, last: number) => ({
  index,
  logTerm,
  entries: [{ term, last }],
});

test("appends entries after a matching entry, and does not commit beyond the last entry in the message", () => {
  assertFieldsEqual(deliverToNode({}, "MsgApp", { ...appendAfter(6, 5, 5, 8), commit: 7 }), {
    node: { log: buildLog("44455555"), commit: 7 },
    sent: [{ type: "MsgAppResp", index: 8 }],
    logged: [],
  });
  assertFieldsEqual(deliverToNode({}, "MsgApp", { ...appendAfter(3, 4, 5, 4), commit: 7 }), {
    node: buildNode({ commit: 4 }),
    sent: [{ index: 4 }],
    logged: [],
  });
  assertFieldsEqual(deliverToNode({ electionElapsed: 2 }, "MsgApp", appendAfter(2, 4, 5, 8)), {
    node: buildNode(),
    sent: [{ type: "MsgAppResp", index: 3 }],
  });
});

test("overwrites its log starting at the first conflicting entry", () => {
  const entries = [
    { term: 3, last: 4 },
    { term: 4, last: 5 },
    { term: 5, last: 7 },
  ];
  assertFieldsEqual(
    deliverToNode({ log: buildLog("333344") }, "MsgApp", { index: 3, logTerm: 3, entries }),
    {
      node: { log: buildLog("3333455") },
      events: [
        { kind: "foundConflict", index: 6, existingTerm: 4, conflictingTerm: 5 },
        { kind: "replacedUnstable", index: 6 },
      ],
    },
  );
});

test("rejects a mismatched append with a hint that gives the last index at which the logs may match", () => {
  const mismatch = { index: 5, logTerm: 4 };
  assertFieldsEqual(deliverToNode({}, "MsgApp", mismatch), {
    sent: [{ type: "MsgAppResp", reject: true, index: 5, rejectHint: 6, logTerm: 0 }],
    events: [{ kind: "rejectedAppend", logTerm: 5, messageLogTerm: 4 }],
  });
  assertFieldsEqual(deliverToNode({}, "MsgApp", mismatch, etcd3_5RaftRules).sent, [
    { rejectHint: 3, logTerm: 4 },
  ]);
  expect(
    [5, 4, 3, 2].map((term) =>
      findConflictByTerm(buildLog("33|4455"), asLogIndex(6), asTerm(term)),
    ),
  ).toStrictEqual([6, 4, 2, 1]);
});

test("a rejected append resets the election timer", () => {
  const follower = { electionElapsed: 2, log: buildLog("444") };
  assertFieldsEqual(deliverToNode(follower, "MsgApp", { index: 9, logTerm: 5 }), {
    node: { electionElapsed: 0 },
    sent: [{ reject: true }],
  });
});

test("a heartbeat raises the commit index, and causes a panic if that index is beyond the log", () => {
  assertFieldsEqual(deliverToNode({}, "MsgHeartbeat", { commit: 6, context: "a" }), {
    node: { commit: 6 },
    sent: [{ type: "MsgHeartbeatResp", context: "a" }],
  });
  expect(deliverToNode({}, "MsgHeartbeat", { commit: 1 }).node.commit).toBe(3);
  expect(deliverToNode({ commit: 7 }, "MsgHeartbeat", { commit: 7 }).panic).toBeNull();
  assertFieldsEqual(deliverToNode({}, "MsgHeartbeat", { term: 6, commit: 7 }), {
    node: buildNode(),
    sent: [],
    panic:
      "tocommit(7) is out of range [lastIndex(6)]. Was the raft log corrupted, truncated, or lost?",
  });
});

test("a snapshot replaces the log only if the log lacks the snapshot's last entry", () => {
  assertFieldsEqual(deliverToNode({}, "MsgSnap", { index: 3, logTerm: 4 }), {
    logged: ["ignoredSnapshot"],
    sent: [{ type: "MsgAppResp", index: 3 }],
  });
  assertFieldsEqual(deliverToNode({}, "MsgSnap", { index: 5, logTerm: 5 }), {
    node: buildNode({ commit: 5 }),
    logged: ["fastForwarded", "ignoredSnapshot"],
    sent: [{ index: 5 }],
  });
  expect(deliverToNode({}, "MsgSnap", { index: 6, logTerm: 4 }).node).toStrictEqual(
    buildNode({ commit: 6, log: buildLog("444444|") }),
  );
  const membership = { voters: [1, 2], learners: [3] };
  assertFieldsEqual(
    deliverToNode(buildNodeMembershipFields([1, 2]), "MsgSnap", {
      index: 7,
      logTerm: 5,
      membership,
    }),
    {
      node: { commit: 7, applied: 7, log: { base: { term: 5, last: 7, membership }, runs: [] } },
      sent: [{ type: "MsgAppResp", index: 7 }],
      events: [
        { kind: "restoringSnapshot", commit: 3, offset: 7 },
        { kind: "switchedConfiguration", ...membership },
        { kind: "restoredSnapshot", applied: 7 },
        { kind: "tookSnapshot", index: 7 },
      ],
    },
  );
});

test("forwards requests to its leader, or drops them if it has none", () => {
  const requests = [
    ["MsgProp", "droppedProposal", 0],
    ["MsgReadIndex", "droppedReadIndex", 0],
    ["MsgTransferLeader", "droppedTransfer", 5],
  ] as const;
  const request = { from: 3, term: 0 };
  for (const [type, kind, term] of requests) {
    assertFieldsEqual(deliverToNode({}, type, request).sent, [{ type, from: 1, to: 2, term }]);
    assertFieldsEqual(deliverToNode({}, type, request, etcd3_5RaftRules).sent, [{ from: 3 }]);
    assertFieldsEqual(deliverToNode({ lead: 0 }, type, request), {
      sent: [],
      events: [{ kind, term: 5 }],
    });
  }
  assertFieldsEqual(
    applyInputToNode({}, { kind: "readIndex", context: "a" }, etcd3_5RaftRules).sent,
    [{ from: 1, context: "a" }],
  );
  expect(applyInputToNode({}, { kind: "propose" }).sent[0]!.entries).toStrictEqual([]);
  expect(
    deliverToNode({}, "MsgReadIndexResp", { context: "a", index: 4 }).readStates,
  ).toStrictEqual([{ context: "a", index: 4 }]);
  expect(deliverToNode({}, "MsgTransferLeader").panic!).toMatch(/term should not be set/);
  expect(deliverToNode({ role: "candidate" }, "MsgProp").error).toBe("raft proposal dropped");
  expect(deliverToNode({ role: "candidate" }, "MsgProp", {}, etcd3_1_4RaftRules).error).toBeNull();
});

test("MsgTimeoutNow makes a voting follower campaign without a pre-vote", () => {
  const request = { type: "MsgVote", term: 6, context: "CampaignTransfer" };
  for (const rules of [etcd3_4RaftRules, etcd3_5RaftRules]) {
    const { sent, logged } = deliverToNode({}, "MsgTimeoutNow", {}, rules);
    assertFieldsEqual(sent, [request, request]);
    expect(logged.includes("startingElection")).toBe(rules === etcd3_5RaftRules);
  }
  const learner = buildNodeMembershipFields([2, 3], [1]);
  assertFieldsEqual(deliverToNode(learner, "MsgTimeoutNow").events, [
    { kind: "timeoutNowToLearner", from: 2 },
  ]);
  expect(deliverToNode(learner, "MsgTimeoutNow", {}, etcd3_5RaftRules).logged).toStrictEqual([
    "startedElectionForTransfer",
    "notPromotable",
  ]);
  assertFieldsEqual(deliverToNode({ role: "candidate" }, "MsgTimeoutNow").events, [
    { kind: "ignoredTimeoutNow", role: "candidate" },
  ]);
});

test("a membership change takes effect when it is applied", () => {
  const cases = [
    ["addVoter", 2, [1, 2, 3], []],
    ["addLearner", 1, [3], [1, 2]],
    ["remove", 3, [1], [2]],
    ["remove", 2, [1, 3], []],
  ] as const;
  for (const [kind, member, voters, learners] of cases) {
    const node = buildNode(buildNodeMembershipFields([1, 3], [2], { kind, member }));
    expect(membershipOf(node, buildRules())).toStrictEqual({ voters: [1, 3], learners: [2] });
    expect(membershipOf(buildNode({ ...node, commit: 6, applied: 6 }), buildRules())).toStrictEqual(
      {
        voters,
        learners,
      },
    );
    expect(compactLog(node.log, asLogIndex(6))).toStrictEqual({
      base: { term: 5, last: 6, membership: { voters, learners } },
      runs: [],
    });
    expect(listUnappliedConfChanges(buildNode({ ...node, commit: 6, applied: 6 }))).toStrictEqual(
      [],
    );
  }
  expect(compactLog(buildLog("4455"), asLogIndex(3))).toStrictEqual(buildLog("445|5"));
});
