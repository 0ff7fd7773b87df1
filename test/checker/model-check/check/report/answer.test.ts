/** Tests the first line of a check and of a comparison. */

import { expect, test } from "vitest";

import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import {
  formatHeadline,
  stateComparison,
  stateHeadline,
} from "#checker/model-check/check/report/headline.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import {
  buildRow,
  compare,
  livelock,
  livelocking,
  mine,
  moveTo,
  notChecked,
  oneRound,
  panic,
  passing,
  safe,
  sampled,
  searched,
  simulated,
  skipped,
  stable,
  undecided,
} from "./rows.ts";

test.for<[string, Result[], CheckRequestOptions?]>([
  ["mine: no violation found.", [safe, sampled]],
  ["mine with members=5: no violation found.", [safe, sampled], { members: 5 }],
  ["mine: no violation found in a quick check.", [safe, sampled], { quick: true }],
  [
    "mine: no violation found in the scenario partition with crashes=2.",
    [safe],
    { scenario: "partition", crashes: 2 },
  ],
  [
    "mine: no violation of ElectionRounds found in the scenario rejoin.",
    [oneRound, simulated(1)],
    { properties: ["ElectionRounds", "RecoveryTime"] },
  ],
  [
    "mine: no violation found. Skipped: EventuallyStableLeader, ElectionRounds.",
    [sampled, skipped("EventuallyStableLeader"), skipped("ElectionRounds")],
    { skip: ["EventuallyStableLeader"] },
  ],
  [
    "mine: no violation found. Skipped: StepDowns.",
    [sampled, skipped("StepDowns:0")],
    { skip: ["StepDowns"] },
  ],
  [
    "Estimated time until mine has a stable leader in the scenario rejoin. No property was checked.",
    [simulated(1)],
    { properties: ["RecoveryTime"] },
  ],
  ["mine can livelock in the scenario rejoin: no leader becomes stable.", [sampled, livelock]],
  [
    "mine can livelock with one member down: no leader becomes stable.",
    [moveTo("randomStarts", { ...livelock, start: "one member down" })],
  ],
  ["mine violates NoPanic: mn-1 panics.", [livelock, moveTo("randomFaults", panic)]],
  [
    "mine leaves safety undecided in the scenario rejoin: it is too large.",
    [sampled, undecided("NoPanic")],
  ],
  [
    "mine may violate NoPanic in the scenario rejoin: it is too large.",
    [undecided("NoPanic", { cause: "suspicion" })],
  ],
  [
    "mine never exercises StepDowns in the scenario rejoin: nobody leads.",
    [searched("StepDowns", "vacuous", { reason: "nobody leads" })],
  ],
  [
    "mine has a change that was not tested: line 7 never ran.",
    [sampled, moveTo("wholeCheck", undecided("CodeCoverage", { reason: "line 7 never ran" }))],
  ],
  ["mine: no violation found in the scenario rejoin.", passing],
  [
    "mine: no violation found in the scenario rejoin. Messages had zero delay, so elections never overlapped. To let them overlap, use --delay 1.",
    [searched("NoSplitVote", "holds")],
  ],
  [
    "mine violates NoPanic from a generated initial state: mn-1 panics.",
    [moveTo("randomStarts", panic)],
  ],
  [
    "mine: no violation found in the scenario partition.",
    [safe, sampled],
    { scenario: "partition" },
  ],
  [
    "mine: no violation found in the scenario rejoin with members=5. Only a part of the change was tested.",
    [safe, moveTo("wholeCheck", notChecked("CodeCoverage", "line 7 never ran"))],
    { members: 5 },
  ],
  [
    "mine: no violation of ElectionSafety or ElectionRounds found.",
    [sampled, oneRound],
    { properties: ["ElectionSafety", "ElectionRounds"] },
  ],
  [
    "mine: no violation of ElectionSafety found in the scenario rejoin. Skipped: StepDowns.",
    [safe, moveTo("everydayFault", skipped("StepDowns"))],
    { properties: ["ElectionSafety", "StepDowns"], skip: ["StepDowns"] },
  ],
  [
    "mine: no violation found. Skipped: safety, StepDowns.",
    [moveTo("anyState", stable), skipped("NoPanic"), skipped("StepDowns:0")],
    { skip: ["safety", "StepDowns"] },
  ],
  [
    "mine violates NoPanic in the scenario rejoin with members=5, crashes=1: mn-1 panics.",
    [panic],
    { members: 5, crashes: 1 },
  ],
  [
    "mine with members=5 violates StepDowns in a restart: mn-1 panics.",
    [moveTo("everydayFault", { ...panic, property: "StepDowns" }, "a restart")],
    { members: 5 },
  ],
])("%s", ([expected, results, options]) => {
  expect(formatHeadline(buildRow(mine, results, options))).toBe(expected);
});

