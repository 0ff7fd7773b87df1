/** Helpers for reading the files that a user names, which variant files and scenario files share. */

import { readInputFile } from "#traces/util/files.ts";
import { describeSystemError } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";

export const isJsonFile = (name: string): boolean => /\.json$/i.test(name);

/**
 * Reads a text file.
 *
 * @throws UsageError if it cannot be read, or is too large.
 */
export function readTextFile(path: string): string {
  try {
    return readInputFile(path);
  } catch (error) {
    if (error instanceof UsageError) throw error;
    const cause = describeSystemError(error);
    throw new UsageError(`${path}: cannot be read (${cause}). Check the path and its permissions.`);
  }
}

/** Rejects a built-in name, which would be ambiguous in traces and reports. */
export function rejectBuiltInName(name: string, noun: string, where: string): never {
  throw new UsageError(`${where}: name: "${name}" is a built-in ${noun}. Choose another name.`);
}
