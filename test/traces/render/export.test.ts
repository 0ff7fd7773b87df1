/** Tests the export of traces as log lines, and the summaries of their steps. */

import { expect, test } from "vitest";

import { formatTraceAsLogLines } from "#traces/render/text-export.ts";
import { summarizeStepRanges } from "#traces/render/summarize.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";
import { toyLassoTrace, walkToyMachine, recordToyWalk } from "#test/traces/format/toy-traces.ts";

test("prefixes each exported log line with its tick and member", async () => {
  const log = formatTraceAsLogLines(toyLassoTrace);
  await expect(log).toMatchFileSnapshot("../../golden/toy-lasso.log");
  for (const line of log.trimEnd().split("\n")) expect(line).toMatch(/^tick \d+ [\w-]+: \S/);
});

test("summarizes steps without log lines in one sentence", () => {
  const summaries = summarizeStepRanges(
    buildTraceTimeline(recordToyWalk(walkToyMachine(6, () => 0))),
  );
  expect(summaries).toStrictEqual([
    { kind: "routine", firstStep: 0, lastStep: 5, description: "2 ticks pass." },
  ]);
});

test("describes a lost message", () => {
  const path = walkToyMachine(12, (count, i) => (i === 7 ? count - 1 : 0));
  expect(buildTraceTimeline(recordToyWalk(path)).steps[7]!.description).toMatch(
    /sn-2 misses mn-0's vote request, which is lost/,
  );
});

test("summarizeStepRanges covers each step once, and never marks a step with log lines as routine", () => {
  const { steps } = buildTraceTimeline(toyLassoTrace);
  const summaries = summarizeStepRanges(buildTraceTimeline(toyLassoTrace));
  const covered = summaries.flatMap(({ firstStep, lastStep }) =>
    steps.slice(firstStep, lastStep + 1),
  );
  expect(covered).toStrictEqual(steps);
  const routine = summaries.filter(({ kind }) => kind === "routine");
  const lines = routine.flatMap(({ firstStep, lastStep }) =>
    steps.slice(firstStep, lastStep + 1).flatMap((step) => step.lines),
  );
  expect(lines).toStrictEqual([]);
});
