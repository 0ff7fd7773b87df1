/**
 * Tests the renumbering of terms and log indexes. See model/reductions/renumbering.ts for the
 * terminology, and {@link TermIndexSignature} for signatures.
 */

import { expect, test } from "vitest";

import { isMergedTerm } from "#model/reductions/dead-terms.ts";
import { computeTermIndexRenumbering } from "#model/reductions/renumbering.ts";
import {
  committedEntryInCurrentTerm,
  createTermIndexSignatureFunction,
  emptyTermIndexSignature,
  serializeTermIndexSignature,
  type TermIndexSignature,
} from "#model/reductions/term-index-signature.ts";
import { assertFieldsEqual, assertAcceptsAndRejects } from "#test/support/assertions.ts";
import {
  buildLeader,
  buildLog,
  buildMember,
  buildNode,
  buildInFlightMessage,
  type MemberFixtureOverrides,
} from "#test/support/builders.ts";

/**
 * The fixed distance that renumbering puts between two successive indexes that were not adjacent
 * (`largeGap` in gaps.ts).
 */
const largeGap = 2 ** 20;
const serialize = (fields: Partial<TermIndexSignature>, termsMayDiverge = false) =>
  serializeTermIndexSignature(
    { ...(JSON.parse(emptyTermIndexSignature) as TermIndexSignature), liveTerms: [1], ...fields },
    termsMayDiverge,
  );
const renumber = (
  fields: Partial<TermIndexSignature>,
  { abstractsTerms = false, termsMayDiverge = false, assumesShrunkIsSmall = false } = {},
) =>
  computeTermIndexRenumbering([serialize(fields, termsMayDiverge), emptyTermIndexSignature], {
    abstractsTerms,
    termsMayDiverge,
    assumesShrunkIsSmall,
  })!;
const extent = (term: number, first: number, last: number) => ({ term, first, last });

function readSignature(
  fields: MemberFixtureOverrides,
  ...options: Parameters<typeof createTermIndexSignatureFunction>
) {
  const text = createTermIndexSignatureFunction(...options)(buildMember(fields));
  const { extents, boundaries, ...numbers } = JSON.parse(text) as TermIndexSignature;
  return {
    ...numbers,
    extents: extents.map(({ term, first, last }) => [term, first, last]),
    boundaries: boundaries.map(({ index, before, after }) => [index, before, after]),
  };
}

test("a canonical state needs no renumbering, unless the scenario has client reads", () => {
  expect(renumber({ positions: [0, 1, 2, largeGap + 2], commits: [0] })).toBeNull();
  expect(renumber({ liveTerms: [0, 2] }, { termsMayDiverge: true })).toBeNull();
  expect(renumber({ liveTerms: [1, 3] }, { termsMayDiverge: true })).toBeNull();
  expect(computeTermIndexRenumbering([serialize({ liveTerms: [1, 9] }, true)])).toBeNull();
  expect(computeTermIndexRenumbering([serialize({})], { hasClients: true })).not.toBe(null);
  expect(serialize({ liveTerms: [] }, true)).toBe(emptyTermIndexSignature);
});

test("a member that stays in term 0 keeps it, but the gap above it gets a fixed length", () => {
  for (const abstractsTerms of [false, true]) {
    const state = { liveTerms: [0, 20], extents: [extent(1, 1, 1), extent(19, 2, 2)] };
    const { termOf, entryTermOf } = renumber(state, { termsMayDiverge: true, abstractsTerms });
    expect([0, 20].map(termOf)).toStrictEqual([0, largeGap + 2]);
    expect([1, 19].map(entryTermOf)).toStrictEqual([1, largeGap + 1]);
  }
});

test("shifts live terms, and merges dead terms whose entries do not overlap", () => {
  const extents = [extent(2, 1, 3), extent(4, 4, 6), extent(5, 6, 7), extent(9, 8, 8)];
  const numbering = renumber({ liveTerms: [9, 20], extents });
  expect([0, 2, 4, 5, 9].map(numbering.entryTermOf)).toStrictEqual([0, 1, 1, 2, 3]);
  expect([0, 9, 20].map(numbering.termOf)).toStrictEqual([0, 3, 14]);
  expect(
    renumber({ liveTerms: [9], extents, appending: [10] }, { abstractsTerms: true }).entryTermOf(9),
  ).toBe(2);
  expect(
    renumber({ liveTerms: [9], extents, appending: [10, 9] }, { abstractsTerms: true }).entryTermOf(
      9,
    ),
  ).toBe(3);
});

