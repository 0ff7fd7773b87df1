/** Pure operations on a run-length encoded log. */

import {
  countEntriesBetween,
  addToIndex,
  minIndex,
  nextIndex,
  noTerm,
  previousIndex,
} from "./ids.ts";
import type { CompactionPoint, ConfChange, RaftLog, LogEntryRun } from "./node.ts";
import type { LogIndex, Term } from "./ids.ts";

const lastRun = (log: RaftLog): CompactionPoint => log.runs[log.runs.length - 1] ?? log.base;

export const lastIndex = (log: RaftLog): LogIndex => lastRun(log).last;
export const lastTerm = (log: RaftLog): Term => lastRun(log).term;

/** Returns the term of an entry, or 0 if the index is outside the log (log.go `term`). */
export function termAt(log: RaftLog, at: LogIndex): Term {
  if (at === log.base.last) return log.base.term;
  if (at < log.base.last) return noTerm;
  return log.runs.find(({ last }) => at <= last)?.term ?? noTerm;
}

/** Tests whether the entry at an index has the given term (log.go `matchTerm`). */
export const hasEntryWithTerm = (log: RaftLog, at: LogIndex, term: Term): boolean =>
  termAt(log, at) === term;

/**
 * Tests whether a log that ends in the given entry is at least as up to date as `log` (Raft §5.4.1;
 * log.go `isUpToDate`).
 */
export function isLogAtLeastAsUpToDate(log: RaftLog, endTerm: Term, endIndex: LogIndex): boolean {
  const isNewer = endTerm > lastTerm(log);
  const isAsLong = endTerm === lastTerm(log) && endIndex >= lastIndex(log);
  return isNewer || isAsLong;
}

/** Returns the entries after an index, which is not below the base. */
export const entriesAfter = (log: RaftLog, after: LogIndex): readonly LogEntryRun[] =>
  log.runs.filter(({ last }) => last > after);

/** Returns the first entry, if any, of those that begin after an index. */
export const takeFirstEntry = (
  entries: readonly LogEntryRun[],
  after: LogIndex,
): readonly LogEntryRun[] => entries.slice(0, 1).map((run) => upTo(run, nextIndex(after)));

/** Returns the run, cut off after an index. */
const upTo = (run: LogEntryRun, to: LogIndex): LogEntryRun =>
  run.last <= to ? run : { term: run.term, last: to };

/** Returns the last index of entries that begin after an index. */
export const lastIndexOfEntries = (entries: readonly LogEntryRun[], after: LogIndex): LogIndex =>
  entries[entries.length - 1]?.last ?? after;

/** Returns the log up to and including an index; its base stays. */
export function truncateLog(log: RaftLog, to: LogIndex): RaftLog {
  const starts = log.runs.map((_, i) => log.runs[i - 1]?.last ?? log.base.last);
  const kept = log.runs.filter((_, i) => (starts[i] ?? to) < to).map((run) => upTo(run, to));
  return { base: log.base, runs: kept };
}

/** Returns the log with these entries appended. */
export const appendEntryRuns = (log: RaftLog, entries: readonly LogEntryRun[]): RaftLog => ({
  base: log.base,
  runs: mergeEntryRuns([...log.runs, ...entries]),
});

/** Merges adjacent runs whose `termOf` is equal. */
export function mergeEntryRuns(
  runs: readonly LogEntryRun[],
  termOf = ({ term }: LogEntryRun): Term => term,
): readonly LogEntryRun[] {
  const terms = runs.map(termOf);
  return runs.filter(({ change }, i) => change !== undefined || terms[i + 1] !== terms[i]);
}

/** Returns the log with one more entry. */
export function appendSingleEntry(log: RaftLog, term: Term, change?: ConfChange): RaftLog {
  const entry = { term, last: nextIndex(lastIndex(log)) };
  return appendEntryRuns(log, [change === undefined ? entry : { ...entry, change }]);
}

/**
 * Returns the first index at which this log and these entries (which begin after `after`) differ;
 * null if it holds them all (log.go `findConflict`).
 */
export function findFirstConflictIndex(
  log: RaftLog,
  after: LogIndex,
  entries: readonly LogEntryRun[],
): LogIndex | null {
  let at = nextIndex(after);
  for (const { term, last } of entries) {
    while (at <= last) {
      if (!hasEntryWithTerm(log, at, term)) return at;
      at = nextIndex(minIndex(last, runEnd(log, at)));
    }
  }
  return null;
}

/**
 * Returns the last index, from `at` down, whose term is no later than `term`: the logs cannot agree
 * at those it skips (log.go `findConflictByTerm`).
 */
export function findConflictByTerm(log: RaftLog, at: LogIndex, term: Term): LogIndex {
  let reached = at;
  while (termAt(log, reached) > term) reached = runStart(log, reached);
  return reached;
}

/** Returns the index before the run that holds `at`. */
function runStart({ base, runs }: RaftLog, at: LogIndex): LogIndex {
  if (at <= base.last) return previousIndex(at);
  return runs.findLast(({ last }) => last < at)?.last ?? base.last;
}

/** Returns the last index of the run that holds an index. */
const runEnd = (log: RaftLog, at: LogIndex): LogIndex =>
  log.runs.find(({ last }) => at <= last)?.last ?? at;

/** Returns the term of each entry; they begin after index `after`. */
export function expandEntryTerms(
  entries: readonly LogEntryRun[],
  after: LogIndex,
): readonly Term[] {
  const count = countEntriesBetween(after, lastIndexOfEntries(entries, after));
  return Array.from({ length: count }, (_, offset) => {
    const at = addToIndex(after, offset + 1);
    return entries.find(({ last }) => at <= last)?.term ?? noTerm;
  });
}
