/**
 * Tests the symmetry reduction, which merges states that differ only by a permutation of members.
 */

import { expect, test } from "vitest";

import {
  computeMemberSortKey,
  computeSymmetryClasses,
  findSortingPermutation,
  listSymmetryPermutations,
  type MemberSortKey,
} from "#model/reductions/symmetry.ts";
import { createMemberRelabeler } from "#model/reductions/relabel.ts";
import { assertFieldsEqual } from "#test/support/assertions.ts";
import {
  buildSearchConfig,
  buildLog,
  buildMember,
  buildPeerProgress,
  buildScenario,
  buildInFlightMessage,
  type MemberFixtureOverrides,
  type ScenarioFixtureOverrides,
} from "#test/support/builders.ts";

test("members are interchangeable unless the scenario distinguishes them", () => {
  const classify = (fields: ScenarioFixtureOverrides) =>
    computeSymmetryClasses(4, buildScenario({ targets: [1, 3], ...fields }));
  const byTarget = [
    [0, 2],
    [1, 3],
  ];
  expect(classify({ budgets: { proposals: 1 } })).toStrictEqual([[0, 1, 2, 3]]);
  for (const name of ["crashes", "restarts", "partitions", "heals"])
    expect(classify({ budgets: { [name]: 1 } })).toStrictEqual(byTarget);
  expect(classify({ unlimitedFaults: true })).toStrictEqual(byTarget);
  expect(classify({ unlimitedFaults: true, memberOverrides: { 1: {} } })).toStrictEqual([[1, 3]]);
  expect(classify({ flappingLinks: [{ from: 1, to: 4, oneWay: true }] })).toStrictEqual([[1, 2]]);
});

test("sort keys distinguish states, but do not depend on member IDs", () => {
  const keyOf = (fields: MemberFixtureOverrides, isFiner = true) =>
    computeMemberSortKey(buildMember(fields), isFiner);
  const countKeys = (list: MemberFixtureOverrides[], isFiner: boolean) =>
    new Set(list.map((fields) => JSON.stringify(keyOf(fields, isFiner)))).size;
  const inbox = [buildInFlightMessage("MsgVote"), buildInFlightMessage("MsgApp")];
  const coarse = [
    {},
    { vote: 1 },
    { vote: 2 },
    { lead: 0 },
    { up: false },
    { isolated: true },
    { term: 6 },
    { electionElapsed: 1 },
    { inbox: inbox.slice(1) },
  ];
  const all = [
    ...coarse,
    { commit: 4 },
    { log: buildLog("444") },
    { serverReads: { count: 1, waiting: [] } },
    { inbox: inbox.slice(0, 1) },
  ];
  expect(countKeys(all, false)).toBe(coarse.length);
  expect(countKeys(all, true)).toBe(all.length);
  expect(keyOf({ id: 3, vote: 3, lead: 1, inbox })).toStrictEqual(
    keyOf({ vote: 1, inbox: inbox.toReversed() }),
  );
  expect(keyOf({}).numbers).toStrictEqual([0, 5, 6, 3]);
});

test("findSortingPermutation sorts interchangeable members by their keys, and leaves ties in place", () => {
  const key = (text: string, ...numbers: number[]) => ({ text, numbers });
  const sort = (...keys: MemberSortKey[]) => findSortingPermutation(keys, [[0, 1, 3]]);
  expect(sort(key("b", 1), key("c", 0), key("z"), key("a", 2))).toStrictEqual([1, 3, 2, 0]);
  expect(sort(key("a", 1, 10), key("a", 1, 9), key("z"), key("a", 2, 1))).toStrictEqual([
    1, 0, 2, 3,
  ]);
  expect(sort(key("a", 1), key("a", 1), key("z"), key("a", 1))).toBeNull();
  expect(() => sort(key("a"), key("a"))).toThrow(/sort key/);
});

test("listSymmetryPermutations returns every permutation of interchangeable members except the identity", () => {
  expect(
    listSymmetryPermutations(5, [
      [0, 1],
      [3, 4],
    ]).map((processIndexes) => processIndexes.join("")),
  ).toStrictEqual(["01243", "10234", "10243"]);
  expect(listSymmetryPermutations(3, [[0, 1, 2]])).toHaveLength(5);
});

test("permuting members updates every member ID in the state and keeps lists sorted", () => {
  const build = (self: number, a: number, b: number) => {
    const peers = [a, b].sort();
    const request = { from: a, context: `${a}.1` };
    return buildMember({
      id: self,
      vote: a,
      lead: b,
      leadTransferee: a,
      votes: peers.map((from) => ({ from, granted: from === a })),
      progress: peers.map((id) => buildPeerProgress(id, { paused: id === a })),
      broken: peers.map((to) => ({ to, oneWay: to === a })),
      serverReads: { count: 1, waiting: [`${self}.2`] },
      reads: {
        pending: [{ ...request, index: 3, acks: peers, number: 1 }],
        postponed: [request, { from: 0, context: "12" }],
        count: 1,
      },
      inbox: peers.map((from) =>
        buildInFlightMessage(
          "MsgHeartbeat",
          { from, to: self, context: from === a ? request.context : "2" },
          1,
        ),
      ),
    });
  };
  assertFieldsEqual(
    createMemberRelabeler({ permutation: [1, 2, 0] }, buildSearchConfig())(build(1, 2, 3)),
    build(2, 3, 1),
  );
});
