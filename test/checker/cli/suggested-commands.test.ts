/** Tests that a failing check shows the cause, and that the commands which it suggests lead on. */

import { readdirSync } from "node:fs";
import { join } from "node:path";

import { expect } from "vitest";

import { findCase } from "#test/support/corpus.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { runQuorate } from "./in-process.ts";

/** Runs the command with which an output ends. */
const follow = (out: string) => runQuorate(...out.trimEnd().split(" -- ").at(-1)!.split(" "));

slowTest("a trap lists the message whose loss it needs", async (context) => {
  const args = ["--property", "EventuallyRecovers", "--seed", `${getTestSeed(context)}`];
  const { out } = await runQuorate("check", findCase("cockroach-12323.variant.mjs"), ...args);
  expect(out).toMatch(/never delivered: [^]*MsgTimeoutNow \([^]*faults stop/);
});

slowTest("a step that spoils a module's own state is shown", async (context) => {
  const variant = findCase("openraft-1802.variant.mjs");
  const { out } = await runQuorate(
    "check",
    variant,
    "--network",
    "async",
    "--seed",
    `${getTestSeed(context)}`,
  );
  expect(out).toMatch(/\* +own: \{order \[.*\]\}, on which a later step depends/);
});

slowTest("a check that ends at a livelock suggests one that finds the loss of data", async () => {
  // The second module adds a rare loss of data to the first, which an early sample may find by luck.
  const livelock = findCase("fixed-timeout.variant.mjs");
  const { out } = await runQuorate("check", livelock);
  expect(out).toMatch(/^FAIL .* livelock[^]*--skip EventuallyStableLeader/);
  const next = await follow(out.replaceAll(livelock, findCase("livelock-and-loss.mjs")));
  expect(next.out).toMatch(/Safety \(\d+ invariants\) +violated/);
});

slowTest("the commands after a replay or an unfinished search find the bug", async (context) => {
  const [out, broken] = [createTempDirectory(context), findCase("forget-vote.variant.ts")];
  const narrow = ["--scenario", "bootstrap", "--delay", "0", "--property", "ElectionSafety"];
  await runQuorate("check", "mutant:minority-quorum", ...narrow, "--out", out);
  const trace = join(
    out,
    readdirSync(out).find((name) => name.endsWith(".json"))!,
  );
  const replayed = await runQuorate("replay", trace, "--on", broken);
  const cutShort = await runQuorate("check", broken, ...narrow, "--max-seconds", "1ms");
  expect([replayed.code, cutShort.code]).toEqual([0, 3]);
  for (const { out } of [replayed, cutShort])
    expect((await follow(out)).out).toMatch(/^FAIL +forget-vote violates ElectionSafety/);
});

slowTest.for([
  ["own-index", "node.own.synced"],
  ["piggyback", "MsgPreVoteResp.logTerm"],
])("the report on %s names the field that holds a term or an index", async ([name, field]) => {
  const args = ["--property", "ElectionRounds", "--election-tick", "3"];
  const { out } = await runQuorate("check", findCase(`${name}.mjs`), ...args);
  expect(out.replaceAll(/\s+/g, " ")).toContain(`the module's ${field} holds`);
});
