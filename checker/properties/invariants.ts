/**
 * Raft's safety properties (Raft §5, Figure 3) and the invariants that they depend on. An entry is
 * identified by its index and term. For a crashed member, they apply to its persistent state.
 */

import type { EnvironmentObservation } from "../../model/cluster/environment.ts";
import type { InvariantProperty } from "../explore/system.ts";
import type { RaftLog } from "../../model/raft/node.ts";
import type { Member, MemberObservation } from "../../model/cluster/member.ts";

/** What an invariant observes. This decides which reductions are sound for it; its name is only a label. */
export type InvariantKind = "safety" | "reads" | "counter" | "user";

export interface ClusterInvariant extends InvariantProperty<
  MemberObservation,
  EnvironmentObservation
> {
  readonly kind: InvariantKind;
  /** For a counter: the events that the environment must count, and how many are allowed. */
  readonly bound?: { readonly counter: "campaigns" | "stepDowns"; readonly max: number };
}

const isLeader = ({ role, up }: MemberObservation): boolean => up && role === "leader";

/** Returns the first non-null result of `shows` over pairs of distinct members. */
function firstOfPairs(
  members: readonly MemberObservation[],
  shows: (a: MemberObservation, b: MemberObservation) => string | null,
): string | null {
  for (const member of members) {
    for (const other of members) {
      const found = member.id === other.id ? null : shows(member, other);
      if (found !== null) return found;
    }
  }
  return null;
}

const hasPair = (
  members: readonly MemberObservation[],
  isPair: (a: MemberObservation, b: MemberObservation) => boolean,
): boolean => firstOfPairs(members, (a, b) => (isPair(a, b) ? "" : null)) !== null;

export const electionSafety: ClusterInvariant = {
  kind: "safety",
  name: "ElectionSafety",
  description: "At most one member leads in any one term.",
  source: "Raft §5.2, Figure 3",
  checkState: ({ localStates }) =>
    firstOfPairs(localStates, (a, b) =>
      isLeader(a) && isLeader(b) && a.term === b.term
        ? `member ${a.id} and member ${b.id} both lead in term ${a.term}`
        : null,
    ),
  checkTransition: null,
  relevant: ({ localStates }) => localStates.some(isLeader),
};

export const leaderAppendOnly: ClusterInvariant = {
  kind: "safety",
  name: "LeaderAppendOnly",
  description:
    "While it leads, a leader's log only grows: it never overwrites or deletes an entry.",
  source: "Raft §5.3, Figure 3",
  checkState: null,
  checkTransition: (before, after) => {
    const leadsOn = isLeader(before) && isLeader(after) && before.term === after.term;
    const lost = leadsOn ? lostUpTo(before, after, lastEntryIndexOf(before.log)) : null;
    return lost === null ? null : `member ${before.id} leads term ${before.term}, but ${lost}`;
  },
  relevant: ({ localStates }) =>
    localStates.some(
      (member) => isLeader(member) && lastEntryIndexOf(member.log) > baseIndexOf(member.log),
    ),
};

/** Describes the entries up to `to` that a step removed or changed, or returns null. */
function lostUpTo(before: MemberObservation, after: MemberObservation, to: number): string | null {
  const changed = findFirstLogConflict(before.log, after.log, to);
  if (changed !== undefined) {
    const [was, is] = changed.terms;
    return `its entry at index ${changed.first} was of term ${was} and is now of term ${is}`;
  }
  const had = Math.min(to, lastEntryIndexOf(before.log));
  const has = lastEntryIndexOf(after.log);
  return has < had ? `its log, which held index ${had}, now ends at index ${has}` : null;
}

/**
 * Two logs with an entry of the same index and term must agree on everything before it that both hold. So
 * they may not agree at one index and disagree at an earlier one.
 */
export const logMatching: ClusterInvariant = {
  kind: "safety",
  name: "LogMatching",
  description: "Logs that hold an entry of the same index and term are the same up to there.",
  source: "Raft §5.3, Figure 3",
  checkState: ({ localStates }) =>
    firstOfPairs(localStates, (a, b) => {
      const indexes = findLogOverlaps(a.log, b.log);
      const differing = indexes.find((some) => !hasEqualTerms(some));
      const same = indexes.findLast(hasEqualTerms);
      if (differing === undefined || same === undefined || same.last < differing.first) return null;
      return (
        `member ${a.id} and member ${b.id} hold the same entry at index ${same.last} ` +
        `(term ${same.terms[0]}), but at index ${differing.first} they hold entries of terms ` +
        `${differing.terms.join(" and ")}`
      );
    }),
  checkTransition: null,
  relevant: ({ localStates }) =>
    hasPair(localStates, (a, b) => {
      const known = Math.max(baseIndexOf(a.log), baseIndexOf(b.log));
      return findLogOverlaps(a.log, b.log).some((some) => hasEqualTerms(some) && some.last > known);
    }),
};

