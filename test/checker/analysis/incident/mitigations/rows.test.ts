/** Tests which rows the table of mitigations has, and what they say, without any search. */

import { once } from "es-toolkit";
import { expect, test } from "vitest";

import { analyzeLogs } from "#checker/analysis/incident/explain/analysis.ts";
import type { Match } from "#checker/analysis/incident/explain/match.ts";
import { listModels } from "#checker/analysis/incident/explain/models.ts";
import type { Settings } from "#checker/analysis/incident/explain/settings.ts";
import type { CheckedMitigation } from "#checker/analysis/incident/types.ts";
import { listMitigations } from "#checker/analysis/incident/mitigations/list-mitigations.ts";
import { listSegmentLines } from "#checker/analysis/incident/reproduction/segments.ts";
import { describeMitigations } from "#checker/analysis/incident/wording/mitigations.ts";
import { noNode } from "#model/raft/ids.ts";
import { getVariantByName, listSegments } from "#test/checker/analysis/incident/helpers.ts";
import {
  bootstrap,
  campaign,
  depose,
  elect,
  stop,
  writeLogs,
  type Step,
} from "#test/checker/analysis/incident/script.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";

const rejoin: Step[] = [
  campaign(10, "c", 3),
  [10.5, "a", depose("c", 2, 3)],
  ...elect(12, "a", 4, "c"),
];
const replacement = elect(10, "b", 3, "c");
const slowTimers = { timers: { source: "logs", tickMs: 200, electionTick: 6 } } as const;

/** Stands in for the search, with a trace that prints each line in a step of its own. */
async function assumeMatch(steps: Step[], settings: Partial<Settings>) {
  const history = await readLogs(writeLogs(...bootstrap, ...steps));
  const logged = analyzeLogs(history);
  const analysis = { ...logged, settings: { ...logged.settings, ...settings } };

  const segment = listSegments(history).at(-1)!;
  const lines = listSegmentLines(segment).map(({ line }, step) => ({ ...line.location, step }));
  const trace = { history: { lines } } as unknown as Match["trace"];
  const match: Match = { kind: "found", trace, segment, model: listModels(analysis.settings)[0] };
  return { analysis, match };
}

test.for<[string, Step[], Partial<Settings>, string]>([
  ["a rejoin", rejoin, {}, "none prevote prevention"],
  ["with slow timers", rejoin, slowTimers, "none timers prevote prevention"],
  [
    "with fast timers",
    rejoin,
    { timers: { ...slowTimers.timers, tickMs: 150 } },
    "none prevote prevention",
  ],
  ["before 3.4", rejoin, { version: "3.3.15" }, "none upgrade prevote prevention"],
  ["unequal heartbeats", [[0.1, "b", ["heartbeat = 50ms"]], ...rejoin], {}, ""],
  ["unequal timeouts", [[0.1, "b", ["election = 5000ms"]], ...rejoin], slowTimers, "none prevote"],
  ["a silent leader", replacement, {}, ""],
  ["a silent leader and slow timers", replacement, slowTimers, "none timers"],
  ["a stopped leader", [[9, "a", stop], ...replacement], slowTimers, ""],
  [
    "a stall meanwhile",
    [[10.015, "c", ["sync duration of 5s, expected less than 1s"]], ...replacement],
    slowTimers,
    "",
  ],
])("rows: %s", async ([, steps, settings, expected]) => {
  const { analysis, match } = await assumeMatch(steps, settings);
  const ids = listMitigations(analysis, match).map(({ id }) => id);
  expect(ids.join(" ")).toBe(expected);
});

test("each row changes only what it names", async () => {
  const { analysis, match } = await assumeMatch(rejoin, { ...slowTimers, version: "3.3.15" });
  const { members } = match.segment;
  const unlogged = ["d", "e"].map((name) => ({ ...members[1]!, name, id: name, lines: null }));
  const remedies = listMitigations(analysis, {
    ...match,
    segment: { members: [...members, ...unlogged] },
  });

  const scenario = { members: 5, tickMs: 200, electionTick: 6 };
  const [off, on] = [false, true].map((preVote) => ({ rules: { preVote } }));
  expect(remedies).toMatchObject([
    { label: "etcd 3.3.15, as it was", variant: off, scenario },
    { id: "timers", variant: off, scenario: { members: 5, tickMs: 100, electionTick: 10 } },
    { id: "upgrade", variant: { name: "etcd-3.4" }, scenario },
    { id: "prevote", variant: on, scenario },
    { id: "prevention", variant: on, scenario: { ...scenario, name: "partition" } },
  ]);
});

