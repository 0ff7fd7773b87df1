/** Tests which panics count as the same, and what a saved run keeps of a panic's text. */

import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { createKeyPattern, matchesKey } from "#checker/real-code/failures/key-pattern.ts";
import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { hideArguments } from "#checker/real-code/protocol/hide-arguments.ts";
import { parseErrorOutput, readPanic } from "#checker/real-code/protocol/error-output.ts";
import { describePanic } from "#checker/real-code/run/panics.ts";
import { runWithoutDefaults } from "#test/checker/cli/in-process.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { searchWithAdapter, soloCommand, testAdapter } from "./toy.ts";

const traceback = (line: string, error: string) =>
  `Traceback (most recent call last):\n  File "a.py", line 9, in ${line}\n    pass\n${error}`;

test.for([
  [true, "member 1a lacks [] after 300ms", "member f3 lacks [4, -5] after 1.5s"],
  [true, "no entry at 0xc000123\ngoroutine 7", "no entry at 0x1f\nanother stack"],
  [true, "peer 6ba7b810-9dad-11d1-80b4-00c04fd430c8", "peer 2"],
  [false, "no entry 3", "no snapshot 3"],
  [false, `at ${"/path".repeat(60)}.rs:9:\nno entry`, `at ${"/path".repeat(60)}.rs:9:\nno term`],
  [false, traceback("step", "raft.Gap: 7"), traceback("step", "KeyError: 7")],
  [false, traceback("step", "AssertionError"), traceback("restore", "AssertionError")],
  [false, "AssertionError: \n    at step (a.py:9)", "AssertionError: \n    at restore (a.py:9)"],
  [false, "KeyError: 7\n    at step (a.py:9)", "KeyError: 7\n    at step (b.py:9)"],
  [
    true,
    "Error\n at f (/old/a.js:9:1)\n at g (a.js:1)",
    "Error\n at f (/new/a.js:12:3)\n at h (a.js:2)",
  ],
  [
    true,
    "RecursionError: too deep\n    at f (a.py:1)",
    "RecursionError: too deep\n    at g (a.py:5)",
  ],
] as const)("%s: %j is the same panic as %j", ([isSame, first, second]) => {
  expect(describePanic("member 1", first).key === describePanic("member 2", second).key).toBe(
    isSame,
  );
});

test.for([
  ["cut (log.py)", "AssertionError: \n    at cut (log.py:23)\n    at receive (raft.py:124)"],
  [
    "cut (a.py)",
    `${traceback("parse", "KeyError: 7")}\nDuring handling of that:\n${traceback("cut", "AssertionError")}`,
  ],
  [
    "raft.Log.lambda$cut$ (Log.java)",
    "java.lang.RuntimeException: x\n    at raft.Pool.run(Pool.java:1)\nCaused by: java.lang.NullPointerException\n    at java.base/java.util.Objects.requireNonNull(Objects.java:220)\n    at raft.Log.lambda$cut$3(Log.java:62)",
  ],
  [
    "a.io/raft/v3.(*log).cut.func (log.go)",
    "gap\n    at log.(*Logger).Panicf (log.go:1)\n    at a.io/raft/v3.(*DefaultLogger).Panicf (logger.go:2)\n    at a.io/raft/v3.(*log).cut.func2.1 (log.go:3)",
  ],
  [
    "main.(*log).cut (log.go)",
    "gap\ngoroutine 1 [running]:\nmain.respond.func1()\n\t/a/main.go:1 +0x1\npanic({0x1, 0x2})\n\t/go/panic.go:2 +0x1\nmain.(*log).cut(0xc0)\n\t/a/log.go:3 +0x1d",
  ],
  ["log.rs", "explicit panic\n    at core/log.rs:96"],
  [
    "Log.cut (log.mjs)",
    "Error\n    at assert (file:///a/util.mjs:1:2)\n    at Array.map (<anonymous>)\n    at async Log.cut [as trim] (file:///a (b)/log.mjs:3:4)",
  ],
  ["log.mjs", "Error\n    at file:///a/log.mjs:3:4"],
  [undefined, "no answer\n    at example.com:5432"],
] as const)("the panic location %s is found in a stack", ([place, text]) => {
  expect(readPanic(text).place).toBe(place);
});