/**
 * A state does not say in which term an entry was committed. But a member learns of a commit in a
 * message of its own term, or makes it while it leads that term, and its term never falls: what it
 * knows as committed was committed in a term no higher than its own. So a leader whose term is not
 * lower must hold it; one of the very same term made the commit itself.
 */
export const leaderCompleteness: ClusterInvariant = {
  kind: "safety",
  name: "LeaderCompleteness",
  description: "An entry committed in one term is in the logs of the leaders of all later terms.",
  source: "Raft §5.4, Figure 3",
  checkState: ({ localStates }) =>
    firstOfPairs(localStates, (leader, member) => {
      if (!isLeader(leader) || member.term > leader.term) return null;
      const missed = missedBy(leader, member);
      if (missed === null) return null;
      return (
        `member ${leader.id} leads in term ${leader.term}, but member ${member.id} of term ` +
        `${member.term} has commit index ${member.commit}, and ${missed}`
      );
    }),
  checkTransition: null,
  relevant: ({ localStates }) =>
    hasPair(
      localStates,
      (leader, { term, commit }) =>
        isLeader(leader) && term <= leader.term && commit > baseIndexOf(leader.log),
    ),
};

/** Describes a committed entry of `member` that the leader lacks, or returns null. */
function missedBy(leader: MemberObservation, member: MemberObservation): string | null {
  const differs = findFirstLogConflict(leader.log, member.log, member.commit);
  if (differs !== undefined) {
    const [own, committed] = differs.terms;
    return `at index ${differs.first} the leader holds term ${own} instead of term ${committed}`;
  }
  const needed = Math.min(member.commit, lastEntryIndexOf(member.log));
  const held = lastEntryIndexOf(leader.log);
  return held < needed ? `the leader's log ends at index ${held}` : null;
}

/** A member applies what it knows as committed, in order; so what is committed must agree. */
export const stateMachineSafety: ClusterInvariant = {
  kind: "safety",
  name: "StateMachineSafety",
  description: "No two members apply different entries at the same index.",
  source: "Raft §5.4.3, Figure 3",
  checkState: ({ localStates }) =>
    firstOfPairs(localStates, (a, b) => {
      const differs = findFirstLogConflict(a.log, b.log, Math.min(a.commit, b.commit));
      if (differs === undefined) return null;
      return (
        `member ${a.id} and member ${b.id} have both committed index ${differs.first}, ` +
        `with entries of terms ${differs.terms.join(" and ")}`
      );
    }),
  checkTransition: null,
  relevant: ({ localStates }) =>
    hasPair(localStates, (a, b) => {
      const known = Math.max(baseIndexOf(a.log), baseIndexOf(b.log));
      return Math.min(a.commit, b.commit) > known;
    }),
};

const nobody = 0;

export const voteOncePerTerm: ClusterInvariant = {
  kind: "safety",
  name: "VoteOncePerTerm",
  description: "A vote, once cast, is neither changed nor forgotten within its term.",
  source: "Raft §5.2, Figure 2 (votedFor)",
  checkState: null,
  checkTransition: (before, after) => {
    const isSameTerm = before.term === after.term;
    if (!isSameTerm || before.vote === nobody || before.vote === after.vote) return null;
    const now = after.vote === nobody ? "has forgotten it" : `now votes for member ${after.vote}`;
    return `member ${before.id} voted for member ${before.vote} in term ${before.term} and ${now}`;
  },
  relevant: ({ localStates }) => localStates.some(({ vote }) => vote !== nobody),
};

export const termMonotonic: ClusterInvariant = {
  kind: "safety",
  name: "TermMonotonic",
  description: "A member's term never decreases.",
  source: "Raft §5.1, Figure 2 (currentTerm)",
  checkState: null,
  checkTransition: (before, after) =>
    after.term < before.term
      ? `member ${before.id} was in term ${before.term} and is now in term ${after.term}`
      : null,
  relevant: ({ localStates }) => localStates.some(({ term }) => term > 0),
};