test("a guessed release is labeled as assumed", async () => {
  const { analysis, match } = await assumeMatch(rejoin, {
    ...slowTimers,
    version: "3.3",
    isVersionStated: false,
  });
  expect(listMitigations(analysis, match).map(({ label }) => label)).toEqual([
    "etcd 3.3 (assumed), unchanged",
    "etcd 3.3 with default timers",
    "etcd 3.4 without PreVote",
    "PreVote, added as the outage began",
    "PreVote, enabled all along",
  ]);
});

const matchRejoin = once(() => assumeMatch(rejoin, {}));
const matchReplacement = once(() => assumeMatch(replacement, slowTimers));

test.for<[string, object]>([
  ["a start meanwhile", { facts: [{ kind: "started" }] }],
  ["an exit meanwhile", { facts: [{ kind: "exited" }] }],
  ["an error meanwhile", { facts: [{ kind: "failed" }] }],
  ["a handover", { cause: { kind: "handover" } }],
  ["no successor", { last: { kind: "campaign", member: "b" } }],
  ["the same leader again", { last: { kind: "elected", member: "a" } }],
  ["another leader in the trace", { formerLeader: "c" }],
  ["a first line outside the trace", { first: { source: { line: { location: {} } } } }],
])("a lost leader has no rows with %s", async ([, fields]) => {
  const { analysis, match } = await matchReplacement();
  expect(
    listMitigations({ ...analysis, outage: { ...analysis.outage!, ...fields } }, match),
  ).toEqual([]);
});

test("logs with a reset have no rows", async () => {
  const { analysis, match } = await matchRejoin();
  const logs = { history: { reset: {} } } as typeof analysis.logs;
  expect(listMitigations({ ...analysis, logs }, match)).toEqual([]);
});

test.for<[string, object, string]>([
  ["PreVote is on already", { variant: getVariantByName("etcd-3.4+prevote") }, ""],
  [
    "only one member has it",
    { overrides: new Map([["a".repeat(16), { preVote: true }]]) },
    "none prevote prevention",
  ],
])("rows if %s", async ([, fields, expected]) => {
  const { analysis, match } = await matchRejoin();
  const remedies = listMitigations(analysis, { ...match, model: { ...match.model, ...fields } });
  expect(remedies.map(({ id }) => id).join(" ")).toBe(expected);
});

test("a rejoin starts after the campaign, with the leader still in charge", async () => {
  const { analysis, match } = await matchRejoin();
  expect(listMitigations(analysis, match)[0]!.scenario.cluster).toMatchObject([
    { role: "leader", term: 2 },
    { name: "b" },
    { name: "c", term: 3 },
  ]);
});

test("a silent leader is down from the start", async () => {
  const { analysis, match } = await matchReplacement();
  const { scenario } = listMitigations(analysis, match)[0]!;
  expect(scenario.cluster!.filter(({ condition }) => condition === "down")).toMatchObject([
    { name: "a", role: "follower", lead: noNode },
  ]);
});

const cluster = { fixes: [], hasPreVote: true };

function createChecked(fields: object): CheckedMitigation {
  const results = { stableLeader: { verdict: "holds" }, safety: [] };
  return {
    id: "none",
    label: "",
    variant: {},
    ...results,
    ...fields,
  } as unknown as CheckedMitigation;
}

test.for<[string, string, object, string]>([
  ["no round", "holds", { value: 0, bound: "exact" }, "no outage"],
  ["an exact count", "holds", { value: 1, bound: "exact" }, "1 round"],
  ["a bound", "holds", { value: 2, bound: "upper" }, "≤ 2 rounds"],
  ["an unfinished count", "unknown", { value: 2, bound: "exact" }, "recovers"],
])("worst case: %s", ([, verdict, worstCase, expected]) => {
  const mitigation = createChecked({ rounds: { verdict, worstCase } });
  expect(describeMitigations([mitigation], cluster).rows[0]!.worstCase).toBe(expected);
});

test.for<[string, number, object, string[]]>([
  ["a fifth shorter", 800, {}, ["fix"]],
  ["less than that", 801, {}, []],
  ["beside other advice", 800, { fixes: ["Give c the same timers."] }, []],
  ["if the cause is unknown", 800, { isCauseUnknown: true }, []],
  ["without PreVote", 800, { hasPreVote: false }, ["warning"]],
  ["beside PreVote", 800, { hasPreVote: false, fixes: ["Enable PreVote."] }, ["warning"]],
  ["without PreVote, and of no help", 801, { hasPreVote: false }, []],
])("advice on timers: %s", ([, meanMs, fields, expected]) => {
  const remedies = Object.entries({ none: 1000, timers: meanMs }).map(([id, value]) =>
    createChecked({ id, recovery: { meanMs: { value }, p99Ms: null, atLeast: [] } }),
  );
  const table = describeMitigations(remedies, { ...cluster, ...fields });
  expect((["warning", "fix"] as const).filter((key) => table[key] !== null)).toEqual(expected);
});

