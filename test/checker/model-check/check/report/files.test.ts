/** Tests the files, the page and the JSON of a check. */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { expect, test } from "vitest";

import {
  clearDirectory,
  nameDirectory,
  saveDirectory,
  saveTrace,
  selectTrace,
  serializeTrace,
} from "#checker/model-check/check/report/files.ts";
import { buildReport, summarizeResult } from "#checker/model-check/check/report/json.ts";
import { renderResultPage } from "#checker/model-check/check/report/page.tsx";
import { checkReportSchema } from "#checker/model-check/check/report/schema.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import type { Trace } from "#traces/format/documents.ts";
import { parseDocument } from "#traces/format/read.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import { readInputFile } from "#traces/util/files.ts";
import { toSharedPath } from "#traces/util/shared-path.ts";
import { OutputFolder } from "#traces/save/output-folder.ts";
import {
  buildRow,
  compare,
  endlessRounds,
  livelock,
  livelocking,
  mine,
  moveTo,
  oneRound,
  panic,
  passing,
  readExample,
  safe,
  sampled,
  undecided,
  withPicture,
} from "./rows.ts";

const rows = compare(
  buildRow("etcd-3.5", passing),
  buildRow("etcd-3.4", livelocking),
  buildRow(mine, [panic]),
);
const renderTrace = async ({ claim }: Trace) => `a page of a ${claim.kind}`;

test("the directory is named after the variants", () => {
  expect(nameDirectory([...rows, ...rows])).toBe(
    join("traces-out", "etcd-3.5-vs-etcd-3.4-vs-mine"),
  );
});

test("the trace is the first counterexample, or else a worst case, but never the base's", () => {
  expect(selectTrace(rows)).toBe(livelock.trace);
  expect(selectTrace(rows.slice(0, 1))).toBe(oneRound.trace);
  expect(
    selectTrace([{ ...buildRow(mine, [safe]), advisoryResults: [moveTo("base", livelock)] }]),
  ).toBeUndefined();
});

test("a variant's name cannot lead out of the directory", () => {
  expect(dirname(nameDirectory([buildRow({ ...mine, name: "../a/b" }, [])]))).toBe("traces-out");
});

test("the trace of an undecided result comes before a worst case, but after a counterexample", () => {
  const trace = readExample("prevote");
  const row = buildRow(mine, [oneRound, undecided("StepDowns", { trace }), undecided("NoPanic")]);
  expect(selectTrace([row])).toBe(trace);
  expect(selectTrace([buildRow(mine, [undecided("StepDowns", { trace })]), ...rows])).toBe(
    livelock.trace,
  );
});

/** A trace of one step is quick to save. */
const short = { ...oneRound.trace!, steps: oneRound.trace!.steps.slice(0, 1) };
const failure = { ...panic, trace: short };

test("the suspected execution of each row is saved, without a page", async (context) => {
  const directory = createTempDirectory(context);
  const claim = { kind: "walk", property: "EventuallyRecovers" } as const;
  const suspect = () =>
    buildRow(mine, [undecided(claim.property, { cause: "suspicion", trace: { ...short, claim } })]);
  await saveDirectory(compare(suspect(), suspect()), new OutputFolder(directory), renderTrace);
  expect(readdirSync(directory)).toEqual([
    "index.html",
    "junit.xml",
    "report.json",
    "row-2.json",
    "trace.json",
  ]);
});

test("each loop has a page, and a page names its JSON if that was saved", async (context) => {
  const directory = createTempDirectory(context);
  const row = buildRow(mine, [withPicture(failure, short, { ...short })]);
  const saved = await saveDirectory(
    [row],
    new OutputFolder(directory),
    async (_, options) => options?.jsonPath ?? "none",
  );

  expect(saved.page).toBe("index.html");
  expect(readdirSync(directory)).toEqual([
    "index.html",
    "junit.xml",
    "report.json",
    "row-1-loop-2.html",
    "trace.json",
  ]);
  expect(readFileSync(join(directory, "index.html"), "utf8")).toBe(
    toSharedPath(join(directory, "trace.json")),
  );
  expect(readFileSync(join(directory, "row-1-loop-2.html"), "utf8")).toBe("none");
});

test("a check lists the earlier files of any row or loop, and clearing removes them, but no copy", async (context) => {
  const directory = createTempDirectory(context);
  const page = await renderResultPage([buildRow(mine, [safe])], new Map());
  for (const name of ["row-10.html", "row-1-loop-10.html", "my-row-1.html", "row-1.html.html"])
    writeFileSync(join(directory, name), page);
  writeFileSync(join(directory, "row-10.json"), serializeTrace(short));

  const failing = [buildRow(mine, [failure])];
  const { earlier } = await saveDirectory(failing, new OutputFolder(directory), async () => page);
  expect(earlier).toEqual(["row-1-loop-10.html", "row-10.html", "row-10.json"]);
  clearDirectory(directory);
  expect(readdirSync(directory)).toEqual(["my-row-1.html", "row-1.html.html"]);
});

test("a single trace is saved under its name, and without a page", (context) => {
  const directory = createTempDirectory(context);
  const { traces, ...others } = saveTrace(short, join(directory, "mine.json"));
  expect([others, ...traces.values()]).toEqual([{ directory }, "mine.json"]);
});

test("the page of a failing check is its counterexample", async (context) => {
  const directory = createTempDirectory(context);
  await saveDirectory([buildRow(mine, livelocking)], new OutputFolder(directory), renderTrace);
  expect(readdirSync(directory)).toEqual(["index.html", "junit.xml", "report.json", "trace.json"]);
  expect(readFileSync(join(directory, "index.html"), "utf8")).toBe("a page of a lasso");
});

