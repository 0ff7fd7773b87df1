/** Tests that a violation is reported, although the command was asked about another property. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect } from "vitest";

import { runQuorate } from "./in-process.ts";
import { findCase } from "#test/support/corpus.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import type { Trace } from "#traces/format/documents.ts";

const run = (line: string, ...more: string[]) =>
  runQuorate(
    ...line.split(" ").map((word) => (/\.(mjs|json)$/.test(word) ? findCase(word) : word)),
    ...more,
  );

extendedTest(
  "replay --on fails a change that causes another violation, and rejects a forged budget",
  async (context) => {
    const directory = createTempDirectory(context);
    const check = "check amnesia.mjs --scenario committed-pair.json --property StateMachineSafety";
    await run(check, "--out", directory);
    const path = join(directory, "trace.json");
    const mended = await run("replay --on panics-after-restart.mjs", path);
    expect(mended.out).toMatch(/^FAIL .* violates NoPanic with these actions/);

    const trace = JSON.parse(readFileSync(path, "utf8")) as Trace;
    Object.assign(trace.scenarioSettings.budgets, { crashes: 0 });
    writeFileSync(path, JSON.stringify(trace));
    for (const variant of ["amnesia.mjs", "etcd-3.6"])
      expect((await run(`replay --on ${variant}`, path)).code).toBe(2);
  },
);

slowTest("an invariant that the trace of a worst case violates fails the check", async () => {
  const { out } = await run(
    "check late-bug.mjs --scenario terms-behind.json --property TimeToStableLeader",
  );
  expect(out).toMatch(/^FAIL (.+\n)*.*violates\s+VoteOncePerTerm/);
});
