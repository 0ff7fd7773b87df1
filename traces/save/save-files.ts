/**
 * Saves and removes files for every command. One rule holds throughout: a file is replaced or removed only
 * if quorate wrote it, nobody has edited it since, and the command has not read it. The only exception is
 * `extendInputFile`, which keeps all that the file held.
 */

import {
  accessSync,
  constants,
  lstatSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";

import { attempt } from "es-toolkit";

import { isInputFile, rejectInputAsOutput, tryStat } from "#traces/util/files.ts";
import { describeSystemError } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { createWriteError, ensureDirectory, writeFilesAtomic } from "./atomic.ts";
import { isDevice } from "./destination.ts";
import { addChecksum, judgeOwnership } from "./ownership.ts";

/** The text of each file by its name. */
export type FileTexts = ReadonlyMap<string, string>;

/**
 * Saves all of the files or none, and deletes nothing. A command that fills a folder uses `OutputFolder`.
 *
 * @throws UsageError if a file is in the way, or cannot be written.
 */
export function saveFiles(directory: string, files: FileTexts): void {
  rejectInputAsOutput(directory);
  for (const [name, text] of files) assertReplaceable(join(directory, name), text);
  writeFilesAtomic(
    directory,
    [...files].map(([name, text]) => [name, addChecksum(text)]),
  );
}

/**
 * Saves one file that the user has named. That may be a symbolic link, or a device such as /dev/stdout.
 *
 * @throws UsageError if a file is in the way, or it cannot be written.
 */
export function saveFile(path: string, text: string): void {
  if (isDevice(path)) {
    const [error] = attempt(() => writeFileSync(path, text));
    if (error !== null) throw createWriteError(path, error);
    return;
  }
  const target = followLink(path);
  saveFiles(dirname(target), new Map([[basename(target), text]]));
}

function followLink(path: string): string {
  const isLink = tryStat(path) !== null && lstatSync(path).isSymbolicLink();
  return isLink ? realpathSync(path) : path;
}

/**
 * Saves a file under a new name, or returns false if that name is taken. If several processes try the same
 * name at once, only one succeeds.
 *
 * @throws UsageError if the file cannot be written.
 */
export function saveIfAbsent(path: string, text: string): boolean {
  // Creating an empty file reserves the name atomically. The full text then replaces it.
  const [error] = attempt<void, NodeJS.ErrnoException>(() => {
    ensureDirectory(dirname(path));
    writeFileSync(path, "", { flag: "wx" });
  });
  if (error?.code === "EEXIST") return false;
  if (error !== null) throw createWriteError(path, error);

  try {
    saveFile(path, text);
    return true;
  } catch (saveError) {
    rmSync(path, { force: true });
    throw saveError;
  }
}

/**
 * Replaces a file that the command has read. `text` must contain all of its data, and only add to it.
 *
 * @throws UsageError if the file cannot be written.
 */
export function extendInputFile(path: string, text: string): void {
  const target = followLink(path);
  readWritableFile(target);
  writeFilesAtomic(dirname(target), [[basename(target), addChecksum(text)]]);
}

/**
 * Checks that a command will be able to save a file when it ends, and removes the version of an earlier command.
 *
 * @throws UsageError if a file is in the way, or its folder cannot be written.
 */
export function clearFile(path: string): void {
  if (isDevice(path)) return;
  const target = followLink(path);
  const [error] = attempt(() => {
    ensureDirectory(dirname(target));
    // The trailing "/." makes this fail if the folder is really a file.
    accessSync(`${dirname(target)}/.`, constants.W_OK);
  });
  if (error !== null) throw createWriteError(path, error);

  assertReplaceable(target);
  // Removing the target would leave the user's link dangling, so we only empty it.
  if (target === path) removeOwnFile(path);
  else if (isOwnFile(target)) writeFileSync(target, "");
}

/** Throws UsageError unless the file is absent, empty, equal to `text`, or still as quorate wrote it. */
function assertReplaceable(path: string, text?: string): void {
  const [, stats] = attempt(() => lstatSync(path));
  if (stats === null) return;
  rejectInputAsOutput(path);

  const refuse = (problem: string) =>
    new UsageError(`${path}: ${problem}. Move it, or name another place in --out.`);
  if (!stats.isFile()) throw refuse("was not written by quorate");

  const old = readWritableFile(path);
  // The shell creates an empty file for `check --json --out DIRECTORY > DIRECTORY/report.json`.
  if (old === "" || old === text) return;
  const ownership = judgeOwnership(old);
  if (ownership === "foreign") throw refuse("was not written by quorate");
  if (ownership === "edited") throw refuse("has been edited since quorate wrote it");
}

/** Renaming a new file over a read-only one would succeed, so the permission is tested here. */
function readWritableFile(path: string): string {
  try {
    accessSync(path, constants.W_OK);
    return readFileSync(path, "utf8");
  } catch (error) {
    throw createWriteError(path, error);
  }
}

/** Tests whether a file is still as quorate wrote it. */
export function isOwnFile(path: string): boolean {
  const [, text] = attempt(() => (lstatSync(path).isFile() ? readFileSync(path, "utf8") : null));
  return text !== null && judgeOwnership(text) === "own";
}

/**
 * Removes a file that is still as quorate wrote it, unless the command has read it. Anything else stays.
 *
 * @throws UsageError if the file cannot be removed.
 */
export function removeOwnFile(path: string): void {
  if (!isOwnFile(path) || isInputFile(path)) return;

  const [error] = attempt(() => rmSync(path, { force: true }));
  if (error !== null)
    throw new UsageError(
      `${path}: is outdated, but cannot be removed (${describeSystemError(error)}).`,
    );
}
