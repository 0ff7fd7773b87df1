/** Tests that a JSON report has every condition that belongs to a verdict. run-task.test.ts has the worst cases. */

import { expect, test } from "vitest";

import { listBounds } from "#checker/model-check/check/list-bounds.ts";
import type { SavedTraceFiles } from "#checker/model-check/check/report/saved-files.ts";
import {
  buildReport,
  summarizeResult,
  summarizeRow,
} from "#checker/model-check/check/report/json.ts";
import { checkReportSchema } from "#checker/model-check/check/report/schema.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { buildRow } from "#test/checker/model-check/check/support.ts";
import { buildTrace } from "#test/support/findings.ts";
import { nameSearch, buildResult } from "#test/support/results.ts";
import { parseDocument } from "#traces/format/read.ts";
import { livelock, moveTo, notRun, sampled, simulated } from "./rows.ts";

const searched = {
  basis: "exhaustive",
  method: "exact-invariants",
  states: 10,
  bounds: { members: [3] },
} as const;
const safe = buildResult("NoPanic", "holds", searched);
const trace = buildTrace("NoPanic");
const unsafe = buildResult("NoPanic", "violated", {
  search: nameSearch("randomFaults", "sample"),
  basis: "sample",
  states: 99,
  reason: "it panics",
  notes: ["a note"],
  trace,
});
const saved = {
  directory: "out",
  traces: new Map([[trace, "panic.json"]]),
} as unknown as SavedTraceFiles;

test("a report has one verdict, a summary of each row, and every result", () => {
  const passing = {
    ...buildRow([safe]),
    advisoryResults: [{ ...unsafe, search: nameSearch("base") }],
  };
  const report = buildReport([passing, buildRow([safe, unsafe])], saved);
  expect(parseDocument(checkReportSchema, JSON.stringify(report))).toMatchObject({ ok: true });
  expect(report).toMatchObject({ verdict: "fail", traceDirectory: "out" });

  const holds = {
    kind: "scenario",
    verdict: "holds",
    basis: "exhaustive",
    states: 10,
    bounds: { members: [3] },
    text: "3 members",
  };
  const outcome = { verdict: "violated", reason: "it panics", counterexample: "panic.json" };
  const violated = {
    kind: "randomFaults",
    ...outcome,
    basis: "sample",
    steps: 99,
    bounds: {},
    text: "",
    notes: ["a note"],
  };
  const row = { label: "mine", variant: "mine", states: 10 };
  const ofScenario = { ...holds, scenario: "scenario" };
  expect(report.summary).toEqual([
    {
      ...row,
      verdict: "pass",
      properties: { NoPanic: { verdict: "holds", scopes: [ofScenario] } },
    },
    {
      ...row,
      verdict: "fail",
      culprit: "NoPanic",
      properties: { NoPanic: { ...outcome, scopes: [violated, ofScenario] } },
    },
  ]);
  expect(report.results).toMatchObject([
    holds,
    { search: "base" },
    holds,
    { label: "mine", search: "sample", property: "NoPanic", ...violated },
  ]);
});

const summarize = (...results: Result[]) => summarizeRow(buildRow(results)).properties["NoPanic"]!;

test("a proof has a scope of its own, and so has one that fails", () => {
  const proof = moveTo("anyNetwork", { ...safe, basis: "proof" });
  const failed = { ...proof, verdict: "not checked", reason: "it gave up" } as const;
  const list = (result: Result) =>
    summarize(safe, result).scopes.map(({ kind, verdict }) => `${kind} ${verdict}`);
  expect(list(proof)).toEqual(["anyNetwork holds", "scenario holds"]);
  expect(list(failed)).toEqual(["scenario holds", "anyNetwork not checked"]);
});

test.for(["skipped", "ended"] as const)("a search that was %s is no scope", (cause) => {
  const outcome = { verdict: "not checked", reason: "why" } as const;
  expect(summarize(notRun("NoPanic", { ...outcome, cause }))).toEqual({ ...outcome, scopes: [] });
});

test("the parts of a sample are one scope, unless their bounds differ", () => {
  const part = (id: string, members: number[]) =>
    moveTo("randomFaults", { ...sampled, property: "NoPanic", bounds: { members } }, id);
  const { scopes } = summarize(part("1", [5, 3, 3]), part("2", [5, 3, 3]), part("3", [5]));
  expect(scopes.map(({ steps, bounds }) => [steps, bounds.members])).toEqual([
    [100_000, [3, 5]],
    [50_000, [5]],
  ]);
});

