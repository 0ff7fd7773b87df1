/** Commutativity and preconditions of ample steps. */

import assert from "node:assert/strict";
import test from "node:test";

import { computeSuccessors, globalStateKey } from "../../../checker/explore/successors.ts";
import { createCluster, resolveSetup } from "../../../checker/check/setup.ts";
import type { ClusterAction } from "../../../model/cluster/actions.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { Member } from "../../../model/cluster/member.ts";
import { zeroFaultBudgets } from "../../../model/cluster/config.ts";
import { noNode, noTerm, asTerm } from "../../../model/raft/ids.ts";
import type { RaftStepResult as NodeStep } from "../../../model/raft/inputs.ts";
import type { Message, MessageType } from "../../../model/raft/message.ts";
import { createMessage } from "../../../model/raft/message.ts";
import type { NodeState } from "../../../model/raft/node.ts";
import { isAmpleDelivery } from "../../../model/reductions/partial-order.ts";
import type { AmpleConditions } from "../../../model/reductions/partial-order.ts";
import { assertForRandomSetups } from "../../support/random-config.ts";
import { isSlowSuite } from "../../support/suite.ts";

type State = ClusterTransitionSystem["initial"][number];

const runs = isSlowSuite ? 2000 : 20;

interface Step {
  readonly processIndex: number;
  readonly action: ClusterAction;
  readonly after: State;
}

const stepsFrom = (cluster: ClusterTransitionSystem, state: State): readonly Step[] =>
  computeSuccessors(cluster, state).steps.map(({ processIndex, transition, after }) => ({
    processIndex,
    action: transition.action,
    after,
  }));

/** The step that a reduced search takes here, and only that one; null: it takes all. */
function ampleStep(
  cluster: ClusterTransitionSystem,
  state: State,
  steps: readonly Step[],
): Step | null {
  for (const [processIndex, localState] of state.localStates.entries()) {
    const { transitions, ample } = cluster.transitions(processIndex, localState);
    const transition = ample === null ? undefined : transitions[ample];
    if (transition === undefined) continue;
    // Alike messages may be of different ages, so the action alone does not say which one it is.
    const key = cluster.localStateKey(transition.localState);
    const isIt = (step: Step): boolean =>
      step.processIndex === processIndex &&
      JSON.stringify(step.action) === JSON.stringify(transition.action) &&
      cluster.localStateKey(
        step.after.localStates[processIndex] as State["localStates"][number],
      ) === key;
    return steps.find(isIt) ?? null;
  }
  return null;
}

/**
 * The environment takes the message away, or gives it twice; the search has that from less. Or the member
 * makes up its ticks before it reads on, and what it ignores now it ignores then.
 */
const takesAway = ({ kind }: ClusterAction): boolean =>
  ["lose", "duplicate", "crash", "isolate", "peersConnect"].includes(kind);

/** Why the step may not come first: another that it does not commute with; null: there is none. */
function disagreement(
  cluster: ClusterTransitionSystem,
  steps: readonly Step[],
  ample: Step,
): string | null {
  const text = JSON.stringify(ample.action);
  const afterFirst = new Set(
    stepsFrom(cluster, ample.after).map(({ after }) => globalStateKey(cluster, after)),
  );
  for (const other of steps) {
    if (other === ample || (other.processIndex === ample.processIndex && takesAway(other.action)))
      continue;
    const later = stepsFrom(cluster, other.after).filter(
      ({ processIndex, action }) =>
        processIndex === ample.processIndex && JSON.stringify(action) === text,
    );
    if (later.length === 0) return `${text} cannot be taken after ${JSON.stringify(other.action)}`;
    if (!later.some(({ after }) => afterFirst.has(globalStateKey(cluster, after)))) {
      return `${text} and ${JSON.stringify(other.action)} lead elsewhere in the other order`;
    }
  }
  return null;
}

test("the chosen ample step commutes with every other step", async (context) => {
  let compared = 0;
  await assertForRandomSetups(context, runs, async (question, random) => {
    const cluster = createCluster(question);
    let state: State = cluster.initial[0];
    for (const number of random) {
      const steps = stepsFrom(cluster, state);
      const ample = ampleStep(cluster, state, steps);
      if (ample !== null) {
        assert.equal(disagreement(cluster, steps, ample), null);
        compared += 1;
      }
      const step = steps[number % Math.max(1, steps.length)];
      if (step === undefined) return;
      state = step.after;
    }
  });
  context.diagnostic(`${compared} steps that come first`);
  assert.ok(compared > 0, "nothing came first");
});

const [follower, , leader] = createCluster(
  resolveSetup("etcd-3.4", { budgets: {}, searchConfig: {} }),
).initial[0].localStates.map(({ node }) => node) as [NodeState, NodeState, NodeState];

const answer = (type: MessageType, ahead: number, rest: Partial<Message> = {}): Message =>
  createMessage(leader.id, type, follower, { term: asTerm(leader.term + ahead), ...rest });

const without = (node: NodeState): NodeStep => ({
  node,
  sent: [],
  events: [],
  drawn: 0,
  error: null,
  panic: null,
});

