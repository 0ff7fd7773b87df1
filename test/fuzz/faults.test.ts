/** Full disks, unwritable folders, closed pipes and signals, tested on real processes. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import type { TestContext } from "node:test";

import { ensureDirectory, writeFileAtomic } from "../../traces/schema/write.ts";
import { parseDocument } from "../../traces/schema/read.ts";
import { repositoryRoot } from "../support/figures.ts";
import { quorate } from "../checker/commands/in-process.ts";
import {
  bundledCliCommand,
  spawnQuorate,
  spawnScript,
  pollUntil,
} from "../checker/sweep/processes.ts";
import { toyLassoTrace } from "../traces/toy-traces.ts";
import { isSlowSuite, slowTest } from "../support/suite.ts";

const quoted = (words: readonly string[]): string => words.map((word) => `'${word}'`).join(" ");

interface Ended {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a bash script in which `$quorate` is the CLI. The timeout only guards against hangs. */
function bash(script: string): Ended {
  const options = {
    cwd: repositoryRoot,
    encoding: "utf8",
    timeout: 120_000,
    env: { ...process.env, CI: "true" },
  } as const;
  return spawnSync(
    "bash",
    [
      "-c",
      `quorate="${quoted(bundledCliCommand)}"; ${script.replaceAll("$quorate", quoted(bundledCliCommand))}`,
    ],
    options,
  );
}

function folder(context: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), "quorate-faults-"));
  context.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

/** The arguments of a check that writes a trace. */
const violated = [
  "check",
  "mutant:minority-quorum",
  "--property",
  "ElectionSafety",
  "--quiet",
  "--out",
] as const;

const oneError = /^quorate: [^\n]+: cannot be written \([^\n]+\)\. Choose [^\n]+\.\n$/;

test("reports a full disk and leaves no partial file", (context) => {
  const out = folder(context);
  // A file size limit, with its signal ignored, simulates a full disk.
  const limited = bash(`trap '' XFSZ; ulimit -f 1; $quorate ${violated.join(" ")} ${out}`);
  assert.match(limited.stderr, oneError);
  assert.equal(limited.status, 2);
  assert.deepEqual(readdirSync(out), []);
});