test("the page and the JSON of a comparison lead to each row's own counterexample", async (context) => {
  const directory = createTempDirectory(context);
  const read = (name: string) => readFileSync(join(directory, name), "utf8");
  const report = buildReport(
    rows,
    await saveDirectory(rows, new OutputFolder(directory), renderTrace),
  );

  expect(readdirSync(directory)).toEqual([
    "index.html",
    "junit.xml",
    "report.json",
    "row-2.html",
    "row-3.html",
    "row-3.json",
    "trace.json",
  ]);
  expect(read("index.html")).toMatch(
    /class="fail"><a href="row-2.html">violated.*class="fail"><a href="row-3.html">violated/s,
  );
  expect(JSON.parse(read("row-3.json"))).toMatchObject({ claim: panic.trace!.claim });
  expect(report).toMatchObject({
    verdict: "fail",
    traceDirectory: directory,
    summary: [
      { label: "etcd-3.5", verdict: "pass", states: 1000 },
      { verdict: "fail", properties: { EventuallyStableLeader: { counterexample: "trace.json" } } },
      {
        verdict: "fail",
        culprit: "NoPanic",
        properties: { NoPanic: { counterexample: "row-3.json" } },
      },
    ],
  });
  const { traceDirectory, ...withoutPath } = report;
  expect(parseDocument(checkReportSchema, read("report.json"))).toMatchObject({
    value: withoutPath,
  });
  expect(read("junit.xml")).toContain('<testcase classname="mine" name="NoPanic" ');
});

test("clearing removes the files of a check, but no input and no file of the user", async (context) => {
  const directory = createTempDirectory(context);
  const locate = (name: string) => join(directory, name);
  await saveDirectory(rows, new OutputFolder(directory), () => renderResultPage(rows, new Map()));
  for (const name of ["kept.json", "row-4.json"]) saveTrace(panic.trace!, locate(name));
  readInputFile(locate("row-4.json"));
  writeFileSync(locate("row-5.html"), "<!doctype html>");
  writeFileSync(locate("row-6.json"), serializeQuorateDocument({ format: "quorate-scenario" }));
  mkdirSync(locate("row-7.json"));

  const { earlier } = await saveDirectory(
    [buildRow(mine, [safe])],
    new OutputFolder(directory),
    renderTrace,
  );
  expect(earlier).toEqual(["row-2.html", "row-3.html", "row-3.json", "row-4.json", "trace.json"]);

  clearDirectory(directory);
  expect(readdirSync(directory)).toEqual([
    "kept.json",
    "row-4.json",
    "row-5.html",
    "row-6.json",
    "row-7.json",
  ]);
});

test("a check replaces an empty report.json, but not another tool's junit.xml", async (context) => {
  const directory = createTempDirectory(context);
  const save = () =>
    saveDirectory([buildRow(mine, [safe])], new OutputFolder(directory), renderTrace);
  writeFileSync(join(directory, "report.json"), "");
  await save();
  writeFileSync(join(directory, "junit.xml"), '<?xml version="1.0"?>\n<testsuites name="jest">');
  await expect(save()).rejects.toThrow("junit.xml: was not written by quorate");
});

test("a trace replaces an earlier one, but no other file", (context) => {
  const path = join(createTempDirectory(context), "mine.json");
  saveTrace(livelock.trace!, path);
  saveTrace(oneRound.trace!, path);
  expect(JSON.parse(readFileSync(path, "utf8"))).toMatchObject({ claim: { kind: "witness" } });

  writeFileSync(path, "{}");
  expect(() => saveTrace(oneRound.trace!, path)).toThrow("was not written by quorate");
  expect(readFileSync(path, "utf8")).toBe("{}");
});

test("a page has the answer, every search, the assumptions and all bounds, and no name is markup", async () => {
  const results = [
    { ...safe, assumes: ["it is pure"], notes: ["a trifle"] },
    sampled,
    undecided("StepDowns"),
  ];
  const html = await renderResultPage([buildRow({ ...mine, name: "<u>" }, results)], new Map());
  expect(html).not.toContain("<u>");
  expect(html.replaceAll(/<[^>]*>/g, "").replaceAll(/\s/g, " ")).toMatch(
    /UNKNOWN.*holds\*unknown.*3 members.*Random searches.*a trifle.*Assumes that it is pure.*5 ticks/,
  );
});

test.for<[object, Result]>([
  [{ verdict: "holds", basis: "exhaustive", states: 1000, worst: 1 }, oneRound],
  [{ verdict: "violated", worst: "unbounded" }, endlessRounds],
  [
    { lowerBound: 2, withoutCollisions: true },
    { ...oneRound, worstCase: { value: 2, bound: "exact", withoutCollisions: true } },
  ],
  [
    { lowerBound: 2, reason: "it is too large" },
    undecided("ElectionRounds", { worstCase: { value: 2, bound: "atLeast" } }),
  ],
  [
    { assumptions: ["it is pure"], text: "3 members; if it is pure, which was only tested" },
    { ...safe, bounds: { members: [3] }, assumes: ["it is pure"] },
  ],
])("the JSON of a result has %j", ([expected, result]) => {
  expect(summarizeResult(result)).toMatchObject(expected);
});

test("the JSON does not count a sample's steps as states", () => {
  expect(summarizeResult(sampled)).not.toHaveProperty("states");
});

test("a saved trace has its events in words", () => {
  const { events, ...trace } = readExample("prevote");
  expect(JSON.parse(serializeTrace(trace))).toHaveProperty("events.0.text");
});
