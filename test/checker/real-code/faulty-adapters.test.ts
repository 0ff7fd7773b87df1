/** Tests that an adapter gets one clear error or verdict if it sends invalid responses, crashes, hangs or is not deterministic. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { attempt } from "es-toolkit";
import { expect, test } from "vitest";

import { parseErrorOutput } from "#checker/real-code/protocol/error-output.ts";
import { runWithoutDefaults } from "#test/checker/cli/in-process.ts";
import { pollUntil, spawnQuorate } from "#test/support/processes.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { skipOnWindows } from "#test/support/windows.ts";
import { isRunning, searchToy, testToy, toyCommand, unwrap } from "./toy.ts";

test.for([
  [
    'patch=hello {"electionTicks":"omit"}',
    /"hello": top level: missing required field "electionTicks"/,
  ],
  ['patch=hello {"network":"omit"}', /"hello": .*"network"/],
  ['patch=hello {"version":2}', /"hello": version: expected 1, the only version/],
  ['patch=hello {"ops":["snapshot"]}', /"hello": ops\[0\]: expected one of "read"/],
  ['patch=tick {"leader":"omit"}', /"tick" on n\d: top level: missing required field "leader"/],
  [
    'patch=tick {"term":"3"}',
    /"tick" on n\d: term: expected an integer of less than 2\^53, got "3"/,
  ],
  [
    'patch=restart {"sent":[{"to":0,"type":"A","body":0}]}',
    /"restart" on n1: sent\[0\]\.to: expected an integer from 1 to 5/,
  ],
  [
    'patch=restart {"sent":[{"to":4,"type":"A","body":0}]}',
    /"restart" on n1: sent: expected a "to" from 1 to 3/,
  ],
  ['patch=tick {"acked":[77]}', /"tick" on n\d: acked: expected writes that were proposed, got 77/],
  [
    "print=tick INFO became leader",
    /"tick" on n\d: expected one line of JSON, got "INFO became leader"/,
  ],
  ['print=tick {"level":"info"}', /missing required field "sent"\. It wrote "\{\\"level/],
  [
    'print=tick {"sent":[],"applied":[],"leader":false,"log":[1],"first":18446744073709551615}',
    /"tick" on n\d: first: expected an integer/,
  ],
  [
    'patch=tick {"first":9007199254740991,"log":[1,1]}',
    /first: expected a log that ends before 2\^53/,
  ],
  ['patch=tick {"term":9007199254740992}', /term: expected an integer of less than 2\^53/],
  ["print=reset {}\n{}", /the adapter wrote "\{\}" when no command was waiting for a response/],
] as const)("%s is one error", async ([flag, message]) => {
  const { code, out, err } = await testToy("--members 3", [flag]);
  expect(err).toMatch(message);
  expect({ code, out, lines: err.trimEnd().split("\n").length }).toStrictEqual({
    code: 2,
    out: "",
    lines: 1,
  });
});

test("null stands for an absent field, and an unknown field is pointed out", async () => {
  const report = await searchToy("--steps 2000", [
    'patch=tick {"acked":null,"panic":null,"comit":1}',
  ]);
  expect(report).toMatchObject({ answer: "pass", unknownFields: ["comit"] });
});

test("a command that does not start, or ends at once, is a usage error that quotes its output", async () => {
  const run = (...command: string[]) => runWithoutDefaults("test", "--no-out", "--", ...command);
  expect(await run("no-such-adapter")).toMatchObject({
    code: 2,
    err: expect.stringContaining(
      "cannot start the adapter no-such-adapter: no such program",
    ) as string,
  });
  expect((await run("./no-such-adapter")).err).toMatch(/: no such program\n$/);
  expect((await run(join(import.meta.filename, "x"))).code).toBe(2);
  const { code, err } = await run(process.execPath, "-e", "throw new TypeError('no library')");
  expect(code).toBe(2);
  expect(err).toMatch(/exited with code 1 before it responded to "hello"[^]*TypeError: no library/);
});

test("a thread that escapes the adapter is an error that names it, and not a panic", async () => {
  const { code, out, err } = await testToy("--members 3", [
    'patch=tick {"escaped":"thread flusher\\n  at Log.flush(Log.java:7)"}',
  ]);
  expect(err).toMatch(/lost control of the library[^]*thread flusher\n +at Log\.flush/);
  expect({ code, out }).toStrictEqual({ code: 2, out: "" });
});

slowTest("an endless line is refused", async () => {
  const { code, err } = await testToy("", ["floods"]);
  expect(err).toContain("more than 16 MB without ending its line");
  expect(code).toBe(2);
});

slowTest(
  "a crash is blamed on the right step, although the adapter buffers its responses",
  async (context) => {
    const out = createTempDirectory(context);
    const thrown = await searchToy("--first", ["cuts"]);
    const { code, out: output } = await testToy("--first --out", ["cuts=exit"], out);
    expect(code).toBe(1);
    expect(unwrap(output)).toMatch(
      /^FAIL NoPanic: the adapter exited with code 2: panic: cannot cut \d entries\. It happened again in 10 of 10/,
    );

    const { steps } = JSON.parse(readFileSync(join(out, "NoPanic.json"), "utf8")) as {
      steps: object[];
    };
    expect(steps.at(-1)).toMatchObject({
      op: "deliver",
      message: { type: "Append" },
      outcomes: [],
    });
    expect(steps.length).toBeLessThanOrEqual(thrown.failures[0]!.steps + 2);
  },
);

slowTest("a crash is found although commands are sent ahead", async () => {
  const { code, failures } = await searchToy("--first", ["cuts=exit", "deterministic"]);
  expect(failures).toMatchObject([{ property: "NoPanic", replays: { reproduced: 10 } }]);
  expect(code).toBe(1);
});

slowTest("a crash that no single run causes is unknown", async () => {
  const { code, failures } = await searchToy("--steps 2500", ["leaks=exit", "deterministic"]);
  expect(failures).toMatchObject([{ property: "NoPanic", verdict: "unknown" }]);
  expect(failures[0]!.reason).toContain("out of memory");
  expect(code).toBe(3);
});

const readPids = (path: string): number[] =>
  (attempt(() => readFileSync(path, "utf8"))[1] ?? "").split("\n").filter(Boolean).map(Number);

slowTest("a hang ends the search, and leaves no process behind", async (context) => {
  const pids = join(createTempDirectory(context), "pids");
  const command = toyCommand("hangs-at-write", `child=${pids}`);
  const quorate = spawnQuorate(
    ["test", "--no-out", "--jobs", "1", "--members", "1", "--", ...command],
    { QUORATE_MAX_CALL_MS: "2000" },
  );
  expect(await quorate.ended).toBe(1);
  expect(unwrap(quorate.out())).toMatch(
    /^FAIL NoPanic: the adapter did not respond for 2 s\..* A client writes .* It stopped because the adapter hangs\./,
  );
  await pollUntil("the children to end", 60, () => !readPids(pids).some(isRunning));
});

slowTest(
  "Ctrl-C keeps the failure that was found, and ends the adapter's children",
  async (context) => {
    skipOnWindows(context, "Windows cannot send a process Ctrl-C");
    const out = createTempDirectory(context);
    const pids = join(out, "pids");
    const command = toyCommand("ignores-logs", `child=${pids}`);
    const quorate = spawnQuorate(["test", "--out", out, "--steps", "1000000000", "--", ...command]);
    await pollUntil("a failure", 600, () => quorate.err().includes("Shrunk LeaderCompleteness"));
    expect(quorate.err()).toMatch(
      /^Found LeaderCompleteness in a run of \d+ steps: .*LeaderCompleteness\.json$/m,
    );
    quorate.child.kill("SIGINT");

    expect(await quorate.ended).toBe(1);
    expect(unwrap(quorate.out())).toMatch(/^FAIL .* It was interrupted\./);
    expect(JSON.parse(readFileSync(join(out, "LeaderCompleteness.json"), "utf8"))).toMatchObject({
      isShrunk: true,
    });
    await pollUntil("the children to end", 60, () => !readPids(pids).some(isRunning));
  },
);

slowTest("a failure that is flaky is shrunk and counted", async () => {
  const { code, failures } = await searchToy("--first", ["races"]);
  expect(code).toBe(1);
  expect(failures[0]!.replays.count).toBeGreaterThanOrEqual(failures[0]!.replays.reproduced);
  expect(failures[0]!.replays.reproduced).toBeGreaterThan(0);
  expect(failures[0]!.steps).toBeLessThan(10);
});

slowTest("a failure that never reproduces is unknown", async (context) => {
  const marker = join(createTempDirectory(context), "marker");
  const { code, out } = await testToy("--steps 3000", [`once=${marker}`]);
  expect(unwrap(out)).toMatch(
    /^UNKNOWN NoPanic: n\d panicked: a race\. .*did not happen again in 10 replays/,
  );
  expect(code).toBe(3);
});

slowTest("an adapter that ignores the seeds is still searched, with a warning", async () => {
  const { code, out } = await testToy("--steps 5000", ["unseeded"]);
  expect(unwrap(out)).toMatch(/The adapter is not deterministic: \d of \d replayed runs diverged/);
  expect(code).toBe(0);
});

test.for([
  [
    "Go",
    "started\npanic: log not found\n\ngoroutine 1 [running]:\npanic({0x5c, 0x6d})\n\tpanic.go:7\nexit status 2",
    "panic: log not found",
  ],
  [
    "Python",
    'Traceback (most recent call last):\n  File "a.py", line 9\nKeyError: 7\n',
    "KeyError: 7",
  ],
  [
    "Java",
    'Exception in thread "main" java.lang.IllegalStateException: gap\n\tat a.B.c(B.java:1)',
    'Exception in thread "main" java.lang.IllegalStateException: gap',
  ],
  [
    "Rust",
    "thread 'main' panicked at src/log.rs:3:5:\nno entry\nnote: run with `RUST_BACKTRACE=1`",
    "thread 'main' panicked at src/log.rs:3:5: no entry",
  ],
  [
    "C",
    "a: raft.c:9: append: Assertion `n > 0' failed.\r\n",
    "a: raft.c:9: append: Assertion `n > 0' failed.",
  ],
  [
    "Node.js",
    "a.js:1\nthrow e\n^\n\nTypeError: x is null\n    at f (a.js:1:7)\n\nNode.js v20",
    "TypeError: x is null",
  ],
  [
    "V8",
    "FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory\n 1: 0xe4 [node]",
    "FATAL ERROR: JavaScript heap out of memory",
  ],
  ["any other program", "one\n\u001b[31mgiving up\u001b[0m\n", "giving up"],
])("the cause of a crash is found in the output of %s", ([, output, cause]) => {
  expect(parseErrorOutput(output!).cause).toBe(cause);
});