// Only Linux has /dev/full.
if (process.platform === "linux") {
  test("reports a full disk on standard output", () => {
    const { status, stderr } = bash("$quorate list > /dev/full");
    assert.match(stderr, /^quorate: standard output: cannot be written \(ENOSPC[^\n]+\n$/);
    assert.equal(status, 2);
  });
}

test("reports a partial write to standard output", (context) => {
  const page = join(folder(context), "page.html");
  const log = "test/traces/logs/samples/incident.txt";
  const half = bash(
    `trap '' XFSZ; ulimit -f 40; $quorate explain ${log} --quiet --format html > ${page}`,
  );
  assert.match(half.stderr, /^quorate: standard output: cannot be written \(EFBIG[^\n]+\n$/);
  assert.equal(half.status, 2);
});

test("keeps the exit code when the output pipe is closed", () => {
  const list = bash("$quorate list | head -0; echo ${PIPESTATUS[0]}");
  assert.deepEqual([list.stdout, list.stderr], ["0\n", ""]);
  const cut = bash(
    "$quorate check etcd-3.4 --max-states 50 --quiet | head -0; echo ${PIPESTATUS[0]}",
  );
  assert.deepEqual([cut.stdout, cut.stderr], ["3\n", ""]);
});

test("writes no colours to a pipe, even if CI is set", () => {
  const { status, stdout } = bash("$quorate check etcd-3.4 --max-states 50 --quiet");
  assert.equal(status, 3);
  assert.ok(!stdout.includes("\u001B"), stdout);
});

test("rejects a folder that cannot be created", () => {
  for (const place of ["/proc/quorate", "/proc/a/b", "/dev/null/x"]) {
    const written = writeFileAtomic(place, "x.json", "{}");
    assert.ok(!written.ok);
    assert.match(
      written.error,
      /x\.json: cannot be written \(.+\)\. Choose a writable directory\.$/,
    );
  }
});

test("creates nested folders and rejects a dangling symlink", (context) => {
  const top = folder(context);
  ensureDirectory(join(top, "a", "b", "c"));
  ensureDirectory(join(top, "a", "b"));
  assert.deepEqual(readdirSync(join(top, "a")), ["b"]);
  symlinkSync(join(top, "nowhere"), join(top, "link"));
  assert.ok(!writeFileAtomic(join(top, "link"), "x", "x").ok);
});

test("reports an unwritable output path once", async (context) => {
  const place = join(folder(context), "taken");
  writeFileSync(place, "kept");
  for (const out of [place, join(place, "below")]) {
    const { code, err } = await quorate(...violated, out);
    assert.match(err, oneError);
    assert.equal(code, 2);
  }
  assert.equal(readFileSync(place, "utf8"), "kept");
});

/** The first variant fails quickly and writes a trace. The second would take minutes. */
const twoChecks = [
  "check",
  "mutant:two-votes-in-one-term",
  "etcd-3.1.4+prevote",
  "--property",
  "ElectionSafety",
  "--delay",
  "0",
  "--max-seconds",
  "60",
  "--quiet",
];

/** Sends the signal during the second search, once the first trace exists. */
async function runAndSignal(signal: NodeJS.Signals, out: string): Promise<Ended> {
  const run = spawnQuorate([...twoChecks, "--out", out]);
  await pollUntil("the first trace is written", 60, () => listJsonFiles(out).length > 0);
  run.child.kill(signal);
  return { status: await run.ended, stdout: run.out(), stderr: run.err() };
}

const listJsonFiles = (out: string): readonly string[] =>
  readdirSync(out).filter((name) => name.endsWith(".json"));

function assertValidTraces(out: string): void {
  const names = listJsonFiles(out);
  assert.notEqual(names.length, 0);
  for (const name of names) {
    assert.ok(parseDocument("quorate-trace", readFileSync(join(out, name), "utf8")).ok, name);
  }
}

/** cli.test.ts interrupts a search as well. */
for (const signal of isSlowSuite ? (["SIGINT", "SIGTERM"] as const) : (["SIGTERM"] as const)) {
  test(`${signal} stops a search with a partial report and valid files`, async (context) => {
    const out = folder(context);
    const { status, stdout, stderr } = await runAndSignal(signal, out);
    // A violation takes precedence over an unknown verdict.
    assert.deepEqual([status, stderr], [1, ""]);
    assert.match(stdout, /Search incomplete: interrupted/);
    assertValidTraces(out);
  });
}

slowTest("SIGKILL leaves only valid files", async (context) => {
  const out = folder(context);
  assert.equal((await runAndSignal("SIGKILL", out)).status, null);
  assertValidTraces(out);
});

test("an atomic write is never torn by SIGKILL", async (context) => {
  const out = folder(context);
  const text = JSON.stringify(toyLassoTrace);
  const script = `import { writeFileAtomic } from "./traces/schema/write.ts"; import { readFileSync } from "node:fs";
    const text = readFileSync(0, "utf8"); console.log("on");
    for (;;) writeFileAtomic(${JSON.stringify(out)}, "a.json", text);`;
  for (const times of isSlowSuite ? [0, 1, 2, 3, 4] : [1, 4]) {
    const child = await spawnScript(script);
    child.stdin.end(text);
    await once(child.stdout, "data");
    for (let turn = 0; turn < 20 * times; turn += 1) await new Promise(setImmediate);
    child.kill("SIGKILL");
    await once(child, "close");
    const found = readdirSync(out).filter((name) => name === "a.json");
    for (const name of found) assert.equal(readFileSync(join(out, name), "utf8"), text);
  }
});
