/** Remembers the files that a command has read, so that it overwrites none of them. */

import { readFileSync, statSync } from "node:fs";

import { attempt } from "es-toolkit";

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