/** The leader with what it knows of who is active. */
const knowing = (id: NodeState["id"], recentActive: boolean): NodeState => ({
  ...leader,
  progress: leader.progress.map((peer) => (peer.id === id ? { ...peer, recentActive } : peer)),
});

const everywhere: AmpleConditions = {
  areResponsesIndependent: true,
  deliversBeforeTick: true,
  mayLose: false,
};
const nowhere: AmpleConditions = {
  areResponsesIndependent: false,
  deliversBeforeTick: false,
  mayLose: true,
};

interface Case {
  readonly says: string;
  readonly node?: NodeState;
  readonly message: Message;
  readonly step?: NodeStep;
  readonly where?: Partial<AmpleConditions>;
  readonly is: boolean;
}

const silent = knowing(follower.id, false);
const heard = without(knowing(follower.id, true));
const elsewhere = without({ ...leader, lead: noNode });
const preCandidate: NodeState = { ...leader, role: "preCandidate" };
const appended = answer("MsgAppResp", 0);
const granted = answer("MsgPreVoteResp", 1);

const cases: readonly Case[] = [
  { says: "old and ignored", message: answer("MsgApp", -1), where: nowhere, is: true },
  { says: "old, but not ignored", message: answer("MsgApp", -1), step: elsewhere, is: false },
  {
    says: "old, but answered",
    message: answer("MsgApp", -1),
    step: { ...without(leader), sent: [appended] },
    is: false,
  },
  {
    says: "old, but a panic",
    message: answer("MsgApp", -1),
    step: { ...without(leader), panic: "it panics" },
    is: false,
  },
  { says: "local, and so not old", message: answer("MsgProp", 0, { term: noTerm }), is: false },
  { says: "an answer that changes nothing", message: appended, where: { mayLose: true }, is: true },
  { says: "not an answer", message: answer("MsgApp", 0), is: false },
  { says: "an answer where answers are not quiet", message: appended, where: nowhere, is: false },
  { says: "an answer that changes more", message: appended, step: elsewhere, is: false },
  { says: "an answer of a term ahead", message: answer("MsgAppResp", 1), is: false },
  { says: "an append's answer, heard", node: silent, message: appended, step: heard, is: true },
  {
    says: "a heartbeat's answer, heard",
    node: silent,
    message: answer("MsgHeartbeatResp", 0),
    step: heard,
    is: true,
  },
  {
    says: "an answer that is heard, or lost",
    node: silent,
    message: appended,
    step: heard,
    where: { mayLose: true },
    is: false,
  },
  {
    says: "an answer that makes another member active",
    node: knowing(leader.id, false),
    message: appended,
    step: without(knowing(leader.id, true)),
    is: false,
  },
  {
    says: "a vote, heard",
    node: silent,
    message: answer("MsgVoteResp", 0),
    step: heard,
    is: false,
  },
  { says: "a vote that changes nothing", message: answer("MsgVoteResp", 0), is: true },
  { says: "a pre-vote that changes nothing", message: answer("MsgPreVoteResp", 0), is: true },
  {
    says: "a pre-vote of this term where answers are not quiet",
    message: answer("MsgPreVoteResp", 0),
    where: { ...nowhere, deliversBeforeTick: true },
    is: false,
  },
  {
    says: "a granted pre-vote",
    message: granted,
    where: { ...nowhere, deliversBeforeTick: true },
    is: true,
  },
  {
    says: "a granted pre-vote, with a tick first",
    message: granted,
    where: { deliversBeforeTick: false },
    is: false,
  },
  { says: "a granted pre-vote that is counted", node: preCandidate, message: granted, is: false },
  { says: "a granted pre-vote that changes more", message: granted, step: elsewhere, is: false },
  { says: "a refused pre-vote", message: answer("MsgPreVoteResp", 1, { reject: true }), is: false },
  { says: "a request that a lease ignores", message: answer("MsgVote", 1), is: false },
];

test("a delivery is ample only under the argument's preconditions", () => {
  for (const { says, node = leader, message, step = without(node), where = {}, is } of cases) {
    assert.equal(isAmpleDelivery(node, message, step, { ...everywhere, ...where }), is, says);
  }
});

test("a response is not ample if a partition or tick advance can precede it", () => {
  const message = answer("MsgHeartbeatResp", 0);
  const isFirst = (partitions: number, pendingAdvanceTicks: number): boolean => {
    const searchConfig = { delay: 0 } as const;
    const question = resolveSetup("etcd-3.4", {
      budgets: { ...zeroFaultBudgets, partitions },
      searchConfig,
    });
    const scenario = { ...question.scenario, targets: [leader.id] };
    const { initial, transitions } = createCluster({ ...question, scenario });
    const processIndex = leader.id - 1;
    const member = {
      ...initial[0].localStates[processIndex],
      node: knowing(follower.id, false),
      pendingAdvanceTicks,
    };
    return (
      transitions(processIndex, { ...member, inbox: [{ message, age: 0 }] } as Member).ample !==
      null
    );
  };
  assert.deepEqual([isFirst(0, 0), isFirst(1, 0), isFirst(0, 1)], [true, false, false]);
});
