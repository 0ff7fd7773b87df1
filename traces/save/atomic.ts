/** Writes a set of files so that either all are complete or none has changed. Commands use save-files.ts. */

import { randomUUID } from "node:crypto";
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";

import { describeSystemError } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/**
 * Writes temporary files, and renames them once all are complete. So a reader never sees partial
 * content, and a full disk replaces nothing. Creates the directory if necessary.
 *
 * @param files - The text of each file by its name.
 * @throws UsageError if a file cannot be written.
 */
export function writeFilesAtomic(directory: string, files: (readonly [string, string])[]) {
  const temporaries = new Map<string, string>();
  /** The file that is being written, for the error message. */
  let path = directory;
  try {
    for (const [name, text] of files) {
      path = join(directory, name);
      const temporary = join(directory, `.${name.slice(0, 100)}.${randomUUID()}.tmp`);
      temporaries.set(path, temporary);
      ensureDirectory(directory);
      writeFileSync(temporary, text, { flush: true });
      const old = lstatSync(path, { throwIfNoEntry: false });
      if (old?.isFile()) chmodSync(temporary, old.mode);
    }
    for (const [target, temporary] of temporaries) {
      path = target;
      renameSync(temporary, target);
    }
  } catch (error) {
    for (const temporary of temporaries.values()) if (existsSync(temporary)) rmSync(temporary);
    throw createWriteError(path, error);
  }
}

export function createWriteError(path: string, error: unknown): UsageError {
  const isFull = (error as NodeJS.ErrnoException).code === "ENOSPC";
  const advice = isFull ? "Free some space on that disk" : "Choose a writable directory";
  return new UsageError(`${path}: cannot be written (${describeSystemError(error)}). ${advice}.`);
}

/**
 * Creates a directory and its parents. This avoids the `recursive` option of `mkdirSync`, which
 * hangs under directories such as /proc.
 */
export function ensureDirectory(directory: string): void {
  if (existsSync(directory)) return;
  // On Windows, a drive that does not exist is its own parent.
  if (dirname(directory) !== directory) ensureDirectory(dirname(directory));
  try {
    mkdirSync(directory);
  } catch (error) {
    // Another process may have created it concurrently.
    if (!existsSync(directory)) throw error;
  }
}
