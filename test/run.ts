/**
 * Runs a test suite: `run.ts fast|slow|integration [--verbose] [PATH_SUBSTRING…]`.
 *
 * Loading the sources takes longer than running most test files, so the fast suite starts one
 * process per core (at most 8) and runs several files in each. The other suites use one process per
 * file. Those processes occupy every core, so package.json turns off V8's parallel garbage
 * collection, which then only wastes time.
 */

import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "node:test";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import { printTestResults } from "./support/reporter.ts";
import { suiteOf } from "./support/test-files.ts";

const testDirectory = fileURLToPath(new URL(".", import.meta.url));

/** Writes the entry point of one test process and returns its path. */
function writeShard(directory: string, index: number, files: readonly string[]): string {
  const path = join(directory, `shard-${index}.mjs`);
  const runner = JSON.stringify(new URL("./support/shard.ts", import.meta.url));
  const call = `runUnclaimedTestFiles(${JSON.stringify(files)}, ${JSON.stringify(directory)})`;
  writeFileSync(path, `import { runUnclaimedTestFiles } from ${runner};\nawait ${call};\n`);
  return path;
}

const {
  values: { verbose },
  positionals: [suite = "fast", ...filters],
} = parseArgs({
  allowPositionals: true,
  options: { verbose: { type: "boolean", default: false } },
});

const files = readdirSync(testDirectory, { recursive: true, encoding: "utf8" })
  .filter((file) => suiteOf(file) === suite)
  .filter((file) => filters.length === 0 || filters.some((text) => `test/${file}`.includes(text)))
  .sort();
if (files.length === 0) {
  console.error(`No test file of the ${suite} suite matches "${filters.join(" ")}".`);
  process.exit(2);
}

// Integration tests run one at a time, because real servers miss heartbeats under CPU contention.
const concurrency = suite === "integration" ? 1 : Math.min(availableParallelism(), files.length, 8);
const groups =
  suite === "fast" ? Array.from({ length: concurrency }, () => files) : files.map((file) => [file]);
const directory = mkdtempSync(join(tmpdir(), "quorate-tests-"));
try {
  const shards = groups.map((group, i) => writeShard(directory, i, group));
  const hasPassed = await printTestResults(run({ files: shards, concurrency }), files, verbose);
  process.exitCode = hasPassed ? 0 : 1;
} finally {
  rmSync(directory, { recursive: true });
}
