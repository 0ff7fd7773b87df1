/** Each option of `quorate test` takes effect, or is an error. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { Ajv2020 } from "ajv/dist/2020.js";
import { omit } from "es-toolkit";
import { expect, test, type TestContext } from "vitest";

import { protocolSchema } from "#checker/adapters/protocol/schema.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { searchToy, testToy } from "./toy.ts";

async function recordCommands(context: TestContext, options: string, ...flags: string[]) {
  const path = join(createTempDirectory(context), "commands");
  await searchToy(options, [`count=${path}`, ...flags]);
  const lines = readFileSync(path, "utf8").trimEnd().split("\n");
  return lines.map((line) => JSON.parse(line) as { op: string; member: number; arg: number });
}

test("the adapter gets exactly --steps commands, and each matches the published schema", async (context) => {
  const commands = await recordCommands(context, "--steps 1234", "network=stream");
  expect(commands).toHaveLength(1234);
  const validate = new Ajv2020({ allowUnionTypes: true }).compile({
    ...protocolSchema,
    anyOf: [{ $ref: "#/$defs/command" }],
  });
  expect(commands.filter((command) => !validate(command))).toStrictEqual([]);
});

slowTest("--members and --without decide what the adapter is asked", async (context) => {
  const commands = await recordCommands(
    context,
    "--steps 8000 --members 2,4 --without restart,read",
    "reads",
  );
  const resets = commands.filter(({ op }) => op === "reset");
  expect(new Set(resets.map(({ member, arg }) => `${member} ${arg}`))).toStrictEqual(
    new Set(["2 2", "4 4"]),
  );
  expect(commands.filter(({ op }) => op === "read")).toStrictEqual([]);

  const firstStarts = resets.reduce((sum, { member }) => sum + member, 0);
  expect(commands.filter(({ op }) => op === "restart").length).toBeLessThanOrEqual(firstStarts);
});

slowTest("a seed repeats a search, whatever the jobs and the order of messages", async () => {
  const search = async (options: string, ...flags: string[]) =>
    omit(await searchToy(`--steps 15000 ${options}`, flags), ["run", "command", "seed"]);
  const first = await search("--seed 7");
  expect(await search("--seed 7 --jobs 3", "shuffles")).toStrictEqual(first);
  expect(await search("--seed 8")).not.toStrictEqual(first);
});

slowTest("--max-seconds ends a search that would take hours", async () => {
  const report = await searchToy("--steps 1000000000 --max-seconds 2s");
  expect(report.earlyEnd).toBe("time");
  expect(report.answer).toBe(report.exercised.writes > 0 ? "pass" : "unknown");
});

test.for([
  ["--members 6", "--members 6: expected numbers from 1 to 5."],
  ["--skip Recovers", '--skip: unknown property "Recovers"'],
  ["--skip ElectionRounds", "only --max-rounds checks that"],
  ["--without restarts", '--without: unknown move "restarts"'],
  ["--without compact", "--without compact has no effect, since the adapter does not list it."],
  ["--max-rounds 3", '--max-rounds needs the field "term"'],
  ["--jobs 65", "--jobs 65: expected at most 64."],
  ["--out run.json", "--out run.json: expected a folder or a .html file."],
])("%s is refused", async ([options, message]) => {
  const { code, err } = await testToy(options!, ["minimal"]);
  expect(err).toContain(message);
  expect(code).toBe(2);
});
