/**
 * Tests the symmetry reduction, which merges states that differ only by a permutation of members.
 */
import assert from "node:assert/strict";

import { test } from "vitest";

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
  assert.deepEqual(classify({ budgets: { proposals: 1 } }), [[0, 1, 2, 3]]);
  for (const name of ["crashes", "restarts", "partitions", "heals"])
    assert.deepEqual(classify({ budgets: { [name]: 1 } }), byTarget);
  assert.deepEqual(classify({ unlimitedFaults: true }), byTarget);
  assert.deepEqual(classify({ unlimitedFaults: true, memberOverrides: { 1: {} } }), [[1, 3]]);
  assert.deepEqual(classify({ flappingLinks: [{ from: 1, to: 4, oneWay: true }] }), [[1, 2]]);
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
  assert.equal(countKeys(all, false), coarse.length);
  assert.equal(countKeys(all, true), all.length);
  assert.deepEqual(
    keyOf({ id: 3, vote: 3, lead: 1, inbox }),
    keyOf({ vote: 1, inbox: inbox.toReversed() }),
  );
  assert.deepEqual(keyOf({}).numbers, [0, 5, 6, 3]);
});

test("findSortingPermutation sorts interchangeable members by their keys, and leaves ties in place", () => {
  const key = (text: string, ...numbers: number[]) => ({ text, numbers });
  const sort = (...keys: MemberSortKey[]) => findSortingPermutation(keys, [[0, 1, 3]]);
  assert.deepEqual(sort(key("b", 1), key("c", 0), key("z"), key("a", 2)), [1, 3, 2, 0]);
  assert.deepEqual(sort(key("a", 1, 10), key("a", 1, 9), key("z"), key("a", 2, 1)), [1, 0, 2, 3]);
  assert.equal(sort(key("a", 1), key("a", 1), key("z"), key("a", 1)), null);
  assert.throws(() => sort(key("a"), key("a")), /sort key/);
});

test("listSymmetryPermutations returns every permutation of interchangeable members except the identity", () => {
  assert.deepEqual(
    listSymmetryPermutations(5, [
      [0, 1],
      [3, 4],
    ]).map((processIndexes) => processIndexes.join("")),
    ["01243", "10234", "10243"],
  );
  assert.equal(listSymmetryPermutations(3, [[0, 1, 2]]).length, 5);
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