test.for<[[number, number][], string]>([
  [[], "no run recovered"],
  [[[5, 0.75]], "25 % did not recover"],
])("a row whose runs end as %j says %s", ([distribution, mean]) => {
  const unrecovered = { value: 0.25, low: 0.25, high: 0.25 };
  const recovery = { meanMs: null, p99Ms: null, atLeast: [], distribution, unrecovered };
  const { rows } = describeMitigations([createChecked({ recovery })], cluster);
  expect(rows).toMatchObject([{ mean, p99: null }]);
});

test("a table has each row's figures, and the extent and chance of the first", () => {
  const picture = { stateSpace: { boxes: [{ states: 1000 }, { states: 234 }] } };
  const chance = { value: 0.001, low: 0.001, high: 0.001 };
  const recovery = {
    meanMs: { value: 1500 },
    p99Ms: { value: 4000 },
    atLeast: [{ ms: 13_000, chance }],
    latencyMs: 2,
  };
  const remedies = [
    {
      label: "as it\nwas",
      variant: { name: "etcd-3.4" },
      stableLeader: {
        verdict: "violated",
        picture,
        bounds: { members: [3], delay: "sync", order: "fifo", skew: 1, events: [] },
      },
      recovery,
    },
    {
      id: "prevote",
      safety: [{ verdict: "holds" }],
      rounds: { verdict: "holds", worstCase: { value: 2 } },
    },
    { id: "upgrade", stableLeader: { verdict: "none found" } },
    { id: "prevention", rounds: { verdict: "holds", worstCase: { value: 0 } } },
  ];
  const outage = { ...cluster, outageLength: "13 s" };
  expect(describeMitigations(remedies.map(createChecked), outage)).toMatchObject({
    rows: [
      {
        id: "none",
        label: "as it was",
        variant: "etcd-3.4",
        verdict: "violated",
        worstCase: "livelock",
        mean: "1.5 s",
        p99: "4.0 s",
      },
      { verdict: "holds", mean: null, p99: null },
      { verdict: "unknown", worstCase: "unknown" },
      { verdict: "holds" },
    ],
    chance:
      "This outage was a rare one, but fits the first row: the chance of 13 s or more is 1 in 1,000.",
    fix: null,
    checked: [
      "Every interleaving from the start of the outage (1,234 states).",
      "Safety holds. A counterexample for the first row shows a livelock: elections repeat forever.",
    ],
    assumed: [
      "The searches have zero message delay, links that keep messages in order, clocks within 1 tick of each other and no new faults or requests.",
      "Outage times come from a simulation with 2 ms latency.",
      "The last row begins with a healthy cluster, which one follower leaves and rejoins.",
    ],
  });
});

test.for([
  [3000, 0.4, "In the first row, the chance of 3 s or more is 40 %."],
  [
    60_000,
    0,
    "The simulation may lack something that prolonged this outage: in the first row, the chance of 60 s or more is < 1 in 1,000.",
  ],
] as const)("an outage of %i ms is compared with the simulated ones", ([ms, value, text]) => {
  const chance = { value, low: value, high: value + 0.001 };
  const recovery = { meanMs: { value: 1500 }, p99Ms: { value: 4000 }, atLeast: [{ ms, chance }] };
  const outage = { ...cluster, outageLength: `${ms / 1000} s` };
  expect(describeMitigations([createChecked({ recovery })], outage).chance).toBe(text);
});

test("a table without a simulation mentions none", () => {
  expect(describeMitigations([createChecked({})], cluster)).toMatchObject({
    chance: null,
    assumed: [],
  });
});

test("a simulation of only the default timers is mentioned, but gives no advice", () => {
  const recovery = { meanMs: { value: 1 }, p99Ms: null, latencyMs: 0 };
  const { fix, assumed } = describeMitigations(
    [{}, { id: "timers", recovery }].map(createChecked),
    cluster,
  );
  expect(fix).toBeNull();
  expect(assumed.join()).toContain("0 ms latency");
});

test.for<[string, object, string]>([
  ["liveness comes first", { verdict: "unknown", reason: "no time" }, "no time"],
  ["safety, if liveness gives none", { verdict: "unknown" }, "no memory"],
  ["never that of a decided result", { verdict: "holds", reason: "proved" }, "no memory"],
])("the one reason for unknown results: %s", ([, stableLeader, expected]) => {
  const mitigation = createChecked({
    stableLeader,
    safety: [{ verdict: "unknown", reason: "no memory" }],
  });
  expect(describeMitigations([mitigation], cluster).checked.slice(1)).toEqual([
    "Safety is unknown.",
    `Some results are unknown: ${expected}.`,
  ]);
});
