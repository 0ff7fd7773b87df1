/**
 * Replays the saved runs of `--known` before they may suppress anything.
 *
 * Suppose that a stale read was fixed, but its file was left in the folder. If we trusted the file, it
 * would hide the bug when it returns. So a file counts only if it fails today. The signature also comes
 * from today's replay, so tags that were added to the adapter later apply to old files too.
 */

import type { SavedFile } from "#checker/real-code/failures/saved-files.ts";
import { computeSignature } from "#checker/real-code/failures/signature.ts";
import { AdapterPool, type AdapterOptions } from "#checker/real-code/protocol/pool.ts";
import type { PropertyName } from "#checker/real-code/run/properties.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { KnownFailure } from "#checker/real-code/search/failure-list.ts";
import { isFlaky } from "#checker/verdict/real-code.ts";
import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { replaySavedSteps, reproducesSavedFailure, type SavedStepsOptions } from "./saved-steps.ts";

export interface KnownRuns {
  readonly known: KnownFailure[];
  /** The paths of the files that no longer fail. */
  readonly notReproduced: string[];
}

/** A run that failed in one of ten replays when it was saved almost certainly fails in one of this many. */
const maxReplaysIfFlaky = 100;

/**
 * Replays all files in one process. If a limit ends the work, the remaining files are in neither list.
 *
 * @throws UsageError if the adapter does not start, or cannot replay one of the files.
 */
export async function replayKnownRuns(
  files: readonly SavedFile[],
  options: AdapterOptions & { readonly skip: readonly PropertyName[] },
): Promise<KnownRuns> {
  const result: KnownRuns = { known: [], notReproduced: [] };
  if (files.length === 0) return result;

  const { progress } = options.limits;
  await using pool = new AdapterPool(options);
  try {
    progress.note("starting the adapter");
    const hello = await pool.greet();
    for (const [i, file] of files.entries()) {
      const { path, saved } = file;
      progress.note(`replaying known run ${i + 1} of ${files.length}`);
      const run = await reproduce(file, { ...options, pool, hello });

      const { property, reason } = saved;
      if (run === undefined) result.notReproduced.push(path);
      else result.known.push({ path, property, reason, signature: computeSignature(run) });
    }
  } catch (error) {
    if (!(error instanceof LimitReachedError)) throw error;
  } finally {
    progress.done();
  }
  return result;
}

/** Returns the first replay that shows the saved failure, if any does. */
async function reproduce({ path, saved }: SavedFile, options: SavedStepsOptions) {
  // With `--skip` for its own property, a run would seem to be fixed.
  const skip = options.skip.filter((property) => property !== saved.property);
  let failing: Run | undefined;
  const isDone = (run: Run): boolean => {
    if (reproducesSavedFailure(run, saved)) failing = run;
    return failing !== undefined;
  };

  try {
    const maxReplays = isFlaky(saved) ? maxReplaysIfFlaky : undefined;
    await replaySavedSteps(saved, { ...options, skip }, isDone, maxReplays);
  } catch (error) {
    if (error instanceof UsageError) error.message = `${toPlainLine(path)}: ${error.message}`;
    throw error;
  }
  return failing;
}
