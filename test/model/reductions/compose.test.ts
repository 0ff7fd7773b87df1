/**
 * Tests the reductions that prune transitions, as createCluster combines them. An "ample"
 * transition is one that can be explored instead of all others (see partial-order.ts), and a "dead"
 * message is one that can never have an effect (see dead-messages.ts).
 */

import { expect, test } from "vitest";

import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import { stepWithoutOutput, type RaftStepResult } from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { createDeadMessageTest } from "#model/reductions/dead-messages.ts";
import { isAmpleDelivery } from "#model/reductions/partial-order.ts";
import { selectReductions } from "#model/reductions/registry.ts";
import { assertAcceptsAndRejects } from "#test/support/assertions.ts";
import {
  buildSearchConfig,
  buildLeader,
  buildMember,
  buildMessage,
  buildNode,
  buildNodeMembershipFields,
  buildScenario,
  buildInFlightMessage,
  buildFixtureSetup,
  type MemberFixtureOverrides,
  type ScenarioFixtureOverrides,
} from "#test/support/builders.ts";

const buildCluster = (...args: Parameters<typeof buildFixtureSetup>) =>
  createReducedCluster(buildFixtureSetup(...args));
const withMessage = (
  node: MemberFixtureOverrides,
  ...args: Parameters<typeof buildInFlightMessage>
) => ({
  ...node,
  inbox: [buildInFlightMessage(...args)],
});
const hasAmple = (fields: MemberFixtureOverrides, cluster = buildCluster()) =>
  cluster.transitions(0, buildMember(fields)).ample !== null;
const leader = buildLeader();
const oldVote = withMessage({}, "MsgVote", { term: 4 });
const heartbeatResponse = withMessage(leader, "MsgHeartbeatResp");
const lateGrant = withMessage({}, "MsgPreVoteResp", { term: 6 });

test("a delivery is ample if it has no effect other than marking the sender as active", () => {
  assertAcceptsAndRejects(hasAmple, {
    yes: [
      oldVote,
      heartbeatResponse,
      lateGrant,
      { ...oldVote, pendingAdvanceTicks: 1 },
      withMessage(leader, "MsgAppResp", { index: 6 }),
      withMessage(leader, "MsgVoteResp"),
      withMessage(leader, "MsgPreVoteResp"),
      withMessage({}, "MsgAppResp"),
    ],
    no: [
      {},
      withMessage({}, "MsgApp", { term: 4 }),
      withMessage({ lead: 0 }, "MsgProp", { term: 0 }),
      withMessage({ lead: 0 }, "MsgTransferLeader"),
      withMessage({ role: "candidate" }, "MsgVoteResp"),
      withMessage({}, "MsgPreVoteResp", { term: 6, reject: true }),
      withMessage({}, "MsgVote", { term: 6 }),
      { ...lateGrant, role: "preCandidate", votes: [{ from: 2, granted: true }] },
      { ...lateGrant, pendingAdvanceTicks: 1 },
    ],
  });
});

test("a delivery that panics or changes the member is never ample", () => {
  const conditions = { areResponsesIndependent: true, deliversBeforeTick: true, mayLose: false };
  for (const { message } of [...oldVote.inbox, ...lateGrant.inbox]) {
    assertAcceptsAndRejects(
      (fields: Partial<RaftStepResult>) =>
        isAmpleDelivery(
          buildNode(),
          message,
          { ...stepWithoutOutput(buildNode()), ...fields },
          conditions,
        ),
      {
        yes: [{}],
        no: [{ panic: "bug" }, { node: buildNode({ lead: 0 }) }],
      },
    );
  }
});

