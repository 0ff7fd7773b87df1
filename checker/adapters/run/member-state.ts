/** What an adapter has said about one member, and questions about the logs that it reports. */

import type { Answer } from "#checker/adapters/protocol/schema.ts";

/** The terms of a log's entries, from the index `first` on. Only a log from which nothing was compacted is empty. */
export interface ReportedLog {
  readonly first: number;
  readonly terms: readonly number[];
}

/** A field is undefined if the adapter has left it out. */
export interface MemberState {
  readonly isLeader: boolean;
  /** The writes that its state machine has applied. */
  readonly applied: readonly number[];
  readonly term: number | undefined;
  readonly log: ReportedLog | undefined;
  readonly commit: number | undefined;
  readonly voters: readonly number[] | undefined;
}

export const unstartedState: MemberState = {
  isLeader: false,
  applied: [],
  term: undefined,
  log: undefined,
  commit: undefined,
  voters: undefined,
};

/** Reads an answer. Whatever has not changed since `before` stays the same object, so `===` finds changes. */
export function readMemberState(answer: Answer, before: MemberState): MemberState {
  const isLeader = answer.leader;
  const applied = keepIfEqual(before.applied, answer.applied ?? []);
  const term = answer.term ?? undefined;
  const log = readLog(answer, before.log);
  const commit = answer.commit ?? undefined;
  const voters = answer.voters ? keepIfEqual(before.voters, answer.voters) : undefined;

  const isUnchanged =
    isLeader === before.isLeader &&
    applied === before.applied &&
    term === before.term &&
    log === before.log &&
    commit === before.commit &&
    voters === before.voters;
  return isUnchanged ? before : { isLeader, applied, term, log, commit, voters };
}

function readLog(answer: Answer, before: ReportedLog | undefined): ReportedLog | undefined {
  if (!answer.log) return undefined;
  const first = answer.first ?? 1;
  // If a snapshot has replaced every entry, nothing shows which term the last one had.
  if (answer.log.length === 0 && (first > 1 || (answer.commit ?? 0) > 0)) return undefined;
  const terms = keepIfEqual(before?.terms, answer.log);
  return terms === before?.terms && first === before.first ? before : { first, terms };
}

function keepIfEqual(
  old: readonly number[] | undefined,
  now: readonly number[],
): readonly number[] {
  if (old?.length !== now.length) return now;
  for (let i = 0; i < now.length; i += 1) if (old[i] !== now[i]) return now;
  return old;
}

export const lastIndexOf = ({ first, terms }: ReportedLog): number => first + terms.length - 1;

/** Returns undefined for an entry that the log lacks, or has compacted. */
export const termAt = ({ first, terms }: ReportedLog, index: number): number | undefined =>
  index >= first && index - first < terms.length ? terms[index - first] : undefined;

/** Returns the last index up to which two logs agree, as far as both still have their entries. */
export function findLastCommonIndex(a: ReportedLog, b: ReportedLog): number {
  const first = Math.max(a.first, b.first);
  let index = Math.min(lastIndexOf(a), lastIndexOf(b));
  while (index >= first && a.terms[index - a.first] !== b.terms[index - b.first]) index -= 1;
  return index;
}

/** Tests whether a leader has yet to commit an entry of its term. An older one may wait for a new write (§5.4.2). */
export function hasOpenEntry({ log, commit, term }: MemberState): boolean {
  if (log === undefined || commit === undefined) return false;
  return commit < lastIndexOf(log) && log.terms.at(-1) === term;
}
