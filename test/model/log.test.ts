/** Tests the run-length encoded Raft log by comparing it with a plain list of terms. */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { asLogIndex, incrementIndex, asTerm, type LogIndex, type Term } from "#model/raft/ids.ts";
import type { RaftLog, LogEntryRun } from "#model/raft/node.ts";
import * as logs from "#model/raft/log.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { expandEntryTerms } from "#test/support/entry-terms.ts";

/**
 * A reference log as a list of terms. The first element is the term of the compaction point, whose
 * index is `base`.
 */
interface ListLog {
  readonly base: number;
  readonly terms: readonly number[];
}

const listLogs: fc.Arbitrary<ListLog> = fc
  .tuple(fc.nat({ max: 3 }), fc.array(fc.nat({ max: 2 }), { minLength: 1, maxLength: 9 }))
  .map(([base, steps]) => ({
    base,
    terms: steps.map((_, i) => steps.slice(0, i + 1).reduce((sum, step) => sum + step, 1)),
  }));

const runsOf = (terms: readonly number[], after: number): readonly LogEntryRun[] =>
  logs.appendEntryRuns(
    { base: { term: asTerm(0), last: asLogIndex(after) }, runs: [] },
    terms.map((value, i) => ({ term: asTerm(value), last: asLogIndex(after + i + 1) })),
  ).runs;

const logOf = ({ base, terms }: ListLog): RaftLog => ({
  base: { term: asTerm(terms[0] ?? 0), last: asLogIndex(base) },
  runs: runsOf(terms.slice(1), base),
});

const termsAfter = (log: RaftLog, after: LogIndex): readonly Term[] =>
  expandEntryTerms(logs.runsAfter(log, after), after);

test("a run-length encoded log has the same terms as a list", async (context) => {
  const property = fc.property(listLogs, fc.nat({ max: 14 }), (list, index) => {
    const log = logOf(list);
    const expected = index < list.base ? 0 : (list.terms[index - list.base] ?? 0);
    expect(logs.logTermAt(log, asLogIndex(index))).toBe(expected);
    expect(logs.lastIndex(log)).toBe(list.base + list.terms.length - 1);
    expect(logs.lastTerm(log)).toBe(list.terms.at(-1));
    const from = Math.max(index, list.base);
    expect(termsAfter(log, asLogIndex(from))).toStrictEqual(list.terms.slice(from - list.base + 1));
  });
  await fc.assert(property, createSeededFastCheckOptions(context, 100));
});

test("truncating and appending give the same results as on a list", async (context) => {
  const [keptCounts, addedCounts] = [fc.nat({ max: 9 }), fc.nat({ max: 3 })];
  const property = fc.property(listLogs, keptCounts, addedCounts, (list, kept, addedCount) => {
    const log = logOf(list);
    const to = asLogIndex(list.base + Math.min(kept, list.terms.length - 1));
    const truncated = logs.truncateAfter(log, to);
    const terms = list.terms.slice(0, to - list.base + 1);
    expect(truncated).toStrictEqual(logOf({ ...list, terms }));
    const added = Array.from({ length: addedCount }, () => terms.at(-1) ?? 0);
    const appended = logs.appendEntryRuns(truncated, runsOf(added, to));
    expect(appended).toStrictEqual(logOf({ ...list, terms: [...terms, ...added] }));
    expect(appended.runs).toHaveLength(new Set([...terms, ...added].slice(1)).size);
  });
  await fc.assert(property, createSeededFastCheckOptions(context, 100));
});

test("findFirstConflictIndex finds the first entry with a different term", async (context) => {
  const property = fc.property(listLogs, listLogs, (existing, offered) => {
    const log = logOf(existing);
    const after = asLogIndex(existing.base);
    const entries = runsOf(offered.terms, existing.base);
    const expected = offered.terms.findIndex((value, i) => value !== existing.terms[i + 1]);
    expect(logs.findFirstConflictIndex(log, after, entries)).toBe(
      expected < 0 ? null : asLogIndex(after + expected + 1),
    );
  });
  await fc.assert(property, createSeededFastCheckOptions(context, 100));
});

test("limitToFirstLogEntry returns the first entry of a list of runs, and lastIndexOfEntries returns the last index", () => {
  const entries = runsOf([1, 1, 2], 4);
  expect(logs.limitToFirstLogEntry(entries, asLogIndex(4))).toStrictEqual([{ term: 1, last: 5 }]);
  expect(logs.lastIndexOfEntries(entries, asLogIndex(4))).toBe(7);
  expect(logs.lastIndexOfEntries([], asLogIndex(4))).toBe(4);
  expect(incrementIndex(logs.lastIndexOfEntries([], asLogIndex(4)))).toBe(5);
});

test("isLogAtLeastAsUpToDate compares logs by last term, then by length", () => {
  const log = logOf({ base: 2, terms: [1, 1, 1, 3] });
  for (const [endTerm, endIndex, isAsUpToDate] of [
    [3, 5, true],
    [3, 6, true],
    [3, 4, false],
    [2, 9, false],
    [4, 1, true],
  ] as const) {
    const found = logs.isLogAtLeastAsUpToDate(log, asTerm(endTerm), asLogIndex(endIndex));
    expect(found, `${endTerm} ${endIndex}`).toBe(isAsUpToDate);
  }
});

test("entriesAfter returns the runs after an index, even if the index is at a run boundary", () => {
  const log = logOf({ base: 2, terms: [1, 1, 1, 3, 3] });
  const [first, second] = log.runs;
  for (const [after, runs] of [
    [2, [first, second]],
    [3, [first, second]],
    [4, [second]],
    [5, [second]],
    [6, []],
  ] as const) {
    expect(logs.runsAfter(log, asLogIndex(after)), String(after)).toStrictEqual(runs);
  }
});

test("appending an entry extends the last run if it has the same term, and otherwise starts a new run", () => {
  const empty = logOf({ base: 4, terms: [2] });
  const log = logs.appendSingleEntry(empty, asTerm(2));
  expect(log).toStrictEqual({ base: empty.base, runs: [{ term: 2, last: 5 }] });
  const two = logs.appendSingleEntry(log, asTerm(2));
  expect(two.runs).toStrictEqual([{ term: 2, last: 6 }]);
  const three = logs.appendSingleEntry(two, asTerm(3));
  expect(three.runs).toStrictEqual([...two.runs, { term: 3, last: 7 }]);
});