export const commitMonotonic: ClusterInvariant = {
  kind: "safety",
  name: "CommitMonotonic",
  description: "A member's commit index never decreases.",
  source: "Raft Figure 2 (commitIndex); etcd keeps it over a restart (HardState)",
  checkState: null,
  checkTransition: (before, after) =>
    after.commit < before.commit
      ? `member ${before.id} lowered its commit index from ${before.commit} to ${after.commit}`
      : null,
  relevant: ({ localStates }) => localStates.some(({ commit }) => commit > 0),
};

export const committedEntriesSurvive: ClusterInvariant = {
  kind: "safety",
  name: "CommittedEntriesSurvive",
  description: "A member never removes or changes an entry that it knows to be committed.",
  source: "Raft §5.3 (appends), §5.4",
  checkState: null,
  checkTransition: (before, after) => {
    const lost = lostUpTo(before, after, before.commit);
    if (lost === null) return null;
    return `member ${before.id} had committed index ${before.commit}, but ${lost}`;
  },
  relevant: ({ localStates }) => localStates.some(({ commit, log }) => commit > baseIndexOf(log)),
};

export const noPanic: ClusterInvariant = {
  kind: "safety",
  name: "NoPanic",
  description: "The library never panics.",
  source: "raft.go, log.go (calls of Panicf)",
  checkState: ({ localStates }) => {
    const panicked = localStates.find(({ panic }) => panic !== null);
    return panicked === undefined ? null : `member ${panicked.id} panicked: ${panicked.panic}`;
  },
  checkTransition: null,
  relevant: ({ localStates }) => localStates.some(({ up }) => up),
};

/**
 * With the log as the order of all writes, this and the properties above make a client's history
 * linearizable. Not among Raft's own, since only scenarios with reads exercise it.
 */
export const linearizableReads: ClusterInvariant = {
  kind: "reads",
  name: "LinearizableReads",
  description: "A linearizable read sees every entry that was committed before it was invoked.",
  source: "Raft dissertation §6.4",
  checkState: ({ shared }) => {
    const stale = shared.reads?.stale ?? null;
    if (stale === null) return null;
    const { processIndex, index, floor } = stale;
    return (
      `member ${processIndex + 1} serves a read at index ${index}, ` +
      `but index ${floor} was committed before the read was invoked`
    );
  },
  checkTransition: null,
  // Under one undisputed leader, even a protocol without any read check returns fresh data.
  relevant: ({ shared, localStates }) =>
    shared.reads?.hasRead === true &&
    hasPair(localStates, (a, b) => a.up && b.up && a.term !== b.term),
};

/* Log accessors. They duplicate the model's on purpose, so that a bug there cannot hide itself. */

/** Neighbouring entries of one log with the same term. */
interface Stretch {
  readonly first: number;
  readonly last: number;
  readonly term: number;
}

/** Indexes that two logs both hold; each log has one term for all of them. */
export interface LogOverlap {
  readonly first: number;
  readonly last: number;
  readonly terms: readonly [number, number];
}

export const lastEntryIndexOf = (log: RaftLog): number => log.runs.at(-1)?.last ?? log.base.last;

/** Returns the index up to which the log was compacted; nothing is known of earlier entries. */
const baseIndexOf = (log: RaftLog): number => log.base.last;

/** Returns the parts of a log: its base, then its runs; ascending, without gaps. */
function stretchesOf({ base, runs }: RaftLog): readonly Stretch[] {
  const ends = [base, ...runs];
  return ends.map(({ term, last }, i) => ({
    term,
    first: i === 0 ? last : (ends[i - 1]?.last ?? last) + 1,
    last,
  }));
}

/** Returns the indexes that both logs know, in ascending order, up to and including `to`. */
export function findLogOverlapsUpTo(a: RaftLog, b: RaftLog, to: number): readonly LogOverlap[] {
  const ofB = stretchesOf(b);
  return stretchesOf(a).flatMap((mine) =>
    ofB.flatMap((theirs) => {
      const first = Math.max(mine.first, theirs.first);
      const last = Math.min(mine.last, theirs.last, to);
      return first <= last ? [{ first, last, terms: [mine.term, theirs.term] as const }] : [];
    }),
  );
}

