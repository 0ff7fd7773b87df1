import assert from "node:assert/strict";
import test from "node:test";

import type { Trace } from "../../traces/schema/documents.ts";
import { exportLog, exportMarkdown } from "../../traces/timeline/markdown.ts";
import { narrate } from "../../traces/timeline/narrate.ts";
import { buildTraceTimeline } from "../../traces/timeline/build.ts";
import { parseDocument } from "../../traces/schema/read.ts";
import { matchesGolden } from "./golden.ts";
import { lassoTrace, walk, walkTrace } from "./toy-traces.ts";

test("the log of a lasso is etcd's lines with tick and member", () => {
  const log = exportLog(lassoTrace);
  matchesGolden("toy-lasso.log", log);
  for (const line of log.trimEnd().split("\n")) assert.match(line, /^tick \d+ [\w-]+: \S/);
});

test("the narrative of a lasso tells stem and loop apart", () => {
  matchesGolden("toy-lasso.md", exportMarkdown(lassoTrace));
});

test("a trace whose steps print nothing is told in one sentence", () => {
  const passages = narrate(buildTraceTimeline(walkTrace(walk(6, () => 0))));
  assert.deepEqual(passages, [{ kind: "quiet", at: 0, to: 5, says: "2 ticks pass." }]);
});

test("a lost message is told", () => {
  const path = walk(12, (count, at) => (at === 7 ? count - 1 : 0));
  assert.match(exportMarkdown(walkTrace(path)), /mn-0's MsgVote of term 152 to sn-2 is lost/);
});

test("every step of the trace is in one passage, and every line in an event", () => {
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

/** The toy's trace with mn-0 named otherwise, and that name in a log line too. */
function renamed(trace: Trace, name: string): Trace {
  const text = JSON.stringify(trace).replaceAll('"mn-0"', JSON.stringify(name));
  const read = parseDocument(
    "quorate-trace",
    text.replaceAll("became leader", "became ```` leader"),
  );
  assert.ok(read.ok, JSON.stringify(read));
  return read.value;
}

test("a name or line with Markdown in it stays text", () => {
  const markdown = exportMarkdown(renamed(lassoTrace, hostile));
  const prose = markdown.replaceAll(/^(`{3,})text\n[^]*?^\1$/gm, "");
  assert.doesNotMatch(prose, /became/);
  assert.doesNotMatch(prose, /<script>|[^\\]`|[^\\]\[/);
  assert.ok(prose.includes("\\_a\\_\\*b\\*\\`c\\`\\<script\\>\\[x\\](y)\\#\\|\\\\ \\$\\{z\\}"));
});
