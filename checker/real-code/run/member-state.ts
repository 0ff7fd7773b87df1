/** What an adapter has said about one member, and questions about the logs that it reports. */

import { union } from "es-toolkit";

import type { MemberReport } from "#checker/real-code/protocol/schema.ts";
import type { JobName } from "./schedule.ts";

/** The terms of a log's entries, from the index `first` on. Only a log from which nothing was compacted is empty. */
export interface ReportedLog {
  readonly first: number;
  readonly terms: readonly number[];
}

/** Work that a stalled member waits for. */
export interface Job extends JobName {
  /** The adapter's number for it. */
  readonly id: number;
  readonly canFail: boolean;
  readonly note: string | undefined;
}

/** The fields are those of an answer. One is undefined if the adapter has left it out. */
export interface MemberState {
  readonly isLeader: boolean;
  readonly isCandidate: boolean;
  readonly isStopped: boolean;
  /** The writes that its state machine has applied. */
  readonly applied: readonly number[];
  readonly term: number | undefined;
  readonly vote: number | undefined;
  readonly log: ReportedLog | undefined;
  readonly commit: number | undefined;
  readonly voters: readonly number[] | undefined;
  readonly outgoing: readonly number[] | undefined;
  readonly learners: readonly number[] | undefined;
  readonly votersIndex: number | undefined;
  /** The jobs that may end next, oldest first. */
  readonly jobs: readonly Job[];
  readonly note: string | undefined;
}

const noJobs: readonly Job[] = [];

export const unstartedState: MemberState = {
  isLeader: false,
  isCandidate: false,
  isStopped: false,
  applied: [],
  term: undefined,
  vote: undefined,
  log: undefined,
  commit: undefined,
  voters: undefined,
  outgoing: undefined,
  learners: undefined,
  votersIndex: undefined,
  jobs: noJobs,
  note: undefined,
};

/**
 * Reads an answer. Whatever has not changed since `before` stays the same object, so `===` finds changes.
 *
 * @param step - The ID of the step that gave the command.
 */
export function readMemberState(
  answer: MemberReport,
  before: MemberState,
  step: number,
): MemberState {
  const after: MemberState = {
    isLeader: answer.leader,
    isCandidate: answer.candidate ?? false,
    isStopped: answer.stopped ?? false,
    applied: keepIfEqual(before.applied, answer.applied ?? []),
    term: answer.term ?? undefined,
    vote: answer.vote ?? undefined,
    log: readLog(answer, before.log),
    commit: answer.commit ?? undefined,
    voters: answer.voters ? keepIfEqual(before.voters, answer.voters) : undefined,
    outgoing: answer.outgoing ? keepIfEqual(before.outgoing, answer.outgoing) : undefined,
    learners: answer.learners ? keepIfEqual(before.learners, answer.learners) : undefined,
    votersIndex: answer.votersIndex ?? undefined,
    jobs: readJobs(answer, before.jobs, step),
    note: answer.note || undefined,
  };
  return isSameState(before, after) ? before : after;
}

const isSameState = (a: MemberState, b: MemberState): boolean =>
  a.isLeader === b.isLeader &&
  a.isCandidate === b.isCandidate &&
  a.isStopped === b.isStopped &&
  a.applied === b.applied &&
  a.term === b.term &&
  a.vote === b.vote &&
  a.log === b.log &&
  a.commit === b.commit &&
  a.voters === b.voters &&
  a.outgoing === b.outgoing &&
  a.learners === b.learners &&
  a.votersIndex === b.votersIndex &&
  a.jobs === b.jobs &&
  a.note === b.note;

function readJobs(answer: MemberReport, before: readonly Job[], step: number): readonly Job[] {
  if (!answer.jobs?.length) return noJobs;
  const named = [...before];
  const jobs = answer.jobs.map((listed): Job => {
    const { id, kind } = listed;
    const canFail = listed.canFail ?? false;
    const note = listed.note || undefined;
    const known = before.find((job) => job.id === id);
    if (known?.kind === kind && known.canFail === canFail && known.note === note) return known;
    if (known) return { id, kind, canFail, note, cause: known.cause, nth: known.nth };

    const nth = named.filter((job) => job.cause === step && job.kind === kind).length;
    named.push({ id, kind, canFail, note, cause: step, nth });
    return named.at(-1)!;
  });
  return jobs.length === before.length && jobs.every((job, i) => job === before[i]) ? before : jobs;
}

function readLog(answer: MemberReport, before: ReportedLog | undefined): ReportedLog | undefined {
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

/** Lists the voters of both halves of a joint configuration. */
export const listAllVoters = ({ voters = [], outgoing = [] }: MemberState): readonly number[] =>
  outgoing.length === 0 ? voters : union(voters, outgoing);

/** Tests whether these members are a majority of the voters that a member knows, in both halves if it has two. */
export function isQuorumOf(
  { voters = [], outgoing = [] }: MemberState,
  ids: readonly number[],
): boolean {
  const isMajority = (half: readonly number[]): boolean =>
    2 * half.filter((id) => ids.includes(id)).length > half.length;
  return isMajority(voters) && (outgoing.length === 0 || isMajority(outgoing));
}

/** Tests whether a member's log is more up to date than another's (Raft §5.4.1), as far as both are reported. */
export function hasBetterLog(a: MemberState, b: MemberState): boolean {
  if (a.log === undefined || b.log === undefined) return a.applied.length > b.applied.length;
  const difference = (a.log.terms.at(-1) ?? 0) - (b.log.terms.at(-1) ?? 0);
  return difference === 0 ? lastIndexOf(a.log) > lastIndexOf(b.log) : difference > 0;
}

export const lastIndexOf = ({ first, terms }: ReportedLog): number => first + terms.length - 1;

/** Returns undefined for an entry that the log lacks, or has compacted. */
export const reportedTermAt = ({ first, terms }: ReportedLog, index: number): number | undefined =>
  index >= first && index - first < terms.length ? terms[index - first] : undefined;

/** Returns the last index up to which two logs agree, as far as both still have their entries. */
export function findLastAgreedIndex(a: ReportedLog, b: ReportedLog): number {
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
