/**
 * Tests the conditions under which a delivery is ample, which means that the partial-order
 * reduction explores no other step from its state. Also tests that the chosen ample step commutes
 * with all other steps.
 */

import assert from "node:assert/strict";

import { test } from "vitest";

import { buildModelSetup } from "../../support/model.ts";
import type { Member } from "../../../model/cluster/member.ts";
import { zeroFaultBudgets } from "../../../model/cluster/budgets.ts";
import { noNode, noTerm, asTerm } from "../../../model/raft/ids.ts";
import type { RaftStepResult } from "../../../model/raft/inputs.ts";
import { createMessage, type Message, type MessageType } from "../../../model/raft/message.ts";
import type { NodeState } from "../../../model/raft/node.ts";
import { isAmpleDelivery, type AmpleConditions } from "../../../model/reductions/partial-order.ts";
import { createCluster } from "../../../model/reductions/compose.ts";
import { testAmpleConditions } from "./ample-conditions.support.ts";

testAmpleConditions(8);

const [follower, , leader] = createCluster(
  buildModelSetup("etcd-3.4", { budgets: {}, searchConfig: {} }),
).initial[0].localStates.map(({ node }) => node) as [NodeState, NodeState, NodeState];

const buildMessage = (
  type: MessageType,
  termOffset: number,
  rest: Partial<Message> = {},
): Message =>
  createMessage(leader.id, type, follower, { term: asTerm(leader.term + termOffset), ...rest });

const buildSilentStep = (node: NodeState): RaftStepResult => ({
  node,
  sent: [],
  events: [],
  drawn: 0,
  error: null,
  panic: null,
});

/** Returns the leader with the `recentActive` flag of one peer changed. */
const withRecentActive = (id: NodeState["id"], recentActive: boolean): NodeState => ({
  ...leader,
  progress: leader.progress.map((peer) => (peer.id === id ? { ...peer, recentActive } : peer)),
});

const permissive: AmpleConditions = {
  areResponsesIndependent: true,
  deliversBeforeTick: true,
  mayLose: false,
};
const restrictive: AmpleConditions = {
  areResponsesIndependent: false,
  deliversBeforeTick: false,
  mayLose: true,
};

interface Case {
  readonly description: string;
  readonly node?: NodeState;
  readonly message: Message;
  readonly step?: RaftStepResult;
  readonly conditions?: Partial<AmpleConditions>;
  readonly expected: boolean;
}

const withInactivePeer = withRecentActive(follower.id, false);
const marksActive = buildSilentStep(withRecentActive(follower.id, true));
const changesState = buildSilentStep({ ...leader, lead: noNode });
const preCandidate: NodeState = { ...leader, role: "preCandidate" };
const appendResponse = buildMessage("MsgAppResp", 0);
const grantedPreVote = buildMessage("MsgPreVoteResp", 1);

