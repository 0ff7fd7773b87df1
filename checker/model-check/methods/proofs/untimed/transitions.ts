/**
 * Lists what the members can do in a state of the untimed model (model.ts): receive or lose a message,
 * tick, accept a write, fail or be repaired. For example, in an idle cluster of three whose leader has
 * crashed, there are two edges: either follower may time out.
 *
 * silence.ts says when a timer may expire, and writes.ts when a write may come. Nothing else here skips an
 * order of steps; partial-order.ts does.
 */

import { ProofFailure } from "#checker/core/findings/method.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { listSnapshotStatusMessages } from "#model/cluster/requests/snapshot-reports.ts";
import { countDeferredRestartTicks } from "#model/raft/restart.ts";
import { forgetPast, isObsolete } from "./forget.ts";
import type { UntimedStep } from "./interner.ts";
import { hasRunningLeader, listHandlingSteps, type UntimedCluster } from "./silence.ts";
import {
  copyUntimedMember,
  hasMember,
  noMembers,
  onlyMember,
  spend,
  updateMember,
  type MemberSet,
  type TickAdvance,
  type UntimedEdge,
  type UntimedMember,
  type UntimedState,
} from "./state.ts";
import { mayPropose } from "./writes.ts";

/** Lists every step of the members in `actors`. */
export function listStepsOf(
  cluster: UntimedCluster,
  state: UntimedState,
  actors: MemberSet,
): UntimedEdge[] {
  const { members, messages, budget } = state;
  const edges: UntimedEdge[] = [];
  for (let i = 0; i < members.length; i += 1) {
    if (!hasMember(actors, i)) continue;
    const { up, advance, isTarget } = members[i]!;
    if (!up) {
      edges.push(...listRestarts(cluster, state, i));
      continue;
    }

    addDeliveriesTo(cluster, state, i, edges);
    // The network is synchronous: every message arrives before the next tick.
    if (messages.length === 0) edges.push(...listTicks(cluster, state, i));
    if (advance !== "none") edges.push(...listAdvances(cluster, state, i));
    if (mayPropose(cluster, state, i)) edges.push(...listWrites(cluster, state, i));
    if (isTarget && budget.crashes + budget.partitions + budget.heals > 0)
      edges.push(...listFaults(cluster, state, i));
  }
  return edges;
}

/** Lists what can become of the oldest message in flight. */
export function listOldestDeliveries(cluster: UntimedCluster, state: UntimedState): UntimedEdge[] {
  const edges: UntimedEdge[] = [];
  addDeliveriesOf(cluster, state, 0, edges);
  return edges;
}

/** Adds the edges for the oldest message on each link to member `i`. */
function addDeliveriesTo(
  cluster: UntimedCluster,
  state: UntimedState,
  i: number,
  edges: UntimedEdge[],
): void {
  let senders = noMembers;
  for (let position = 0; position < state.messages.length; position += 1) {
    const { from, to } = state.messages[position]!;
    if (to !== i || hasMember(senders, from)) continue;
    senders |= onlyMember(from);
    addDeliveriesOf(cluster, state, position, edges);
  }
}

/** Adds the edges on which the message at a position in `state.messages` arrives or is lost. */
function addDeliveriesOf(
  cluster: UntimedCluster,
  { members, messages, budget }: UntimedState,
  position: number,
  edges: UntimedEdge[],
): void {
  const message = messages[position]!;
  const rest = { members, messages: messages.filter((_, i) => i !== position), budget };
  for (const step of listHandlingSteps(cluster, members[message.to]!, message))
    edges.push(applyStep(cluster, rest, message.to, step));
  if (budget.losses > 0) edges.push(toPlainEdge(cluster, spend(rest, "losses")));
}

function listTicks(cluster: UntimedCluster, state: UntimedState, i: number): UntimedEdge[] {
  const { node, ticksSinceReset, advance, isolated } = state.members[i]!;
  // A connected member gets its tick advance before its first tick.
  if (advance !== "none" && !isolated) return [];
  if (node.isLeader) return listLeaderTicks(cluster, state, i);
  if (ticksSinceReset !== cluster.tickLimit) return [];
  const timeouts = cluster.steps.list(node, "timeout");
  return timeouts.map((step) => applyStep(cluster, state, i, step, edgeLabelFlags.time));
}

function listLeaderTicks(cluster: UntimedCluster, state: UntimedState, i: number): UntimedEdge[] {
  const { steps, tickLimit } = cluster;
  const { node, ticksSinceReset } = state.members[i]!;
  // The server reports on every unanswered snapshot before the next tick.
  const reports = listSnapshotStatusMessages(node.state).flatMap((report) =>
    steps.list(node, steps.interner.internMessage(report)),
  );
  if (reports.length > 0) return reports.map((step) => applyStep(cluster, state, i, step));

  // The leader's tick counts for every member that follows it, including itself.
  const members = state.members.map((member) =>
    member.node.lead === node.state.id && member.ticksSinceReset < tickLimit
      ? copyUntimedMember(member, { ticksSinceReset: member.ticksSinceReset + 1 })
      : member,
  );
  const afterTick = { members, messages: [], budget: state.budget };
  const quorumChecks = ticksSinceReset === tickLimit ? steps.list(node, "quorumCheck") : [];
  const ticks = [...steps.list(node, "heartbeat"), ...quorumChecks];
  return ticks.map((step) => applyStep(cluster, afterTick, i, step, edgeLabelFlags.time));
}

/** Classifies a tick advance that is due. An isolated member ticks while it waits for its peers. */
export const classifyAdvance = (isolated: boolean, isTimerAtZero: boolean): TickAdvance =>
  isTimerAtZero && !isolated ? "pending" : "late";

