/** Tests the table of a scenario, and the sentences below it. */

import { expect, test } from "vitest";

import {
  countStates,
  describeScenarioBounds,
  explainAssumptionMarker,
  introduceDefaultScenario,
  listDetails,
  listNotes,
  nameUnit,
  recommendDefaultCheck,
} from "#checker/model-check/check/report/remarks.ts";
import { describeCell, selectWeakest, tabulate } from "#checker/model-check/check/report/table.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { afterEnd, afterLimit } from "#checker/verdict/decide-verdict.ts";
import {
  buildRow,
  compare,
  endlessRounds,
  estimate,
  livelock,
  mine,
  missingChange,
  moveTo,
  notChecked,
  notRun,
  oneRound,
  panic,
  safe,
  sampled,
  searched,
  simulated,
  skipped,
  stable,
  undecided,
} from "./rows.ts";

const atLeast3 = { value: 3, bound: "atLeast" } as const;

test.for<[string, Result]>([
  ["holds*", { ...safe, assumes: ["it is pure"] }],
  ["at most 1*", { ...oneRound, assumes: ["it is pure"] }],
  ["at most 0.3 s with zero message delay", { ...oneRound, property: "TimeToStableLeader" }],
  [
    "at most 2 without concurrent elections",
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
    "no run took 13 s; all ended within 3 s",
    simulated(1, { atLeast: [{ ms: 13_000, chance: { value: 0, low: 0, high: 0.0025 } }] }),
  ],
  [
    "none found, at least 0.9 s without concurrent elections",
    searched("TimeToStableLeader", "none found", {
      worstCase: { ...atLeast3, withoutCollisions: true },
      bounds: { ...safe.bounds, delay: 1 },
    }),
  ],
  [
    "none found, up to 3",
    searched("ElectionRounds", "none found", { worstCase: { value: 3, bound: "atMost" } }),
  ],
  ["unknown", { ...simulated(2010), verdict: "unknown", reason: "some runs did not recover" }],
  ["2.0 s / 9.0 s", simulated(2010, { p99Ms: estimate(9000) })],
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

test.for([
  ["violated", "unknown"],
  ["unknown", "none found"],
  ["none found", "not checked"],
  ["holds", "estimated"],
  ["estimated", "vacuous"],
] as const)("a result that is %s stands for one that is %s", ([weaker, other]) => {
  expect(selectWeakest([searched("NoPanic", other), searched("NoPanic", weaker)]).verdict).toBe(
    weaker,
  );
});

test("a suspicion stands for other undecided results", () => {
  const suspected = undecided("NoPanic", { cause: "suspicion" });
  expect(selectWeakest([undecided("NoPanic"), suspected])).toBe(suspected);
});

test("the usual columns come first, in a fixed order", () => {
  const results = [simulated(1), searched("EventuallyCommitted", "holds"), oneRound, stable, safe];
  expect(tabulate([buildRow(mine, results)]).titles.join()).toBe(
    "Safety,EventuallyStableLeader,ElectionRounds,EventuallyCommitted,RecoveryTime",
  );
});

test("the base shares the column of a named invariant, and the cases have none", () => {
  const row = buildRow(mine, [safe], { properties: ["ElectionSafety"] });
  const advisoryResults = [moveTo("base", safe), moveTo("baseComparison", simulated(1))];
  expect(tabulate([{ ...row, advisoryResults }]).titles).toEqual(["ElectionSafety"]);
});

test("a cell and its footnote have each assumption once", () => {
  const results = [
    { ...safe, assumes: ["A"] },
    searched("NoPanic", "holds", { assumes: ["A", "B"] }),
  ];
  expect(tabulate([buildRow(mine, results)]).rows).toMatchObject([
    { cells: [{ assumes: ["A", "B"] }] },
  ]);
  expect(explainAssumptionMarker(results)).toBe(
    "* Assumes that A. Also assumes that B. That was tested on a sample of steps, which can miss a rare value.",
  );
});

const withTimeout = (electionTick: number): Result => ({
  ...stable,
  bounds: { ...stable.bounds, timeout: { electionTick, tickMs: 300 } },
});
const bounded: Result = {
  ...safe,
  property: "LogMatching",
  bounds: { ...safe.bounds, maxNewEntries: 2 },
};

test("safety has a proof's bound even if only one of its invariants does", () => {
  const [cell] = tabulate([buildRow(mine, [safe, bounded])]).rows[0]!.cells;
  expect(describeCell(cell!)).toBe("holds up to 2 new entries");
});

const inFewRounds: Result = { ...safe, bounds: { ...safe.bounds, searchedCampaigns: 8 } };

test("an invariant that was searched only for some campaigns has that bound", () => {
  expect(describeCell(inFewRounds)).toBe("holds up to 8 election rounds");
});

const usual = "rejoin: 3 members, zero message delay, no new faults or requests.";
const except = (cell: string) => usual.replace(":", `, except where the table says "${cell}":`);

test.for<[string, Result[]]>([
  [
    "Simulated with 3 members, a latency of 10 ms. Where no run took that long, the number of runs shows only that the chance is < 0.3 %.",
    [simulated(1, { atLeast: [{ ms: 13_000, chance: { value: 0, low: 0, high: 0.0025 } }] })],
  ],
  [
    `Every interleaving of ${usual} Times are simulated, with a latency of 10 ms.`,
    [safe, sampled, simulated(1)],
  ],
  [`Every interleaving of ${except("unknown")}`, [safe, undecided("StepDowns")]],
  [`In ${usual}`, [inFewRounds]],
  [`In ${usual}`, [panic, undecided("StepDowns")]],
  [
    `In ${usual} "New entries" are those beyond the end of the longest initial log. The proof of safety covers no execution with more of them, unless you raise --max-entries.`,
    [bounded, stable],
  ],
  ["Simulated with 3 members, a latency of 10 ms.", [simulated(1)]],
  ["", [notRun("NoPanic", afterLimit("time"))]],
  [`Every interleaving of ${usual}`, [searched("StepDowns", "vacuous")]],
  [`Every interleaving of ${except("none found")}`, [safe, searched("StepDowns", "none found")]],
  ["", [searched("NoPanic", "not checked")]],
  [
    `Every interleaving of ${usual} For liveness, the election timeout was raised to 6 ticks (1.8 s) or 8 ticks (2.4 s).`,
    [...[4, 5, 6, 6, 8].map(withTimeout), moveTo("everydayFault", withTimeout(9))],
  ],
  [
    "Every interleaving of rejoin.",
    [
      {
        ...safe,
        bounds: {
          scenario: "a reboot",
          overrides: ["a setting"],
          release: "3.5.28",
          conditions: ["no luck"],
        },
      },
    ],
  ],
])("the table's bounds are '%s'", ([expected, results]) => {
  expect(describeScenarioBounds([buildRow(mine, results)]).join(" ")).toBe(expected);
});

test("rows with different scenarios still share their equal bounds", () => {
  const rows = ["reads", "writes"].map((id) =>
    buildRow(mine, [moveTo("scenario", { ...safe, bounds: { members: [3] } }, id)]),
  );
  expect(describeScenarioBounds(rows).join(" ")).toBe(
    "Every interleaving of each row's scenario: 3 members.",
  );
});

test("a long timeout that the user has chosen was not raised", () => {
  expect(
    describeScenarioBounds([buildRow(mine, [withTimeout(8)], { electionTick: 8 })]).join(" "),
  ).not.toContain("raised");
});

test("a bound in which the rows differ is not stated for all", () => {
  const larger = { ...safe, bounds: { ...safe.bounds, members: [5] } };
  expect(
    describeScenarioBounds([buildRow(mine, [safe]), buildRow(mine, [larger])]).join(" "),
  ).not.toContain("members");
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

const neverRan = "Note: the change never ran in the scenario rejoin.";
const noted = { ...safe, notes: ["a trifle"] };

test.for<[string, Result[], string[]]>([
  ["have a repeated one once", [noted, noted], ["Note: a trifle."]],
  ["remain if a check is undecided", [undecided("StepDowns"), noted], ["Note: a trifle."]],
  ["omit a second violation", [panic, livelock], []],
  [
    "omit what is undecided outside the table",
    [livelock, moveTo("everydayFault", undecided("StepDowns"))],
    [],
  ],
  [
    "do not count a simulation as a run of the change",
    [missingChange(safe), simulated(1)],
    [neverRan],
  ],
  [
    "do not count a skipped property as a run of the change",
    [missingChange(safe), skipped("StepDowns")],
    [neverRan],
  ],
  ["are silent if one search ran the change", [missingChange(safe), stable], []],
  ["do not say of a failure that the change never ran", [missingChange(livelock)], []],
  [
    "do not call a partly checked scenario unchecked",
    [safe, notChecked("StepDowns", "nobody leads")],
    [],
  ],
  ["do not repeat what was skipped", [sampled, skipped("StepDowns")], []],
])("the notes %s", ([, results, expected]) => {
  expect(listNotes(buildRow(mine, results))).toEqual(expected);
});

test("a comparison has a row's problems, then its known bug, then its notes", () => {
  const rows = compare(
    buildRow("3.5.21", [{ ...panic, notes: ["a trifle"] }, undecided("StepDowns")]),
  );
  expect(rows.flatMap(listNotes)).toEqual([
    "etcd-3.5.21 violates NoPanic: mn-1 panics.",
    "etcd-3.5.21 leaves StepDowns undecided: it is too large.",
    expect.stringContaining("etcd#20418"),
    "etcd-3.5.21: a trifle.",
  ]);
});

test("a plain check is recommended once for each change, and never for a release", () => {
  const rows = [mine, mine, { ...mine, name: "yours" }].map((variant) => buildRow(variant, []));
  expect(recommendDefaultCheck(rows)).toBe(
    'This was one scenario. For the whole suite, run "quorate check" on the file of mine or yours, without options.',
  );
  for (const builtIn of ["etcd-3.4", "mutant:vote-not-kept-over-restart"])
    expect(recommendDefaultCheck([buildRow(builtIn, [])])).toBeNull();
});

test.for<[string, number, Result[]]>([
  ["one search", 3000, [safe, { ...stable, states: 3000 }, oneRound]],
  ["two methods in one scenario", 2000, [safe, { ...stable, method: "untimed" }]],
  [
    "the proof from any state in two scenarios",
    1000,
    ["a", "b"].map((id) => moveTo("everydayFault", { ...stable, method: "any-state" }, id)),
  ],
])("the states of %s add up to %i", ([, expected, results]) => {
  expect(countStates(results)).toBe(expected);
});

test("only random executions count steps", () => {
  const fromStarts = moveTo("randomStarts", { ...sampled, method: "generated-starts" });
  const results = [fromStarts, moveTo("randomFaults", safe), sampled, moveTo("scenario", sampled)];
  expect(results.map(nameUnit)).toEqual(["states", "states", "steps", "steps"]);
});

test("the details have a section for each search and its bounds, unless the check ended before it", () => {
  const bounds = { members: [3] };
  const results = [
    { ...safe, bounds },
    missingChange(undecided("StepDowns", { bounds })),
    skipped("ElectionRounds"),
    notRun("NoPanic", afterEnd),
  ];
  const comparison = { cases: 9, untriedCases: 0, undecidedCases: 0, differences: [] };
  const advisoryResults = [
    moveTo("base", { ...safe, bounds }),
    moveTo("baseComparison", { ...safe, bounds, comparison }),
  ];
  const common = ["Bounds: 3 members", "ElectionSafety: holds; exhaustive search (1,000 states)"];

  expect(listDetails({ ...buildRow(mine, results), advisoryResults })).toEqual([
    {
      title: "mine in the scenario rejoin",
      items: [
        ...common,
        "StepDowns: unknown; exhaustive search (1,000 states); it is too large; the change never ran",
      ],
    },
    {
      title: "mine in the scenario rejoin",
      items: ["ElectionRounds: not checked; it was skipped"],
    },
    { title: "etcd-3.4 in base", items: common },
    {
      title: "mine in baseComparison",
      items: [...common, "9 cases were compared"],
    },
  ]);
});
