/** The commands of the guide's workflow for real code do what it says of them. */

import { existsSync } from "node:fs";
import { join } from "node:path";

import { expect } from "vitest";

import type { TestReport } from "#checker/real-code/report/schema.ts";
import { runWithoutDefaults } from "#test/checker/cli/in-process.ts";
import { parseTranscript, readDocument } from "#test/documents/markdown.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { searchWithAdapter, soloCommand } from "./toy.ts";

slowTest("the workflow replays fixed bugs, and searches for new ones", async (context) => {
  const directory = createTempDirectory(context);
  for (const folder of ["known", "fixed"])
    await searchWithAdapter("--first --out", soloCommand("old-bug"), join(directory, folder));

  const workflow = parseTranscript(readDocument("checker/docs/ci.md")).files.get("real-code.yml")!;
  const [replay, onPush, nightly] = [...workflow.matchAll(/npx quorate (.*) -- /g)].map(
    ([, text]) =>
      text!
        .split(" ")
        .map((word) => (/^(known|fixed|traces-out)/.test(word) ? join(directory, word) : word)),
  );

  const replayed = await runWithoutDefaults(...replay!, "--", ...soloCommand("old-bug"));
  expect(replayed.code).toBe(1);
  expect(existsSync(join(directory, "traces-out/replay/junit.xml"))).toBe(true);

  const seeds = [];
  for (const command of [onPush!, nightly!]) {
    const flags = ["--first", "--json", "--jobs", "1", "--out", createTempDirectory(context)];
    const { out } = await runWithoutDefaults(
      ...command,
      ...flags,
      "--",
      ...soloCommand("both-bugs"),
    );
    const { failures, seed } = JSON.parse(out) as TestReport;
    expect(failures.map(({ reason }) => reason)).toEqual([expect.stringContaining("another flaw")]);
    seeds.push(seed);
  }
  expect(seeds.map((seed) => seed === 1)).toEqual([true, false]);
});
