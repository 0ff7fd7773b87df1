/** Tests that `validate` and `replay` report only what they have checked. */

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import type { TestContext } from "node:test";

import type { Trace } from "../../../../traces/format/documents.ts";
import { runQuorate } from "../../commands/in-process.ts";

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), "utf8");
const incidentLines = read("../../../../traces/examples/incident.txt").split("\n");
const readExample = (name: string): Trace =>
  JSON.parse(read(`../../../traces/examples/${name}.trace.json`)) as Trace;
const timers = ["--heartbeat-interval", "300", "--election-tick", "5"];

function writeInput(context: TestContext, text: string): { directory: string; path: string } {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "input");
  writeFileSync(path, text);
  return { directory, path };
}

const replay = (context: TestContext, trace: Trace) =>
  runQuorate("replay", writeInput(context, JSON.stringify(trace)).path);

test("validate rejects etcd logs without Raft lines", async (context) => {
  const lines = incidentLines.filter((line) => /Version|active|^..-.: /.test(line));
  const { code, err } = await runQuorate("validate", writeInput(context, lines.join("\n")).path);
  assert.equal(code, 2);
  assert.match(err, /nothing to validate/);
});

test("validate reports skipped lines and traces left over from an earlier run", async (context) => {
  const { directory, path } = writeInput(context, incidentLines.slice(0, 82).join("\n"));
  writeFileSync(join(directory, "episode-2.trace.json"), "{}");
  const { code, out } = await runQuorate("validate", path, "--out", directory, ...timers);
  assert.equal(code, 0);
  const text = out.replaceAll(/\s+/g, " ");
  assert.match(text, /the traces do not cover 6 of the election lines/);
  assert.match(text, /earlier run: episode-2\.trace\.json\./);
});

test("validate rejects a vote for a request that the candidate did not send", async (context) => {
  const text = incidentLines
    .slice(0, 118)
    .join("\n")
    .replace(/(cast MsgVote.*index: )\d+/, "$12699999");
  const { directory, path } = writeInput(context, text);
  const { code, out } = await runQuorate(
    "validate",
    path,
    "--out",
    directory,
    "--max-states",
    "700",
    ...timers,
  );
  assert.equal(code, 1, out);
  assert.match(out, /mn-0 requested votes with/);
  assert.match(out, /Unmatched .*\n.*index: 2699999/);
});

test("validate reproduces a step-down without the log of the member that caused it", async (context) => {
  const lines = incidentLines.slice(0, 60).filter((line) => !line.includes(" mn-1 etcd"));
  const { directory, path } = writeInput(context, lines.join("\n"));
  const { code, out } = await runQuorate(
    "validate",
    path,
    "--out",
    directory,
    "--max-states",
    "200",
    ...timers,
  );
  assert.equal(code, 0, out);
  assert.match(out, /Assumed +no further.*\n +No log .*mn-1/);
});

test("replay reports the violating step and lists what it did not check", async (context) => {
  const trace = readExample("incident");
  const { out } = await replay(context, trace);
  assert.ok(out.includes(`ElectionRounds:8 is violated at step ${trace.violatedAt! + 1}:`), out);
  assert.match(out, /The trace was not compared with the original logs/);
  assert.match(
    (await replay(context, readExample("prevote"))).out,
    /The verdict on .+ was not checked/,
  );
});

test("replay rejects a trace whose recorded log lines or times contradict its steps", async (context) => {
  const trace = readExample("incident");
  const history = trace.history!;
  for (const [edit, expected] of [
    [{ matchedLines: 9999 }, /matchedLines: expected 125 .*, got 9999/],
    [{ lines: history.lines.map((line) => ({ ...line, step: 9999 })) }, /no such step/],
    [{ stepTimesMs: [1, 5] }, /one per step\), got 2\./],
    [{ stepTimesMs: history.stepTimesMs.toReversed() }, /earlier than that of the previous step/],
    [{ stepTimesMs: history.stepTimesMs.map((ms) => ms * 10) }, /does not tick every 300 ms/],
  ] as const) {
    const { code, out } = await replay(context, { ...trace, history: { ...history, ...edit } });
    assert.equal(code, 1);
    assert.match(out, expected);
  }
});
