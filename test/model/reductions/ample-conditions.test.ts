/**
 * Tests the conditions under which a delivery is ample, which means that the partial-order
 * reduction explores no other step from its state. Also tests that the chosen ample step commutes
 * with all other steps.
 */

import { expect, test } from "vitest";

import type { ClusterAction } from "#model/cluster/actions.ts";
import { clusterStateKey } from "#model/cluster/cluster.ts";
import type { Member } from "#model/cluster/member.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { noNode, noTerm, asTerm } from "#model/raft/ids.ts";
import type { RaftStepResult } from "#model/raft/inputs.ts";
import { createMessage, type Message, type MessageType } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { isAmpleDelivery, type AmpleConditions } from "#model/reductions/partial-order.ts";
import { computeSuccessors } from "#model/system/successors.ts";
import { buildModelSetup } from "#test/support/model.ts";
import { assertForRandomSetups } from "#test/support/random-config.ts";
import { selectBySuite } from "#test/support/suite.ts";

type State = ClusterTransitionSystem["initial"][number];

interface Step {
  readonly processIndex: number;
  readonly action: ClusterAction;
  readonly after: State;
}

const listSteps = (cluster: ClusterTransitionSystem, state: State): readonly Step[] =>
  computeSuccessors(cluster, state).steps.map(({ processIndex, transition, after }) => ({
    processIndex,
    action: transition.action,
    after,
  }));

/**
 * Returns the only step that the reduced search takes from a state, or null if it takes all steps.
 */
function findAmpleStep(
  cluster: ClusterTransitionSystem,
  state: State,
  steps: readonly Step[],
): Step | null {
  for (const [processIndex, localState] of state.localStates.entries()) {
    const { transitions, ample } = cluster.transitions(processIndex, localState);
    const transition = ample === null ? undefined : transitions[ample];
    if (transition === undefined) continue;
    // Equal messages can differ in age, so the action alone does not identify the step.
    const key = cluster.localStateKey(transition.localState);
    const isAmple = (step: Step): boolean =>
      step.processIndex === processIndex &&
      JSON.stringify(step.action) === JSON.stringify(transition.action) &&
      cluster.localStateKey(step.after.localStates[processIndex]!) === key;
    return steps.find(isAmple) ?? null;
  }
  return null;
}

/**
 * Tests whether an action of the receiving member is exempt from the commutativity check. An action
 * is exempt if it drops or duplicates the message, or advances the election timer after a restart.
 * ample-commutativity.test.ts covers these actions.
 */
const isExempt = ({ kind }: ClusterAction): boolean =>
  ["lose", "duplicate", "crash", "isolate", "peersConnect"].includes(kind);

/** Describes a step that does not commute with the ample step, or returns null if there is none. */
function findNonCommutingStep(
  cluster: ClusterTransitionSystem,
  steps: readonly Step[],
  ample: Step,
): string | null {
  const ampleAction = JSON.stringify(ample.action);
  const afterAmpleFirst = new Set(
    listSteps(cluster, ample.after).map(({ after }) => clusterStateKey(after)),
  );
  for (const other of steps) {
    if (other === ample || (other.processIndex === ample.processIndex && isExempt(other.action)))
      continue;
    const ampleSecond = listSteps(cluster, other.after).filter(
      ({ processIndex, action }) =>
        processIndex === ample.processIndex && JSON.stringify(action) === ampleAction,
    );
    // A member that removes itself stops and drops the message. Both orders must still agree.
    const hasStopped = !other.after.localStates[ample.processIndex]!.up;
    if (hasStopped && afterAmpleFirst.has(clusterStateKey(other.after))) continue;
    if (ampleSecond.length === 0)
      return `${ampleAction} cannot be taken after ${JSON.stringify(other.action)}`;
    if (!ampleSecond.some(({ after }) => afterAmpleFirst.has(clusterStateKey(after)))) {
      return `${ampleAction} and ${JSON.stringify(other.action)} do not commute`;
    }
  }
  return null;
}

const runs = selectBySuite({ fast: 8, slow: 150, extended: 400 });

test("the chosen ample step commutes with every other step", async (context) => {
  let compared = 0;
  await assertForRandomSetups(context, runs, async (setup, choices) => {
    const cluster = createReducedCluster(setup);
    let state: State = cluster.initial[0];
    for (const choice of choices) {
      const steps = listSteps(cluster, state);
      const ample = findAmpleStep(cluster, state, steps);
      if (ample !== null) {
        expect(findNonCommutingStep(cluster, steps, ample)).toBeNull();
        compared += 1;
      }
      const step = steps[choice % Math.max(1, steps.length)];
      if (step === undefined) return;
      state = step.after;
    }
  });
  void context.annotate(`${compared} ample steps checked`);
  expect(compared, "no step was ample").toBeGreaterThan(0);
});

const [follower, , leader] = createReducedCluster(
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
    expect(
      isAmpleDelivery(node, message, step, { ...permissive, ...conditions }),
      description,
    ).toBe(expected);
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
    const { initial, transitions } = createReducedCluster({ ...setup, scenario });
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
  expect([isAmple(0, 0), isAmple(1, 0), isAmple(0, 1)]).toStrictEqual([true, false, false]);
});
