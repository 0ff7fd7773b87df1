/** The slow cases of faults.test.ts. */

import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

import { test } from "vitest";

import { parseTraceDocument } from "#traces/format/read.ts";
import { spawnQuorate, pollUntil } from "#test/checker/cli/sweep/processes.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { bash, type ProcessResult } from "./faults.support.ts";

/**
 * The arguments of a check of two variants. The first variant fails quickly and writes a trace, and
 * the second runs until it is interrupted. The time limit only guards against a hang.
 */
const twoChecks = [
  "check",
  "mutant:two-votes-in-one-term",
  "etcd-3.1.4+prevote",
  "--property",
  "ElectionSafety",
  "--delay",
  "0",
  "--max-seconds",
  "1200",
  "--quiet",
];

/** Sends the signal during the second search, once the first trace exists. */
async function runAndSignal(signal: NodeJS.Signals, out: string): Promise<ProcessResult> {
  const run = spawnQuorate([...twoChecks, "--out", out]);
  try {
    await pollUntil("the first trace", 600, () => listJsonFiles(out).length > 0);
  } finally {
    run.child.kill(signal);
  }
  return { status: await run.ended, stdout: run.out(), stderr: run.err() };
}

const listJsonFiles = (out: string): readonly string[] =>
  readdirSync(out).filter((name) => name.endsWith(".json"));

function assertValidTraces(out: string): void {
  const names = listJsonFiles(out);
  assert.notEqual(names.length, 0);
  for (const name of names) {
    assert.ok(parseTraceDocument(readFileSync(join(out, name), "utf8")).ok, name);
  }
}

for (const signal of ["SIGINT", "SIGTERM"] as const) {
  test(`${signal} stops a search with a partial report and valid files`, async (context) => {
    const out = createTempDirectory(context);
    const { status, stdout, stderr } = await runAndSignal(signal, out);
    // A violation takes precedence over an unknown verdict.
    assert.deepEqual([status, stderr], [1, ""]);
    // The signal may arrive during any method, or between two questions.
    assert.match(stdout, /^Note [^]* {2}etcd-3\.1\.4\+prevote:[^.]*was\s+(interrupted|stopped)/m);
    assertValidTraces(out);
  });
}

test("SIGKILL leaves only valid files", async (context) => {
  const out = createTempDirectory(context);
  assert.equal((await runAndSignal("SIGKILL", out)).status, null);
  assertValidTraces(out);
});

const incompleteCheck =
  "check etcd-3.4 --scenario rejoin --property NoPanic --max-states 50 --quiet";

test("reports a partial write to standard output", (context) => {
  const page = join(createTempDirectory(context), "trace.json");
  const trace = "traces/examples/prevote.trace.json";
  const truncated = bash(`trap '' XFSZ; ulimit -f 8; $quorate export ${trace} --to json > ${page}`);
  assert.match(truncated.stderr, /^quorate: cannot write to standard output \(EFBIG[^\n]+\n$/);
  assert.equal(truncated.status, 2);
});

test("keeps the exit code when the output pipe is closed", () => {
  const list = bash("$quorate list | head -0; echo ${PIPESTATUS[0]}");
  assert.deepEqual([list.stdout, list.stderr], ["0\n", ""]);
  const incomplete = bash(`$quorate ${incompleteCheck} | head -0; echo \${PIPESTATUS[0]}`);
  assert.deepEqual([incomplete.stdout, incomplete.stderr], ["3\n", ""]);
});

test("writes no colors to a pipe, even if CI is set", () => {
  const { status, stdout } = bash(`$quorate ${incompleteCheck}`);
  assert.equal(status, 3);
  assert.ok(!stdout.includes("\u001B"), stdout);
});
