/**
 * Detects whether quorate was started with `nohup`, so that a long search survives a closed terminal.
 *
 * nohup works by ignoring SIGHUP before it starts its command. Most programs inherit that, but Node.js
 * resets every signal when it starts, before any of our code runs. So we look for nohup's other effects.
 */

import { fstatSync, readSync } from "node:fs";
import { basename } from "node:path";

import { attempt } from "es-toolkit";

import { tryStat } from "#traces/util/files.ts";

const [stdin, stdout] = [0, 1];

export const isUnderNohup = (): boolean =>
  wasLastShellCommand() || hasUnreadableInput() || isSameFile(stdout, "nohup.out");

/** Bash and zsh put the path of the program that they start into the variable `_`. */
const wasLastShellCommand = (): boolean => basename(process.env["_"] ?? "") === "nohup";

/** GNU nohup replaces a terminal on standard input with /dev/null, opened only for writing. */
function hasUnreadableInput(): boolean {
  if (!isSameFile(stdin, "/dev/null")) return false;
  const [error] = attempt(() => readSync(stdin, Buffer.alloc(1)));
  return error !== null;
}

function isSameFile(descriptor: number, path: string): boolean {
  const [, open] = attempt(() => fstatSync(descriptor, { bigint: true }));
  const file = tryStat(path);
  return open !== null && open.dev === file?.dev && open.ino === file.ino;
}
