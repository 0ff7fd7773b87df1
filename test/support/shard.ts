/** Runs several test files in one process. */

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { after, describe } from "node:test";

import { tuneCompiler } from "../../checker/check/threads/tune-compiler.ts";

/**
 * Sequentially runs each of `files` that no other process has claimed. Each file becomes a
 * suite, so its hooks apply to that file only.
 *
 * @param files - Paths relative to the test directory.
 * @param claimDirectory - A directory that all processes share. A process claims a file atomically
 *   by creating a subdirectory in it.
 */
export async function runUnclaimedTestFiles(
  files: readonly string[],
  claimDirectory: string,
): Promise<void> {
  tuneCompiler();
  for (const file of files) {
    try {
      mkdirSync(join(claimDirectory, encodeURIComponent(file)));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EEXIST") continue;
      throw error;
    }
    await new Promise<void>((resolve) => {
      describe(file, async () => {
        after(() => resolve());
        try {
          await import(new URL(`../${file}`, import.meta.url).href);
        } catch (error) {
          resolve();
          throw error;
        }
      });
    });
  }
}