const findLogOverlaps = (a: RaftLog, b: RaftLog): readonly LogOverlap[] =>
  findLogOverlapsUpTo(a, b, Infinity);

const hasEqualTerms = ({ terms }: LogOverlap): boolean => terms[0] === terms[1];

/**
 * Returns the first indexes, up to `to`, at which the two logs hold different entries, or
 * undefined.
 */
export const findFirstLogConflict = (a: RaftLog, b: RaftLog, to: number): LogOverlap | undefined =>
  findLogOverlapsUpTo(a, b, to).find((overlap) => !hasEqualTerms(overlap));

/* Predicates for progress properties. */

/**
 * Tests whether the sender of a deposing message is disruptive: its log is too stale to win an
 * election (Raft §5.4.1), while the leader had a connected, up-to-date quorum.
 */
export function isDisruptiveServer(members: readonly Member[], sender: number): boolean {
  const quorum = Math.floor(members.length / 2) + 1;
  const isStale = (member: Member): boolean =>
    members.filter((voter) => isUpToDate(member, voter)).length < quorum;
  const disturber = members.find(({ node }) => node.id === sender);
  const inContact = members.filter((member) => member.up && !member.isolated && !isStale(member));
  return disturber !== undefined && isStale(disturber) && inContact.length >= quorum;
}

/** Tests whether a leader has two-way links to a majority in its term. */
export const hasLeaderWithQuorum = (members: readonly Member[]): boolean =>
  usableLeader(members) !== undefined;

const usableLeader = (members: readonly Member[]): Member | undefined =>
  members.find((leader) => {
    const isWithIt = (member: Member): boolean =>
      member === leader || (areLinked(leader, member) && member.node.term === leader.node.term);
    const voters = votersFor(leader, members);
    const quorum = Math.floor(voters.length / 2) + 1;
    return leader.up && leader.node.role === "leader" && voters.filter(isWithIt).length >= quorum;
  });

/** Returns the voters, as this member has applied the membership. */
function votersFor(
  { node: { log, applied } }: Member,
  members: readonly Member[],
): readonly Member[] {
  const { membership } = log.base;
  if (membership === undefined) return members;
  const voters = new Set(membership.voters);
  for (const { change, last } of log.runs) {
    if (change === undefined || applied === undefined || last > applied) continue;
    if (change.kind === "addVoter") voters.add(change.member);
    else voters.delete(change.member);
  }
  return members.filter(({ node }) => voters.has(node.id));
}

/** Tests whether all members that can reach a working leader, even indirectly, follow it. */
export const isLeaderFollowedByAll = (members: readonly Member[]): boolean =>
  isSharedByAll(
    members,
    ({ node }, { node: own }) => node.lead === own.id && node.term === own.term,
  );

/** Tests whether all members that can reach a working leader have its entire log. */
export const isLogReplicatedToAll = (members: readonly Member[]): boolean =>
  isSharedByAll(members, (member, leader) => {
    const [held, whole] = [lastOf(member), lastOf(leader)];
    return held.term === whole.term && held.last === whole.last;
  });

function isSharedByAll(
  members: readonly Member[],
  isShared: (member: Member, leader: Member) => boolean,
): boolean {
  const leader = usableLeader(members);
  if (leader === undefined) return false;
  const reached = new Set([leader]);
  for (const from of reached) {
    for (const member of members) if (areLinked(from, member)) reached.add(member);
  }
  return [...reached].every((member) => isShared(member, leader));
}

/** Tests whether both members are up and connected in both directions. */
function areLinked(a: Member, b: Member): boolean {
  const isBrokenAt = ({ broken = [] }: Member, { node }: Member): boolean =>
    broken.some(({ to }) => to === node.id);
  const areInTouch = [a, b].every((member) => member.up && !member.isolated);
  return areInTouch && !isBrokenAt(a, b) && !isBrokenAt(b, a);
}

/** Tests whether the candidate's log is at least as up to date as the voter's. */
function isUpToDate(candidate: Member, voter: Member): boolean {
  const [own, other] = [lastOf(candidate), lastOf(voter)];
  return own.term > other.term || (own.term === other.term && own.last >= other.last);
}

const lastOf = ({ node: { log } }: Member): { readonly term: number; readonly last: number } =>
  log.runs[log.runs.length - 1] ?? log.base;