const cases: readonly Case[] = [
  {
    description: "a lower-term message that is ignored",
    message: buildMessage("MsgApp", -1),
    conditions: restrictive,
    expected: true,
  },
  {
    description: "a lower-term message that changes the state",
    message: buildMessage("MsgApp", -1),
    step: changesState,
    expected: false,
  },
  {
    description: "a lower-term message that causes a response",
    message: buildMessage("MsgApp", -1),
    step: { ...buildSilentStep(leader), sent: [appendResponse] },
    expected: false,
  },
  {
    description: "a lower-term message that causes a panic",
    message: buildMessage("MsgApp", -1),
    step: { ...buildSilentStep(leader), panic: "test panic" },
    expected: false,
  },
  {
    description: "a local message, which has no term",
    message: buildMessage("MsgProp", 0, { term: noTerm }),
    expected: false,
  },
  {
    description: "a response that has no effect",
    message: appendResponse,
    conditions: { mayLose: true },
    expected: true,
  },
  { description: "a request", message: buildMessage("MsgApp", 0), expected: false },
  {
    description: "a response when responses are not independent",
    message: appendResponse,
    conditions: restrictive,
    expected: false,
  },
  {
    description: "a response that changes the state",
    message: appendResponse,
    step: changesState,
    expected: false,
  },
  {
    description: "a response with a higher term",
    message: buildMessage("MsgAppResp", 1),
    expected: false,
  },
  {
    description: "a MsgAppResp that only marks its sender active",
    node: withInactivePeer,
    message: appendResponse,
    step: marksActive,
    expected: true,
  },
  {
    description: "a MsgHeartbeatResp that only marks its sender active",
    node: withInactivePeer,
    message: buildMessage("MsgHeartbeatResp", 0),
    step: marksActive,
    expected: true,
  },
  {
    description: "a response that marks its sender active but may be lost",
    node: withInactivePeer,
    message: appendResponse,
    step: marksActive,
    conditions: { mayLose: true },
    expected: false,
  },
  {
    description: "a response that marks another member active",
    node: withRecentActive(leader.id, false),
    message: appendResponse,
    step: buildSilentStep(withRecentActive(leader.id, true)),
    expected: false,
  },
  {
    description: "a MsgVoteResp that marks its sender active",
    node: withInactivePeer,
    message: buildMessage("MsgVoteResp", 0),
    step: marksActive,
    expected: false,
  },
  {
    description: "a MsgVoteResp that has no effect",
    message: buildMessage("MsgVoteResp", 0),
    expected: true,
  },
  {
    description: "a MsgPreVoteResp that has no effect",
    message: buildMessage("MsgPreVoteResp", 0),
    expected: true,
  },
  {
    description: "a MsgPreVoteResp of the current term when responses are not independent",
    message: buildMessage("MsgPreVoteResp", 0),
    conditions: { ...restrictive, deliversBeforeTick: true },
    expected: false,
  },
  {
    description: "a granted pre-vote",
    message: grantedPreVote,
    conditions: { ...restrictive, deliversBeforeTick: true },
    expected: true,
  },
  {
    description: "a granted pre-vote that may arrive after a tick",
    message: grantedPreVote,
    conditions: { deliversBeforeTick: false },
    expected: false,
  },
  {
    description: "a granted pre-vote that is counted",
    node: preCandidate,
    message: grantedPreVote,
    expected: false,
  },
  {
    description: "a granted pre-vote that changes the state",
    message: grantedPreVote,
    step: changesState,
    expected: false,
  },
  {
    description: "a rejected pre-vote",
    message: buildMessage("MsgPreVoteResp", 1, { reject: true }),
    expected: false,
  },
  {
    description: "a vote request that is ignored because of the lease",
    message: buildMessage("MsgVote", 1),
    expected: false,
  },
];

test("a delivery is ample only under the preconditions of the soundness argument", () => {
  for (const {
    description,
    node = leader,
    message,
    step = buildSilentStep(node),
    conditions = {},
    expected,
  } of cases) {
    assert.equal(
      isAmpleDelivery(node, message, step, { ...permissive, ...conditions }),
      expected,
      description,
    );
  }
});

test("a response is not ample if a partition or the tick advance after a restart can precede it", () => {
  const message = buildMessage("MsgHeartbeatResp", 0);
  const isAmple = (partitions: number, pendingAdvanceTicks: number): boolean => {
    const searchConfig = { delay: 0 } as const;
    const setup = buildModelSetup("etcd-3.4", {
      budgets: { ...zeroFaultBudgets, partitions },
      searchConfig,
    });
    const scenario = { ...setup.scenario, targets: [leader.id] };
    const { initial, transitions } = createCluster({ ...setup, scenario });
    const processIndex = leader.id - 1;
    const member = {
      ...initial[0].localStates[processIndex],
      node: withRecentActive(follower.id, false),
      pendingAdvanceTicks,
    };
    return (
      transitions(processIndex, { ...member, inbox: [{ message, age: 0 }] } as Member).ample !==
      null
    );
  };
  assert.deepEqual([isAmple(0, 0), isAmple(1, 0), isAmple(0, 1)], [true, false, false]);
});
