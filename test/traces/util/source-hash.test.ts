/** Specifies which edits make a build, and the results in a queue, outdated. */

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { expect, test } from "vitest";

import { createTempDirectory } from "#test/support/temp-directory.ts";
import { hashSourceFiles } from "#traces/util/source-hash.js";

test.for([
  ["model/raft/a.ts", true],
  ["traces/a.tsx", true],
  ["traces/a.css", true],
  ["checker/a.js", true],
  ["package-lock.json", true],
  ["traces/examples/incident.trace.json", true],
  ["traces/a.json", false],
  ["model/raft/.#timers.ts", false],
  ["checker/examples/mine.ts", false],
  ["test/a.ts", false],
  ["checker/node_modules/a.js", false],
] as const)("an edit of %s changes the hash: %s", ([file, isSource], context) => {
  const root = createTempDirectory(context);
  for (const folder of ["model", "checker", "traces", dirname(file)])
    mkdirSync(join(root, folder), { recursive: true });
  const [before, after] = ["old", "new"].map((text) => {
    writeFileSync(join(root, file), text);
    return hashSourceFiles(root);
  });
  expect(before !== after).toBe(isSource);
});