test.for([
  ["cut (a.py)", `a log\n${traceback("cut", "AssertionError")}`],
  ["main.cut (log.go)", "panic: gap\n\ngoroutine 1 [running]:\nmain.cut(...)\n\t/a/log.go:3"],
  ["log.rs", "thread 'main' panicked at src/log.rs:3:5:\nexplicit panic"],
  ["cut (a.js)", "Error: logged\n    at f (a.js:1:1)\nError: gap\n    at cut (a.js:2:1)"],
  [undefined, "Error: logged\n    at f (a.js:1:1)\nTypeError: gap"],
] as const)(
  "the panic location %s is found in the output of a process that dies",
  ([place, output]) => {
    expect(parseErrorOutput(output).place).toBe(place);
  },
);

test.for([
  [true, "Error: no leader", ["leader"], "Error: no leader", []],
  [true, "Error: no leader", [], "Error: no leader", ["leader", "Error"]],
  [true, "Error: sesame refused", ["sesame"], "Error: swordfish refused", ["swordfish"]],
  [false, "Error: sesame refused", ["sesame"], "Error: sesame expired", ["sesame"]],
  [false, "Error: no leader", [], "Error: no quorum", ["quorum"]],
  [false, "KeyError: 7", ["KeyError"], "TypeError: 7", []],
] as const)("%s: %j, saved with %j, is %j with %j", ([isSame, then, oldArgs, now, newArgs]) => {
  const describeWith = (text: string, args: readonly string[]) =>
    describePanic("member 1", text, hideArguments(text, ["run", ...args]));
  const saved = createKeyPattern(describeWith(then, oldArgs) as unknown as SavedRun);
  expect(matchesKey(saved, describeWith(now, newArgs).key)).toBe(isSame);
});

slowTest("two assertions without a text are two failures", async (context) => {
  const [both, known] = [createTempDirectory(context), createTempDirectory(context)];
  const asserts = (...names: string[]) => soloCommand("asserts", ...names);
  const found = await searchWithAdapter("--steps 2000 --out", asserts("first", "second"), both);
  expect(found.failures.map(({ reason }) => reason).sort()).toStrictEqual([
    "n1 panicked in first (solo.mjs): Error",
    "n1 panicked in second (solo.mjs): Error",
  ]);

  await searchWithAdapter("--first --out", asserts("first"), known);
  const search = (command: string[]) => searchWithAdapter("--steps 2000 --known", command, known);
  expect((await search(asserts("first", "Error"))).failures).toStrictEqual([]);
  expect((await search(asserts("second"))).failures).toHaveLength(1);
  expect((await runWithoutDefaults("replay", known, "--", ...asserts("second"))).code).toBe(0);
});

slowTest("a panic keeps its whole text and its lines", async (context) => {
  const out = createTempDirectory(context);
  const screen = (await testAdapter("--first --out", soloCommand("long-panic"), out)).out;
  expect(screen).toContain("THE CAUSE");
  expect(readFileSync(join(out, "junit.xml"), "utf8")).toContain(
    `${"/a/long/path".repeat(99)}.rs:96:\nTHE CAUSE\n    at a frame`,
  );
  expect(readFileSync(join(out, "index.html"), "utf8")).toContain("    at a frame");
});

for (const behavior of ["tells-in-panic", "tells-in-death"]) {
  slowTest(`no saved file has an argument of an adapter that ${behavior}`, async (context) => {
    const out = createTempDirectory(context);
    const command = soloCommand(behavior, "db://admin:open5esame@host", "--token=swordfish42");
    expect((await testAdapter("--first --out", command, out)).code).toBe(1);

    const files = readdirSync(out).map((name) => readFileSync(join(out, name), "utf8"));
    expect(files).toHaveLength(4);
    for (const text of files) {
      expect(text).toContain("cannot log in with");
      expect(text).not.toMatch(/esame|swordfish|tells-in/);
    }
  });
}

test("an argument is hidden in each of its forms, but no word that only begins like it", () => {
  const command = ["sh", "-c", 'KEY=a"bcdef ./run last 3', import.meta.filename];
  const text = `bcdef ${JSON.stringify(command[2])} last lastIndex 3 ${import.meta.filename}`;
  expect(hideArguments(text, command)).toBe(`*** "***" *** lastIndex 3 ${import.meta.filename}`);
});

test("an argument stays where it names code in a stack, and nowhere else", () => {
  const command = ["java", "java.base/java.lang=ALL-UNNAMED", "Adapter", "db://me:sesame@host"];
  const stack =
    "\n    at Adapter.call(Adapter.java:62)\n    at java.base/java.lang.Thread.run(Thread.java:1)";
  const data = (secret: string) =>
    `\n    at f (/${secret}/a.js:1:2)\n    at login (${secret}:5432)`;
  expect(hideArguments(`java.lang.Error: Adapter${stack}${data("sesame")}`, command)).toBe(
    `java.lang.Error: ***${stack}${data("***")}`,
  );
});
