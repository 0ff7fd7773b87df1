/** Tests how quorate manages an adapter's processes: what it sends them, how many it runs, and how it ends them. */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { attempt } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test } from "vitest";

import { formatCommand, parseMemberResponse } from "#checker/real-code/protocol/lines.ts";
import type { Command } from "#checker/real-code/protocol/schema.ts";
import { pollUntil, spawnQuorate } from "#test/support/processes.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { skipOnWindows } from "#test/support/windows.ts";
import { isRunning, searchWithAdapter, soloCommand, testAdapter } from "./toy.ts";

test("a body is delivered byte for byte", async (context) => {
  const unusual = [
    "9007199254740993",
    "7",
    "1.0",
    "1E2",
    "-0",
    "1e400",
    '{"2":1, "1":[{"body":"}"}]}',
    '"\\u0041\\\\"',
  ];
  const bodies = fc.array(fc.oneof(fc.constantFrom(...unusual), fc.json({ maxDepth: 3 })), {
    size: "small",
  });
  const command: Command = { op: "deliver", member: 1, seed: 0, arg: 0 };

  await fc.assert(
    fc.property(bodies, fc.constantFrom("body", "b\\u006fdy"), (texts, key) => {
      const messages = texts.map((text, i) =>
        i % 2
          ? `{"to":1,"type":"body","${key}":${text}}`
          : `{ "${key}" : ${text} , "to":1,"type":"A"}`,
      );
      const line = `{"x":[{"body":7}],"sent":[${messages.join(", ")}],"applied":[],"leader":false}\r`;
      const { sent } = parseMemberResponse(line, command);
      const commands = sent!.map(({ body }) =>
        formatCommand({ ...command, message: { from: 2, body } }, 0),
      );
      expect(commands.map((each) => each.split('"from":2,"body":')[1])).toStrictEqual(
        texts.map((text) => `${text}}\n`),
      );
    }),
    // A line whose only body is a number takes a shortcut in the parser.
    { seed: getTestSeed(context), examples: unusual.map((text) => [[text], "body"]) },
  );
});

test("output that is not UTF-8 is an error, and a byte order mark is not", async () => {
  const write = (bytes: string) =>
    testAdapter("", [process.execPath, "-e", `process.stdout.write(${bytes})`]);
  expect((await write("Buffer.of(0x22, 0xff, 0x22, 10)")).err).toContain("not UTF-8");
  expect((await write("'\\ufeff{}\\n'")).err).toContain("missing required field");
});

slowTest(
  "--jobs 1 never runs two processes, and a second one that cannot start is an error",
  async (context) => {
    const lock = () => soloCommand("locks", join(createTempDirectory(context), "lock"));
    const { code, failures } = await searchWithAdapter("--steps 3000", lock());
    expect(failures).toMatchObject([{ verdict: "violated", isShrunk: true }]);
    expect(code).toBe(1);

    const both = await testAdapter("--jobs 2 --steps 5000", lock());
    expect(both.err).toMatch(/a second process .* use --jobs 1[^]*the data folder is locked/);
    expect(both.code).toBe(2);
  },
);

slowTest("an adapter that exits after it has reported a panic has one failure", async () => {
  const { failures } = await searchWithAdapter("--steps 150", soloCommand("exits-after-panic"));
  expect(failures).toMatchObject([
    { reason: "n1 panicked: boom", steps: 2, replays: { count: 10, reproduced: 10 } },
  ]);
});

slowTest("an adapter has time to write its coverage", async (context) => {
  const coverage = join(createTempDirectory(context), "coverage");
  await testAdapter("--steps 3", soloCommand("exits-slowly", coverage));
  expect(existsSync(coverage)).toBe(true);
});

slowTest("a search that ends before the response to hello still prints its report", async () => {
  const silent = [process.execPath, "-e", "setInterval(() => {}, 1000)"];
  const report = await searchWithAdapter("--max-seconds 0.1", silent);
  expect(report).toMatchObject({ code: 3, answer: "unknown", earlyEnd: "time", checked: [] });
});

for (const signal of ["SIGHUP", "SIGKILL"] as const) {
  slowTest(`no process outlives quorate after ${signal}`, async (context) => {
    skipOnWindows(context, "Windows has no signals");
    const path = join(createTempDirectory(context), "pid");
    const readPid = () => Number(attempt(() => readFileSync(path, "utf8"))[1]);
    const quorate = spawnQuorate([
      "test",
      "--no-out",
      "--jobs",
      "1",
      "--",
      ...soloCommand("spins", path),
    ]);
    await pollUntil("the adapter to hang", 60, () => readPid() > 0);
    expect(isRunning(readPid())).toBe(true);

    quorate.child.kill(signal);
    await pollUntil("the adapter to end", 60, () => !isRunning(readPid()));
  });
}
