/** Takes whole executions of the model in the newest library, and tests what `npm run conform` says. */

import { spawnSync } from "node:child_process";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { range } from "es-toolkit";
import { expect, test, type TestContext } from "vitest";

import { readTraceFile } from "#checker/cli/commands/trace-input.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { parseVariantDocument } from "#checker/model-check/options/variant-files.ts";
import { newestRelease } from "#model/cluster/variants/releases.ts";
import { bugsDirectory } from "#test/checker/examples/known-bugs.ts";
import { findCase } from "#test/support/corpus.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { buildDriver } from "./build.ts";
import { conformRandom, conformTrace } from "./conform.ts";
import { connectToEtcdDriver } from "./connection.ts";
import { findCounterexample } from "./counterexamples.ts";
import { fetchLibrary, newestLibrary } from "./libraries.ts";

const library = fetchLibrary(newestLibrary);
const newest = `etcd-${newestRelease}`;
const driver = connectToEtcdDriver(buildDriver(library));

const oldLivelock = join(repositoryRoot, "traces/examples/livelock.trace.json");
const livelockOptions = ["--property", "EventuallyStableLeader", "--election-tick", "3"];

test("the library matches the model in random executions", (context) => {
  const sample = { count: 20, seed: getTestSeed(context) };
  expect(conformRandom(resolveVariant(`${newest}+joint`), sample, driver).text).toMatch(
    /^SAME .* 20 executions \([\d,]{4,} steps.*\nNever exercised: /,
  );
});

test("the library repeats the livelock of the model without PreVote", async () => {
  const trace = await findCounterexample(`${newest}+no-prevote`, livelockOptions);
  expect(trace.claim.kind).toBe("lasso");
  const { text } = conformTrace(trace, driver);
  expect(text).toMatch(/^REPRODUCED .* EventuallyStableLeader/);
  expect(text).toContain("Whether it can draw them was not compared.");
});

extendedTest("the command shows both states, and takes a difference for no cure", () => {
  const args = ["run", "-s", "conform", "--", oldLivelock, "--library", library];
  const { status, stdout } = spawnSync("npm", args, { cwd: repositoryRoot, encoding: "utf8" });
  expect(stdout).toMatch(/^NOT REPRODUCED .* does not show that the bug is gone/);
  expect(stdout).toMatch(/first difference is in step \d+ [^]*^model +\{role[^]*^library +\{role/m);
  expect(status).toBe(1);
});

test("a violation of a user's property is reproduced, and needs that property's file", async (context) => {
  const file = join(createTempDirectory(context), "mine.mjs");
  const checkState = `({ members }) => members.some(({ role }) => role === "leader") ? "one leads" : null`;
  writeFileSync(
    file,
    `export const property = { name: "NoLeader", description: "None leads.", checkState: ${checkState} };`,
  );
  const trace = await findCounterexample(newest, ["--property", file, "--scenario", "bootstrap"]);
  expect(conformTrace(trace, driver, file).text).toMatch(/^REPRODUCED .* NoLeader/);
  expect(() => conformTrace(trace, driver)).toThrow(/--property/);
});

test("a wrong rule in the model is found", (context) => {
  const wrong = parseVariantDocument({
    format: "quorate-variant",
    version: 2,
    extends: `${newest}+no-prevote`,
    rules: { higherTermLead: "sender" },
  });
  const { agrees, text } = conformRandom(wrong, { count: 20, seed: getTestSeed(context) }, driver);
  expect(text).toMatch(/^DIFFERENT [^]*node\.lead is \d in the model, and 0 in the library/);
  expect(agrees).toBe(false);
});

test("a module is told in how many steps it departs from its base", async () => {
  const module = join(bugsDirectory, "etcd-raft-104.variant.ts");
  const scenario = ["--scenario", join(bugsDirectory, "lost-tail.scenario.json")];
  const trace = await findCounterexample(module, ["--property", "StateMachineSafety", ...scenario]);
  // The unchanged library panics where the proposed change goes on.
  expect(conformTrace(trace, driver).text).toMatch(
    /^UNSAFE .* violates NoPanic\.\nThe module departs from its base in [1-9]/,
  );
});

extendedTest("what a library cannot be given is declined", async () => {
  const conformOne = (variant: string) => () =>
    conformRandom(resolveVariant(variant), { count: 10, seed: 1 }, driver);
  expect(conformOne(`${newest}+no-fsync`)).toThrow(/power loss/);
  expect(conformOne(findCase("own-prevote"))).toThrow(/is a message of the module/);

  const trace = await findCounterexample(findCase("longer"), livelockOptions);
  expect(() => conformTrace(trace, driver)).toThrow(/changes the range of its election timeouts/);
});

/** Returns a driver for a copy of the library in which one file is edited. */
function fork(context: TestContext, file: string, from: string | RegExp, to: string) {
  const directory = createTempDirectory(context);
  cpSync(library, directory, { recursive: true });
  // Go's modules are read-only.
  spawnSync("chmod", ["-R", "u+w", directory]);
  const text = readFileSync(join(directory, file), "utf8");
  expect(text).toMatch(from);
  writeFileSync(join(directory, file), text.replaceAll(from, to));
  return connectToEtcdDriver(buildDriver(directory));
}

extendedTest(
  "a fork that votes for a stale log is unsafe after its first difference",
  async (context) => {
    const upToDate = "func (l *raftLog) isUpToDate(their entryID) bool {";
    const forked = fork(context, "log.go", upToDate, `${upToDate}\nif true { return true }`);
    const { agrees, text } = conformRandom(
      resolveVariant(newest),
      { count: 40, seed: getTestSeed(context) },
      forked,
    );
    expect([agrees, text]).toEqual([false, expect.stringMatching(/^DIFFERENT /)]);

    // This mutant has the same bug, but the rules of 3.1.4, from which the library soon departs.
    const trace = await findCounterexample("mutant:no-log-comparison-in-votes", [
      "--property",
      "LeaderCompleteness",
      "--scenario",
      "rejoin",
    ]);
    expect(conformTrace(trace, forked).text).toMatch(/^UNSAFE .* violates LeaderCompleteness/);
    expect(conformTrace(trace, driver).text).toMatch(/^NOT REPRODUCED /);
  },
);

extendedTest("a field that a fork has renamed is an error", (context) => {
  const forked = fork(context, "tracker/inflights.go", /\bbuffer\b/g, "ring");
  expect(() => conformTrace(readTraceFile(oldLivelock), forked)).toThrow(
    /has no field Inflights\.buffer/,
  );
});

extendedTest("a fork that does not build is shown all that the compiler says", (context) => {
  const mistakes = range(8).map((i) => `var _ = unknown${i}`);
  const edit = [...mistakes, "type raftLog struct"].join("\n");
  expect(() => fork(context, "log.go", "type raftLog struct", edit)).toThrow(/log\.go.*unknown7/);
});
