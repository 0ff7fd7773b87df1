/** Tests the table of a scenario, and the sentences below it. */

import { expect, test } from "vitest";

import {
  describeScenarioBounds,
  introduceDefaultScenario,
  listNotes,
} from "#checker/check/report/remarks.ts";
import { describeCell, tabulate } from "#checker/check/report/table.ts";
import type { Result } from "#checker/check/result.ts";
import { afterEnd, afterLimit } from "#checker/check/decide-verdict.ts";
import {
  buildRow,
  compare,
  endlessRounds,
  estimate,
  livelock,
  mine,
  notRun,
  oneRound,
  panic,
  safe,
  sampled,
  searched,
  simulated,
  skipped,
  undecided,
} from "./rows.ts";

const atLeast3 = { value: 3, bound: "atLeast" } as const;

test.for<[string, Result]>([
  ["holds*", { ...safe, assumes: ["it is pure"] }],
  ["at most 1*", { ...oneRound, assumes: ["it is pure"] }],
  ["at most 1 tick", { ...oneRound, property: "TimeToStableLeader" }],
  [
    "at most 2 if no timeouts collide",
    { ...oneRound, worstCase: { value: 2, bound: "exact", withoutCollisions: true } },
  ],
  ["unbounded", endlessRounds],
  ["violated", { ...livelock, worstCase: atLeast3 }],
  ["violated, at least 3", searched("StepDowns:0", "violated", { worstCase: atLeast3 })],
  ["violated, up to 1", { ...oneRound, verdict: "violated" } as Result],
  ["unknown", undecided("ElectionRounds", { worstCase: atLeast3 })],
  ["suspected", undecided("NoPanic", { cause: "suspicion" })],
  ["2.0 s / 4.0 s", simulated(2010)],
  ["unknown / 4.0 s", simulated(2010, { meanMs: null })],
  ["25 % take 13 s or more", simulated(1, { atLeast: [{ ms: 13_000, chance: estimate(0.25) }] })],
  [
    "< 0.3 % take 13 s or more",
    simulated(1, { atLeast: [{ ms: 13_000, chance: { value: 0, low: 0, high: 0.0025 } }] }),
  ],
])("a cell says %s", ([expected, result]) => {
  expect(describeCell(result)).toBe(expected);
});

test.for<[string, Result]>([
  ["violated", panic],
  ["unknown", undecided("NoPanic")],
  ["none found", searched("NoPanic", "none found")],
  ["not checked", notRun("NoPanic", afterEnd)],
  ["holds", searched("NoPanic", "vacuous")],
  ["holds", skipped("NoPanic")],
  ["holds", sampled],
])("Safety is as weak as its weakest invariant in the scenario: %s (%#)", ([expected, other]) => {
  const { rows } = tabulate([buildRow(mine, [safe, other]), buildRow(mine, [safe])]);
  expect(rows[0]!.cells).toMatchObject([{ verdict: expected }]);
});

test("a named invariant has its own column, and a skipped property has none", () => {
  const row = buildRow(mine, [panic, oneRound, skipped("StepDowns"), safe], {
    properties: ["NoPanic"],
  });
  expect(tabulate([row]).titles).toEqual(["Safety", "ElectionRounds", "NoPanic"]);
});

const usual = "rejoin: 3 members, instant messages, no new faults or requests.";

test.for<[string, Result[]]>([
  [`Every interleaving of ${usual} Times are simulated.`, [safe, sampled, simulated(1)]],
  [`What holds covers every interleaving of ${usual}`, [safe, undecided("StepDowns")]],
  [`In ${usual}`, [panic, undecided("StepDowns")]],
  ["Simulated with 3 members, a latency of 5 to 15 ms.", [simulated(1)]],
  ["", [notRun("NoPanic", afterLimit("time"))]],
])("the table's bounds are '%s'", ([expected, results]) => {
  expect(describeScenarioBounds([buildRow(mine, results)])).toBe(expected);
});

test("a bound in which the rows differ is not stated for all", () => {
  const larger = { ...safe, bounds: { ...safe.bounds, members: [5] } };
  expect(describeScenarioBounds([buildRow(mine, [safe]), buildRow(mine, [larger])])).not.toContain(
    "members",
  );
});

test.for([{ set: ["mn-1.term=151"] }, { scenario: "bootstrap" }])(
  "rejoin is not described if a row has %j",
  (options) => {
    expect(introduceDefaultScenario([buildRow(mine, []), buildRow(mine, [], options)])).toBeNull();
  },
);

test.for<[string[], Result[]]>([
  [["Note: a member can panic."], [safe, { ...sampled, notes: ["a member can panic"] }]],
  [
    ["Note: no draw ends it."],
    [
      { ...safe, notes: ["a trifle"] },
      { ...livelock, notes: ["no draw ends it"] },
    ],
  ],
  [["mine leaves StepDowns undecided: it is too large."], [livelock, undecided("StepDowns")]],
  [[], [undecided("NoPanic"), undecided("StepDowns")]],
  [
    ["Note: the change never ran in the scenario rejoin."],
    [
      {
        ...safe,
        coverage: { differs: false, isExact: true, triesEveryStep: false, unreached: [] },
      },
    ],
  ],
  [
    ["Note: rejoin was not checked, because its start is excluded."],
    [sampled, notRun("NoPanic", { verdict: "not checked", reason: "its start is excluded" })],
  ],
])("the notes are %j", ([expected, results]) => {
  expect(listNotes(buildRow(mine, results))).toEqual(expected);
});

test("a comparison explains each row's problem, unless that is a livelock", () => {
  const rows = compare(buildRow(mine, [panic]), buildRow(mine, [livelock]));
  expect(rows.flatMap(listNotes)).toEqual(["mine violates NoPanic: mn-1 panics."]);
});
