/** Tests the kit for Rust on openraft, as released and with public fixes undone. */

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { once } from "es-toolkit";
import { afterAll, expect } from "vitest";

import { isConfirmed } from "#checker/verdict/real-code.ts";
import type { AdapterResponse } from "#checker/real-code/protocol/schema.ts";
import type { PropertyName } from "#checker/real-code/run/properties.ts";
import { expectActionsToSucceed } from "#test/checker/real-code/action-rates.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import type { openraftBugs } from "#test/tools/real-code/openraft-bugs.ts";
import { buildOpenraftAdapter, openraftExample, runCargo } from "#test/tools/real-code/openraft.ts";
import { searchCommand } from "#test/tools/real-code/search.ts";

const directory = mkdtempSync(join(tmpdir(), "quorate-"));
afterAll(() => rmSync(directory, { recursive: true }));
const build = once(() => buildOpenraftAdapter(directory));

type Command = readonly [op: string, arg?: number];

/** Starts the first of `size` voters, gives it commands, and returns its last response. */
function ask(size: number, ...commands: readonly Command[]): AdapterResponse {
  const lines = [["reset", size] as const, ["restart"] as const, ...commands].map(([op, arg = 0]) =>
    JSON.stringify({ op, cluster: 0, member: op === "reset" ? size : 1, seed: 1, arg }),
  );
  const output = execFileSync(build(), ["--no-initialize", "--saves-commit"], {
    input: `${lines.join("\n")}\n`,
    encoding: "utf8",
  });
  return JSON.parse(output.trimEnd().split("\n").at(-1)!) as AdapterResponse;
}

const timeOut = Array<Command>(16).fill(["tick"]);

extendedTest("only ticks make a member time out", () => {
  const reads = Array.from({ length: 1000 }, (_, i): Command => ["read", i + 1]);
  expect(ask(3, ...reads)).toMatchObject({ candidate: false, unknown: [1000] });
  expect(ask(3, ...timeOut)).toMatchObject({ candidate: true });
});

extendedTest("writes that follow each other are acknowledged without a tick", () => {
  const writes: Command[] = [...timeOut, ["propose", 7], ["propose", 8]];
  expect(ask(1, ...writes)).toMatchObject({ applied: [7, 8], acked: [8] });
});

extendedTest("a stalled member lists its job, which can finish or be lost", () => {
  const write: Command[] = [...timeOut, ["stall"], ["propose", 7]];
  expect(ask(1, ...write)).toMatchObject({ applied: [], jobs: [{ id: 1, kind: "write" }] });
  expect(ask(1, ...write, ["finish", 1])).toMatchObject({ applied: [], jobs: [{ id: 2 }] });
  expect(ask(1, ...write, ["sync"])).toMatchObject({ applied: [7], acked: [7], jobs: [] });
  expect(ask(1, ...write, ["restart"], ...timeOut)).toMatchObject({ leader: true, applied: [] });
});

extendedTest("a panic in a task has its text and its location", () => {
  expect(ask(1, ["disconnect", 2]).panic).toMatch(/does not list Disconnect\n +at .*main\.rs:\d+$/);
});

extendedTest("a short search of the library as released finds no violation", async (context) => {
  const options = { seed: getTestSeed(context), steps: 100_000 };
  const { failures, statistics, sweep } = await searchCommand([build()], options);
  expect(failures.map(({ run }) => run.violation!.message)).toStrictEqual([]);
  expect(statistics.exercised.writes).toBeGreaterThan(100);
  expectActionsToSucceed(statistics);
  // This library takes its time to compact a log, in which a member that lags must not catch up.
  expect(sweep!.scenarios.filter(({ moments }) => moments === 0)).toStrictEqual([]);
});

/**
 * Each bug, the property that it must violate, and others that it can violate first. Those are skipped, since the
 * search would stop at them. The benchmark has more bugs.
 */
const undoneFixes: [keyof typeof openraftBugs, PropertyName, PropertyName[]][] = [
  ["leader-resumes-401ea02d3", "StateMachineSafety", ["EventuallyRecovers", "LeaderCompleteness"]],
  ["leaver-never-campaigns-018c2ec9b", "EventuallyRecovers", []],
  ["needless-snapshot-unanswered-748e45575", "EventuallyRecovers", []],
  ["transfer-has-no-deadline-58074a3e9", "EventuallyRecovers", []],
  ["first-entry-counted-early-a9f696a91", "CommittedOnMajority", ["EventuallyRecovers"]],
  ["snapshot-keeps-clients-13df5b322", "NoPanic", ["EventuallyRecovers"]],
];

extendedTest.for(undoneFixes)(
  "the default steps find %s",
  async ([name, violates, skip], context) => {
    const options = { seed: getTestSeed(context), steps: 1_000_000, skip };
    const { failures } = await searchCommand(["env", `BUG=${name}`, build()], options);
    const confirmed = failures.filter(isConfirmed);
    expect(confirmed.map(({ run }) => run.violation!.property)).toStrictEqual([violates]);
  },
);

extendedTest("Clippy has no complaint", () => {
  const clippy = () => runCargo(openraftExample, "clippy", "--locked", "--", "--deny=warnings");
  expect(clippy).not.toThrow();
});
