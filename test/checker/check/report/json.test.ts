/** Tests that a JSON report has every condition that belongs to a verdict. run-task.test.ts has the worst cases. */

import { expect, test } from "vitest";

import type { SavedFiles } from "#checker/check/report/files.ts";
import { buildReport, summarizeResult, summarizeRow } from "#checker/check/report/json.ts";
import { checkReportSchema } from "#checker/check/report/schema.ts";
import type { Result } from "#checker/check/result.ts";
import { buildRow } from "#test/checker/check/support.ts";
import { buildTrace } from "#test/support/findings.ts";
import { nameSearch, buildResult } from "#test/support/results.ts";
import { parseDocument } from "#traces/format/read.ts";
import { livelock, simulated } from "./rows.ts";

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
} as unknown as SavedFiles;

test("a report has one verdict, a summary of each row, and every result", () => {
  const passing = { ...buildRow([safe]), besideBase: [{ ...unsafe, search: nameSearch("base") }] };
  const report = buildReport([passing, buildRow([safe, unsafe])], saved);
  expect(parseDocument(checkReportSchema, JSON.stringify(report))).toMatchObject({ ok: true });
  expect(report).toMatchObject({ verdict: "fail", traceDirectory: "out" });

  const holds = {
    verdict: "holds",
    scope: "in scenario",
    basis: "exhaustive",
    states: 10,
    bounds: "3 members",
  };
  const violated = {
    verdict: "violated",
    scope: "in sample",
    basis: "sample",
    reason: "it panics",
    counterexample: "panic.json",
  };
  expect(report.summary).toEqual([
    { label: "mine", verdict: "pass", states: 10, properties: { NoPanic: holds } },
    {
      label: "mine",
      verdict: "fail",
      culprit: "NoPanic",
      states: 10,
      properties: { NoPanic: violated },
    },
  ]);
  expect(report.results).toMatchObject([
    holds,
    { kind: "base" },
    holds,
    { label: "mine", search: "sample", property: "NoPanic", notes: ["a note"], ...violated },
  ]);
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
    "; the count applies only if no timeouts collide",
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
  expect(summarizeResult({ ...safe, ...fields } as Result).bounds).toBe(`3 members${text}`);
});

test("a simulation has its estimates, and its comparison with the base", () => {
  const result = simulated(1000);
  const compared = [{ event: "restart", omitted: "no leader" }] as const;
  const report = buildReport([buildRow([{ ...result, compared }])]);
  expect(report.results).toMatchObject([{ recovery: result.recovery, compared }]);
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
  [{ worstCase: { bound: "atLeast", value: 0 } }, { atLeast: 0 }],
  [
    { worstCase: { bound: "atMost", value: 2, withoutCollisions: true } },
    { upperBound: 2, withoutCollisions: true },
  ],
])("an undecided result with %j has just %j, as the schema allows", ([fields, expected]) => {
  const result = buildResult("StepDowns", "unknown", fields);
  expect(summarizeResult(result)).toStrictEqual({
    verdict: "unknown",
    scope: "in scenario",
    ...expected,
  });
  expect(
    parseDocument(checkReportSchema, JSON.stringify(buildReport([buildRow([result])]))),
  ).toMatchObject({ ok: true });
});