test.for<[string, ...Result[][]]>([
  ["only b always elects a stable leader", livelocking, passing],
  ["only a and c always elect a stable leader", passing, livelocking, passing],
  ["every row passes", passing, passing],
  ["every row can livelock", livelocking, livelocking],
  ["a can livelock; b passes", livelocking, [safe]],
  ["a can livelock; b violates NoPanic", livelocking, [stable, panic]],
  [
    "a can livelock; b passes; c leaves StepDowns undecided",
    livelocking,
    passing,
    [undecided("StepDowns")],
  ],
  ["each of a and b passes; c violates NoPanic", passing, passing, [panic]],
  ["a passes; b can livelock", [searched("EventuallyStableLeader", "none found")], livelocking],
  ["a passes; b violates NoPanic", passing, [panic]],
])("a comparison finds that %s", ([expected, ...results]) => {
  const rows = results.map((each, i) => buildRow({ ...mine, name: "abc"[i]! }, each));
  expect(stateComparison(compare(...rows))).toBe(`In the scenario rejoin, ${expected}.`);
});

test("a comparison of estimates claims no verdict, and names every scenario", () => {
  const rows = ["rejoin", "bootstrap"].map((scenario) =>
    buildRow(mine, [simulated(1)], { scenario }),
  );
  expect(stateComparison(compare(...rows))).toBe(
    "Estimated time until a leader is stable in the scenarios rejoin and bootstrap.",
  );
});

test("a comparison names what was skipped", () => {
  const row = buildRow(mine, [safe], { skip: ["liveness"] });
  expect(stateComparison(compare(row, row))).toMatch(/passes\. Skipped: liveness\.$/);
});

test("a comparison of estimates does not hide a row that has none", () => {
  const rows = [simulated(1), undecided("RecoveryTime")].map((result) =>
    buildRow(mine, [result], { properties: ["RecoveryTime"] }),
  );
  expect(stateComparison(compare(...rows))).toContain("leaves RecoveryTime undecided");
});

test("a scenario that lists its own properties clears only those", () => {
  const row = buildRow(mine, [safe], {
    scenario: {
      format: "quorate-scenario",
      version: 2,
      name: "own",
      properties: ["ElectionSafety"],
    },
  });
  expect(formatHeadline(row)).toBe(
    "mine: no violation of ElectionSafety found in the scenario own.",
  );
});

test("a comparison says if its scenario lists its own properties", () => {
  const row = buildRow(mine, [safe], { scenario: "figure-8" });
  expect(stateComparison(compare(row, row))).toMatch(
    /passes\. The scenario asks only for safety\.$/,
  );
});

test.for([
  [{ properties: ["ElectionRounds"] }, "pass"],
  [{ properties: ["ElectionRounds"], scenario: "rejoin" }, undefined],
] as const)("with %j, the first word of several rows is %s", ([options, answer]) => {
  const row = buildRow(mine, [oneRound], options);
  expect(stateHeadline(compare(row, row)).answer).toBe(answer);
});
