/** Prints the results of a test run: a dot per file, every failure, and a one-line summary. */

import type { TestEvent } from "node:test/reporters";
import { inspect } from "node:util";

/**
 * Consumes the events of `node:test`. A skipped test, or a file that did not finish, is a failure.
 *
 * @param files - The files that are expected to run. Each file is a top-level suite.
 * @param isVerbose - Whether to also print the duration of files and of slow tests, and the tests'
 *   diagnostics.
 * @returns Whether every test passed.
 */
export async function printTestResults(
  events: AsyncIterable<TestEvent>,
  files: readonly string[],
  isVerbose: boolean,
): Promise<boolean> {
  const startMs = performance.now();
  const unfinished = new Set(files);
  let passed = 0;
  let failed = 0;
  let currentFile = "";
  let hasLastTestFailed = false;
  const fail = (title: string, details: string): void => {
    failed += 1;
    hasLastTestFailed = true;
    console.log(`\nFAIL ${title}\n${details.replaceAll(/^/gm, "    ")}`);
  };

  for await (const { type, data } of events) {
    if (type === "test:start" && data.nesting === 0) currentFile = data.name;
    if (type === "test:stderr") process.stderr.write(data.message);
    if (type === "test:diagnostic" && data.nesting > 0 && (isVerbose || hasLastTestFailed)) {
      console.log(`    ${data.message}`);
    }
    if (type !== "test:pass" && type !== "test:fail") continue;

    hasLastTestFailed = false;
    const title = `${currentFile}: ${data.name}`;
    if (type === "test:fail") {
      const { error } = data.details;
      const isReportedByChild = "failureType" in error && error.failureType === "subtestsFailed";
      if (!isReportedByChild) fail(title, inspect(error.cause ?? error));
    } else if (data.skip || data.todo) {
      fail(title, "Tests may not be skipped. Move this one to the slow or the integration suite.");
    } else if (data.details.type !== "suite" && data.nesting > 0) {
      passed += 1;
    }

    const isFile = unfinished.delete(data.name);
    const seconds = data.details.duration_ms / 1000;
    if (isVerbose && (isFile || seconds >= 2)) {
      console.log(`${seconds.toFixed(1).padStart(6)} s  ${isFile ? data.name : title}`);
    } else if (isFile) {
      process.stdout.write(".");
    }
  }

  for (const file of unfinished) fail(file, "The file did not run to completion.");
  console.log(`\n${files.length} files in ${Math.round((performance.now() - startMs) / 1000)} s`);
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0;
}
