/** Compares real etcd servers with the model. */

import { expect, test } from "vitest";

import { extendedTest } from "#test/support/suite.ts";
import { inspectEtcdBinary, type EtcdServerSettings } from "#test/tools/drill/cluster.ts";
import { compareRejoinsWithModel } from "#test/tools/drill/compare.ts";
import { measureRejoins } from "#test/tools/drill/rejoin.ts";
import { attemptStaleRead } from "#test/tools/drill/stale-read.ts";
import { findInstalledEtcd, requireProgram } from "#test/support/programs.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";

requireProgram("etcd", "etcd-server");

const defaults: EtcdServerSettings = {
  binary: inspectEtcdBinary("etcd"),
  heartbeatMs: 100,
  electionMs: 500,
  preVote: false,
  tickAdvance: true,
  logger: "zap",
};

extendedTest("a member rejoins real servers as the model predicts", async (context) => {
  const configurations: readonly EtcdServerSettings[] = [
    { ...defaults, binary: inspectEtcdBinary(findInstalledEtcd("3.1.12")) },
    defaults,
    { ...defaults, logger: "capnslog" },
    { ...defaults, tickAdvance: false },
    { ...defaults, preVote: true },
    { ...defaults, preVote: true, isPreVoteLate: true },
    { ...defaults, preVote: true, tickAdvance: false },
  ];
  // All servers stop before the model runs, so that they do not compete with it for the CPU.
  const measurements = await Promise.all(
    configurations.map((settings) => measureRejoins(settings, 1, createTempDirectory(context))),
  );
  for (const [i, settings] of configurations.entries()) {
    let { summary, differences } = await compareRejoinsWithModel(measurements[i]!, settings);
    // A tick that is 25 ms late rules out a trace, but is no overload. Slower timers tolerate more.
    for (const heartbeatMs of [400, 800]) {
      if (differences.length !== 1 || !differences[0]!.includes("Not reproduced")) break;
      void context.annotate(`repeated a run: ${differences[0]}`);
      const slower = { ...settings, heartbeatMs, electionMs: 5 * heartbeatMs };
      const batches = await measureRejoins(slower, 1, createTempDirectory(context));
      ({ summary, differences } = await compareRejoinsWithModel(batches, slower));
    }
    void context.annotate(summary.join(" "));
    expect(differences, summary.join(" ")).toStrictEqual([]);
  }
});

// The schedule loses a race if the old leader learns of the new term before the read reaches Raft.
const maxAttempts = 10;

test("the model's counterexample for etcd#20418 yields a stale read on etcd 3.4.23", async () => {
  expect(defaults.binary.version).toBe("3.4.23");
  const outcomes: string[] = [];
  while (outcomes.length < maxAttempts && !outcomes.includes("stale"))
    outcomes.push(await attemptStaleRead(defaults));
  expect(outcomes, outcomes.join()).toContain("stale");
});
