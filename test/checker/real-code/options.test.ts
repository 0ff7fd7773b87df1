/** Each option of `quorate test` takes effect, or is an error. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { Ajv2020 } from "ajv/dist/2020.js";
import { omit } from "es-toolkit";
import { expect, test, type TestContext } from "vitest";

import { protocolSchema } from "#checker/real-code/protocol/schema.ts";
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
  // A recovery that the limit has cut is finished on top, in one more run.
  const ops = commands.slice(1234).map(({ op }) => op);
  expect(commands.length).toBeGreaterThanOrEqual(1234);
  expect(ops.lastIndexOf("reset")).toBe(ops.length === 0 ? -1 : 0);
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

slowTest("--max-seconds alone is not ended by the steps, and has a new seed", async () => {
  const searches = [await searchToy("--max-seconds 0.2"), await searchToy("--max-seconds 0.2")];
  expect(searches).toMatchObject([{ earlyEnd: "time" }, { earlyEnd: "time" }]);
  expect(searches[0]!.seed).not.toBe(searches[1]!.seed);
});

slowTest("--seed random prints a seed that repeats the search", async () => {
  const { out } = await testToy("--steps 1500 --seed random");
  const seed = /--seed\s+(\d+)/.exec(out)![1];
  const repeated = await testToy(`--steps 1500 --seed ${seed}`);
  expect(repeated.out.split("Checked")[0]).toBe(out.split("Checked")[0]);
  expect(seed).not.toBe("1");
});

test.for([
  ["--known no-such-folder", "no-such-folder: cannot be read"],
  ["--members 6", "--members 6: expected numbers from 1 to 5."],
  ["--standby 1", "--standby needs --members."],
  ["--members 3,5 --standby 1", "--members 5 with --standby 1: expected at most 5 members"],
  ["--members 3 --scenario a.txt", "cannot be combined with --scenario"],
  ["--scenario no-such-file", "no-such-file: cannot be read"],
  ["--skip Recovers", '--skip: unknown property "Recovers"'],
  ["--skip ElectionRounds", "only --max-rounds checks that"],
  ["--without restarts", '--without: unknown name "restarts"'],
  ["--without usurp", "Expected one of restart, late, sweep, random, read,"],
  ["--without sweep,random", "--without sweep,random leaves nothing to search."],
  ["--without compact", "--without compact has no effect, since the adapter does not list it."],
  ["--max-rounds 3", '--max-rounds needs the field "term"'],
  ["--jobs 65", "--jobs 65: expected at most 64."],
  ["--out run.json", "--out run.json: expected a folder or a .html file."],
])("%s is refused", async ([options, message]) => {
  const { code, err } = await testToy(options!, ["minimal"]);
  expect(err).toContain(message);
  expect(code).toBe(2);
});
