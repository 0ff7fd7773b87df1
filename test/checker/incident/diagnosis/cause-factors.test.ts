/** Tests the scenarios with which the stated cause of an outage is put to the test. */

import { expect, test } from "vitest";

import { removeCauseFactors } from "#checker/incident/diagnosis/cause-factors.ts";
import type { Cause } from "#checker/incident/diagnosis/causes/cause.ts";
import type { ScenarioFileMember } from "#traces/format/input-files.ts";

const log = [{ term: 2, last: 9 }];
const leader = { name: "a", id: "a1", term: 2, role: "leader", log } as const;
const returning = { name: "b", id: "b1", term: 3, vote: "b", log: [{ term: 2, last: 5 }] };

function remove(member: ScenarioFileMember, change: object = {}) {
  const cause = { sign: "higherTerm", members: ["b1"], hasStaleLog: true, ...change };
  const scenarios = removeCauseFactors(cause as unknown as Cause, {
    format: "quorate-scenario",
    version: 2,
    cluster: [leader, member],
  });
  return Object.fromEntries([...scenarios].map(([id, { cluster }]) => [id, cluster]));
}

test("each scenario lacks one factor, and keeps the other", () => {
  expect(remove(returning)).toEqual({
    term: [leader, { ...returning, term: 2, vote: "a" }],
    log: [leader, { ...returning, log }],
  });
});

test("a factor is tested only if the cause states it, and the initial state has it", () => {
  expect(Object.keys(remove(returning, { hasStaleLog: false }))).toEqual(["term"]);
  expect(Object.keys(remove({ ...returning, log }))).toEqual(["term"]);
  expect(Object.keys(remove({ ...returning, term: 2 }))).toEqual(["log"]);
  expect(remove(returning, { sign: "stall" })).toEqual({});
  expect(remove({ ...returning, log: [{ term: 3, last: 10 }] })).toEqual({});
});
