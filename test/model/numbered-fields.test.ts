/** Specifies which numbers are terms or indexes, and how they are renumbered. */

import { expect, test } from "vitest";

import {
  classifyOwnField,
  createOffsetPreservingRenumbering,
  listOwnNumbers,
  logIndexFieldNames,
  mapNumericFields,
  termFieldNames,
} from "#model/cluster/keys/numbered-fields.ts";
import { buildLeader, buildMessage, buildPeerProgress } from "#test/support/builders.ts";
import { respaceSortedNumbers } from "#test/support/respace.ts";

test.for([
  ["term", ["term", "terms", "leaseTerm"]],
  ["index", ["index", "indexes", "readIndex"]],
  [null, ["midterm", "termCount", "reindex", "indexCount"]],
] as const)("the names of the kind %s include %j", ([kind, names]) => {
  expect(names.map(classifyOwnField)).toEqual(names.map(() => kind));
});

test("indexes are renumbered at any depth, but a count or an absent index is not", () => {
  const build = (index: number) => ({
    node: {
      term: 2,
      commit: index,
      progress: [{ inflights: [index] }],
      own: { dueIndexes: [0, index], ledTerm: 2, commit: 2 },
    },
    events: [{ inflights: 2, names: ["a"] }],
    panic: null,
  });
  expect(mapNumericFields(build(2), logIndexFieldNames, (n) => n + 1)).toEqual(build(3));
});

test("every term and index of a node and a message is renumbered", () => {
  const build = (term: number, index: number) => {
    const run = { term, last: index };
    const peer = { match: index, next: index, pendingSnapshot: index, sentCommit: index };
    return [
      buildLeader({
        term,
        commit: index,
        applied: index,
        pendingConfIndex: index,
        log: { base: run, runs: [run] },
        progress: [buildPeerProgress(2, peer)],
      }),
      buildMessage("MsgApp", { term, logTerm: term, index, commit: index, rejectHint: index }),
    ];
  };
  expect(mapNumericFields(build(2, 2), termFieldNames, (n) => n + 1)).toEqual(build(3, 2));
  expect(mapNumericFields(build(2, 2), logIndexFieldNames, (n) => n + 1)).toEqual(build(2, 3));
});

test("a module's terms are listed once each, in order", () => {
  expect(listOwnNumbers({ terms: [10, 0, 9, 10], index: 1 }, "term")).toEqual([9, 10]);
  expect(listOwnNumbers(undefined, "term")).toEqual([]);
});

test("after a change of spacing, a number keeps its offset from the nearest point", () => {
  const points = [2, 6, 16];
  const moved = respaceSortedNumbers(points, 100, (gap) => 10 * gap);
  expect(moved).toEqual([100, 140, 240]);
  expect([1, 4, 5, 7, 17].map(createOffsetPreservingRenumbering(points, moved))).toEqual([
    99, 102, 139, 141, 241,
  ]);
});
