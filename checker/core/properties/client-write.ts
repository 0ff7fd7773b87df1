/**
 * Defines what must become of a client's write, for `EventuallyCommitted`.
 *
 * Whenever a leader that lasts appends a write, that entry, with the same term and index, must be committed
 * on each member that is connected to it. No fault or request follows the write.
 *
 * Raft may also turn a write down, or lose it with its leader, and the client then tries again. That must
 * not go on forever. So once the cluster has *settled*, and can repeat its states under one leader:
 * - The leader must append a write, also one that a member has forwarded. A member may instead refuse to
 *   forward it, as with etcd's DisableProposalForwarding, if it comes to know a leader for the client to try.
 * - If only a fault could depose the leader, the write must commit even if it causes a change of leader.
 * - Joint consensus that was requested to end by itself must do so after the write. etcd may wait for
 *   one, because its leader proposes to leave only when it applies an entry.
 *
 * Writes have no contents in the model, so the write is the next entry that a member appends while it
 * already leads.
 */

import { isEqual, pick } from "es-toolkit";

import type { ClusterAction } from "#model/cluster/actions.ts";
import type { SharedEffect, WriteHistory } from "#model/cluster/environment.ts";
import { extendEffect } from "#model/cluster/member-transition.ts";
import { knowsLeader, type Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import {
  type ClusterState,
  type ClusterTransitionSystem,
  mapTransitions,
} from "#model/cluster/system.ts";
import type { Message } from "#model/raft/message.ts";
import type { ConfChange, LogEntryRun, NodeState, RaftLog } from "#model/raft/node.ts";
import { lastRunOf } from "./invariants.ts";
import { isInClusterOf, listLeadersWithQuorum, listLinkedMembers } from "./leaders.ts";
import { awaitsAutoLeave, viewMembershipAt } from "./membership.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import { findDeclaredQuorum, findRegisteredModule } from "#model/cluster/variant-modules.ts";

/** A write that has not been submitted, and is meant for no particular leader. */
export const anyWrite: WriteHistory = {
  leader: null,
  connected: [],
  receiver: null,
  isForwarded: false,
  isLeaderLost: false,
  endsJoint: false,
  entry: null,
  committedBy: [],
};

export const isRunningLeader = ({ up, node }: Member): boolean => up && node.role === "leader";

/**
 * Returns a write for each leader with a quorum, of which only a damaged cluster has two. If there is
 * none, any leader will do, because a variant may commit with fewer members.
 */
export function listUnsubmittedWrites(
  members: readonly Member[],
  quorum?: QuorumRule,
): WriteHistory[] {
  const withQuorum = listLeadersWithQuorum(members, quorum);
  return (withQuorum.length > 0 ? withQuorum : members.filter(isRunningLeader)).map((leader) => ({
    ...anyWrite,
    leader: leader.node.id,
    connected: listLinkedMembers(leader, members).map(({ node }) => node.id),
  }));
}

const ordinaryKinds: readonly ClusterAction["kind"][] = [
  "tick",
  "missedTick",
  "deliver",
  "reportSnapshot",
  "peersConnect",
  "advance",
  "resumeApply",
  "notice",
];

/** Tests whether a member's action is no new fault and no request, so that it may follow the write. */
export const isOrdinaryAction = ({ kind }: ClusterAction, { paused }: Member): boolean =>
  ordinaryKinds.includes(kind) || paused !== undefined;

const observedFields = ["id", "role", "term", "commit", "log"] as const;

/** What the history reads of one member's step. */
interface ObservedStep {
  readonly isSubmission: boolean;
  readonly forwards?: boolean;
  readonly before: Pick<NodeState, (typeof observedFields)[number]>;
  readonly after: ObservedStep["before"];
}

/**
 * Tests whether a member takes on passing the write to the leader. A module may use any of its own
 * messages for that, at once or later. So it accepts a write on which it acts without returning an error.
 */
export function forwardsWrite(
  { rules, steps }: Pick<ClusterTransitionSystem, "rules" | "steps">,
  before: NodeState,
  { action, sent }: { readonly action: ClusterAction; readonly sent: readonly Message[] },
): boolean {
  if (sent.some(({ type }) => type === "MsgProp")) return true;
  if (action.kind !== "propose" || !findRegisteredModule(rules.module)?.messages) return false;
  return (
    before.role !== "leader" &&
    steps
      .outcomes(before, { kind: "propose" })
      .some(
        ({ step }) =>
          step.error === null && (sent.length > 0 || !isEqual(step.node.own, before.own)),
      )
  );
}

/** Returns the history after a step. */
export function recordWriteStep(old: WriteHistory, step: ObservedStep): WriteHistory {
  const { isSubmission, forwards = false, before, after } = step;
  const { id } = after;
  const write = losesLeader(old, step) ? { ...old, isLeaderLost: true } : old;
  const receiver = write.receiver ?? (isSubmission ? id : null);
  if (receiver === null) return write;
  const { term, last } = lastRunOf(after.log);
  const entry = write.entry ?? (appendsAsLeader({ before, after }) ? { term, last } : null);
  if (entry === null) return { ...write, receiver, isForwarded: write.isForwarded || forwards };
  const commits = !write.committedBy.includes(id) && hasCommitted(after, entry, before.log);
  const committedBy = commits ? [...write.committedBy, id].sort() : write.committedBy;
  // From here on, it does not matter how the write has reached the leader.
  return { ...write, receiver: write.leader ?? receiver, isForwarded: false, entry, committedBy };
}

const changesLeadership = ({ before, after }: ObservedStep): boolean =>
  (before.role === "leader" || after.role === "leader") &&
  (before.role !== after.role || before.term !== after.term);

const losesLeader = ({ leader }: WriteHistory, step: ObservedStep): boolean =>
  leader !== null &&
  changesLeadership(step) &&
  (step.after.id === leader || step.after.role === "leader");

function appendsAsLeader({ before, after }: Pick<ObservedStep, "before" | "after">): boolean {
  const { term, last } = lastRunOf(after.log);
  return before.role === "leader" && term === before.term && last > lastRunOf(before.log).last;
}

/**
 * Tests whether a member has committed an entry. A snapshot does not say which entries it replaced, so
 * it is taken to hold this one. The member that made the snapshot is judged by its own log.
 *
 * @param earlier - The member's log before a step in which it may have compacted the entry.
 */
export function hasCommitted(
  { commit, log }: Pick<NodeState, "commit" | "log">,
  { term, last: index }: LogEntryRun,
  earlier = log,
): boolean {
  const findTerm = ({ base, runs }: RaftLog) =>
    index < base.last ? undefined : [base, ...runs].find(({ last }) => index <= last)?.term;
  if (commit < index) return false;
  return index < log.base.last ? (findTerm(earlier) ?? term) === term : findTerm(log) === term;
}

const listJointLeaders = (members: readonly Member[], quorum?: QuorumRule): Member[] =>
  listLeadersWithQuorum(members, quorum).filter(
    ({ node }) => viewMembershipAt(node.log, node.applied ?? 0)?.voterSets.length === 2,
  );

export const isManualJoint = (change?: ConfChange): boolean =>
  change?.kind === "enterJoint" && !change.autoLeave;

/**
 * Tests whether a leader has applied a joint change that should end by itself, and not its end. A module may
 * lose `autoLeave` on the way to the log, so the requests count too. They leave no doubt unless one of
 * them, or an initial entry, lacked it. Planned changes come one after the other, so their last one counts.
 */
export function mustEndJoint(
  { variant, scenario }: ModelSetup,
  { localStates, shared }: ClusterState,
): boolean {
  const leaders = listJointLeaders(localStates, findDeclaredQuorum(variant.rules));
  if (leaders.some(({ node }) => awaitsAutoLeave(node.log, node.applied))) return true;
  if (leaders.length === 0 || variant.rules.module === undefined || shared.hasManualJoint)
    return false;
  const { steps = [], cluster = [] } = scenario;
  const planned = steps
    .slice(0, shared.requestedChanges ?? 0)
    .filter((step) => typeof step !== "string")
    .findLast(({ kind }) => kind === "enterJoint");
  const initial = cluster.flatMap(({ log }) => log.map(({ change }) => change));
  return !(planned === undefined ? initial : [planned]).some(isManualJoint);
}

/** Tests whether the write has yet to take effect. The property is violated if that can go on forever. */
export const isWritePending = (
  write: WriteHistory,
  members: readonly Member[],
  quorum?: QuorumRule,
): boolean =>
  isClientWaiting(write, members) ||
  (write.endsJoint && write.entry !== null && listJointLeaders(members, quorum).length > 0);

/** Says why a write that stays pending is a violation. */
export function explainPendingWrite(write: WriteHistory, members: readonly Member[]): string {
  if (write.isForwarded) return "under a stable leader, a forwarded write is never appended";
  return isClientWaiting(write, members)
    ? "under a stable leader, a write is never committed on every member"
    : "under a stable leader, joint consensus never ends by itself, even after a write";
}

export function isClientWaiting(
  { leader, connected, receiver, isForwarded, entry, committedBy }: WriteHistory,
  members: readonly Member[],
): boolean {
  if (receiver === null) return false;
  if (entry === null) {
    const { node } = members[receiver - 1]!;
    const canRedirect = knowsLeader(node) && isRunningLeader(members[node.lead - 1]!);
    return receiver === leader || isForwarded || !canRedirect;
  }
  // No fault follows the write, so a member that stops without a panic has applied its own removal.
  const isRemoved = (member: Member): boolean =>
    member.up
      ? !isInClusterOf(members[leader! - 1]!, member) && member.node.id !== leader
      : member.panic === null;
  return connected.some((id) => !committedBy.includes(id) && !isRemoved(members[id - 1]!));
}

interface EffectOnWrite extends SharedEffect {
  readonly step?: ObservedStep;
}

/** Tests whether a leader appends an entry before the write. The write could then be mistaken for one. */
export const appendsUnasked = ({ receiver }: WriteHistory, { step }: EffectOnWrite): boolean =>
  receiver === null && step !== undefined && !step.isSubmission && appendsAsLeader(step);

/** Makes a cluster keep the history of one write in its shared state. It starts as {@link anyWrite}. */
export const followWrite = (cluster: ClusterTransitionSystem): ClusterTransitionSystem => ({
  ...mapTransitions(cluster, (transition, member) => {
    const before = pick(member.node, observedFields);
    const after = pick(transition.localState.node, observedFields);
    const isSubmission = transition.kind === "propose";
    const forwards = forwardsWrite(cluster, member.node, transition);
    const step = { isSubmission, forwards, before, after };
    const keepsLog = after.commit === before.commit && isEqual(after.log, before.log);
    if (keepsLog && !isSubmission && !forwards && !changesLeadership(step)) return transition;
    return extendEffect<EffectOnWrite>(transition, { step });
  }),
  guard(shared, effect: EffectOnWrite) {
    const result = cluster.guard(shared, effect);
    if (result.shared === null) return result;
    const { write: old = anyWrite } = shared;
    const write = effect.step === undefined ? old : recordWriteStep(old, effect.step);
    return { ...result, shared: write === anyWrite ? result.shared : { ...result.shared, write } };
  },
});
