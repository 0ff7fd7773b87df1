/** Reads the runs that `quorate test` has saved, from files and folders. A user may have edited any of them. */

import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { attempt, uniq } from "es-toolkit";

import { opsAboutMembers } from "#checker/real-code/run/schedule.ts";
import { readTextFile } from "#checker/core/user-files.ts";
import { parseDocument } from "#traces/format/read.ts";
import { tryStat } from "#traces/util/files.ts";
import { UsageError, unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";
import { savedRunSchema, type SavedRun, type SavedStep } from "./saved-run.ts";

export interface SavedFile {
  readonly path: string;
  readonly saved: SavedRun;
}

/**
 * Reads each file, and the runs in each folder and its subfolders.
 *
 * @throws UsageError if a file is no saved run, or one in a folder is damaged.
 */
export function readSavedFiles(paths: readonly string[]): SavedFile[] {
  const files = paths.flatMap((path) => (tryStat(path)?.isDirectory() ? listRuns(path) : [path]));
  return uniq(files).map((path) => ({ path, saved: parseSavedRun(readTextFile(path), path) }));
}

const listRuns = (folder: string): string[] =>
  globSync("**/*.json", { cwd: folder })
    .sort()
    .map((name) => join(folder, name))
    .filter((path) => !isOtherDocument(path));

/** A folder also has reports. A file that cannot be parsed may have been a run, so it must not be passed over. */
function isOtherDocument(path: string): boolean {
  const [error, value] = attempt(
    () => Object(JSON.parse(readFileSync(path, "utf8"))) as { format?: unknown },
  );
  return error === null && value!.format !== savedRunSchema.properties.format.const;
}

function parseSavedRun(text: string, path: string): SavedRun {
  const saved = unwrapOrThrowUsageError(parseDocument(savedRunSchema, text), path);
  const { setup, steps, recovery } = saved;
  if (setup.voters > setup.members)
    throw new UsageError(
      `${path}: setup.voters: expected at most ${setup.members}, got ${setup.voters}.`,
    );
  if (recovery && 2 * recovery.down.length >= setup.members)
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

  const named = [member, message?.from ?? member, opsAboutMembers.includes(op) ? arg : member];
  const stranger = named.find((each) => each < 1 || each > setup.members);
  return stranger === undefined
    ? null
    : `expected members from 1 to ${setup.members}, got ${stranger}`;
}
