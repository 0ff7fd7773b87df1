/** Defines what a cluster must be able to do once faults stop, and when that can be asked of it. */

import { isEqual, maxBy } from "es-toolkit";

import type { FaultBudgets } from "../../model/cluster/budgets.ts";
import type { WriteHistory } from "../../model/cluster/environment.ts";
import { toObservableMemberState, type Member } from "../../model/cluster/member.ts";
import type { NodeState } from "../../model/raft/node.ts";
import type { RecoveryGoalName } from "../../traces/format/documents.ts";
import { hasLeaderWithQuorum, lastEntryOf, listMembersLinkedToLeader } from "./invariants.ts";
import {
  includesQuorum,
  isVoterIn,
  mayBeElected,
  viewLaterMemberships,
  viewMembership,
  viewMembershipAt,
} from "./membership.ts";

/** It is violated by a trap: a state from which no execution without faults reaches some goal. */
export const eventuallyRecovers = {
  kind: "trap",
  name: "EventuallyRecovers",
  description:
    "Once faults stop with a majority connected, the cluster can elect a leader, catch up, commit a write, answer a read and change its membership.",
} as const;
export type RecoveryProperty = typeof eventuallyRecovers;

/** A condition on the cluster, or a request that some member must serve. Either one suffices. */
export interface RecoveryGoal {
  readonly name: RecoveryGoalName;
  /** Completes the sentence "The cluster can never ...". */
  readonly task: string;
  /** `write` is the history of the request "propose", once that has been made. */
  readonly isMet?: (members: readonly Member[], write?: WriteHistory) => boolean;
  /** The kind of action that makes the request, and the budget that allows it once. */
  readonly request?: "propose" | "read" | "change";
  readonly budgets?: Partial<FaultBudgets>;
  /** The role of the members that an attempt asks. Default: leader. */
  readonly askedRole?: NodeState["role"];
  /** Tests whether a member has served the request between two of its states. */
  readonly isServed?: (before: Member, after: Member) => boolean;
}

/** Catching up precedes the write, because a write can wake replication that would sleep forever. */
export const recoveryGoals: readonly RecoveryGoal[] = [
  { name: "elect", task: "elect a leader with a quorum", isMet: hasLeaderWithQuorum },
  {
    name: "catchUp",
    task: "commit a leader's whole log on all running members",
    isMet: (members) => holdsForSomeLeader(members, hasCommittedLog),
  },
  {
    name: "follow",
    task: "make its leader known to all running members",
    isMet: (members) => holdsForSomeLeader(members, follows),
  },
  {
    name: "commit",
    task: "commit a write",
    request: "propose",
    budgets: { proposals: 1 },
    isMet: (_members, write) => write !== undefined && write.committedBy.length > 0,
  },
  {
    name: "read",
    task: "answer a read",
    request: "read",
    budgets: { reads: 1 },
    isServed: endsRead,
  },
  {
    name: "followerRead",
    task: "answer a read at a follower",
    isMet: (members) => listMembersLinkedToLeader(members).length < 2,
    request: "read",
    askedRole: "follower",
    budgets: { reads: 1 },
    isServed: (before, after) => after.node.role !== "leader" && endsRead(before, after),
  },
  {
    name: "change",
    task: "change its membership",
    request: "change",
    budgets: { reconfigurations: 1 },
    isServed: (before, after) => !isEqual(viewApplied(before.node), viewApplied(after.node)),
  },
];

/** Tests whether a goal can be asked of a cluster. A change needs three members whose membership is not fixed. */
export const isGoalApplicable = ({ request }: RecoveryGoal, members: readonly Member[]): boolean =>
  request !== "change" || (members.length > 2 && members[0]!.node.applied !== undefined);

/** Tests whether the leader's members all follow it, and have committed its entire log. */
export const isCaughtUp = (members: readonly Member[]): boolean =>
  holdsForSomeLeader(members, (...pair) => follows(...pair) && hasCommittedLog(...pair));

/** Tests whether there is a leader with a quorum, for which a condition holds on all of its members. */
function holdsForSomeLeader(
  members: readonly Member[],
  holds: (member: Member, leader: Member) => boolean,
): boolean {
  const linked = listMembersLinkedToLeader(members);
  return linked.some(
    (leader) => leader.node.role === "leader" && linked.every((member) => holds(member, leader)),
  );
}

function follows({ node }: Member, leader: Member): boolean {
  return node.lead === leader.node.id;
}

function hasCommittedLog({ node }: Member, leader: Member): boolean {
  return node.commit >= lastEntryOf(leader).last;
}

function endsRead(before: Member, after: Member): boolean {
  const { count = 0, waiting = [] } = before.serverReads ?? {};
  if (after.serverReads === undefined || after.serverReads.waiting.length > 0) return false;
  return waiting.length > 0 || after.serverReads.count > count;
}

/**
 * Tests the premise of recovery, on the members that are running:
 * - They are a majority of the committed voters, and of the voters after each pending change.
 * - One of them can win an election by its own log and membership. A majority alone does not
 *   guarantee that: the newest log may be that of a member that does not know that it is a voter.
 * - No leader has removed or demoted itself. The library relies on the server to stop such a leader.
 * - Every server applies what is committed.
 */
export function mustRecover(members: readonly Member[]): boolean {
  const running = members.filter(({ up }) => up);
  const newest = maxBy(running, ({ node }) => node.commit)?.node;
  if (newest === undefined || running.some(({ node }) => isRemovedLeader(node))) return false;
  if (running.some(({ node }) => node.isApplyPaused)) return false;
  const canWin = (candidate: Member): boolean => {
    const end = lastEntryOf(candidate);
    const isSupporter = (voter: Member): boolean => {
      const { term, last } = lastEntryOf(voter);
      return voter.up && (term < end.term || (term === end.term && last <= end.last));
    };
    const view = viewMembership(candidate.node);
    return (
      mayBeElected(toObservableMemberState(candidate)) && includesQuorum(view, members, isSupporter)
    );
  };
  const pending = running.flatMap(({ node }) => viewLaterMemberships(node.log, newest.commit));
  return (
    [viewApplied(newest), ...pending].every((view) =>
      includesQuorum(view, members, ({ up }) => up),
    ) && running.some(canWin)
  );
}

/** If changes count once appended, a leader that is no longer a voter has to step down by itself. */
export const isRemovedLeader = (node: NodeState): boolean =>
  node.role === "leader" &&
  node.membership === undefined &&
  (!node.progress.some(({ id }) => id === node.id) || !isVoterIn(viewMembership(node), node.id));

const viewApplied = ({ log, applied }: NodeState) => viewMembershipAt(log, applied ?? 0);
