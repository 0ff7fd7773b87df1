/** Tests that neither the name of a file nor its content controls a terminal, or causes a crash. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test, type TestContext } from "vitest";

import { readExample } from "#test/checker/model-check/check/report/rows.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { skipOnWindows } from "#test/support/windows.ts";
import { runQuorate, type CommandOutput } from "./in-process.ts";

const hostile = "\u001b[31m##[error]\n::error::forged";

function expectEscaped({ out, err }: CommandOutput): void {
  const text = out + err;
  expect(text).toContain("forged");
  expect(text).not.toContain("\u001b");
  expect(text).not.toMatch(/##\[|^\s*::error/m);
}

/** Saves a file in a new directory, and returns that directory. */
function save(context: TestContext, name: string, content: string): string {
  const directory = createTempDirectory(context);
  writeFileSync(join(directory, name), content);
  return directory;
}

const staleRead = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read 2\n";
const twoLeaders = ["aaaaaaaaaaaaaaaa", "bbbbbbbbbbbbbbbb"]
  .map((id) => `raft: ${id} became leader at term 2\n`)
  .join("");
const trace = readExample("prevote");

test.for([
  ["a history", "validate", ".txt", staleRead, 1],
  ["a malformed history", "validate", ".txt", `${staleRead}1 :ok :read 2\n`, 2],
  ["a log", "validate", ".log", twoLeaders, 1],
  ["a trace", "replay", ".trace.json", JSON.stringify(trace), 0],
  ["a malformed trace", "replay", ".trace.json", "{}", 2],
] as const)("the name of %s is escaped", async ([, command, suffix, content, code], context) => {
  skipOnWindows(context, "a file's name cannot have control characters on Windows");
  const output = await runQuorate(command, save(context, hostile + suffix, content));
  expect(output.code).toBe(code);
  expectEscaped(output);
});

const quoted = JSON.stringify(hostile);

test.for([
  ["a value", staleRead.replace(":read 2", `:read ${quoted}`)],
  ["a key", staleRead.replaceAll(/(:write|:read) (\w+)/g, `$1 [${quoted} $2]`)],
  ["a fault", `:nemesis :info :start \u001b[31m##[error]forged\n${staleRead}`],
] as const)("%s in a history is escaped", async ([, content], context) => {
  const output = await runQuorate("validate", save(context, "history.txt", content));
  expect(output.code).toBe(1);
  expectEscaped(output);
});

test.for([2, 4])("replay refuses a trace of 3 members that says %i", async (members, context) => {
  const incident = readExample("incident");
  const edited = { ...incident, scenarioSettings: { ...incident.scenarioSettings, members } };
  const directory = save(context, "trace.json", JSON.stringify(edited));
  const { code, err } = await runQuorate("replay", directory);
  expect(code).toBe(2);
  expect(err).toContain("scenarioSettings.members: expected 3");
});