/**
 * Lists the edges on which etcd advances the timer of a restarted member (see `TickAdvance` in
 * state.ts).
 */
function listAdvances(cluster: UntimedCluster, state: UntimedState, i: number): UntimedEdge[] {
  const { node, advance, isolated } = state.members[i]!;
  if (isolated) return [];
  // A pending advance has no effect before the next tick, so it can wait for an empty network.
  if (advance === "pending" && state.messages.length > 0) return [];
  if (node.isLeader)
    throw new ProofFailure(
      "it does not cover a member that is elected before the tick advance after its restart",
    );

  const ticksSinceReset = cluster.tickLimit;
  const advanced = updateMember(state, i, { advance: "none", ticksSinceReset });
  const timeouts = advance === "late" ? cluster.steps.list(node, "timeout") : [];
  const edges = [toPlainEdge(cluster, advanced)];
  for (const step of timeouts) {
    const { target, edgeLabels, resets } = applyStep(cluster, advanced, i, step);
    // The timeout has reset the timer, but the remaining ticks of the advance follow it.
    edges.push({ target: updateMember(target, i, { ticksSinceReset }), edgeLabels, resets });
  }
  return edges;
}

function listWrites(cluster: UntimedCluster, state: UntimedState, i: number): UntimedEdge[] {
  const steps = cluster.steps.list(state.members[i]!.node, "propose");
  return steps.map((step) => applyStep(cluster, spend(state, "proposals"), i, step));
}

/** Lists the crash, the isolation and the reconnection of a running member, as far as budgets allow. */
function listFaults(cluster: UntimedCluster, state: UntimedState, i: number): UntimedEdge[] {
  const { members, budget } = state;
  const { node, isolated, advance } = members[i]!;
  const withoutInbox = { members, messages: state.messages.filter(({ to }) => to !== i), budget };
  const targets: UntimedState[] = [];

  if (budget.crashes > 0) {
    const crashed: Partial<UntimedMember> = {
      node: cluster.steps.crash(node),
      up: false,
      isLeaseExpired: false,
      advance: "none",
    };
    targets.push(updateMember(spend(withoutInbox, "crashes"), i, crashed));
  }
  if (budget.partitions > 0 && !isolated) {
    const cutOff = { isolated: true, advance: advance === "none" ? "none" : "late" } as const;
    targets.push(updateMember(spend(withoutInbox, "partitions"), i, cutOff));
  }
  if (budget.heals > 0 && isolated)
    targets.push(updateMember(spend(state, "heals"), i, { isolated: false }));
  return targets.map((target) => toPlainEdge(cluster, target));
}

function listRestarts(cluster: UntimedCluster, state: UntimedState, i: number): UntimedEdge[] {
  const { node, isTarget, isolated } = state.members[i]!;
  if (!isTarget || state.budget.restarts === 0) return [];
  const defersAdvance = countDeferredRestartTicks(cluster.memberRules[i]!) > 0;
  return cluster.steps.list(node, "restart").map((step) => {
    const advance = defersAdvance ? classifyAdvance(isolated, step.resetsTimer) : "none";
    return applyStep(cluster, updateMember(spend(state, "restarts"), i, { advance }), i, step);
  });
}

/** Returns the edge of an event that is no Raft step, such as a loss or a crash. */
const toPlainEdge = (cluster: UntimedCluster, target: UntimedState): UntimedEdge => ({
  target: forgetPast(cluster, target),
  edgeLabels: 0,
  resets: noMembers,
});

/** Returns the edge on which member `i` takes a Raft step, and sends its messages. */
function applyStep(
  cluster: UntimedCluster,
  state: UntimedState,
  i: number,
  step: UntimedStep,
  edgeLabels = 0,
): UntimedEdge {
  const before = state.members[i]!;
  const after = stepMember(before, step, cluster.tickLimit);
  const members = state.members.slice();
  members[i] = after;

  const messages = state.messages.slice();
  for (const message of step.sent) {
    const receiver = members[message.to]!;
    const isLinked = receiver.up && !receiver.isolated && !before.isolated;
    if (isLinked && !isObsolete(cluster, message, receiver)) messages.push(message);
  }

  // Most steps are in the middle of an exchange under a stable leader, and leave nothing to forget.
  const hasNothingToForget =
    messages.length > 0 &&
    after.node.lead === before.node.lead &&
    after.node.term === before.node.term &&
    after.node.role === before.node.role &&
    hasRunningLeader(after, members);
  const target = { members, messages, budget: state.budget };
  return {
    target: hasNothingToForget ? target : forgetPast(cluster, target),
    edgeLabels: edgeLabels | step.edgeLabels,
    resets: step.resetsTimer ? onlyMember(i) : noMembers,
  };
}

/** Returns a member after a step, and updates what is known about its timer and its lease. */
function stepMember(before: UntimedMember, step: UntimedStep, tickLimit: number): UntimedMember {
  let ticksSinceReset = before.ticksSinceReset;
  let isLeaseExpired = before.isLeaseExpired || !step.isPossibleInLease;
  if (step.resetsTimer) {
    ticksSinceReset = 0;
    isLeaseExpired = false;
  } else if (step.node.lead !== before.node.lead) {
    // What we knew about the timer was relative to the ticks of the old leader.
    ticksSinceReset = tickLimit;
    isLeaseExpired = false;
  }
  const { isolated, isTarget, advance } = before;
  return {
    node: step.node,
    up: true,
    isolated,
    isTarget,
    ticksSinceReset,
    isLeaseExpired,
    advance,
  };
}
