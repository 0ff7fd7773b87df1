import assert from "node:assert/strict";
import test from "node:test";

import fc from "fast-check";

import { asIndex, addToIndex, nextIndex, asTerm } from "../../model/raft/ids.ts";
import type { RaftLog, LogEntryRun } from "../../model/raft/node.ts";
import type { LogIndex, Term } from "../../model/raft/ids.ts";
import * as logs from "../../model/raft/log.ts";

/** A log as a plain list of terms, the first of them the base's, and where that stands. */
interface Plain {
  readonly base: number;
  readonly terms: readonly number[];
}

const plains: fc.Arbitrary<Plain> = fc
  .tuple(fc.nat({ max: 3 }), fc.array(fc.nat({ max: 2 }), { minLength: 1, maxLength: 9 }))
  .map(([base, steps]) => ({
    base,
    terms: steps.map((_, i) => steps.slice(0, i + 1).reduce((sum, step) => sum + step, 1)),
  }));

const runsOf = (terms: readonly number[], after: number): readonly LogEntryRun[] =>
  logs.appendEntryRuns(
    { base: { term: asTerm(0), last: asIndex(after) }, runs: [] },
    terms.map((value, i) => ({ term: asTerm(value), last: asIndex(after + i + 1) })),
  ).runs;

const logOf = ({ base, terms }: Plain): RaftLog => ({
  base: { term: asTerm(terms[0] ?? 0), last: asIndex(base) },
  runs: runsOf(terms.slice(1), base),
});

const termsAfter = (log: RaftLog, after: LogIndex): readonly Term[] =>
  logs.expandEntryTerms(logs.entriesAfter(log, after), after);

test("a run-length encoded log has the same terms as a list", () => {
  const property = fc.property(plains, fc.nat({ max: 14 }), (plain, at) => {
    const log = logOf(plain);
    const expected = at < plain.base ? 0 : (plain.terms[at - plain.base] ?? 0);
    assert.equal(logs.termAt(log, asIndex(at)), expected);
    assert.equal(logs.lastIndex(log), plain.base + plain.terms.length - 1);
    assert.equal(logs.lastTerm(log), plain.terms.at(-1));
    const from = Math.max(at, plain.base);
    assert.deepEqual(termsAfter(log, asIndex(from)), plain.terms.slice(from - plain.base + 1));
  });
  fc.assert(property);
});

test("truncating and appending agree with a list", () => {
  const [keeps, mores] = [fc.nat({ max: 9 }), fc.nat({ max: 3 })];
  const property = fc.property(plains, keeps, mores, (plain, kept, more) => {
    const log = logOf(plain);
    const to = asIndex(plain.base + Math.min(kept, plain.terms.length - 1));
    const cut = logs.truncateLog(log, to);
    const terms = plain.terms.slice(0, to - plain.base + 1);
    assert.deepEqual(cut, logOf({ ...plain, terms }));
    const added = Array.from({ length: more }, () => terms.at(-1) ?? 0);
    const appended = logs.appendEntryRuns(cut, runsOf(added, to));
    assert.deepEqual(appended, logOf({ ...plain, terms: [...terms, ...added] }));
    assert.equal(appended.runs.length, new Set([...terms, ...added].slice(1)).size);
  });
  fc.assert(property);
});

test("finds the first entry with a different term", () => {
  const property = fc.property(plains, plains, (own, offered) => {
    const log = logOf(own);
    const after = asIndex(own.base);
    const entries = runsOf(offered.terms, own.base);
    const expected = offered.terms.findIndex((value, i) => value !== own.terms[i + 1]);
    assert.equal(
      logs.findFirstConflictIndex(log, after, entries),
      expected < 0 ? null : addToIndex(after, expected + 1),
    );
  });
  fc.assert(property);
});

test("one entry is the first of its run", () => {
  const entries = runsOf([1, 1, 2], 4);
  assert.deepEqual(logs.takeFirstEntry(entries, asIndex(4)), [{ term: 1, last: 5 }]);
  assert.equal(logs.lastIndexOfEntries(entries, asIndex(4)), 7);
  assert.equal(logs.lastIndexOfEntries([], asIndex(4)), 4);
  assert.equal(nextIndex(logs.lastIndexOfEntries([], asIndex(4))), 5);
});

test("compares logs by last term, then by length", () => {
  const log = logOf({ base: 2, terms: [1, 1, 1, 3] });
  for (const [endTerm, endIndex, isAsUpToDate] of [
    [3, 5, true],
    [3, 6, true],
    [3, 4, false],
    [2, 9, false],
    [4, 1, true],
  ] as const) {
    const found = logs.isLogAtLeastAsUpToDate(log, asTerm(endTerm), asIndex(endIndex));
    assert.equal(found, isAsUpToDate, `${endTerm} ${endIndex}`);
  }
});

test("the entries after an index begin just after it, at the ends of runs too", () => {
  const log = logOf({ base: 2, terms: [1, 1, 1, 3, 3] });
  const [first, second] = log.runs;
  for (const [after, runs] of [
    [2, [first, second]],
    [3, [first, second]],
    [4, [second]],
    [5, [second]],
    [6, []],
  ] as const) {
    assert.deepEqual(logs.entriesAfter(log, asIndex(after)), runs, String(after));
  }
});

test("one more entry lengthens the last run of its term, or begins one", () => {
  const empty = logOf({ base: 4, terms: [2] });
  const log = logs.appendSingleEntry(empty, asTerm(2));
  assert.deepEqual(log, { base: empty.base, runs: [{ term: 2, last: 5 }] });
  const two = logs.appendSingleEntry(log, asTerm(2));
  assert.deepEqual(two.runs, [{ term: 2, last: 6 }]);
  const three = logs.appendSingleEntry(two, asTerm(3));
  assert.deepEqual(three.runs, [...two.runs, { term: 3, last: 7 }]);
});
