/**
 * Detects and describes the ways in which two facts of an execution can contradict each other.
 *
 * For example, "n1 leads term 5" and "n2 leads term 5" give the message "n1 and n2 are both leaders in
 * term 5". Each `describe` function returns such a message, or null if the facts agree. It also lists
 * the members involved, so that a report can highlight them. invariants.ts says which facts to compare.
 */

import { uniq } from "es-toolkit";

import type { ObservableMemberState } from "#model/cluster/member.ts";
import type { RaftLog } from "#model/raft/node.ts";
import type { InvolvedMember } from "#traces/format/involved-member.ts";
import { phrase, type Phrase, type InvariantFailure } from "./invariant-failure.ts";
import {
  findFirstLogConflict,
  lastEntryIndexOfLog,
  findLogOverlap,
  findMissingEntry,
  type LogOverlap,
} from "./log-comparison.ts";

/** The log that a member had in a term. */
export type LogInTerm = Pick<ObservableMemberState, "id" | "term" | "log">;

/** A member's log, of which the entries up to `commit` were committed. */
export type CommittedLog = Pick<ObservableMemberState, "id" | "term" | "log" | "commit">;

export const isSameLeadership = (a: LogInTerm, b: LogInTerm): boolean =>
  a.id === b.id && a.term === b.term;

const nameBoth = (a: LogInTerm, b: LogInTerm): Phrase =>
  a.id === b.id ? phrase`two states of ${a}` : phrase`${a} and ${b}`;

export const differentTimesNote = ", at different times";

/** Notes in a message that the two facts never held in the same state. */
export const atDifferentTimes = (conflict: InvariantFailure | null): InvariantFailure | null =>
  conflict && { ...conflict, reason: phrase`${conflict.reason}${differentTimesNote}` };

export const asLeader = ({ id, term }: LogInTerm): InvolvedMember => ({
  kind: "leads",
  member: id,
  term,
});

function asHolder({ id, log }: LogInTerm, indexes: readonly number[]): InvolvedMember {
  return { kind: "holds", member: id, log, indexes };
}

export function asCommitter({ id, log }: LogInTerm, index: number): InvolvedMember {
  return { kind: "commits", member: id, log, index };
}

export function describeTwoLeaders(a: LogInTerm, b: LogInTerm): InvariantFailure | null {
  if (a.term !== b.term || a.id === b.id) return null;
  const reason = phrase`${a} and ${b} are both leaders in term ${a.term}`;
  return { reason, involvedMembers: [asLeader(a), asLeader(b)] };
}

/** LeaderAppendOnly: describes how a leader has lost or changed an entry during its term. */
export function describeChangeByLeader(
  earlier: LogInTerm,
  later: LogInTerm,
): InvariantFailure | null {
  const lost = isSameLeadership(earlier, later)
    ? describeLostEntries(earlier.log, later.log)
    : null;
  if (lost === null) return null;
  const { id: member, term, log } = earlier;
  return {
    reason: phrase`${later} is leader in term ${term}, but ${lost.text}`,
    involvedMembers: [
      { kind: "leadsWith", member, term, log, index: lost.index },
      { kind: "loses", member, index: lost.index },
    ],
  };
}

/** Describes the first entry up to index `to` that a log has lost or changed, or returns null. */
function describeLostEntries(before: RaftLog, after: RaftLog, to = Infinity) {
  const changed = findFirstLogConflict(before, after, to);
  if (changed !== undefined) {
    const [oldTerm, newTerm] = changed.terms;
    const how = oldTerm === newTerm ? "its contents" : `from term ${oldTerm} to term ${newTerm}`;
    return { index: changed.first, text: `its entry at index ${changed.first} changed ${how}` };
  }
  const oldEnd = Math.min(to, lastEntryIndexOfLog(before));
  const newEnd = lastEntryIndexOfLog(after);
  if (newEnd >= oldEnd) return null;
  return { index: newEnd + 1, text: `its last index decreased from ${oldEnd} to ${newEnd}` };
}

/**
 * LogMatching: describes two logs that have the same term at one index, but differ there or at a lower
 * one.
 */
export function describeMismatch(a: LogInTerm, b: LogInTerm): InvariantFailure | null {
  const differing = findFirstLogConflict(a.log, b.log, Infinity);
  if (differing === undefined) return null;
  const same = findLogOverlap(a.log, b.log, differing.first, Infinity, "sameTerm");
  if (same === undefined) return null;
  const entries =
    same.first === differing.first
      ? `${describeConflict(differing)} at index ${same.first}`
      : `the same entry at index ${same.last} (term ${same.terms[0]}), ` +
        `but at index ${differing.first} they have entries with terms ${differing.terms.join(" and ")}`;
  const indexes = uniq([differing.first, same.last]);
  return {
    reason: phrase`${nameBoth(a, b)} have ${entries}`,
    involvedMembers: [asHolder(a, indexes), asHolder(b, indexes)],
  };
}