test("dead terms stay distinct if they overlap across members", () => {
  const signatures = [3, 5].map((end) =>
    serialize({ liveTerms: [9], extents: [extent(2, 1, end), extent(4, end + 1, 8)] }),
  );
  expect([2, 4, 9].map(computeTermIndexRenumbering(signatures)!.entryTermOf)).toStrictEqual([
    1, 2, 3,
  ]);
});

test("abstracts gaps of three or more terms if terms may diverge", () => {
  const numbering = renumber(
    { liveTerms: [5, 7, 11], extents: [extent(2, 1, 1), extent(10, 2, 2)] },
    { termsMayDiverge: true },
  );
  expect([5, 7, 10, 11].map(numbering.termOf)).toStrictEqual([2, 4, largeGap + 4, largeGap + 5]);
  expect(numbering.isWithinLargeGap).toBe(false);
  expect(renumber({ liveTerms: [1, largeGap] }, { termsMayDiverge: true }).isWithinLargeGap).toBe(
    true,
  );
});

test("keeps adjacent indexes adjacent and abstracts longer gaps", () => {
  const numbering = renumber({ positions: [10, -1, 2, 4, 5] });
  expect([0, 1, 2, 4, 5, 10].map(numbering.indexOf)).toStrictEqual([
    0,
    1,
    2,
    largeGap + 2,
    largeGap + 3,
    2 * largeGap + 3,
  ]);
  expect([3, 4, 6].map(numbering.ceilingOf)).toStrictEqual([4, 4, 10].map(numbering.indexOf));
  expect(() => numbering.indexOf(3)).toThrow(/index 3/);
});

test("keeps the boundary between two runs of entries only if their terms stay distinct", () => {
  const numbering = renumber({
    liveTerms: [5],
    extents: [extent(2, 1, 3), extent(3, 4, 7)],
    boundaries: [
      { index: 3, before: 2, after: 3 },
      { index: 7, before: 3, after: 5 },
    ],
  });
  expect([7, 8].map(numbering.indexOf)).toStrictEqual([largeGap + 1, largeGap + 2]);
});

test("sets isWithinLargeGap if an index falls just inside an abstracted gap", () => {
  assertFieldsEqual(renumber({ positions: [largeGap] }), {
    isWithinLargeGap: true,
    mayBeSmall: true,
  });
  for (const positions of [[largeGap - 1], [largeGap - 1023], [largeGap, 2 * largeGap - 1]])
    assertFieldsEqual(renumber({ positions }), { isWithinLargeGap: true, mayBeSmall: false });
  for (const positions of [[largeGap + 2], [largeGap - 1024]])
    assertFieldsEqual(renumber({ positions }), { isWithinLargeGap: false, mayBeSmall: false });
  expect(renumber({ positions: [largeGap] }, { termsMayDiverge: true }).mayBeSmall).toBe(true);
  expect(
    computeTermIndexRenumbering([serialize({ positions: [largeGap] })])!.indexOf(largeGap),
  ).toBe(largeGap + 1);
  expect(
    [largeGap, largeGap + 5].map(
      renumber({ positions: [largeGap, largeGap + 5] }, { assumesShrunkIsSmall: true }).indexOf,
    ),
  ).toStrictEqual([2, largeGap + 2]);
});

test("discards commit indexes unless an append starts below one of them", () => {
  expect(renumber({ commits: [0, 4], appends: [4] }).commitOf(4)).toBe(0);
  expect(renumber({ positions: [4] }).commitOf(4)).toBe(largeGap + 1);
  const numbering = computeTermIndexRenumbering([
    serialize({ commits: [0, 4], appends: [9] }),
    serialize({ appends: [3, 8] }),
  ])!;
  expect([4, 5].map(numbering.commitOf)).toStrictEqual([largeGap + 1, largeGap + 2]);
});

