/** Tests which lines and models the search for an outage is given. Its segments and results are made up. */

import { range } from "es-toolkit";
import { expect, test, vi } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { indexSteps, matchOutage } from "#checker/analysis/incident/explain/match.ts";
import { findOutages } from "#checker/analysis/incident/explain/outages.ts";
import { resolveSettings } from "#checker/analysis/incident/explain/settings.ts";
import {
  listSegmentLines,
  type LogSegment,
} from "#checker/analysis/incident/reproduction/segments.ts";
import * as reproduction from "#checker/analysis/incident/reproduction/reproduce.ts";
import * as splitting from "#checker/analysis/incident/reproduction/split-segments.ts";
import { continueTerm2, timeOut } from "#test/checker/analysis/incident/timeline.ts";
import type { Trace } from "#traces/format/documents.ts";
import { maxClusterSize } from "#traces/format/model-schema.ts";

const trace = {
  history: {
    lines: [
      { file: "a.log", line: 7, step: 1 },
      { file: "b.log", line: 7, step: 2 },
    ],
  },
} as unknown as Trace;
const election = `${timeOut}; 5100 b elected 3`;

/** Matches the first outage of a timeline. A second segment begins at `splitMs`. */
async function match({
  timeline = election,
  size = 3,
  failedSearches = 0,
  splitMs = 1,
  resolutionMs = 0,
  hasRestart = false,
  isInterrupted = false,
}) {
  const logs = continueTerm2(timeline);
  const { all } = logs.order;
  if (resolutionMs > 0)
    for (const { line } of all) Object.assign(line, { timestamp: { resolutionMs } });

  const segments = [
    all.filter(({ timeMs }) => timeMs < splitMs),
    all.filter(({ timeMs }) => timeMs >= splitMs),
  ].map((lines) => {
    const others = range(size - 1).map(() => ({ lines: null, restartLines: [] }));
    return {
      members: [{ lines, restartLines: hasRestart ? all.slice(0, 2) : [] }, ...others],
    } as unknown as LogSegment;
  });
  vi.spyOn(splitting, "splitIntoSegments").mockReturnValue(segments);

  const searches: string[] = [];
  vi.spyOn(reproduction, "reproduceSegment").mockImplementation((segment, model, { options }) => {
    const variation = model.toleranceMs === undefined ? "likeliest" : "late ticks";
    searches.push(
      `${variation}${segment.queuesWhileDown ? " before the restart" : ""}: ${options.maxStates}`,
    );
    const { location } = all.at(-1)!.line;
    return Promise.resolve({
      trace: searches.length > failedSearches ? trace : null,
      match: {
        lines: 3,
        matchedLines: searches.length,
        blockingLine: location,
      },
    });
  });

  const settings = { ...resolveSettings(Infinity, logs), version: "3.4" };
  const limits = new Limits({ isInterrupted: () => isInterrupted });
  const result = await matchOutage(findOutages(logs)[0]!, settings, logs, limits);
  const lines = result.kind === "found" ? listSegmentLines(result.segment) : [];
  return { result, searches, lastMs: lines.map(({ position }) => all[position]?.timeMs).at(-1) };
}

type Situation = Parameters<typeof match>[0];

test.for<[string, Situation, object]>([
  ["no election", { timeline: "10 a exited" }, { kind: "notSought" }],
  ["only a campaign", { timeline: "10 c campaign 3" }, { kind: "found" }],
  ["only a pre-vote", { timeline: "10 c preCampaign 2" }, { kind: "found" }],
  ["only a deposal", { timeline: "10 a deposed 2→3 c" }, { kind: "found" }],
  ["only a step-down", { timeline: "10 a lostQuorum 2" }, { kind: "found" }],
  ["only a new term", { timeline: "10 a exited; 20 b enteredTerm 3 c" }, { kind: "found" }],
  ["one member", { size: 1 }, { kind: "unsupportedSize" }],
  ["two members", { size: 2 }, { kind: "found", trace }],
  ["the largest cluster", { size: maxClusterSize }, { kind: "found" }],
  ["a larger one", { size: maxClusterSize + 1 }, { kind: "unsupportedSize" }],
  ["the second model fits", { failedSearches: 1 }, { trace, model: { toleranceMs: 100 } }],
  ["an interruption", { failedSearches: 2, isInterrupted: true }, { kind: "stopped" }],
  [
    "no model fits, so the likeliest is reported",
    { failedSearches: 2 },
    { kind: "notFound", lines: 3, matchedLines: 1, blockingLine: { text: "5100 b elected 3" } },
  ],
])("result: %s", async ([, situation, expected]) => {
  expect((await match(situation)).result).toMatchObject(expected);
});

test.for<[string, Situation, string[]]>([
  ["the first match ends them", {}, ["likeliest: 20000"]],
  [
    "queued messages are tried before other models",
    { hasRestart: true, failedSearches: 3 },
    ["likeliest: 20000", "likeliest before the restart: 5000", "late ticks: 5000"],
  ],
])("searches: %s", async ([, situation, expected]) => {
  expect((await match(situation)).searches).toEqual(expected);
});

test("a match from before a restart reports the segment that begins with it", async () => {
  const { result } = await match({ hasRestart: true, failedSearches: 1 });
  expect(result.kind).toBe("found");
  expect(result).not.toHaveProperty("segment.queuesWhileDown");
});

const everySecond = (kind: string) =>
  range(1, 35)
    .map((i) => `${1000 * i} c ${kind} 3`)
    .join("; ");

test.for<[string, Situation, number]>([
  ["a quarter of a timeout is no pause", { timeline: `${election}; 5350 c follows 3 b` }, 5350],
  [
    "the first pause after the outage",
    { timeline: `${election}; 5351 c follows 3 b; 6000 a follows 3 b` },
    5100,
  ],
  ["a pause within the outage", { timeline: `${timeOut}; 6000 b elected 3` }, 6000],
  [
    "two coarse timestamps later",
    { timeline: `${election}; 7100 c follows 3 b`, resolutionMs: 1000 },
    7100,
  ],
  ["later than that", { timeline: `${election}; 7101 c follows 3 b`, resolutionMs: 1000 }, 5100],
  ["the last election's segment", { splitMs: 5000 }, 5100],
  ["endless campaigns", { timeline: everySecond("campaign") }, 31_000],
  [
    "endless pre-votes in two segments",
    { timeline: everySecond("preCampaign"), splitMs: 33_000 },
    31_000,
  ],
])("the last line to match: %s", async ([, situation, expected]) => {
  expect((await match(situation)).lastMs).toBe(expected);
});

test("a line's step is found by its file and number", () => {
  const lines = [
    { file: "a.log", line: 7 },
    { file: "b.log", line: 7 },
    { file: "a.log", line: 8 },
  ];
  expect(lines.map(indexSteps(trace))).toEqual([0, 1, undefined]);
});
