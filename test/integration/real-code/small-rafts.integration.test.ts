/** Tests the kits for Python and Java on the small Rafts that come with them. */

import { execFileSync } from "node:child_process";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { chunk } from "es-toolkit";
import { describe, expect, test, type TestContext } from "vitest";

import { isConfirmed } from "#checker/verdict/real-code.ts";
import type { AdapterResponse } from "#checker/real-code/protocol/schema.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { searchCommand } from "#test/tools/real-code/search.ts";

type Edit = readonly [file: string, before: string, after: string];
type Command = readonly [op: string, member: number, arg?: number];

const kits = [
  {
    name: "java",
    compile: (folder: string) => {
      execFileSync("javac", ["Adapter.java"], { cwd: folder });
      return ["java", "--add-opens=java.base/java.lang=ALL-UNNAMED", "-cp", folder, "Adapter"];
    },
    forgetsVote: ["Raft.java", "saved.vote != 0 && saved.vote != candidate", "false"],
    panics: [
      "Raft.java",
      "return CompletableFuture.completedFuture(Outcome.NOT_LEADER)",
      'throw new IllegalStateException("one\\ntwo")',
    ],
    failingJobs: ["Adapter.java", '"disk", false', '"disk", true'],
  },
] as const;

const start = (size: number): Command[] => [
  ["reset", size, size],
  ...Array.from({ length: size }, (_, i): Command => ["restart", i + 1]),
];

/** Eight ticks are the longest election timeout. */
const timeOut = (member: number) => Array<Command>(8).fill(["tick", member]);

function ask(
  [program, ...args]: readonly string[],
  commands: readonly Command[],
): AdapterResponse[] {
  const lines = commands.map(
    ([op, member, arg = 0]) => `${JSON.stringify({ op, cluster: 0, member, seed: 1, arg })}\n`,
  );
  const output = execFileSync(program!, args, {
    input: lines.join(""),
    encoding: "utf8",
    stdio: "pipe",
  });
  return output
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as AdapterResponse);
}

extendedTest("the kit for Java names the flag that it lacks", (context) => {
  const folder = createTempDirectory(context);
  cpSync(join(repositoryRoot, "checker/examples/adapters/java"), folder, { recursive: true });
  const command = kits[0].compile(folder).filter((arg) => !arg.startsWith("--add-opens"));
  expect(() => ask(command, [["hello", 0]])).toThrow("--add-opens java.base/java.lang");
});

describe.for(kits)("the kit for $name", ({ name, compile, forgetsVote, panics, failingJobs }) => {
  function build(context: TestContext, ...edits: readonly Edit[]): string[] {
    const folder = createTempDirectory(context);
    cpSync(join(repositoryRoot, "checker/examples/adapters", name), folder, { recursive: true });
    for (const [file, before, after] of edits) {
      const text = readFileSync(join(folder, file), "utf8");
      expect(text).toContain(before);
      writeFileSync(join(folder, file), text.replace(before, after));
    }
    return compile(folder);
  }

  test("has a clock for each member, pending jobs and panics", (context) => {
    const adapter = build(context, panics, failingJobs);
    const end = (...commands: Command[]) => ask(adapter, commands).at(-1)!;

    expect(end(...start(2), ...timeOut(1))).toMatchObject({ candidate: true });
    expect(end(...start(2), ...timeOut(1), ["tick", 2])).toMatchObject({ term: 0 });

    const stalled: Command[] = [...start(1), ["stall", 1], ...timeOut(1)];
    expect(end(...stalled)).toMatchObject({ term: 0, jobs: [{ id: 1, canFail: true }] });
    expect(end(...stalled, ["finish", 1, 1])).toMatchObject({ term: 1, jobs: [{ id: 2 }] });
    expect(end(...stalled, ["fail", 1, 1]).panic).toContain("input/output error");
    expect(end(...stalled, ["restart", 1], ["sync", 1])).toMatchObject({ term: 0, jobs: [] });

    expect(end(...start(1), ["propose", 1, 1]).panic).toMatch(
      /: one\ntwo\n +at .*\(raft\.\w+:\d+\)/i,
    );
  });

  extendedTest("answers only once all that has waited for a lock is done", (context) => {
    const writes = [1, 2, 3].map((write): Command => ["propose", 1, write]);
    const run: Command[] = [...start(1), ...timeOut(1), ["stall", 1], ...writes, ["sync", 1]];
    const answers = ask(build(context), Array<Command[]>(300).fill(run).flat());
    const acked = chunk(answers, run.length).map((each) => each.at(-1)!.acked!.toSorted().join());
    expect(new Set(acked)).toStrictEqual(new Set(["1,2,3"]));
  });

  extendedTest("shows no violation in the correct library", async (context) => {
    const options = { seed: getTestSeed(context), steps: 50_000 };
    const { failures, statistics } = await searchCommand(build(context), options);
    expect(failures.map(({ run }) => run.violation!.message)).toStrictEqual([]);
    expect(statistics.exercised.writes).toBeGreaterThan(100);
  });

  extendedTest("finds and confirms a second vote in one term", async (context) => {
    const options = { seed: getTestSeed(context), steps: 200_000 };
    const { failures } = await searchCommand(build(context, forgetsVote), options);
    expect(failures.some(isConfirmed)).toBe(true);
  });
});
