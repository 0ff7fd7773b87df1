/** Provides temporary directories for tests. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import type { TestContext } from "vitest";

/** Creates an empty directory that is removed when the test ends, and returns its path. */
export function createTempDirectory(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  context.onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}
