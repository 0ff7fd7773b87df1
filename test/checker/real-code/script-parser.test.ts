/** A scenario script is read as its author meant it, or is rejected with its line. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { parseScenarioScript } from "#checker/real-code/injection/scripts/parse-script.ts";
import { readScenarioScripts } from "#checker/real-code/injection/scripts/read-scripts.ts";
import { listRequiredFeatures } from "#checker/real-code/injection/scripts/scenario.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";

const parse = (...lines: string[]) => parseScenarioScript("race.txt", lines.join("\n"));

test("the archived script keeps its meaning", async () => {
  const text = readFileSync(join(import.meta.dirname, "script-archive/every-step.txt"), "utf8");
  const { steps, ...scenario } = parseScenarioScript("every-step.txt", text);
  const lines = steps.map(({ line, instruction, isOptional }) => [line, instruction, isOptional]);
  await expect(
    [scenario, ...lines].map((each) => `${JSON.stringify(each)}\n`).join(""),
  ).toMatchFileSnapshot("script-archive/every-step.parsed");
});

test("a scenario is plain data", () => {
  const scenario = parse("elect 1 with 2", "hold *>1", "---", "add spare");
  expect(structuredClone(scenario)).toStrictEqual(scenario);
});

test.for([
  ["elect 1\nwirte", '2: unknown step "wirte". Did you mean write?'],
  ["Elect 1", '1: unknown step "Elect". Did you mean elect?'],
  ["partition 1", "Did you mean cut?"],
  ["constructor", 'unknown step "constructor". A step begins with one of: elect,'],
  ["elect", "1: expected a member (a number, leader, last, spare or spare2), but the step ends"],
  ["write on 1", 'the end of the step, but found "on". Usage: write [at MEMBER] [&]'],
  ["restart 1 &", 'expected the end of the step, but found "&"'],
  ["elect 0", 'but found "0"'],
  ["\n\nelect 4", "3: there is no member 4 in a cluster of 3 voters."],
  ["voters 2 5\ncut 1>3", "2: there is no member 3 in a cluster of 2 voters."],
  ["hold 1>1", "a link needs two different members."],
  ["hold *", 'expected ">", as in the link 1>2'],
  ["voters 6", "expected a number of voters from 1 to 5"],
  ["elect 1\nvoters 3", '2: "voters" may appear only once, before the first step.'],
  ["tick 0", "expected a number of ticks from 1 to 1000"],
  ["until 1 wins", "expected leads, resigns,"],
  ["stall 1 disk", "expected write, snapshot or apply"],
  ["---\nwrite\n---\nwrite", '3: the setup has already ended, with the "---" on line 1.'],
  ["elect 1\n---", '2: no step follows "---"'],
  ["# Only a comment.", "race.txt: the script has no steps."],
  ["elect 1\ncut spare", '2: "spare" is a standby member, but no step adds it'],
  ["voters 4\nadd spare2", '2: "spare2" does not fit beside 4 voters'],
  ["add 2", "1: member 2 is already a voter."],
  ["remove spare", '1: "spare" has not been added to the cluster yet.'],
  ["add spare\naddLearner spare", '2: "spare" was added as a voter.'],
  ["repeat 3 write", 'expected ":", but found "write". Usage: repeat COUNT:'],
  ["repeat 3: write;", "expected a step, but the step ends there."],
  ["repeat 1000: write; read", "1: the script exceeds the limit of 1000 steps."],
])("rejects %j", ([text, message]) => {
  expect(() => parse(text!)).toThrow(/^race\.txt/);
  expect(() => parse(text!)).toThrow(message);
});

test("an error does not pass control characters on to the terminal", () => {
  expect(() => parse("\x1b[2Jwrite")).toThrow(/^[ -~]+$/);
});

test.for([
  ["hold 1; stall 2 apply; stall 3; optional read", ["late", "finish", "stall"]],
  ["addLearner spare; add spare", ["addLearner", "add"]],
  ["remove leader; add 1", ["remove", "add", "rejoin"]],
  ["add spare; remove spare; add spare", ["add", "remove", "add", "rejoin"]],
  ["deliver 1>2 newest", ["overtaking"]],
] as const)("infers the features of %j", ([steps, features]) => {
  expect(listRequiredFeatures(parse(...steps.split("; ")))).toStrictEqual(features);
});

const script = "# Café\nelect 1\n---\nhold *>1  # Replies wait.\nwrite &\n";

test.for([
  ["a byte order mark", Buffer.from(`\ufeff${script}`)],
  ["CRLF", Buffer.from(script.replaceAll("\n", "\r\n"))],
  ["CR", Buffer.from(script.replaceAll("\n", "\r"))],
  ["UTF-16 LE", Buffer.from(`\ufeff${script}`, "utf16le")],
  ["UTF-16 BE", Buffer.from(`\ufeff${script}`, "utf16le").swap16()],
  ["Latin-1", Buffer.from(script, "latin1")],
  ["tabs and no-break spaces", Buffer.from(script.replaceAll(" ", "\t\u00a0"))],
] as const)("reads a file with %s like a clean one", ([, bytes], context) => {
  const file = join(createTempDirectory(context), "race.txt");
  writeFileSync(file, bytes);
  expect(readScenarioScripts([file])[0]!.steps).toStrictEqual(parse(script).steps);
});

test.for([
  [Buffer.from(script, "utf16le"), "UTF-16 without a byte order mark"],
  [Buffer.from('{ "cluster": 3 }'), 'Scenario files in JSON are for "quorate check".'],
] as const)("says why a file is not a script: %#", ([bytes, message], context) => {
  const file = join(createTempDirectory(context), "race.txt");
  writeFileSync(file, bytes);
  expect(() => readScenarioScripts([file])).toThrow(message);
});

test("reads each script of a folder and its subfolders once", (context) => {
  const folder = createTempDirectory(context);
  expect(() => readScenarioScripts([folder])).toThrow("this folder has no scenario scripts");

  mkdirSync(join(folder, "reads"));
  const scripts = ["B.TXT", "a.txt", join("reads", "c.scenario")].map((name) => join(folder, name));
  for (const file of scripts) writeFileSync(file, script);
  for (const name of ["README.md", "._a.txt"]) writeFileSync(join(folder, name), "Not a script.");
  const files = readScenarioScripts([folder, scripts[1]!]).map(({ file }) => file);
  expect(files).toStrictEqual(scripts);
});