test("delivering a response is not ample if a conflicting step can happen first", () => {
  assertAcceptsAndRejects(
    (config: SearchConfigOverrides) => hasAmple(heartbeatResponse, buildCluster(config)),
    {
      yes: [{ delay: "sync" }],
      no: [{ por: false }, { delay: 1 }, { order: "any" }, { loss: 1 }],
    },
  );
  assertAcceptsAndRejects(
    (scenario: ScenarioFixtureOverrides) => hasAmple(heartbeatResponse, buildCluster({}, scenario)),
    {
      yes: [{ budgets: { partitions: 1 }, targets: [2] }],
      no: ["proposals", "transfers", "reads", "partitions"].map((name) => ({
        budgets: { [name]: 1 },
      })),
    },
  );
  const pause = { pauseTicks: 2, budgets: { partitions: 1 } };
  assertAcceptsAndRejects(
    (scenario: ScenarioFixtureOverrides) => hasAmple(oldVote, buildCluster({}, scenario)),
    {
      yes: [{ ...pause, targets: [2] }, { pauseTicks: 2 }, { budgets: pause.budgets }],
      no: [pause],
    },
  );
  expect(hasAmple(withMessage({}, "MsgReadIndexResp"), buildCluster())).toBe(false);
  const replacement: ScenarioFixtureOverrides = { start: "replace-member", steps: ["add"] };
  expect(hasAmple(heartbeatResponse, buildCluster({}, replacement))).toBe(false);
  expect(hasAmple(heartbeatResponse, buildCluster({ delay: "sync" }, replacement))).toBe(true);
  expect(hasAmple(lateGrant, buildCluster({ order: "any" }))).toBe(true);
  expect(hasAmple(withMessage({}, "MsgPreVoteResp"), buildCluster({ order: "any" }))).toBe(false);
});

test("a fast-forward tick after a restart is ample unless the timeout may expire", () => {
  assertAcceptsAndRejects(
    (timer: MemberFixtureOverrides) =>
      hasAmple({ advancing: true, pendingAdvanceTicks: 2, ...timer }),
    {
      yes: [{}],
      no: [{ electionElapsed: 4 }, { electionElapsed: 4, timeoutOpen: false }],
    },
  );
  // A sole voter sends nothing as it elects itself. A learner may time out without any effect.
  const due = { advancing: true, pendingAdvanceTicks: 2, electionElapsed: 4 };
  expect(hasAmple({ ...due, timeoutOpen: false, ...buildNodeMembershipFields([1]) })).toBe(false);
  expect(hasAmple({ ...due, ...buildNodeMembershipFields([2, 3], [1]) })).toBe(false);
});

function isDead(
  fields: MemberFixtureOverrides,
  scenario: ScenarioFixtureOverrides = {},
  config: SearchConfigOverrides = {},
) {
  const isDeadAt = createDeadMessageTest(
    buildCluster(config, scenario),
    buildScenario(scenario),
    buildSearchConfig(config),
    (node) => node,
  );
  const member = buildMember(fields);
  return isDeadAt(member, member.inbox[0]!.message);
}
const activeLeader = buildLeader({}, { recentActive: true });

test("a message is dead if it can never have an effect", () => {
  const reader = { serverReads: { count: 1, waiting: ["1.1"] } };
  assertAcceptsAndRejects(isDead, {
    yes: [
      oldVote,
      withMessage({}, "MsgAppResp"),
      withMessage({}, "MsgVoteResp"),
      withMessage(activeLeader, "MsgHeartbeatResp"),
      withMessage({}, "MsgReadIndexResp"),
      withMessage(reader, "MsgReadIndexResp", { context: "1.0" }),
    ],
    no: [
      heartbeatResponse,
      lateGrant,
      withMessage({}, "MsgPreVoteResp"),
      withMessage({}, "MsgApp", { term: 4 }),
      withMessage({ lead: 0 }, "MsgProp", { term: 0 }),
      withMessage({}, "MsgReadIndexResp", { term: 6 }),
      withMessage({}, "MsgVote"),
      withMessage({ vote: 3 }, "MsgPreVote", { term: 6 }),
      withMessage(reader, "MsgReadIndexResp", { context: "1.1" }),
      withMessage({ ...reader, role: "candidate" }, "MsgReadIndexResp", { context: "1.1" }),
    ],
  });
});

test("a message is not dead if it causes a panic, or answers a read", () => {
  const member = buildMember(oldVote);
  const isKept = (fields: Partial<RaftStepResult>): boolean => {
    const setup = buildFixtureSetup();
    const cluster = createReducedCluster(setup, (node) => ({
      ...stepWithoutOutput(node),
      ...fields,
    }));
    const isDeadAt = createDeadMessageTest(
      cluster,
      setup.scenario,
      setup.searchConfig,
      (node) => node,
    );
    return !isDeadAt(member, member.inbox[0]!.message);
  };
  assertAcceptsAndRejects(isKept, { yes: [{ panic: "bug" }, { readStates: [] }], no: [{}] });
});

