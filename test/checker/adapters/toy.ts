/** Runs `quorate test` and `quorate replay` on toy-raft.mjs. */

import { join } from "node:path";

import type { TestReport } from "#checker/adapters/report/schema.ts";
import { runWithoutDefaults } from "#test/checker/cli/in-process.ts";

export const toyCommand = (...flags: string[]) => [
  process.execPath,
  join(import.meta.dirname, "toy-raft.mjs"),
  ...flags,
];

/** @param options - Separated by spaces. A path goes into `paths`, which follow them. */
export function testToy(options: string, flags: string[] = [], ...paths: string[]) {
  const given = [...options.split(" ").filter(Boolean), ...paths];
  const defaults = [
    ...(given.includes("--out") ? [] : ["--no-out"]),
    ...(given.includes("--jobs") ? [] : ["--jobs", "1"]),
  ];
  return runWithoutDefaults(
    "test",
    "--quiet",
    ...given,
    ...defaults,
    "--",
    ...toyCommand(...flags),
  );
}

export async function searchToy(options: string, flags: string[] = [], ...paths: string[]) {
  const { code, out, err } = await testToy(`--json ${options}`, flags, ...paths);
  if (code === 2) throw new Error(err);
  return { code, ...(JSON.parse(out) as TestReport) };
}

/** Joins the lines of a screen, so that a test does not depend on where they are wrapped. */
export const unwrap = (screen: string): string => screen.replaceAll(/\s+/g, " ");