test("different renumberings have different keys", () => {
  const cases = [
    {},
    { liveTerms: [6] },
    { liveTerms: [5, 9] },
    { positions: [4] },
    { commits: [1] },
    { extents: [extent(2, 1, 1)] },
    { extents: [extent(3, 1, 1)] },
  ];
  const keys = cases.map(
    (fields) => renumber({ liveTerms: [5], ...fields }, { termsMayDiverge: true }).key,
  );
  expect(new Set(keys).size).toBe(cases.length);
});

test("a signature lists the terms and indexes of the log and the inbox", () => {
  const entries = [
    { term: 3, last: 22, change: { kind: "remove", member: 3 } },
    { term: 5, last: 25 },
  ] as const;
  const inbox = [
    buildInFlightMessage("MsgApp", {
      term: 7,
      logTerm: 2,
      index: 10,
      commit: 30,
      rejectHint: 40,
      entries,
    }),
    buildInFlightMessage("MsgProp", { term: 0 }),
  ];
  expect(readSignature({ role: "candidate", inbox })).toStrictEqual({
    liveTerms: [5],
    extents: [
      [2, 10, 10],
      [3, 11, 22],
      [4, 1, 3],
      [5, 4, 25],
    ],
    boundaries: [
      [22, 3, 5],
      [3, 4, 5],
    ],
    positions: [0, 1, 3, 4, 6, 7, 8, 10, 11, 22, 23, 25, 26, 30, 31, 40, 41],
    commits: [],
    appends: [],
    appending: [],
  });
  assertFieldsEqual(readSignature({ inbox }, "termsAndCommits", true), {
    liveTerms: [5, 7],
    positions: [0, 1, 6, 7, 8, 10, 11, 22, 23, 25, 26, 40, 41],
    commits: [0, 3, 30],
    appends: [10],
    appending: [],
  });
  assertFieldsEqual(readSignature({ log: buildLog("444|"), role: "candidate" }, "terms"), {
    extents: [[4, 3, 3]],
    positions: [0, 3, 4, 5],
    appending: [5],
  });
});

test("a leader's signature includes the indexes in its leader-specific state", () => {
  const reads = {
    pending: [{ context: "a", from: 0, index: 80, acks: [], number: 0 }],
    postponed: [],
    count: 0,
  };
  const leader = buildLeader(
    { applied: 60, pendingConfIndex: 70, reads },
    { match: 10, next: 20, inflights: [30], sentCommit: 40, pendingSnapshot: 50 },
  );
  assertFieldsEqual(readSignature(leader, "termsAndCommits"), {
    positions: [0, 1, 6, 7, 8, 10, 11, 19, 20, 30, 40, 50, 51, 60, 61, 70, 80],
    commits: [],
    appends: [0],
    appending: [5],
  });
  assertAcceptsAndRejects(committedEntryInCurrentTerm, {
    yes: [leader],
    no: [buildLeader({ commit: 3 }), buildNode({ commit: 6 })],
  });
});

test("the log term of a rejection belongs to the index of its hint", () => {
  const rejection = { term: 7, reject: true, logTerm: 2, index: 30, rejectHint: 10 };
  const inbox = [buildInFlightMessage("MsgAppResp", rejection)];
  expect(readSignature({ inbox }).extents?.[0]).toStrictEqual([2, 10, 10]);
});

test("a term that a module may copy stays apart, and a merged one stays recognizable", () => {
  function number(terms: number[], positions: number[]): number[] {
    const extents = terms.slice(0, -1).map((term, i) => extent(term, i + 1, i + 1));
    const signature = serialize({ liveTerms: terms.slice(-1), extents, positions });
    const numbering = computeTermIndexRenumbering([signature], { copiesTerms: true });
    return terms.map((term) => numbering?.termOf(term) ?? term);
  }
  const numbers = number([2, 4, 6, 8, 10, 12], [1, 4]);
  expect(numbers.map(isMergedTerm)).toStrictEqual([false, true, true, false, false, false]);
  expect(numbers.slice(1).map((n, i) => Math.sign(n - numbers[i]!))).toStrictEqual([1, 0, 1, 1, 1]);
  expect(number(numbers, [1, 2, 3, 4])).toStrictEqual(numbers);
});