test("a response to a leader is not dead if the log may grow or a read ID may be reused", () => {
  const response = withMessage(activeLeader, "MsgHeartbeatResp", { context: "1.1" });
  const reusingIds: ScenarioFixtureOverrides = {
    memberOverrides: { 3: { repeatedRead: "sameId" } },
  };
  assertAcceptsAndRejects((scenario: ScenarioFixtureOverrides) => isDead(response, scenario), {
    yes: [{}],
    no: [reusingIds, { budgets: { proposals: 1 } }, { budgets: { compactions: 1 } }, { steps: [] }],
  });
  expect(isDead(response, {}, { dup: 1 })).toBe(false);
  expect(isDead(withMessage({}, "MsgAppResp"), {}, { dup: 1 })).toBe(true);
  expect(isDead(withMessage(activeLeader, "MsgHeartbeatResp"), reusingIds)).toBe(true);
});

test("an abstraction is applied only if it is requested and sound", () => {
  const isAbstracted = (config: SearchConfigOverrides): boolean =>
    selectReductions(buildFixtureSetup(config)).includes("unread values");
  for (const loss of [0, 1]) {
    expect(isAbstracted({ loss })).toBe(false);
    expect(isAbstracted({ loss, abstraction: "safety", dup: 1 })).toBe(false);
    expect(isAbstracted({ loss, abstraction: "safety" })).toBe(true);
  }
  expect(buildCluster({ termNormalization: false }).canonical).toBeNull();
  expect(buildCluster().canonical!.symmetries).toStrictEqual([]);
  expect(buildCluster({ abstraction: "progress" }).canonical!.symmetries).toStrictEqual([]);
  expect(
    buildCluster({ symmetry: true, abstraction: "safety", loss: 1 }).canonical!.symmetries,
  ).toHaveLength(5);
});

const receive = (config: SearchConfigOverrides, fields: MemberFixtureOverrides, message: Message) =>
  buildCluster(config).receive(0, buildMember(fields), message).outcomes[0]!.localState;

test("with free timers, a dead message is dropped on arrival", () => {
  const free = { timers: "free", delay: "async", skew: "async" } as const;
  assertAcceptsAndRejects(
    (config: SearchConfigOverrides) =>
      receive(config, {}, oldVote.inbox[0]!.message).inbox.length === 0,
    {
      yes: [free],
      no: [{}, { abstraction: "safety" }, { ...free, abstraction: "none" }],
    },
  );
  const heartbeat = buildMessage("MsgHeartbeat");
  expect(receive(free, { electionElapsed: 1 }, heartbeat)).toStrictEqual(
    receive(free, { electionElapsed: 2 }, heartbeat),
  );
  const down = { up: false, electionElapsed: 2 };
  expect(receive(free, down, heartbeat)).toStrictEqual(buildMember(down));
});

test("a safety search explores one delivery order in a stable cluster with lossless FIFO links", () => {
  const stable = withMessage({ isInStableCluster: true }, "MsgHeartbeat");
  const safety = { abstraction: "safety" } as const;
  assertAcceptsAndRejects(
    (config: SearchConfigOverrides) => hasAmple(stable, buildCluster(config)),
    {
      yes: [safety],
      no: [{}, { ...safety, order: "any" }, { ...safety, loss: 1 }],
    },
  );
  expect(hasAmple(withMessage({}, "MsgHeartbeat"), buildCluster(safety))).toBe(false);
  expect(hasAmple({ isInStableCluster: true }, buildCluster(safety))).toBe(false);
});

test("a fast-forward tick after a restart is not ample if it sends pre-vote requests", () => {
  const expiring = {
    advancing: true,
    pendingAdvanceTicks: 2,
    electionElapsed: 4,
    timeoutOpen: false,
  };
  expect(hasAmple(expiring, buildCluster({}, {}, { preVote: true }))).toBe(false);
});