test("a property has a worst case only if a single scope has one", () => {
  const count = (value: number): Result => ({ ...safe, worstCase: { bound: "exact", value } });
  expect(summarize(count(1)).worst).toBe(1);
  const both = summarize(count(1), moveTo("everydayFault", count(2)));
  expect([both.worst, ...both.scopes.map(({ worst }) => worst)]).toEqual([undefined, 1, 2]);
});

test("the main bounds are data", () => {
  const setup = buildModel("etcd-3.6", { delay: 1, skew: 2, crashes: 1, loss: 2, maxCampaigns: 3 });
  const bounds = listBounds({ kind: "scenario" }, setup);
  expect(summarizeResult({ ...safe, bounds }).bounds).toStrictEqual({
    members: [3],
    heartbeatIntervalMs: 300,
    electionTimeoutMs: 1500,
    delayTicks: 1,
    order: "fifo",
    skewTicks: 2,
    budgets: { crashes: 1, loss: 2 },
    maxCampaigns: 3,
  });
});

test("a search that decides two properties counts once, and a proof not at all", () => {
  const others = [
    { property: "LogMatching" },
    { search: nameSearch("everydayFault") },
    { basis: "proof", method: "untimed" },
  ] as const;
  expect(
    summarizeRow(buildRow([safe, ...others.map((each) => ({ ...safe, ...each }))])).states,
  ).toBe(20);
});

test("the trace of a worst case is no counterexample", () => {
  expect(summarizeResult({ ...safe, trace }, saved)).not.toHaveProperty("counterexample");
});

test.for<[Partial<Result>, string]>([
  [{ worstCase: { bound: "exact", value: 1 } }, ""],
  [
    { worstCase: { bound: "exact", value: 1, withoutCollisions: true } },
    "; the count applies only if elections do not overlap",
  ],
  [{ assumes: ["it is pure"] }, "; if it is pure, which was only tested"],
  [
    { coverage: { unreached: [], differs: false, isExact: true, triesEveryStep: false } },
    "; the change never ran",
  ],
  [{ coverage: { unreached: [], differs: false, isExact: false, triesEveryStep: false } }, ""],
  [{ coverage: { unreached: [], differs: true, isExact: true, triesEveryStep: false } }, ""],
  [{ assumes: ["A", "B"] }, "; if A, and if B, which was only tested"],
])('%j adds "%s" to the bounds', ([fields, text]) => {
  expect(summarizeResult({ ...safe, ...fields } as Result).text).toBe(`3 members${text}`);
});

test("a simulation has its estimates, and its comparison with the base", () => {
  const result = simulated(1000);
  const comparison = { cases: 9, untriedCases: 0, undecidedCases: 0, differences: [] };
  const report = buildReport([buildRow([{ ...result, comparison }])]);
  expect(report.results).toMatchObject([{ recovery: result.recovery, comparison }]);
  expect(parseDocument(checkReportSchema, JSON.stringify(report))).toMatchObject({ ok: true });
});

test("a finite count beside a livelock is no worst case", () => {
  expect(
    summarizeResult({ ...livelock, worstCase: { bound: "exact", value: 2 } }),
  ).not.toHaveProperty("worst");
});

test.for<[Partial<Result>, object]>([
  [
    { basis: "proof", states: 0 },
    { basis: "proof", states: 0 },
  ],
  [{ worstCase: { bound: "atLeast", value: 0 } }, { lowerBound: 0 }],
  [{ worstCase: { bound: "atMost", value: 2 } }, { upperBound: 2 }],
  [{ worstCase: { bound: "atMost", value: 2, withoutCollisions: true } }, {}],
  [
    { worstCase: { bound: "exact", value: 2, withoutCollisions: true } },
    { lowerBound: 2, withoutCollisions: true },
  ],
])("an undecided result with %j has just %j, as the schema allows", ([fields, expected]) => {
  const result = buildResult("StepDowns", "unknown", fields);
  expect(summarizeResult(result)).toStrictEqual({
    verdict: "unknown",
    bounds: {},
    text: "",
    ...expected,
  });
  expect(
    parseDocument(checkReportSchema, JSON.stringify(buildReport([buildRow([result])]))),
  ).toMatchObject({ ok: true });
});

test("a scenario has budgets even if its text mentions none", () => {
  const { bounds } = summarizeResult({ ...safe, bounds: { scenario: "A member is replaced." } });
  expect(bounds).toEqual({ budgets: {} });
});

test("a scope has the name of its scenario without the settings of --set", () => {
  const search = nameSearch("scenario", "rejoin with mn-1.term=153");
  const row = buildRow([{ ...safe, search }]);
  const request = { ...row.request, options: { set: ["mn-1.term=153"] } };
  const { properties } = summarizeRow({ ...row, request });
  expect(properties[safe.property]!.scopes).toMatchObject([{ scenario: "rejoin" }]);
});
