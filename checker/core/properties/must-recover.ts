/**
 * Decides whether a cluster is required to recover once faults stop (see recovery.ts).
 *
 * No protocol elects a leader if two of three members are down. And etcd itself can get stuck after a
 * membership change, although a majority is running. Neither is a bug of the variant under test, so
 * such states are not counterexamples.
 */

import { maxBy, omit } from "es-toolkit";

import { toObservableMemberState, type Member } from "#model/cluster/member.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import { lastEntryOf } from "./leaders.ts";
import {
  includesDeclaredQuorum,
  includesQuorum,
  isVoterIn,
  mayBeElected,
  viewLaterMemberships,
  viewMembership,
  viewMembershipAt,
} from "./membership.ts";

/** The quorum rule that the variant declares, or undefined if it uses majorities. */
type Quorum = QuorumRule | undefined;

/**
 * Tests whether a cluster must recover if faults stop in this state. It must do so even if it later
 * loses its majority by itself, for example through a panic.
 */
export function mustRecover(members: readonly Member[], quorum: Quorum): boolean {
  if (!hasRunningQuorums(members, quorum) || isExemptFromRecovery(members, quorum)) return false;
  if (quorum === undefined) return true;

  // With custom quorums, a variant may elect a leader that, by its own membership, lacks the members
  // for a commit. That is the variant's design, so it need not recover while such a leader is possible.
  const possibleLeaders = members.filter((member) => canWin(member, members, quorum));
  return possibleLeaders.every((leader) => canCommit(leader, members, quorum));
}

/**
 * Tests whether a cluster is in one of the two states in which etcd itself gets stuck. Recovery is not
 * required from those, even if they arise after faults have stopped.
 */
export function isExemptFromRecovery(members: readonly Member[], quorum: Quorum): boolean {
  // 1. A leader has removed or demoted itself. The library relies on the server to stop it.
  if (members.some(({ up, node }) => up && isRemovedLeader(node))) return true;

  // 2. A majority is running, but nobody can win an election by its own log and membership. The newest log
  // may be that of a member that does not know that it is a voter, or knows that it no longer is.
  if (members.some((member) => canWin(member, members, quorum))) return false;
  return hasRunningQuorums(members, quorum) && !wouldEtcdElectLastLeader(members);
}

/**
 * Tests whether a leader is not a voter in the membership that it has applied. This excludes the
 * variants in which a change counts as soon as it is appended. Their leader has to step down by itself.
 */
export const isRemovedLeader = (node: NodeState): boolean =>
  node.role === "leader" &&
  node.membership === undefined &&
  !isVoterIn(viewMembership(node), node.id);

/**
 * Tests whether etcd could elect a leader where this variant cannot, in which case the variant is at
 * fault.
 *
 * The last leader has one of the newest logs. If all members are running, and all with such a log are
 * voters, then in etcd that leader can win again. If it cannot, the variant has made it forget
 * something.
 */
function wouldEtcdElectLastLeader(members: readonly Member[]): boolean {
  if (!members.every(isUp)) return false;
  const commit = Math.max(...members.map(({ node }) => node.commit));
  const newest = members.filter((member) => members.every((other) => isAsUpToDate(member, other)));
  return newest.every(({ node }) => isVoterIn(viewMembershipAt(node.log, commit), node.id));
}

/**
 * Tests whether a quorum is running, both of the committed voters and of the voters after each pending
 * change.
 */
function hasRunningQuorums(members: readonly Member[], quorum: Quorum): boolean {
  const running = members.filter(isUp).map(({ node }) => node);
  const newest = maxBy(running, ({ commit }) => commit);
  if (newest === undefined) return false;

  const committed = viewMembershipAt(newest.log, newest.commit);
  const pending = running.flatMap(({ log }) => viewLaterMemberships(log, newest.commit));
  return [committed, ...pending].every(
    (view) =>
      includesQuorum(view, members, isUp) &&
      includesDeclaredQuorum(quorum, ["elect", "commit"], view, members, isUp),
  );
}

/**
 * Tests whether a running member is eligible, and has a log for which a quorum of running voters would
 * vote.
 */
function canWin(member: Member, members: readonly Member[], quorum: Quorum): boolean {
  const node = withCommitsApplied(member.node);
  const isSupporter = (voter: Member): boolean => voter.up && isAsUpToDate(member, voter);
  const view = viewMembership(node);
  return (
    member.up &&
    mayBeElected(toObservableMemberState({ ...member, node })) &&
    includesQuorum(view, members, isSupporter) &&
    includesDeclaredQuorum(quorum, ["elect"], view, members, isSupporter)
  );
}

function canCommit({ node }: Member, members: readonly Member[], quorum: QuorumRule): boolean {
  const view = viewMembership(withCommitsApplied(node));
  return includesDeclaredQuorum(quorum, ["commit"], view, members, isUp);
}

/**
 * Once faults stop, a member will apply what it has committed, so we use the membership that it has
 * after that.
 */
const withCommitsApplied = (node: NodeState) => ({
  ...omit(node, ["isApplyPaused"]),
  applied: node.commit,
});

const isUp = ({ up }: Member): boolean => up;

/** Tests whether the other member would accept this one's log in an election (Raft §5.4.1). */
function isAsUpToDate(member: Member, other: Member): boolean {
  const own = lastEntryOf(member);
  const { term, last } = lastEntryOf(other);
  return term < own.term || (term === own.term && last <= own.last);
}
