import assert from "node:assert/strict";

import { test } from "vitest";

import { readTraceFile, runReplayCommand } from "../../../checker/cli/commands/replay.ts";
import { formatCounterexample } from "../../../traces/render/counterexample.ts";
import { renderTracePage } from "../../../traces/render/html/page.tsx";
import { formatLog, formatValue } from "../../../traces/render/values.ts";

const path = "traces/examples/livelock.trace.json";
const livelock = readTraceFile(path);

test("a cycle appears once, without its earlier repetitions", () => {
  const lines = formatCounterexample(livelock);
  assert.ok(lines.length <= 18 && lines.every(({ length }) => length <= 80), lines.join("\n"));
  assert.match(lines.join("\n"), /repeats every 3.0 s, 2 terms higher/);
  assert.equal(lines.filter((line) => line.includes("is elected")).length, 2);
});

test("replay prints the table", () => {
  const lines: string[] = [];
  runReplayCommand(path, (line) => lines.push(line));
  assert.ok(lines.join("\n").endsWith(formatCounterexample(livelock).join("\n")));
});

test.for([
  [{ differences: [{ field: "timeout", value: "5", base: "7" }] }, "timeout: 5 (base: 7)"],
  [{}, "timeout differs from the base"],
] as const)("the table and the page show the difference %j", async ([values, expected]) => {
  const step = { ...livelock.steps[0]!, differs: ["timeout"], ...values };
  const trace = { ...livelock, steps: livelock.steps.with(0, step) };
  assert.ok(formatCounterexample(trace).join("\n").includes(expected));
  const [rows, panel] = (await renderTracePage(trace)).split('class="panel"');
  assert.deepEqual([rows!.includes(expected), panel!.includes(expected)], [false, true]);
});

test("a log shows its snapshot, its changes and its commit index", () => {
  const change = { kind: "remove", member: "mn-0" } as const;
  const log = {
    base: { term: 1, last: 1 },
    runs: [
      { term: 1, last: 3, change },
      { term: 2, last: 9 },
    ],
  };
  assert.deepEqual(
    [undefined, 0, 3, 4, 10].map((commit) => formatLog(log, commit)),
    ["s 1 1c (2x6)", "|s 1 1c (2x6)", "s 1 1c|(2x6)", "s 1 1c 2|(2x5)", "s 1 1c (2x6) ?|"],
  );
});

test("a module's values cannot control the terminal", () => {
  assert.equal(formatValue({ "a\u001b": "b\n" }), "{a  b }");
});
