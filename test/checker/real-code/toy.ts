/** Runs `quorate test` and `quorate replay` on the adapters in this folder. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { attempt } from "es-toolkit";

import type { TestReport } from "#checker/real-code/report/schema.ts";
import { runWithoutDefaults } from "#test/checker/cli/in-process.ts";

export const toyCommand = (...flags: string[]) => [
  process.execPath,
  join(import.meta.dirname, "toy-raft.mjs"),
  ...flags,
];

export const textbookCommand = (...switches: string[]) => [
  process.execPath,
  join(import.meta.dirname, "textbook/adapter.mjs"),
  ...switches,
];

export const soloCommand = (...args: string[]) => [
  process.execPath,
  join(import.meta.dirname, "solo.mjs"),
  ...args,
];

/** @param options - Separated by spaces. A path goes into `paths`, which follow them. */
export function testAdapter(options: string, command: string[], ...paths: string[]) {
  const given = [...options.split(" ").filter(Boolean), ...paths];
  const defaults = [
    ...(given.includes("--out") ? [] : ["--no-out"]),
    ...(given.includes("--jobs") ? [] : ["--jobs", "1"]),
  ];
  return runWithoutDefaults("test", "--quiet", ...given, ...defaults, "--", ...command);
}

export const testToy = (options: string, flags: string[] = [], ...paths: string[]) =>
  testAdapter(options, toyCommand(...flags), ...paths);

export const searchToy = (options: string, flags: string[] = [], ...paths: string[]) =>
  searchWithAdapter(options, toyCommand(...flags), ...paths);

export async function searchWithAdapter(options: string, command: string[], ...paths: string[]) {
  const { code, out, err } = await testAdapter(`--json ${options}`, command, ...paths);
  if (code === 2) throw new Error(err);
  return { code, ...(JSON.parse(out) as TestReport) };
}

/** Joins the lines of the output, so that a test does not depend on where they are wrapped. */
export const unwrap = (output: string): string => output.replaceAll(/\s+/g, " ");

export const isRunning = (pid: number): boolean =>
  attempt(() => process.kill(pid, 0))[0] === null &&
  !attempt(() => readFileSync(`/proc/${pid}/stat`, "utf8"))[1]?.includes(") Z ");