/** A log whose entries from `firstRequest` on hold requests that its leader has just accepted. */
export type ExtendedLog = LogInTerm & { readonly firstRequest: number };

/** LogMatching: describes a leader that gives a new request the index and term of an earlier one. */
export function describeReusedIndex(
  earlier: LogInTerm,
  later: ExtendedLog,
): InvariantFailure | null {
  const reused = findLogOverlap(earlier.log, later.log, later.firstRequest, Infinity, "sameTerm");
  if (reused?.terms[0] !== later.term) return null;
  const index = reused.first;
  return {
    reason: phrase`${later} appends a new entry at index ${index} in term ${later.term}, where ${earlier} has had another entry of that term`,
    involvedMembers: [
      asHolder(earlier, [index]),
      { kind: "appendsAgain", member: later.id, index },
    ],
  };
}

/** A commit, or the last log of a leader that still leads its term or has stopped doing so. */
export interface CommitOrLeader {
  readonly kind: "commit" | "leader" | "formerLeader";
  readonly member: CommittedLog;
}

/**
 * LeaderCompleteness: describes a leader that lacks an entry which was committed in an earlier term, or in
 * its own term while it still leads.
 */
export function describeIncompleteLeader(
  { kind, member: leader }: CommitOrLeader,
  committer: CommittedLog,
): InvariantFailure | null {
  const mustHaveEntries =
    kind === "leader" ? leader.term >= committer.term : leader.term > committer.term;
  const index = mustHaveEntries
    ? findMissingEntry(leader.log, committer.log, committer.commit)
    : null;
  if (index === null) return null;
  const leads = kind === "leader" ? "leads" : "has led";
  return {
    reason: phrase`${leader} ${leads} term ${leader.term} without the entry that ${committer} committed at index ${index}`,
    involvedMembers: [
      asCommitter(committer, index),
      { kind: "leadsWithout", member: leader.id, term: leader.term, log: committer.log, index },
    ],
  };
}

/** StateMachineSafety: describes two members that have committed different entries at one index. */
export function describeConflictingCommits(
  a: CommittedLog,
  b: CommittedLog,
): InvariantFailure | null {
  const conflict = findFirstLogConflict(a.log, b.log, Math.min(a.commit, b.commit));
  if (conflict === undefined) return null;
  return {
    reason: phrase`${nameBoth(a, b)} have both committed index ${conflict.first}, with ${describeConflict(conflict)}`,
    involvedMembers: [asCommitter(a, conflict.first), asCommitter(b, conflict.first)],
  };
}

export type Vote = Pick<ObservableMemberState, "id" | "term" | "vote">;

export const noVote = 0;

/** VoteOncePerTerm: describes a member that has changed or lost its vote within a term. */
export function describeChangedVote(
  earlier: Vote,
  { id: member, term, vote }: Vote,
): InvariantFailure | null {
  if (earlier.term !== term || earlier.id !== member || earlier.vote === vote) return null;
  const now = vote === noVote ? "has lost that vote" : phrase`now votes for ${{ id: vote }}`;
  return {
    reason: phrase`${earlier} voted for ${{ id: earlier.vote }} in term ${term} and ${now}`,
    involvedMembers: [
      { kind: "votes", member, term, vote: earlier.vote },
      vote === noVote ? { kind: "losesVote", member, term } : { kind: "votes", member, term, vote },
    ],
  };
}

/** CommittedEntriesSurvive: describes a member that has lost or changed an entry that it had committed. */
export function describeLostCommit(
  earlier: CommittedLog,
  later: CommittedLog,
): InvariantFailure | null {
  if (earlier.id !== later.id) return null;
  const lost = describeLostEntries(earlier.log, later.log, earlier.commit);
  if (lost === null) return null;
  const { index, text } = lost;
  return {
    reason: phrase`${earlier} had committed index ${earlier.commit}, but ${text}`,
    involvedMembers: [asCommitter(earlier, index), { kind: "loses", member: later.id, index }],
  };
}

const describeConflict = ({ terms: [a, b] }: LogOverlap): string =>
  a === b ? `entries of term ${a} with different contents` : `entries of terms ${a} and ${b}`;
