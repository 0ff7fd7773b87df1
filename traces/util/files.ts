/** Remembers the files that a command has read, so that it overwrites none of them, and hides their paths. */

import { readFileSync, statSync } from "node:fs";
import { win32 } from "node:path";

import { attempt, cloneDeepWith, escapeRegExp, uniq } from "es-toolkit";

import { UsageError } from "./usage-error.ts";

export const inputPaths = new Set<string>();

export function readInputFile(path: string): string {
  inputPaths.add(path);
  return readFileSync(path, "utf8");
}

/** Returns null if a path leads nowhere, for whatever reason. */
export const tryStat = (path: string) => attempt(() => statSync(path, { bigint: true }))[1];

/** Tests whether the command has read this file, under any name. */
export function isInputFile(path: string): boolean {
  const [file, ...inputs] = [path, ...inputPaths].map(tryStat);
  return inputs.some((input) => file && input?.dev === file.dev && input.ino === file.ino);
}

export function rejectInputAsOutput(path: string): void {
  if (isInputFile(path))
    throw new UsageError(`${path}: that file is an input of this command. Name another in --out.`);
}

/** Tests whether a path leads through directories outside the current one, on any system. */
const isLocalPath = (path: string): boolean => win32.isAbsolute(path) || /^\.\.[/\\]/.test(path);

/**
 * Copies data that people may share, with each local path among `files` cut to its last components:
 * the file's name, and as many directories as it takes to tell the files apart.
 */
export function hideLocalPaths<Data>(data: Data, files: readonly string[]): Data {
  const local = uniq(files.filter(isLocalPath)).sort((a, b) => b.length - a.length);
  if (local.length === 0) return data;
  const cut = (path: string, depth: number) => path.split(/[/\\]/).slice(-depth).join("/");
  const countNames = (depth: number) => uniq(files.map((path) => cut(path, depth))).length;
  let depth = 1;
  while (countNames(depth) < countNames(Infinity)) depth += 1;
  const pattern = new RegExp(local.map(escapeRegExp).join("|"), "g");
  return cloneDeepWith(data, (value: unknown) =>
    typeof value === "string" ? value.replace(pattern, (path) => cut(path, depth)) : undefined,
  );
}
