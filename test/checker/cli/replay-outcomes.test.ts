/** Tests what `replay --on` prints, saves and exits with, for results that are made up. */

import { readdirSync } from "node:fs";
import { join } from "node:path";

import { memoize } from "es-toolkit";
import { expect, test, vi } from "vitest";

import { afterLimit } from "#checker/verdict/decide-verdict.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import * as traceInput from "#checker/cli/commands/trace-input.ts";
import {
  formatReplayVerdict,
  formatReplayTable,
  type ReplayVerdict,
} from "#checker/cli/output/replay-report.ts";
import * as otherVariant from "#checker/library/replay/other-variant.ts";
import * as verify from "#checker/library/replay/verify.ts";
import {
  buildRow,
  livelock,
  notRun,
  oneRound,
  panic,
  readExample,
  safe,
  stable,
  undecided,
} from "#test/checker/model-check/check/report/rows.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import type { Trace } from "#traces/format/documents.ts";
import { runWithoutDefaults } from "./in-process.ts";
import { answerWith, thrown } from "./made-up-results.ts";

const example = readExample("prevote");
const start: Trace = { ...example, steps: example.steps.slice(0, 2) };
const traces: Record<string, Trace> = {
  a: example,
  b: example,
  c: example,
  harmless: { ...start, claim: { kind: "walk", property: "NoPanic" } },
  cut: start,
};
const open = undecided("EventuallyStableLeader");
const { verifyTrace } = verify;
const verifyOnce = memoize((trace: Trace) => verifyTrace(trace, null));

/** The arguments name entries of `traces` in place of files. No steps are compared. */
function replay(args: string, ...more: string[]) {
  vi.spyOn(traceInput, "readTraceFile").mockImplementation((name) => traces[name]!);
  vi.spyOn(traceInput, "selectTraceOptions").mockReturnValue({});
  vi.spyOn(verify, "verifyTrace").mockImplementation(verifyOnce);
  vi.spyOn(otherVariant, "compareSteps").mockReturnValue(null);
  return runWithoutDefaults("replay", ...args.split(" "), "--on", "etcd-3.5", ...more);
}

