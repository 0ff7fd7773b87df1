/**
 * Defines the state of a member as its adapter reports it, with helpers for its log and its configuration.
 *
 * An adapter sends the whole state in every response, but the checks care only about what changed. So
 * unchanged parts keep their identity. For example, `after.log === before.log` means that the log is the same.
 */

import { union } from "es-toolkit";

import type { MemberReport } from "#checker/real-code/protocol/schema.ts";
import type { JobName } from "./schedule.ts";

/** The terms of a log's entries, starting at index `first`. A compacted log begins with its snapshot's last entry. */
export interface ReportedLog {
  readonly first: number;
  readonly terms: readonly number[];
}

/** Background work, such as a disk write, that stays pending while its member is stalled. */
export interface Job extends JobName {
  /** The adapter's ID for the job. */
  readonly id: number;
  readonly canFail: boolean;
  readonly note: string | undefined;
}

/** The protocol (../protocol/schema.ts) describes these fields. One is undefined if the adapter omitted it. */
export interface MemberState {
  readonly isLeader: boolean;
  readonly isCandidate: boolean;
  readonly isStopped: boolean;
  /** The values that the state machine has applied, in order. */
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
 * Converts a response into a state that shares its unchanged parts with `before`. Returns `before` itself
 * if nothing changed.
 *
 * @param step - The ID of the step that sent the command. New jobs are named after it.
 */
export function readMemberState(
  report: MemberReport,
  before: MemberState,
  step: number,
): MemberState {
  const after: MemberState = {
    isLeader: report.leader,
    isCandidate: report.candidate ?? false,
    isStopped: report.stopped ?? false,
    applied: keepIfEqual(before.applied, report.applied ?? []),
    term: report.term ?? undefined,
    vote: report.vote ?? undefined,
    log: readLog(report, before.log),
    commit: report.commit ?? undefined,
    voters: report.voters ? keepIfEqual(before.voters, report.voters) : undefined,
    outgoing: report.outgoing ? keepIfEqual(before.outgoing, report.outgoing) : undefined,
    learners: report.learners ? keepIfEqual(before.learners, report.learners) : undefined,
    votersIndex: report.votersIndex ?? undefined,
    jobs: readJobs(report, before.jobs, step),
    note: report.note || undefined,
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

function readJobs(report: MemberReport, before: readonly Job[], step: number): readonly Job[] {
  if (!report.jobs?.length) return noJobs;
  const named = [...before];
  const jobs = report.jobs.map((listed): Job => {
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

function readLog(report: MemberReport, before: ReportedLog | undefined): ReportedLog | undefined {
  if (!report.log) return undefined;
  let first = report.first ?? 1;
  if (report.log.length === 0) {
    // A snapshot has replaced every entry, so we cannot tell the term of the last one.
    if (first > 1 || (report.commit ?? 0) > 0) return undefined;
    // Many log stores return 0 as the first index of an empty log.
    first = 1;
  }
  const terms = keepIfEqual(before?.terms, report.log);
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

/** Tests whether `ids` are a majority in a member's configuration. A joint configuration needs one in each half. */
export function isQuorumOf(
  { voters = [], outgoing = [] }: MemberState,
  ids: readonly number[],
): boolean {
  const isMajority = (half: readonly number[]): boolean =>
    2 * half.filter((id) => ids.includes(id)).length > half.length;
  return isMajority(voters) && (outgoing.length === 0 || isMajority(outgoing));
}

/** Tests whether a member's log is more up to date than another's (Raft paper, §5.4.1). Without logs, compares the state machines. */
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

/**
 * Tests whether a leader has an uncommitted entry from its own term. Entries from earlier terms do not count,
 * because a leader may commit those only together with a new one (Raft paper, §5.4.2).
 */
export function hasOpenEntry({ log, commit, term }: MemberState): boolean {
  if (log === undefined || commit === undefined) return false;
  return commit < lastIndexOf(log) && log.terms.at(-1) === term;
}
