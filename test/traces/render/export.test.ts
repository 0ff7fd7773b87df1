/** Tests the export of traces as log lines and as Markdown. */

import assert from "node:assert/strict";
import test from "node:test";

import type { Trace } from "../../../traces/format/documents.ts";
import {
  formatTraceAsLogLines,
  formatTraceAsMarkdown,
} from "../../../traces/render/text-export.ts";
import { summarizeStepRanges } from "../../../traces/render/summarize.ts";
import { buildTraceTimeline } from "../../../traces/render/from-trace.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import { assertMatchesGolden } from "../golden.ts";
import { toyLassoTrace, walkToyMachine, recordToyWalk } from "../format/toy-traces.ts";

test("prefixes each exported log line with its tick and member", () => {
  const log = formatTraceAsLogLines(toyLassoTrace);
  assertMatchesGolden("toy-lasso.log", log);
  for (const line of log.trimEnd().split("\n")) assert.match(line, /^tick \d+ [\w-]+: \S/);
});

test("exports the prefix and the cycle of a lasso as separate Markdown sections", () => {
  assertMatchesGolden("toy-lasso.md", formatTraceAsMarkdown(toyLassoTrace));
});

test("summarizes steps without log lines in one sentence", () => {
  const summaries = summarizeStepRanges(
    buildTraceTimeline(recordToyWalk(walkToyMachine(6, () => 0))),
  );
  assert.deepEqual(summaries, [
    { kind: "routine", firstStep: 0, lastStep: 5, description: "2 ticks pass." },
  ]);
});

test("shows the recorded step times of a trace that was matched against logs", () => {
  const stepTimesMs = toyLassoTrace.steps.map((_, i) => 5000 + 100 * i);
  const history = { matchedLines: 0, toleranceMs: 0, stepTimesMs, clockStartMs: {}, lines: [] };
  assert.match(formatTraceAsMarkdown({ ...toyLassoTrace, history }), /Tick 3 \(5\.6 s\)/);
});

test("describes a lost message", () => {
  const path = walkToyMachine(12, (count, i) => (i === 7 ? count - 1 : 0));
  assert.match(
    formatTraceAsMarkdown(recordToyWalk(path)),
    /mn-0's MsgVote with term 152 to sn-2 is lost/,
  );
});

test("summarizeStepRanges covers each step once, and never marks a step with log lines as routine", () => {
  const { steps } = buildTraceTimeline(toyLassoTrace);
  const summaries = summarizeStepRanges(buildTraceTimeline(toyLassoTrace));
  const covered = summaries.flatMap(({ firstStep, lastStep }) =>
    steps.slice(firstStep, lastStep + 1),
  );
  assert.deepEqual(covered, steps);
  const routine = summaries.filter(({ kind }) => kind === "routine");
  const lines = routine.flatMap(({ firstStep, lastStep }) =>
    steps.slice(firstStep, lastStep + 1).flatMap((step) => step.lines),
  );
  assert.deepEqual(lines, []);
});

const nameWithMarkup = "_a_*b*`c`<script>[x](y)#|\\ ${z}";

/** Renames the member "mn-0" and inserts a code fence into a log line. */
function renameMember(trace: Trace, name: string): Trace {
  const text = JSON.stringify(trace).replaceAll('"mn-0"', JSON.stringify(name));
  const parsed = parseQuorateDocument(
    "quorate-trace",
    text.replaceAll("became leader", "became ```` leader"),
  );
  assert.ok(parsed.ok, JSON.stringify(parsed));
  return parsed.value;
}

test("escapes Markdown in names and log lines", () => {
  const markdown = formatTraceAsMarkdown(renameMember(toyLassoTrace, nameWithMarkup));
  const prose = markdown.replaceAll(/^(`{3,})text\n[^]*?^\1$/gm, "");
  assert.doesNotMatch(prose, /became/);
  assert.doesNotMatch(prose, /<script>|[^\\]`|[^\\]\[/);
  assert.ok(prose.includes("\\_a\\_\\*b\\*\\`c\\`\\<script\\>\\[x\\](y)\\#\\|\\\\ \\$\\{z\\}"));
});