test.for<[string, number, Result[], RegExp]>([
  ["a", 0, [stable], /^PASS.*holds in every interleaving.*Bounds/s],
  ["a", 1, [livelock], /^FAIL +From the trace's initial state.*repeat forever/s],
  ["harmless", 0, [], /^etcd-3.5 was only compared/],
  ["a b", 3, [stable, open], /^UNKNOWN +etcd-3.5 leaves 1 of 2 traces undecided/],
  ["a b c", 1, [stable, open, livelock], /^FAIL.*1 of 3.*\nc\n.*\nb\n.*\na\n.*replay it alone/s],
  ["a b harmless", 0, [stable, stable], /all 2 traces.*harmless\n +Skipped.*To search other/s],
  ["a b", 1, [thrown, livelock], /^FAIL/],
  ["a --out package.json/a.json", 2, [livelock], /^FAIL/],
])("replay %s exits with %i", async ([args, expectedCode, results, screen]) => {
  answerWith(...results);
  const { code, out } = await replay(args);
  expect(out).toMatch(screen);
  expect(code).toBe(expectedCode);
});

test.for<[string, string, string[], Result[]]>([
  ["a", "mine.json", ["mine.json"], [livelock]],
  ["a", "mine.json", [], [oneRound]],
  [
    "a b c",
    ".",
    ["replay-1.html", "replay-1.trace.json", "replay-3.html", "replay-3.trace.json"],
    [livelock, stable, { ...livelock, trace: example }],
  ],
])("replay %s --out %s saves and names %j", async ([args, path, names, results], context) => {
  answerWith(...results);
  const directory = createTempDirectory(context);
  const { out } = await replay(args, "--out", join(directory, path));
  expect(readdirSync(directory).toSorted()).toEqual(names);
  expect(out.match(/(?<=^Trace {4}).*/gm) ?? []).toEqual(
    names.filter((name) => name.endsWith(".json")).map((name) => join(directory, name)),
  );
});

test("an error takes the place of the answer", async () => {
  answerWith(stable, thrown);
  const { code, out, err } = await replay("a b");
  expect([code, out]).toEqual([2, ""]);
  expect(err).toContain("the module threw");
});

test("the JSON leaves out a trace that claims nothing", async () => {
  answerWith(stable);
  const { out } = await replay("a harmless --json");
  expect(JSON.parse(out)).toMatchObject({ verdict: "pass", summary: [{ label: "a" }] });
});

test.for([
  ["time", 0],
  ["interrupted", 0],
  ["memory", 1],
] as const)("after the limit '%s', the variant runs %i more times", async ([limit, times]) => {
  answerWith(notRun("EventuallyStableLeader", afterLimit(limit)));
  expect((await replay("a")).code).toBe(3);
  expect(otherVariant.compareSteps).toHaveBeenCalledTimes(times);
});

test.for([
  ["a --json", { maxSeconds: 60 }],
  ["a --json --max-seconds 90 --max-states 7", { maxSeconds: 90, maxStates: 7 }],
] as const)("replay %s searches with %j", async ([args, limits]) => {
  const search = answerWith(stable);
  await replay(args);
  expect(search.mock.lastCall![0]).toMatchObject([{ tasks: [limits], assessesCoverage: false }]);
});

test.for([
  ["a --out -", "expected a folder, a .html file or a .json file"],
  ["a b --out mine.json", "there are several traces"],
  ["harmless harmless", "no trace claims a violation"],
  ["cut", "cut: "],
] as const)("replay %s is rejected before any search", async ([args, problem]) => {
  const search = answerWith();
  const { code, err } = await replay(args);
  expect(code).toBe(2);
  expect(err).toContain(problem);
  expect(search).not.toHaveBeenCalled();
});

test.for<[string, Result]>([
  ["does not violate NoPanic with these actions.", safe],
  ["may still violate NoPanic with these actions: it is too large.", undecided("NoPanic")],
  ["still violates NoPanic with these actions: mn-1 panics.", panic],
  ["violates LogMatching with these actions", { ...panic, property: "LogMatching" }],
])("with a finite counterexample, a variant %s", ([headline, result]) => {
  const trace: Trace = { ...start, claim: { ...panic.trace!.claim, property: "NoPanic" } };
  const row = buildRow("etcd-3.5", [result], { properties: ["NoPanic"] });
  const lines = formatReplayVerdict({ ...row, trace }, null, undefined);
  expect(lines[0]).toContain(`etcd-3.5 ${headline}`);
  expect(lines.at(-1)!.startsWith("To search other")).toBe(result.verdict !== "violated");
});

test.for([
  ["etcd-3.4", true],
  ["etcd-3.4+prevote", false],
] as const)("a search on %s also shows the steps that differ: %s", ([variant, differs]) => {
  const row = buildRow(variant, [stable], { properties: [stable.property] });
  const comparison = otherVariant.compareSteps(example, row.request.variant);
  const screen = formatReplayVerdict({ ...row, trace: example }, comparison, undefined).join(" ");
  expect(/repeated too\. The first event that differs/.test(screen)).toBe(differs);
  expect(screen).not.toContain("No step");
});

const finite: Trace = { ...start, claim: { kind: "counterexample", property: "NoPanic" } };

function buildAnswer(trace: Trace, ...results: Result[]): ReplayVerdict {
  const row = buildRow("etcd-3.5", results, { properties: [stable.property] });
  return { ...row, request: { ...row.request, label: "a.json" }, trace };
}

const flatten = (lines: readonly string[]): string => lines.join(" ").replaceAll(/ +/g, " ");

test.for([
  ["instant", true],
  ["beforeSend", false],
] as const)(
  "with fsync=%s, a pass despite a stalled disk has a caveat: %s",
  ([fsync, hasCaveat]) => {
    const stall = { ...start.steps[0]!, action: { kind: "stallDisk", member: "mn-1" } } as const;
    const answer = buildAnswer({ ...finite, steps: [...start.steps, stall] }, safe);
    const { variant } = answer.request;
    const request = {
      ...answer.request,
      variant: { ...variant, rules: { ...variant.rules, fsync } },
    };
    const screen = flatten(formatReplayVerdict({ ...answer, request }, null, undefined));
    expect(screen.includes("does not say when it syncs")).toBe(hasCaveat);
  },
);

const bounds = { members: [3] };

test.for<[string, Trace, Result[], RegExp]>([
  [
    "names the property that a search has cleared",
    example,
    [stable],
    /^PASS etcd-3.5: no violation of EventuallyStableLeader found from/,
  ],
  [
    "gives the worst case, notes and assumptions of the first result",
    example,
    [{ ...oneRound, bounds, notes: ["it is slow"], assumes: ["it is pure"] }, safe],
    /Checked ElectionRounds: at most 1\* in every interleaving\. Bounds: 3 members\. It is slow\. \* Assumes that it is pure/,
  ],
  [
    "gives only the bounds of what is undecided",
    example,
    [safe, { ...open, bounds }],
    /Checked Bounds: 3 members\.$/,
  ],
  [
    "names the undecided property",
    finite,
    [undecided("LogMatching")],
    /may still violate LogMatching/,
  ],
  [
    "shows the steps of a trace without a claim",
    start,
    [],
    /No step of the trace differs\. To search/,
  ],
  [
    "shows the steps, events and file of a violation",
    finite,
    [livelock],
    /actions: it goes on\. No step.*repeat forever.* Trace out.a\.json$/,
  ],
])("the answer %s", ([, trace, results, expected]) => {
  const files = new Map(results.includes(livelock) ? [[trace, "a.json"]] : []);
  const comparison = { trace: start, positions: [0, 1] };
  const answer = buildAnswer({ ...trace, steps: start.steps }, ...results);
  expect(
    flatten(formatReplayVerdict(answer, comparison, { directory: "out", traces: files })),
  ).toMatch(expected);
});

test("the answer has the details of a step that differs", () => {
  const comparison = { trace: start, positions: [0, null] };
  expect(flatten(formatReplayVerdict(buildAnswer(finite, safe), comparison, undefined))).toMatch(
    /at step 2\. step 2 trace .* replay Skipped/,
  );
});

test.for<[string, Result]>([
  ["fails 2 of 3 traces.", panic],
  ["leaves 2 of 3 traces undecided.", open],
])("a table says that the variant %s", ([headline, result]) => {
  const lines = formatReplayTable(
    [safe, result, result].map((each) => buildAnswer(finite, each)),
    undefined,
  );
  expect(lines[0]).toContain(`etcd-3.5 ${headline}`);
  expect(lines.slice(-4)).toEqual([
    "a.json",
    "  PASS  etcd-3.5 does not violate NoPanic with these actions.",
    "",
    "For the details of a trace, replay it alone.",
  ]);
});
