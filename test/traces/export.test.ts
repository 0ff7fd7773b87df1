import assert from "node:assert/strict";
import test from "node:test";

import type { Trace } from "../../traces/schema/documents.ts";
import { exportLog, exportMarkdown } from "../../traces/timeline/markdown.ts";
import { narrate } from "../../traces/timeline/narrate.ts";
import { buildTraceTimeline } from "../../traces/timeline/build.ts";
import { parseDocument } from "../../traces/schema/read.ts";
import { matchesGolden } from "./golden.ts";
import { lassoTrace, walk, walkTrace } from "./toy-traces.ts";

test("prefixes each exported log line with its tick and member", () => {
  const log = exportLog(lassoTrace);
  matchesGolden("toy-lasso.log", log);
  for (const line of log.trimEnd().split("\n")) assert.match(line, /^tick \d+ [\w-]+: \S/);
});

test("separates the prefix and the cycle in the narrative of a lasso", () => {
  matchesGolden("toy-lasso.md", exportMarkdown(lassoTrace));
});

test("summarizes steps without log lines in one sentence", () => {
  const passages = narrate(buildTraceTimeline(walkTrace(walk(6, () => 0))));
  assert.deepEqual(passages, [{ kind: "quiet", at: 0, to: 5, says: "2 ticks pass." }]);
});

test("describes a lost message", () => {
  const path = walk(12, (count, at) => (at === 7 ? count - 1 : 0));
  assert.match(exportMarkdown(walkTrace(path)), /mn-0's MsgVote of term 152 to sn-2 is lost/);
});

test("assigns every step to one passage and every log line to an event", () => {
  const { moments } = buildTraceTimeline(lassoTrace);
  const passages = narrate(buildTraceTimeline(lassoTrace));
  const told = passages.flatMap(({ at, to }) => moments.slice(at, to + 1));
  assert.deepEqual(told, moments);
  const quiet = passages.filter(({ kind }) => kind === "quiet");
  const lines = quiet.flatMap(({ at, to }) =>
    moments.slice(at, to + 1).flatMap((moment) => moment.lines),
  );
  assert.deepEqual(lines, []);
});

const hostile = "_a_*b*`c`<script>[x](y)#|\\ ${z}";

/** Renames mn-0 and inserts a code fence into a log line. */
function renamed(trace: Trace, name: string): Trace {
  const text = JSON.stringify(trace).replaceAll('"mn-0"', JSON.stringify(name));
  const read = parseDocument(
    "quorate-trace",
    text.replaceAll("became leader", "became ```` leader"),
  );
  assert.ok(read.ok, JSON.stringify(read));
  return read.value;
}

test("escapes Markdown in names and log lines", () => {
  const markdown = exportMarkdown(renamed(lassoTrace, hostile));
  const prose = markdown.replaceAll(/^(`{3,})text\n[^]*?^\1$/gm, "");
  assert.doesNotMatch(prose, /became/);
  assert.doesNotMatch(prose, /<script>|[^\\]`|[^\\]\[/);
  assert.ok(prose.includes("\\_a\\_\\*b\\*\\`c\\`\\<script\\>\\[x\\](y)\\#\\|\\\\ \\$\\{z\\}"));
});
