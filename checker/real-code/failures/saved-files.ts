/**
 * Reads saved runs from the files and folders that a user names.
 *
 * A folder such as `fixed/` is a regression suite, so a run that we overlook would pass unnoticed. We
 * therefore follow links, accept `.JSON` as well as `.json`, and name every file that we do not read as a
 * run. Users also edit these files, so we check each step before an adapter sees it.
 */

import { readdirSync, realpathSync } from "node:fs";
import { join } from "node:path";

import { attempt, uniq } from "es-toolkit";

import { membershipOps } from "#checker/real-code/run/response-errors.ts";
import { opsAboutMembers } from "#checker/real-code/run/schedule.ts";
import { isJsonFile, readTextFile } from "#checker/core/user-files.ts";
import { parseDocument } from "#traces/format/read.ts";
import { inputPaths, tryStat } from "#traces/util/files.ts";
import { describeSystemError } from "#traces/util/format.ts";
import { UsageError, unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";
import { isSavedRunText } from "./saved-run-text.ts";
import { savedRunSchema, type SavedRun, type SavedStep } from "./saved-run.ts";

export interface SavedFile {
  readonly path: string;
  readonly saved: SavedRun;
}

/** A file that may be a saved run, but that we cannot use. The error's message names the file. */
export interface UnusableFile {
  readonly path: string;
  readonly error: UsageError;
}

export interface SavedFiles {
  readonly files: readonly (SavedFile | UnusableFile)[];
  /** The files in the folders that are not saved runs, such as reports. */
  readonly ignored: readonly string[];
}

/** A saved run names its format within this many characters, so a shorter file may be a truncated run. */
const headerLength = 1000;

/**
 * Reads each named file, and the runs in each named folder and its subfolders.
 *
 * @throws UsageError if a folder cannot be listed.
 */
export function readSavedFiles(paths: readonly string[]): SavedFiles {
  const files: (SavedFile | UnusableFile)[] = [];
  const ignored: string[] = [];
  for (const path of uniq(listFolderTree(paths).files)) {
    try {
      const text = paths.includes(path) ? readTextFile(path) : readIfSavedRun(path);
      if (text === null) ignored.push(path);
      else files.push({ path, saved: parseSavedRun(text, path) });
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      files.push({ path, error });
    }
  }
  // An empty file, such as .gitkeep, has nothing that could be overlooked.
  return { files, ignored: ignored.filter((path) => tryStat(path)?.size !== 0n) };
}

/**
 * Lists the files in and below `paths`, and the real path of each folder on the way.
 *
 * @throws UsageError if a folder cannot be listed.
 */
export function listFolderTree(paths: readonly string[]): {
  files: string[];
  folders: Set<string>;
} {
  const files: string[] = [];
  const folders = new Set<string>();

  function visit(path: string): void {
    if (!tryStat(path)?.isDirectory()) return void files.push(path);
    // A link may lead back to a folder above it.
    const realPath = realpathSync(path);
    if (folders.has(realPath)) return;
    folders.add(realPath);

    const [error, names] = attempt(() => readdirSync(path));
    if (names === null)
      throw new UsageError(`${path}: cannot be searched for runs (${describeSystemError(error)}).`);
    for (const name of names.sort()) visit(join(path, name));
  }

  for (const path of paths) visit(path);
  return { files, folders };
}

/** Returns null if the file is something else. It avoids parsing such a file, which may be huge. */
function readIfSavedRun(path: string): string | null {
  // Reading a named pipe could block forever.
  if (!isJsonFile(path) || tryStat(path)?.isFile() === false) return null;
  const text = readTextFile(path);
  if (isSavedRunText(text)) return text;
  if (text.length < headerLength && attempt((): unknown => JSON.parse(text.trim()))[0]) return text;

  // This may be the report of an earlier command, which we are allowed to replace.
  inputPaths.delete(path);
  return null;
}

/** @throws UsageError if the text is not a valid saved run. */
export function parseSavedRun(text: string, path: string): SavedRun {
  const saved = unwrapOrThrowUsageError(parseDocument(savedRunSchema, text), path);
  const { setup, steps, recovery } = saved;
  if (setup.voters > setup.members)
    throw new UsageError(
      `${path}: setup.voters: expected at most ${setup.members}, got ${setup.voters}.`,
    );
  // After a membership change, those that stay down may no longer be voters, and can then be any number.
  const hasMembershipChanges = steps.some(({ op }) => membershipOps.includes(op));
  if (recovery && !hasMembershipChanges && 2 * recovery.down.length >= setup.members)
    throw new UsageError(`${path}: recovery.down: expected a minority of the members.`);
  if (saved.property === "ElectionRounds" && saved.maxRounds === undefined)
    throw new UsageError(`${path}: missing the field "maxRounds", which ElectionRounds needs.`);

  for (const [i, step] of steps.entries()) {
    const problem = findStepProblem(step, steps[i - 1], saved);
    if (problem !== null) throw new UsageError(`${path}: steps[${i}]: ${problem}.`);
  }
  return saved;
}

function findStepProblem(
  { id, op, member, arg, message }: SavedStep,
  previous: SavedStep | undefined,
  { setup, hello }: SavedRun,
): string | null {
  if (previous && id <= previous.id) return `expected an "id" above ${previous.id}, got ${id}`;
  if ((op === "deliver") !== (message !== undefined))
    return 'expected a "message" in every delivery, and in no other step';
  if (op === "tick" && (arg < 1 || arg > hello.electionTicks + 1))
    return `expected 1 to ${hello.electionTicks + 1} ticks in "arg", got ${arg}`;

  const ids = [member, message?.from ?? member, opsAboutMembers.includes(op) ? arg : member];
  const invalidId = ids.find((each) => each < 1 || each > setup.members);
  if (invalidId === undefined) return null;
  return `expected members from 1 to ${setup.members}, got ${invalidId}`;
}
