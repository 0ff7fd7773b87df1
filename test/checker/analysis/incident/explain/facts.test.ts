/** Tests what is read directly from a list of facts: downtimes, rounds, and periods. */

import { expect, test } from "vitest";

import { findLastByTime, sliceByTime } from "#checker/analysis/incident/explain/facts.ts";
import { findRefusalReason, listRounds } from "#checker/analysis/incident/explain/rounds.ts";
import { parseTimeline } from "#test/checker/analysis/incident/timeline.ts";

test.for([
  ["1 b disconnected a", []],
  ["1 a exited; 2 a failed", ["1-Infinity"]],
  ["1 b disconnected a closed; 2 c disconnected a closed", ["1-Infinity"]],
  ["1 b disconnected a closed; 2 a exited", ["1-2", "2-Infinity"]],
  ["1 a exited; 2 b connected a", ["1-2"]],
  ["1 a exited; 2 b refused a lease", ["1-2"]],
  ["1 a exited; 2 b follows 3 a", ["1-2"]],
  ["1 a exited; 2 b enteredTerm 3 a", ["1-2"]],
] as const)("%s shows the downtimes %j", ([timeline, periods]) => {
  const { downtimes } = parseTimeline(timeline);
  expect(downtimes.map(({ evidence, endMs }) => `${evidence.timeMs}-${endMs}`)).toEqual(periods);
});

test.for([
  ["1 a campaign 3; 2 a campaign 4; 3 a elected 4", [false, true]],
  ["1 a campaign 3; 2 b follows 4 a", [false]],
  ["1 a preCampaign 2; 2 a campaign 3 wonPreVotes; 3 b follows 3 a", [true]],
] as const)("the rounds of %s are won: %j", ([timeline, wins]) => {
  expect(listRounds(parseTimeline(timeline).facts).map(({ isWon }) => isWon)).toEqual(wins);
});

test.for([
  ["staleLog", "otherVote"],
  ["otherVote", "lease"],
  ["lease", "oldTerm"],
])("a refusal for %s outranks one for %s", ([major, minor]) => {
  const { facts } = parseTimeline(`1 a campaign 3; 2 b refused a ${minor}; 3 c refused a ${major}`);
  expect(listRounds(facts).map(findRefusalReason)).toEqual([major]);
});

test("a period includes all items at both of its ends", () => {
  const items = [1, 2, 2, 3, 3, 4].map((timeMs) => ({ timeMs }));
  expect(sliceByTime(items, 2, 3)).toEqual(items.slice(1, 5));
  expect(findLastByTime(items, 3)).toBe(items[4]);
  expect(findLastByTime(items, 0)).toBeUndefined();
});
