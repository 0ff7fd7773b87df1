/** Runs the README's three uses from end to end. The slow suite compares their whole output. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { parseTrace } from "#checker/api.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";

test("the README's variant fails, and its counterexample is saved as JSON that replays", async (context) => {
  const readme = readFileSync(join(repositoryRoot, "README.md"), "utf8");
  const variant = join(createTempDirectory(context), "forget-vote.mjs");
  writeFileSync(variant, /file=forget-vote\.mjs\n(.*?)```/s.exec(readme)![1]!);
  const directory = createTempDirectory(context);
  const { code, out } = await runQuorate("check", variant, "--out", directory, "--quiet");
  expect(out).toMatch(/^FAIL {2}forget-vote violates ElectionSafety/);
  expect(code).toBe(1);

  const file = join(directory, "trace.json");
  expect(parseTrace(readFileSync(file, "utf8")).steps.some(({ changes }) => changes.leader)).toBe(
    true,
  );
  const replayed = await runQuorate("replay", file, "--variant", variant);
  expect(replayed.out).toMatch(/every state, message and log line matches/);
});

test("PreVote fixes liveness", async () => {
  const { code, out } = await runQuorate(
    "check",
    "etcd-3.4+prevote",
    "--scenario",
    "rejoin",
    "--property",
    "EventuallyStableLeader,ElectionRounds",
    "--quiet",
  );
  expect(out).toMatch(/etcd-3.4\+prevote +holds +at most 1\n +Every interleaving of rejoin/);
  expect(code).toBe(0);
});
