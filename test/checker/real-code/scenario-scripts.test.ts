/** `quorate test --scenario` does what a script says, and never passes a script that did not happen. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test, type TestContext } from "vitest";

import { parseScenarioScript } from "#checker/real-code/injection/scripts/parse-script.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { searchCommand } from "#test/tools/real-code/search.ts";
import { searchWithAdapter, testAdapter, textbookCommand, toyCommand, unwrap } from "./toy.ts";

const builtInFolder = join(repositoryRoot, "checker/examples/scenario-scripts");
const plainRaft = textbookCommand("plain");

function saveScript(context: TestContext, ...lines: string[]): string {
  const file = join(createTempDirectory(context), "race.txt");
  writeFileSync(file, lines.join("\n"));
  return file;
}

/** Returns the first run of a script, which has no fault. Its steps end where the script does. */
async function runOnce(steps: string, command = plainRaft) {
  const runs: Run[] = [];
  const { unreachedGoals } = await searchCommand(command, {
    seed: 1,
    steps: 300,
    without: ["random"],
    scenarios: [{ ...parseScenarioScript("race.txt", steps.replaceAll("; ", "\n")), file: "" }],
    onRun: (run) => runs.push(run),
  });
  const [{ observations, recovery, steps: taken }] = runs as [Run];
  const scripted = observations.filter(({ step }) => step <= (recovery?.start ?? taken.length));
  const stateOf = (id: number) => scripted.findLast(({ member }) => member === id)!.after;
  return { unreachedGoals, scripted, applied: [1, 2, 3].map((id) => stateOf(id).applied.length) };
}

slowTest.for([
  ["write", [1, 1, 1]],
  ["write &", [0, 0, 0]],
  ["cut 3; write", [1, 1, 0]],
  ["cut 1>3; write", [1, 1, 0]],
  ["stall 2 apply; write", [1, 0, 1]],
  ["stall 2 apply; write; sync 2", [1, 1, 1]],
  ["write &; until 1 applies", [1, 0, 0]],
  ["hold *>1; write &; deliver; heal 2>1", [1, 0, 0]],
  ["cut *>1; write &; deliver; heal 2>1", [0, 0, 0]],
  ["hold 2; hold 3; write &; heal 2; settle", [1, 1, 0]],
  ["repeat 2: write;read", [2, 2, 2]],
] as const)("after %j, the members have applied %j writes", async ([steps, applied]) => {
  expect(await runOnce(`elect 1; ${steps}`)).toMatchObject({ applied, unreachedGoals: [] });
});

slowTest("a partitioned leader gets no tick and no message while it is replaced", async () => {
  const { scripted, unreachedGoals } = await runOnce("elect 1; hold 1; ---; elect 2; write");
  const start = scripted.findLastIndex(({ command }) => command.op === "stall");
  expect(unreachedGoals).toStrictEqual([]);
  expect(new Set(scripted.slice(start + 1).map(({ member }) => member))).toEqual(new Set([2, 3]));
});

slowTest.for([
  ["cut 3; write; heal; elect 3 with 2", "elect 3 with 2"],
  ["cut *>*; settle", "settle"],
  ["heal 2", "heal 2"],
  ["deliver 1>2", "deliver 1>2"],
  ["finish 2", "finish 2"],
  ["until 2 leads", "until 2 leads"],
  ["remove 3; remove 2; remove leader &", "remove leader &"],
])("%j misses the goal of %j", async ([steps, step]) => {
  const { unreachedGoals } = await runOnce(`elect 1; ${steps}`);
  expect(unreachedGoals).toMatchObject([{ step, line: steps!.split(";").length + 1 }]);
});

slowTest(
  "a goal that no run reaches is UNKNOWN, with its line, in every format",
  async (context) => {
    const file = saveScript(context, "elect 1", "cut 2", "cut 3", "", "write  # It has no quorum.");
    const run = (format: string) =>
      testAdapter(`--steps 2000 --format ${format} --scenario`, plainRaft, file);
    const [text, json, junit] = [await run("text"), await run("json"), await run("junit")];

    expect([text.code, json.code, junit.code]).toStrictEqual([3, 3, 3]);
    expect(unwrap(text.out)).toMatch(
      /^UNKNOWN .*race\.txt:5: "write" did not reach its goal in \d+/,
    );
    // The script never meant to take a snapshot, for example.
    expect(
      text.out
        .split("Not reached")[1]!
        .split("\n\n")[0]!
        .match(/^ {2}- /gm),
    ).toHaveLength(1);
    expect(JSON.parse(json.out)).toMatchObject({
      answer: "unknown",
      unreachedGoals: [{ file, line: 5, step: "write", voters: 3 }],
    });
    expect(junit.out).toMatch(/<(error|failure) [^>]*race\.txt:5/);
  },
);

slowTest("a goal must be reached with each number of voters", async (context) => {
  const file = saveScript(context, "voters 2 3", "elect 1", "cut 2", "write");
  const report = await searchWithAdapter("--steps 2000 --scenario", plainRaft, file);
  expect(report).toMatchObject({ code: 3, unreachedGoals: [{ line: 4, voters: 2 }] });
});

slowTest("a search that is too short to run every script does not pass", async () => {
  const report = await searchWithAdapter("--steps 500 --scenario", plainRaft, builtInFolder);
  expect(report.code).toBe(3);
  expect(report.unreachedGoals).toContainEqual(expect.objectContaining({ attempts: 0 }));
});

slowTest(
  "faults are injected into several scripts, and runs continue from their ends",
  async (context) => {
    const files = [
      saveScript(context, "elect 1", "---", "write"),
      saveScript(context, "elect 2", "optional read"),
    ];
    const paths = files.flatMap((file) => ["--scenario", file]);
    const report = await searchWithAdapter("--steps 4000", toyCommand("minimal"), ...paths);
    expect(report).toMatchObject({ code: 0, unreachedGoals: [] });
    expect(report.sweep!.scenarios.filter(({ tried }) => tried > 0)).toMatchObject(
      files.map((name) => ({ name })),
    );
    expect(report.runs).toBeGreaterThan(report.sweep!.runs);
  },
);

test("a step that the adapter cannot take is an error with its line", async (context) => {
  const file = saveScript(context, "elect 1", "read");
  const { code, err } = await testAdapter("--scenario", toyCommand("minimal"), file);
  expect(unwrap(err)).toContain('race.txt:2: "read" needs "read", which the adapter does not list');
  expect(code).toBe(2);
});

slowTest("the archived script reaches every goal", async () => {
  const file = join(import.meta.dirname, "script-archive/every-step.txt");
  const report = await searchWithAdapter("--steps 3000 --scenario", plainRaft, file);
  expect(report).toMatchObject({ code: 0, unreachedGoals: [] });
});

slowTest("a script finds its bug in the first run", async (context) => {
  const { failures } = await searchWithAdapter(
    `--first --steps 1000 --seed ${getTestSeed(context)} --scenario`,
    textbookCommand("plain", "changesBeforeCommit"),
    join(builtInFolder, "leaders-remove-each-other.txt"),
  );
  expect(failures).toMatchObject([{ verdict: "violated" }]);
  expect(failures[0]!.foundAfter).toBeLessThan(200);
});
