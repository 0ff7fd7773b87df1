/**
 * Computes a member's cluster configuration for the properties, such as who must be in a leader's
 * quorum.
 *
 * We derive it from the log: the configuration of the snapshot, and then each change in turn. For
 * example, the voters 1, 2 and 3 and an entry that adds 4 give the voters 1 to 4, once that entry is
 * applied. This shares no code with the protocol (model/raft/membership.ts), so that a bug there cannot
 * hide from the properties.
 */

import { union } from "es-toolkit";

import type { ObservableMemberState } from "#model/cluster/member.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { Membership, NodeState, RaftLog } from "#model/raft/node.ts";
import type { QuorumPurpose, QuorumRule } from "#model/raft/rules.ts";
import type { EveryField } from "#model/raft/update.ts";

export interface MembershipView {
  /** The sets of voters of which a quorum needs a majority each. Joint consensus has two. */
  readonly voterSets: readonly (readonly number[])[];
  /** The voters and the learners, in ascending order. */
  readonly members: readonly number[];
}

/** Returns the membership after the changes up to an index of a log, or null if it is fixed. */
export function viewMembershipAt({ base, runs }: RaftLog, index: number): MembershipView | null {
  const initial: EveryField<Membership, "voters" | "learners" | "outgoing"> | undefined =
    base.membership;
  if (initial === undefined) return null;
  let voters: readonly number[] = initial.voters;
  let learners: readonly number[] = [...initial.learners, ...(initial.outgoing?.learners ?? [])];
  let oldVoters: readonly number[] | undefined = initial.outgoing?.voters;
  for (const { change, last } of runs) {
    if (change === undefined || last > index) continue;
    oldVoters = change.kind === "enterJoint" ? voters : undefined;
    if (change.kind === "leaveJoint") continue;
    for (const { kind, member } of change.kind === "enterJoint" ? change.changes : [change]) {
      voters = setPresence(voters, member, kind === "addVoter");
      learners = setPresence(learners, member, kind === "addLearner");
    }
  }
  const voterSets = oldVoters === undefined ? [voters] : [voters, oldVoters];
  return { voterSets, members: union(voters, learners.concat(oldVoters ?? [])).sort() };
}

function setPresence(ids: readonly number[], id: number, isPresent: boolean): readonly number[] {
  const others = ids.filter((other) => other !== id);
  return isPresent ? [...others, id].sort() : others;
}

/**
 * Returns the membership that should be in effect at a member, or null if it is fixed.
 *
 * In etcd, a change counts once it is applied. In some variants it counts once it is appended, and only
 * those have `node.membership`. We use that field only to tell the two apart, because its value may be
 * stale.
 */
export const viewMembership = (node: NodeState): MembershipView | null =>
  node.log.base.membership === undefined ? null : viewChangingMembership(node);

/** Cached, because a search asks this several times in each state, about the same few nodes. */
const viewChangingMembership = memoizeByObject(({ log, applied, membership }: NodeState) =>
  viewMembershipAt(log, membership === undefined ? (applied ?? 0) : Infinity),
);

/** Lists the membership after each change of a log beyond an index. */
export const viewLaterMemberships = (log: RaftLog, index: number): MembershipView[] =>
  log.runs
    .filter(({ change, last }) => change !== undefined && last > index)
    .map(({ last }) => viewMembershipAt(log, last)!);

/** Tests whether the membership at an index of a log is joint, and should end without a request. */
export function awaitsAutoLeave({ base, runs }: RaftLog, index = Infinity): boolean {
  const latest = runs.findLast(({ change, last }) => change !== undefined && last <= index)?.change;
  if (latest === undefined) return base.membership?.outgoing?.autoLeave === true;
  return latest.kind === "enterJoint" && latest.autoLeave;
}

export const isVoterIn = (view: MembershipView | null, id: number): boolean =>
  view?.voterSets.some((voters) => voters.includes(id)) ?? true;

/**
 * Tests whether a member may be elected: it is a voter at its applied index. If changes count once
 * appended, it is a voter at its commit index or after a later change (Raft dissertation §4.2.2).
 */
export function mayBeElected({
  id,
  log,
  commit,
  pausedAt,
  countsAppended,
}: ObservableMemberState): boolean {
  if (!countsAppended) return isVoterIn(viewMembershipAt(log, pausedAt ?? commit), id);
  const views = [viewMembershipAt(log, commit), ...viewLaterMemberships(log, commit)];
  return views.some((view) => isVoterIn(view, id));
}

/** Tests whether those of all `members` that satisfy a condition include a quorum. */
export function includesQuorum<Member extends { readonly node: NodeState }>(
  view: MembershipView | null,
  members: readonly Member[],
  isCounted: (member: Member) => boolean,
): boolean {
  if (view === null) return isMajority(members, isCounted);
  return view.voterSets.every((voters) => isMajority(voters, (id) => isCounted(members[id - 1]!)));
}

/** Like {@link includesQuorum}, but for the quorums that a module declares. It is true if there are none. */
export function includesDeclaredQuorum<Member extends { readonly node: NodeState }>(
  quorum: QuorumRule | undefined,
  purposes: readonly QuorumPurpose[],
  view: MembershipView | null,
  members: readonly Member[],
  isCounted: (member: Member) => boolean,
): boolean {
  if (quorum === undefined) return true;
  return (view?.voterSets ?? [members.map(({ node }) => node.id)]).every((set) => {
    const voters = set.toSorted();
    const ids = voters.filter((id) => isCounted(members[id - 1]!));
    return purposes.every((purpose) => quorum({ purpose, ids, voters }));
  });
}

/** This runs on every state of a graph, so it builds no array. */
function isMajority<Voter>(voters: readonly Voter[], isCounted: (voter: Voter) => boolean) {
  let count = 0;
  for (const voter of voters) if (isCounted(voter)) count += 1;
  return 2 * count > voters.length;
}
