/**
 * Defines what must become of a client's write, for `EventuallyCommitted`.
 *
 * Raft may lose a write whose leader is deposed, so a client retries. This write is its last try: it
 * comes once the leader is stable and the cluster only repeats itself, at any member that is connected to
 * the leader, and no fault or request follows it. A leader must append it. That entry, with the same term
 * and index, must then be committed on each of those members, under whichever leader.
 *
 * A member other than the leader may drop the write, as with etcd's DisableProposalForwarding, provided
 * that it comes to know a leader for the client to try. Writes have no contents in the model, so the
 * write is the next entry that a member appends while it already leads.
 *
 * Joint consensus that should end by itself must do so after this write, if not before. etcd may wait
 * for one, because its leader proposes to leave only when it applies an entry.
 */

import { isEqual, pick } from "es-toolkit";

import type { ClusterAction } from "../../model/cluster/actions.ts";
import type { SharedEffect, WriteHistory } from "../../model/cluster/environment.ts";
import { createSharedEffect } from "../../model/cluster/member-transition.ts";
import { knowsLeader, type Member } from "../../model/cluster/member.ts";
import type { ClusterTransitionSystem } from "../../model/cluster/system.ts";
import type { LogEntryRun, NodeState, RaftLog } from "../../model/raft/node.ts";
import { isLeaderWithQuorum, listLinkedMembers, lastRunOf } from "./invariants.ts";
import { awaitsAutoLeave } from "./membership.ts";

/** A write that has not been submitted, and is meant for no particular leader. */
export const anyWrite: WriteHistory = {
  leader: null,
  connected: [],
  receiver: null,
  entry: null,
  committedBy: [],
};

export const isRunningLeader = ({ up, node }: Member): boolean => up && node.role === "leader";

/**
 * Returns a write for each leader with a majority, of which only a damaged cluster has two. If there is
 * none, any leader will do, because a variant may commit with fewer members.
 */
export function listUnsubmittedWrites(members: readonly Member[]): WriteHistory[] {
  const withQuorum = members.filter(isLeaderWithQuorum);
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
];

/** Tests whether a member's action is no new fault and no request, so that it may follow the write. */
export const isOrdinaryAction = ({ kind }: ClusterAction, { paused }: Member): boolean =>
  ordinaryKinds.includes(kind) || paused !== undefined;

const observedFields = ["id", "role", "term", "commit", "log"] as const;

/** What the history reads of one member's step. */
interface ObservedStep {
  readonly isSubmission: boolean;
  readonly before: Pick<NodeState, (typeof observedFields)[number]>;
  readonly after: ObservedStep["before"];
}

/** Returns the history after a step. */
export function recordWriteStep(
  write: WriteHistory,
  { isSubmission, before, after }: ObservedStep,
): WriteHistory {
  const { id } = after;
  const receiver = write.receiver ?? (isSubmission ? id : null);
  if (receiver === null) return write;
  const { term, last } = lastRunOf(after.log);
  const entry = write.entry ?? (appendsAsLeader({ before, after }) ? { term, last } : null);
  if (entry === null) return { ...write, receiver };
  const commits = !write.committedBy.includes(id) && hasCommitted(after, entry, before.log);
  const committedBy = commits ? [...write.committedBy, id].sort() : write.committedBy;
  // From here on, it does not matter who received the write.
  return { ...write, receiver: write.leader ?? receiver, entry, committedBy };
}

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

/** Tests whether a leader has applied a joint change that should end by itself, and not its end. */
export const hasJointLeader = (members: readonly Member[]): boolean =>
  members.some(
    (member, i) =>
      awaitsAutoLeave(member.node.log, member.node.applied) &&
      isLeaderWithQuorum(member, i, members),
  );

/** Tests whether the write has yet to take effect. The property is violated if that can go on forever. */
export const isWritePending = (write: WriteHistory, members: readonly Member[]): boolean =>
  isClientWaiting(write, members) || (write.entry !== null && hasJointLeader(members));

/** Says why a write that stays pending is a violation. */
export const explainPendingWrite = (write: WriteHistory, members: readonly Member[]): string =>
  isClientWaiting(write, members)
    ? "under a stable leader, a write is never committed on every member"
    : "under a stable leader, joint consensus never ends by itself, even after a write";

function isClientWaiting(
  { leader, connected, receiver, entry, committedBy }: WriteHistory,
  members: readonly Member[],
): boolean {
  if (receiver === null) return false;
  if (entry === null) return receiver === leader || !knowsLeader(members[receiver - 1]!.node);
  // No fault follows the write, so a member that stops without a panic has applied its own removal.
  const isRemoved = ({ up, panic }: Member): boolean => !up && panic === null;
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
  ...cluster,
  transitions(processIndex, member) {
    const enabled = cluster.transitions(processIndex, member);
    const before = pick(member.node, observedFields);
    const transitions = enabled.transitions.map((transition) => {
      const after = pick(transition.localState.node, observedFields);
      const isSubmission = transition.kind === "propose";
      if (!isSubmission && after.commit === before.commit && isEqual(after.log, before.log))
        return transition;
      const sharedEffect: EffectOnWrite = {
        ...(transition.sharedEffect ?? createSharedEffect(member)),
        step: { isSubmission, before, after },
      };
      return { ...transition, sharedEffect };
    });
    return { ...enabled, transitions };
  },
  guard(shared, effect: EffectOnWrite) {
    const result = cluster.guard(shared, effect);
    if (result.shared === null) return result;
    const { write: old = anyWrite } = shared;
    const write = effect.step === undefined ? old : recordWriteStep(old, effect.step);
    return { ...result, shared: write === anyWrite ? result.shared : { ...result.shared, write } };
  },
});
