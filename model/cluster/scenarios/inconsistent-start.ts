/**
 * Recognizes the initial states in which Raft's safety argument (Raft §5.4.3) does not apply, as
 * after a restore from a backup, a wiped disk or a lost vote. Such a state may violate no safety
 * property yet, so this file tests the stronger invariants on which those properties rest.
 */

import { asNodeId, noNode } from "#model/raft/ids.ts";
import { logTermAt } from "#model/raft/log.ts";
import type { NodeState } from "#model/raft/node.ts";
import { hasQuorum } from "#model/raft/quorum.ts";
import { termInSpec, type MemberSpec, type Scenario } from "./scenarios.ts";

type Cluster = readonly MemberSpec[];
/** Tests whether the members that satisfy a condition include a quorum. */
type QuorumTest = (isCounted: (member: MemberSpec) => boolean) => boolean;

/**
 * Tests whether a scenario's own cluster may lack an invariant of Raft. It errs on the safe side:
 * during a membership change, for example, it may return true for a state that Raft can reach.
 */
export function mayStartInconsistent({ cluster, voters: ids }: Scenario): boolean {
  if (cluster === undefined) return false;
  const membership = { voters: ids ?? cluster.map((_, i) => asNodeId(i + 1)), learners: [] };
  const isQuorum: QuorumTest = (isCounted) =>
    hasQuorum(membership, (id) => isCounted(cluster[id - 1]!));
  const isIntact = (member: MemberSpec): boolean =>
    cluster.every((other) => agreeOnLeaders(member, other)) &&
    (member.role !== "leader" || isSourceOfTerm(member, cluster)) &&
    isCommitDurable(member, cluster, isQuorum);
  return mayElectAgain(cluster, isQuorum) || !cluster.every(isIntact);
}

/**
 * Tests whether a leader counts an acknowledgment that its peer cannot have sent. It reads the nodes that
 * were built, because a scenario need not state what a leader remembers.
 */
export const hasFalseAcknowledgment = (nodes: readonly NodeState[]): boolean =>
  nodes.some((leader) =>
    leader.progress.some(({ id, match }) => {
      const { term, log } = nodes[id - 1]!;
      const isCompacted = match < Math.max(log.base.last, leader.log.base.last);
      const hasEntry = isCompacted || logTermAt(log, match) === logTermAt(leader.log, match);
      return match > 0 && (term < leader.term || !hasEntry);
    }),
  );

/** Tests whether a campaign may succeed in the latest term that has had a leader, or before it. */
function mayElectAgain(cluster: Cluster, isQuorum: QuorumTest): boolean {
  const latest = Math.max(
    ...cluster.map((member) => (member.lead === noNode ? endOf(member).term : member.term)),
  );
  return mayElectInTerm(latest, cluster, isQuorum);
}

/** Tests whether a member that has not reached a term may still win an election in it, or before it. */
function mayElectInTerm(term: number, cluster: Cluster, isQuorum: QuorumTest): boolean {
  const isBehind = (member: MemberSpec): boolean => member.term < term;
  const mayGrant = (voter: MemberSpec): boolean =>
    isBehind(voter) ||
    (voter.term === term &&
      endOf(voter).term < term &&
      (voter.vote === noNode || isBehind(cluster[voter.vote - 1]!)));
  return cluster.some(isBehind) && isQuorum(mayGrant);
}

/**
 * Tests whether two members are consistent with one leader per term: in the same term they know the
 * same leader, and a term's entries follow the same entry in both logs. That implies LogMatching.
 */
function agreeOnLeaders(a: MemberSpec, b: MemberSpec): boolean {
  if (a.term === b.term && a.lead !== b.lead && a.lead !== noNode && b.lead !== noNode)
    return false;
  return a.log.every(({ term }) => {
    const [inA, inB] = [endOf(a, term - 1), endOf(b, term - 1)];
    return endOf(b, term).term !== term || (inA.term === inB.term && inA.last === inB.last);
  });
}

/** Tests whether a leader has every entry of its term, at least one, and committed them first. */
function isSourceOfTerm(leader: MemberSpec, cluster: Cluster): boolean {
  const { term, last } = endOf(leader);
  const isAhead = (other: MemberSpec): boolean =>
    (endOf(other, term).term === term && endOf(other, term).last > last) ||
    (other.term === term &&
      other.commit > leader.commit &&
      termInSpec(other, other.commit) === term);
  return term === leader.term && !cluster.some(isAhead);
}

/** Tests whether a quorum has a member's committed entries, and so does everyone it could elect. */
function isCommitDurable(member: MemberSpec, cluster: Cluster, isQuorum: QuorumTest): boolean {
  const { commit } = member;
  if (commit === 0) return true;
  const term = termInSpec(member, commit)!;
  const hasEntry = (other: MemberSpec): boolean => termInSpec(other, commit) === term;
  // A log that ends before the committed entry cannot win the vote of a member that has it.
  function isOutdated(other: MemberSpec): boolean {
    const end = endOf(other);
    return end.term < term || (end.term === term && end.last < commit);
  }
  return isQuorum(hasEntry) && cluster.every((other) => hasEntry(other) || isOutdated(other));
}

/** Returns the term and the index of a member's last entry whose term is at most `maxTerm`. */
const endOf = ({ log }: MemberSpec, maxTerm = Infinity): MemberSpec["log"][number] =>
  log.findLast(({ term }) => term <= maxTerm) ?? { term: 0, last: 0 };
