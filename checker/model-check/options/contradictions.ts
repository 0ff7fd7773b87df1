/**
 * Finds the ways in which the members of an initial state contradict each other. For example, after
 * `--set sn-2.term=160`, sn-2 leads a term in which nobody has voted for it. A violation that began in
 * such a state would say nothing about Raft.
 *
 * Every reachable state passes these tests, but a state that passes them need not be reachable.
 */

import { compact } from "es-toolkit";

import { termInSpec, type InitialMemberSpec } from "#model/cluster/scenarios/scenarios.ts";
import { noNode } from "#model/raft/ids.ts";

interface Cluster {
  /** All members, in the order of their member numbers. */
  readonly members: readonly InitialMemberSpec[];
  readonly voters: readonly InitialMemberSpec[];
}

/**
 * Returns a clause for each contradiction, such as "term 151 has two leaders".
 *
 * @param knownCommit - The entries up to this index are assumed to be committed, so we do not test
 *   whether a member that lacks them could be elected.
 */
export function listContradictions(cluster: Cluster, knownCommit: number): string[] {
  const leaders = cluster.members.filter(({ role }) => role === "leader");
  return cluster.members.flatMap((member) => [
    ...checkCommit(member, cluster, knownCommit),
    ...checkSupport(member, cluster),
    ...checkElection(member, cluster),
    ...leaders.flatMap((leader) => [...checkAgainstLeader(member, leader)]),
  ]);
}

/** A committed entry is on a majority, and on every member that can still be elected. */
function* checkCommit(member: InitialMemberSpec, cluster: Cluster, knownCommit: number) {
  if (!isMajority(cluster, (voter) => hasCommittedEntries(voter, member)))
    yield `${member.name} has committed entries that no majority has`;
  if (member.commit <= knownCommit) return;

  // As in Figure 8 of the Raft paper, an entry on a majority can still be overwritten.
  const isElectable = (candidate: WithLog) =>
    isMajority(cluster, (voter) => !isAhead(voter, candidate));
  const competitor = cluster.members.find(
    (other) => !hasCommittedEntries(other, member) && isElectable(other),
  );
  if (competitor)
    yield `${competitor.name} could be elected without the entries that ${member.name} has committed`;
}

/**
 * A member follows or votes for another only in a term that the other has reached, and never votes
 * for a stale log.
 */
function* checkSupport(member: InitialMemberSpec, { members }: Cluster) {
  const { name, term } = member;
  const leader = members[member.lead - 1];
  const candidate = members[member.vote - 1];
  for (const other of compact([leader, candidate])) {
    if (other.term < term)
      yield `${name} supports ${other.name} in a term that ${other.name} has not reached`;
  }

  // Entries of the current term may have arrived after the vote.
  const isLogUnchangedSinceVote = lastGivenTermOf(member) < term;
  if (candidate?.term === term && isLogUnchangedSinceVote && isAhead(member, candidate))
    yield `${name} has voted for ${candidate.name}, whose log is behind its own`;
}

/** The leader that a member follows is the only one of its term, and a majority has elected it. */
function* checkElection({ term, lead }: InitialMemberSpec, cluster: Cluster) {
  const leader = cluster.members[lead - 1];
  if (leader === undefined) return;

  const peers = cluster.members.filter((other) => other.term === term);
  if (peers.some((peer) => peer.lead !== noNode && peer.lead !== lead))
    yield `term ${term} has two leaders`;

  // A voter in a later term has forgotten its vote, which may have been for this leader.
  const mayHaveVoted = (voter: InitialMemberSpec) =>
    voter.term > term || (voter.term === term && voter.vote === lead);
  if (!isMajority(cluster, mayHaveVoted))
    yield `no majority has voted for ${leader.name} in term ${term}`;
}

/**
 * A leader has every entry of its term, and everything that was committed up to that term. No
 * follower commits its entries before it does.
 */
function* checkAgainstLeader(member: InitialMemberSpec, leader: InitialMemberSpec) {
  const { name, log, commit } = member;
  if (log.some(({ term, last }) => term === leader.term && term !== termInSpec(leader, last)))
    yield `${name} has entries of term ${leader.term} that its leader, ${leader.name}, lacks`;
  // A later leader may have committed more.
  if (member.term > leader.term) return;

  if (!hasCommittedEntries(leader, member))
    yield `the leader, ${leader.name}, lacks entries that ${name} has committed`;
  if (termInSpec(member, commit) === leader.term && commit > leader.commit)
    yield `${name} has committed more than its leader, ${leader.name}`;
}

const isMajority = ({ voters }: Cluster, test: (voter: InitialMemberSpec) => boolean): boolean =>
  2 * voters.filter(test).length > voters.length;

/** By Log Matching, two logs that agree on the last committed entry agree on all of them. */
const hasCommittedEntries = (holder: WithLog, committer: InitialMemberSpec): boolean =>
  termInSpec(holder, committer.commit) === termInSpec(committer, committer.commit);

/** Tests whether the first log is more up to date than the second (Raft §5.4.1). */
function isAhead(a: WithLog, b: WithLog): boolean {
  if (lastGivenTermOf(a) !== lastGivenTermOf(b)) return lastGivenTermOf(a) > lastGivenTermOf(b);
  return lastGivenIndexOf(a) > lastGivenIndexOf(b);
}

/** A scenario writes a log as runs of entries that share a term. `last` is the index at which a run ends. */
interface WithLog {
  readonly log: readonly { readonly term: number; readonly last: number }[];
}

export const lastGivenIndexOf = ({ log }: WithLog): number => log.at(-1)?.last ?? 0;
const lastGivenTermOf = ({ log }: WithLog): number => log.at(-1)?.term ?? 0;
