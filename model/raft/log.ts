/** Pure operations on a run-length encoded log. */

import {
  countEntriesBetween,
  indexAfter,
  minIndex,
  nextIndex,
  noTerm,
  previousIndex,
} from "./ids.ts";
import type { CompactionPoint, ConfChange, Log, EntryRun } from "./node.ts";
import type { Index, Term } from "./ids.ts";

const lastRun = (log: Log): CompactionPoint => log.runs[log.runs.length - 1] ?? log.base;

export const lastIndex = (log: Log): Index => lastRun(log).last;
export const lastTerm = (log: Log): Term => lastRun(log).term;

/** Returns the term of an entry, or 0 if the index is outside the log (log.go `term`). */
export function termAt(log: Log, at: Index): Term {
  if (at === log.base.last) return log.base.term;
  if (at < log.base.last) return noTerm;
  return log.runs.find(({ last }) => at <= last)?.term ?? noTerm;
}

/** Tests whether the entry at an index has the given term (log.go `matchTerm`). */
export const matchTerm = (log: Log, at: Index, term: Term): boolean => termAt(log, at) === term;

/**
 * Tests whether a log that ends in the given entry is at least as up to date as `log` (Raft §5.4.1;
 * log.go `isUpToDate`).
 */
export function isUpToDate(log: Log, endTerm: Term, endIndex: Index): boolean {
  const isNewer = endTerm > lastTerm(log);
  const isAsLong = endTerm === lastTerm(log) && endIndex >= lastIndex(log);
  return isNewer || isAsLong;
}

/** Returns the entries after an index, which is not below the base. */
export const entriesAfter = (log: Log, after: Index): readonly EntryRun[] =>
  log.runs.filter(({ last }) => last > after);

/** Returns the first entry, if any, of those that begin after an index. */
export const takeFirstEntry = (entries: readonly EntryRun[], after: Index): readonly EntryRun[] =>
  entries.slice(0, 1).map((run) => upTo(run, nextIndex(after)));

/** Returns the run, cut off after an index. */
const upTo = (run: EntryRun, to: Index): EntryRun =>
  run.last <= to ? run : { term: run.term, last: to };

/** Returns the last index of entries that begin after an index. */
export const lastIndexOfEntries = (entries: readonly EntryRun[], after: Index): Index =>
  entries[entries.length - 1]?.last ?? after;

/** Returns the log up to and including an index; its base stays. */
export function truncate(log: Log, to: Index): Log {
  const starts = log.runs.map((_, i) => log.runs[i - 1]?.last ?? log.base.last);
  const kept = log.runs.filter((_, i) => (starts[i] ?? to) < to).map((run) => upTo(run, to));
  return { base: log.base, runs: kept };
}

/** Returns the log with these entries appended. */
export const append = (log: Log, entries: readonly EntryRun[]): Log => ({
  base: log.base,
  runs: mergeEntryRuns([...log.runs, ...entries]),
});

/** Merges adjacent runs whose `termOf` is equal. */
export function mergeEntryRuns(
  runs: readonly EntryRun[],
  termOf = ({ term }: EntryRun): Term => term,
): readonly EntryRun[] {
  const terms = runs.map(termOf);
  return runs.filter(({ change }, i) => change !== undefined || terms[i + 1] !== terms[i]);
}

/** Returns the log with one more entry. */
export function appendOne(log: Log, term: Term, change?: ConfChange): Log {
  const entry = { term, last: nextIndex(lastIndex(log)) };
  return append(log, [change === undefined ? entry : { ...entry, change }]);
}

/**
 * Returns the first index at which this log and these entries (which begin after `after`) differ;
 * null if it holds them all (log.go `findConflict`).
 */
export function findConflict(log: Log, after: Index, entries: readonly EntryRun[]): Index | null {
  let at = nextIndex(after);
  for (const { term, last } of entries) {
    while (at <= last) {
      if (!matchTerm(log, at, term)) return at;
      at = nextIndex(minIndex(last, runEnd(log, at)));
    }
  }
  return null;
}

/**
 * Returns the last index, from `at` down, whose term is no later than `term`: the logs cannot agree
 * at those it skips (log.go `findConflictByTerm`).
 */
export function findConflictByTerm(log: Log, at: Index, term: Term): Index {
  let reached = at;
  while (termAt(log, reached) > term) reached = runStart(log, reached);
  return reached;
}

/** Returns the index before the run that holds `at`. */
function runStart({ base, runs }: Log, at: Index): Index {
  if (at <= base.last) return previousIndex(at);
  return runs.findLast(({ last }) => last < at)?.last ?? base.last;
}

/** Returns the last index of the run that holds an index. */
const runEnd = (log: Log, at: Index): Index => log.runs.find(({ last }) => at <= last)?.last ?? at;

/** Returns the term of each entry; they begin after index `after`. */
export function expandEntryTerms(entries: readonly EntryRun[], after: Index): readonly Term[] {
  const count = countEntriesBetween(after, lastIndexOfEntries(entries, after));
  return Array.from({ length: count }, (_, offset) => {
    const at = indexAfter(after, offset + 1);
    return entries.find(({ last }) => at <= last)?.term ?? noTerm;
  });
}
