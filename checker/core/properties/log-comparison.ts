/**
 * Compares the logs of two members, for the properties.
 *
 * A log is stored as _runs_ of entries with the same term, after a compacted `base`. The runs `[{ term:
 * 2, last: 5 }, { term: 3, last: 6 }]` mean that the entries up to index 5 have term 2, and entry 6 has
 * term 3.
 *
 * This file deliberately duplicates the model's accessors, so that a bug in those cannot mask a
 * violation.
 */

import { isEqual } from "es-toolkit";

import type { RaftLog, LogEntryRun } from "#model/raft/node.ts";
import type { EveryField } from "#model/raft/update.ts";

/** A range of indexes that two logs both contain, and in which each log has a single term. */
export interface LogOverlap {
  readonly first: number;
  readonly last: number;
  readonly terms: readonly [number, number];
}

/** Returns the index of a log's last entry, or its compaction point if it has no entries. */
export const lastEntryIndexOfLog = (log: RaftLog): number => lastRunOf(log).last;

export const lastRunOf = ({ base, runs }: RaftLog): LogEntryRun =>
  runs.length === 0 ? base : runs[runs.length - 1]!;

/** Returns the index up to which the log is compacted. The terms of earlier entries are unknown. */
export const baseIndexOf = (log: RaftLog): number => log.base.last;

/**
 * Returns the first range of indexes from `from` to `to` that both logs contain, and in which their
 * entries have the same term, or else differ in term or contents, as requested. A compaction point
 * counts as a run of one entry, whose contents are unknown.
 */
export function findLogOverlap(
  a: RaftLog,
  b: RaftLog,
  from: number,
  to: number,
  wanted: "sameTerm" | "conflict",
): LogOverlap | undefined {
  const end = Math.min(lastEntryIndexOfLog(a), lastEntryIndexOfLog(b), to);
  const compactedUpTo = Math.max(baseIndexOf(a), baseIndexOf(b));
  let runA: LogEntryRun = a.base,
    runB: LogEntryRun = b.base;
  for (let first = Math.max(compactedUpTo, from), i = 0, j = 0; first <= end;) {
    while (runA.last < first) runA = a.runs[i++]!;
    while (runB.last < first) runB = b.runs[j++]!;
    const last = Math.min(runA.last, runB.last, end);
    if ((runA.term === runB.term) === (wanted === "sameTerm"))
      return { first, last, terms: [runA.term, runB.term] };
    if (wanted === "conflict" && last > compactedUpTo && !haveSameContents(runA, runB, last))
      return { first: last, last, terms: [runA.term, runB.term] };
    first = last + 1;
  }
  return undefined;
}

type EntryRun = EveryField<LogEntryRun, "term" | "last" | "change">;

/** Compares the entries of two runs at an index. Only the last entry of a run has contents. */
function haveSameContents(a: EntryRun, b: EntryRun, index: number): boolean {
  const inA = a.last === index ? a.change : undefined;
  const inB = b.last === index ? b.change : undefined;
  return inA === inB || isEqual(inA, inB);
}

/** Returns the first range up to index `to` in which the logs differ, or undefined if there is none. */
export const findFirstLogConflict = (a: RaftLog, b: RaftLog, to: number): LogOverlap | undefined =>
  a === b ? undefined : findLogOverlap(a, b, 0, to, "conflict");

/**
 * Returns the first index up to `to` at which `source` has an entry that `log` lacks, or null. An
 * entry that `log` has compacted does not count.
 */
export function findMissingEntry(log: RaftLog, source: RaftLog, to = Infinity): number | null {
  const conflict = findFirstLogConflict(log, source, to);
  if (conflict !== undefined) return conflict.first;
  const end = lastEntryIndexOfLog(log);
  return end < Math.min(to, lastEntryIndexOfLog(source)) ? end + 1 : null;
}

/**
 * Tests whether `log` still has every entry of `old` up to index `to`, and has compacted no more than
 * it.
 */
export const retains = (log: RaftLog, old: RaftLog, to = Infinity): boolean =>
  baseIndexOf(log) <= baseIndexOf(old) && findMissingEntry(log, old, to) === null;
