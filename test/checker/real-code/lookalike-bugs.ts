/** Runs the adapter in lookalike-bugs.mjs. */

import { join } from "node:path";

import type { TestContext } from "vitest";

import { createTempDirectory } from "#test/support/temp-directory.ts";
import { searchWithAdapter } from "./toy.ts";

export const lookalikeCommand = (...switches: string[]) => [
  process.execPath,
  join(import.meta.dirname, "lookalike-bugs.mjs"),
  ...switches,
];

/** Searches until the first failure, and returns the path of its saved run. */
export async function saveFirstFailure(
  context: TestContext,
  command: string[],
  options = "",
): Promise<string> {
  const out = createTempDirectory(context);
  return (await searchWithAdapter(`--first ${options} --out`, command, out)).failures[0]!.file!;
}
