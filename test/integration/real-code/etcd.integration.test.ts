/** Builds the example adapter for etcd's library, and tests that library as it is and with planted bugs. */

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { difference } from "es-toolkit";
import { afterAll, expect, test, vi } from "vitest";

import { isConfirmed } from "#checker/verdict/real-code.ts";
import { readSavedFiles } from "#checker/real-code/failures/saved-files.ts";
import { replayKnownRuns } from "#checker/real-code/replay/known-runs.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import type { TestReport } from "#checker/real-code/report/schema.ts";
import { spawnQuorate } from "#test/support/processes.ts";
import { expectActionsToSucceed } from "#test/checker/real-code/action-rates.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, selectBySuite } from "#test/support/suite.ts";
import { buildEtcdAdapter, buildPlantedAdapter, knownFolder } from "#test/tools/real-code/build.ts";
import { plantedBugs } from "#test/tools/real-code/planted-bugs.ts";
import { searchCommand } from "#test/tools/real-code/search.ts";

const directory = mkdtempSync(join(tmpdir(), "quorate-"));
afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(directory, { recursive: true });
});
const [adapter, planted] = [buildEtcdAdapter(directory), buildPlantedAdapter(directory)];

test("the released library shows no violation beside its known failures", async (context) => {
  const steps = selectBySuite({ fast: 150_000, slow: 150_000, extended: 1_000_000 });
  const files = readSavedFiles([knownFolder]).files.filter((file) => "saved" in file);
  const options = { command: [adapter], maxCallMs: 3_600_000, limits: new Limits(), skip: [] };
  const { known } = await replayKnownRuns(files, options);
  expect(known.map(({ signature }) => signature.tags.length)).toStrictEqual([1, 1, 1, 1, 1]);

  const { failures, statistics } = await searchCommand([adapter], {
    seed: getTestSeed(context),
    steps,
    known,
  });
  expect(failures.map(({ run }) => run.violation!.message)).toStrictEqual([]);
  expect(Math.min(...Object.values(statistics.exercised))).toBeGreaterThan(10);
  expect(statistics.repeats.differing).toBe(0);
  expectActionsToSucceed(statistics);
});

/** The known failures could hide another bug. */
extendedTest("with its open bugs fixed, the library shows no violation", async (context) => {
  const options = { seed: getTestSeed(context), steps: 1_000_000 };
  const { failures } = await searchCommand([planted], options);
  expect(failures.map(({ run }) => run.violation!.message)).toStrictEqual([]);
});

test.for([
  ["sole-voter-reads-early", "b8a3280"],
  ["removed-leader-reads", "3009105"],
])("the known failure %s is the bug that %s fixes", async ([name, commit]) => {
  const replay = (program: string, env: Record<string, string>) =>
    spawnQuorate(["replay", join(knownFolder, `${name}.json`), "--", program], env).ended;
  expect(await replay(adapter, {})).toBe(1);
  expect(await replay(planted, { BUG: `${name}-${commit}` })).toBe(1);
  expect(await replay(planted, { BUG: "" })).toBe(0);
});

test("the adapter reaches etcd#11510, which the planted adapter avoids unless it is on", async () => {
  const run = join(knownFolder, "change-applied-after-snapshot.json");
  const replay = (program: string, BUG: string) =>
    spawnQuorate(["replay", run, "--", program], { BUG }).ended;
  expect(await replay(adapter, "")).toBe(1);
  expect(await replay(planted, "change-applied-after-snapshot-11510")).toBe(1);
  expect(await replay(planted, "")).toBe(0);
});

test("a follower that returns deposes the leader only without PreVote", async (context) => {
  const search = async (flag: string) => {
    const options = { seed: getTestSeed(context), steps: 100_000, members: [3] };
    return (await searchCommand([planted, flag], options)).statistics;
  };
  const [without, withPreVote] = [await search("-pre-vote=false"), await search("-pre-vote")];
  // A member that reboots does not campaign while it is down, so only a partition always raises its term.
  const partitions = without.incidentsByKind.get("partition")!;
  expect(Math.min(partitions.runs, withPreVote.incidents.runs)).toBeGreaterThan(0);
  expect([partitions.deposed, withPreVote.incidents.deposed]).toStrictEqual([partitions.runs, 0]);
});

test("a failure replays with the bug, and not without it", async () => {
  const out = join(directory, "out");
  const bug = { BUG: "read-before-own-commit" };
  expect(await spawnQuorate(["test", "--first", "--out", out, "--", planted], bug).ended).toBe(1);

  const { failures } = JSON.parse(readFileSync(join(out, "report.json"), "utf8")) as TestReport;
  const replay = (env: Record<string, string>) =>
    spawnQuorate(["replay", failures[0]!.file!, "--", planted], env);
  expect([await replay(bug).ended, await replay({ BUG: "" }).ended]).toStrictEqual([1, 0]);
});

const oneOfEachKind = [
  "vote-not-synced",
  "figure-8",
  "two-changes-at-once",
  "transfer-never-ends",
  "no-append-after-heartbeat",
];

/** A million steps seldom find these, so only the benchmark tries them. */
const onlyMeasured = [
  "snapshot-matches-later-term",
  "old-append-rejected-8e6b989",
  "replier-taken-for-leader-b43b45d",
];

for (const bug of difference(Object.keys(plantedBugs), onlyMeasured)) {
  const define = oneOfEachKind.includes(bug) ? test : extendedTest;
  define(`the planted bug ${bug} is found and confirmed`, async (context) => {
    vi.stubEnv("BUG", bug);
    const { failures } = await searchCommand([planted], {
      seed: getTestSeed(context),
      steps: 1_000_000,
    });
    expect(failures.some(isConfirmed)).toBe(true);
  });
}
