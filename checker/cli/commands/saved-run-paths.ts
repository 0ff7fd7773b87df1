/**
 * Handles the folders of saved runs that `test` and `replay` read, and the folder to which they write.
 *
 * Mistakes here are refused before the search starts, and not hours later when there is a failure to lose.
 */

import { realpathSync } from "node:fs";
import { dirname, resolve } from "node:path";

import {
  listFolderTree,
  readSavedFiles,
  type SavedFile,
} from "#checker/real-code/failures/saved-files.ts";
import type { AdapterOptions } from "#checker/real-code/protocol/pool.ts";
import { replayKnownRuns, type KnownRuns } from "#checker/real-code/replay/known-runs.ts";
import type { PropertyName } from "#checker/real-code/run/properties.ts";
import { OutputFolder } from "#traces/save/output-folder.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { tryStat } from "#traces/util/files.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import type { CommandContext } from "./options.ts";

type Note = CommandContext["note"];

interface ReportFolderOptions {
  /** The files that the command writes when it ends. */
  readonly reportNames: readonly string[];
  /** The paths given to `--known`. */
  readonly known: readonly string[];
  readonly isDefault?: boolean;
}

/**
 * Creates the output folder, and removes the reports of an earlier command. If this command then ends
 * with an error or is killed, CI would otherwise publish an old report that says "pass".
 *
 * @throws UsageError if the folder is inside `--known`, or the reports could not be written.
 */
export async function openReportFolder(
  path: string,
  { reportNames, known, isDefault = false }: ReportFolderOptions,
): Promise<OutputFolder> {
  const knownFolder = known.find((each) =>
    listFolderTree([each]).folders.has(findExistingFolder(path)),
  );
  if (knownFolder !== undefined)
    throw new UsageError(
      `${path}: the output folder is inside --known ${knownFolder}, so each new failure would suppress itself in the next search. Name another folder in --out.`,
    );

  const folder = new OutputFolder(path, { isDefault });
  await folder.clear(reportNames);
  return folder;
}

/** Returns the real path of the folder, or of its nearest ancestor if it does not exist yet. */
function findExistingFolder(path: string): string {
  let folder = resolve(path);
  while (tryStat(folder) === null && dirname(folder) !== folder) folder = dirname(folder);
  return tryStat(folder) === null ? folder : realpathSync(folder);
}

/**
 * Reads and replays the runs of `--known`.
 *
 * @throws UsageError if one of them cannot be read or replayed.
 */
export async function loadKnownRuns(
  paths: readonly string[],
  options: AdapterOptions & { readonly skip: readonly PropertyName[] },
  note: Note,
): Promise<KnownRuns> {
  const { files, ignored } = readSavedFiles(paths);
  noteIgnoredFiles(ignored, note);
  const usable = files.map((file): SavedFile => {
    if ("error" in file) throw file.error;
    return file;
  });

  const result = await replayKnownRuns(usable, options);
  const replayed = result.known.length + result.notReproduced.length;
  if (replayed < usable.length)
    note(
      `--known: stopped after replaying ${replayed} of ${usable.length} runs, before the search began.`,
    );
  return result;
}

export function noteIgnoredFiles(paths: readonly string[], note: Note): void {
  if (paths.length > 0)
    note(`ignoring files that are not saved runs: ${paths.map(toPlainLine).join(", ")}`);
}
