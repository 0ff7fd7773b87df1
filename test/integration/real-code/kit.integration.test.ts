/** Tests the kit for Go on a library with goroutines, timers, blocking calls and blocking writes. */

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterAll, expect, test } from "vitest";

import { isConfirmed } from "#checker/verdict/real-code.ts";
import type { AdapterResponse } from "#checker/real-code/protocol/schema.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { buildWithGoKit } from "#test/tools/real-code/build.ts";
import { searchCommand } from "#test/tools/real-code/search.ts";

const directory = mkdtempSync(join(tmpdir(), "quorate-"));
afterAll(() => rmSync(directory, { recursive: true }));
const adapter = buildWithGoKit(directory, "goroutines");

type Command = readonly [op: string, member: number, arg?: number];

/** Starts a cluster, and returns the responses to the commands. Every election timeout is four ticks. */
function ask(size: number, commands: readonly Command[], flags: string[] = []): AdapterResponse[] {
  const starts = Array.from({ length: size }, (_, i): Command => ["restart", i + 1]);
  const lines = [["reset", size, size], ...starts, ...commands].map(
    ([op, member, arg = 0]) => `${JSON.stringify({ op, cluster: 0, member, seed: 0, arg })}\n`,
  );
  const output = execFileSync(adapter, flags, { input: lines.join(""), encoding: "utf8" });
  const responses = output.trimEnd().split("\n");
  return responses.slice(1 + size).map((line) => JSON.parse(line) as AdapterResponse);
}

const ticks = (member: number, count: number) => Array<Command>(count).fill(["tick", member]);

test("each member has a clock of its own, which only a tick moves", () => {
  const responses = ask(2, [...ticks(1, 3), ...ticks(2, 3), ["tick", 1], ["propose", 2, 1]]);
  expect(responses.map(({ term }) => term)).toStrictEqual([0, 0, 0, 0, 0, 0, 1, 0]);
  expect(responses[6]!.sent).toMatchObject([{ to: 2, type: "Vote" }]);
});

test("a stalled member lists its job, which can finish, fail or be lost", () => {
  const campaign: Command[] = [["stall", 1], ...ticks(1, 4)];
  const end = (...commands: Command[]) => ask(1, [...campaign, ...commands]).at(-1);
  expect(end()).toMatchObject({ term: 0, jobs: [{ id: 1, kind: "write", canFail: true }] });
  expect(end(["finish", 1, 1])).toMatchObject({ term: 1, leader: false, jobs: [{ id: 2 }] });
  expect(end(["fail", 1, 1])).toMatchObject({ term: 0, stopped: true });
  expect(end(["sync", 1])).toMatchObject({ term: 1, leader: true });
  expect(end(["restart", 1], ["sync", 1])).toMatchObject({ term: 0 });
});

test("a panic on a goroutine has its whole text and its location, and ends no process", () => {
  const commands: Command[] = [...ticks(1, 4), ["propose", 1, 1], ["restart", 1]];
  const [panicked, restarted] = ask(1, commands, ["-bug", "panics"]).slice(-2);
  expect(panicked!.panic).toMatch(/^a first line\nand a second\n +at main\..* \(main\.go:\d+\)/);
  expect(restarted).toMatchObject({ term: 1, leader: false });
});

test("the correct library shows no violation", async (context) => {
  const options = { seed: getTestSeed(context), steps: 30_000 };
  const { failures, statistics } = await searchCommand([adapter], options);
  expect(failures.map(({ run }) => run.violation!.message)).toStrictEqual([]);
  expect(statistics.exercised.writes).toBeGreaterThan(100);
});

test("a vote that a restart forgets is found and confirmed", async (context) => {
  const options = { seed: getTestSeed(context), steps: 200_000 };
  const { failures } = await searchCommand([adapter, "-bug", "forgets-vote"], options);
  expect(failures.some(isConfirmed)).toBe(true);
});

test("gofmt would change no file", () => {
  const folders = ["checker/examples/adapters/etcd", "test/integration/real-code"];
  const options = { cwd: repositoryRoot, encoding: "utf8" } as const;
  expect(execFileSync("gofmt", ["-l", ...folders], options)).toBe("");
});
