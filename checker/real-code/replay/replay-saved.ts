/**
 * Finds out whether saved failures have been fixed. This is the work of `quorate replay PATH -- COMMAND`.
 *
 * We first replay the saved steps of every file, which is quick and shows each bug that is plainly still
 * there. But steps that pass prove little. For example, enabling PreVote changes the first message of every
 * election, so a saved run with two leaders no longer elects any, although its bug is untouched. So we then
 * search variations of each run that has passed (nearby-search.ts).
 */

import { range } from "es-toolkit";

import {
  findDifference,
  selectLatest,
  type RunDifference,
} from "#checker/real-code/failures/differences.ts";
import {
  areReplaysExpensive,
  investigate,
  livenessTimeouts,
  type Failure,
} from "#checker/real-code/failures/investigate.ts";
import { recordRun } from "#checker/real-code/failures/record.ts";
import type { SavedFile, UnusableFile } from "#checker/real-code/failures/saved-files.ts";
import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { AdapterPool } from "#checker/real-code/protocol/pool.ts";
import { maxMembers, type Hello } from "#checker/real-code/protocol/schema.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { ReplayOutcome } from "#checker/verdict/real-code.ts";
import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { searchNearby, type NearbyOptions, type NearbyResult } from "./nearby-search.ts";
import { replaySavedSteps, reproducesSavedFailure } from "./saved-steps.ts";

export interface SavedRunOptions extends NearbyOptions {
  /** Set this to shrink each run that fails again. */
  readonly shrinks: boolean;
}

/** What we have found out about one saved run. */
export interface ReplayedFile extends SavedFile {
  outcome: ReplayOutcome;
  /** The replays of the saved steps. */
  readonly runs: Run[];
  /** The first difference between the saved run and today's replay. */
  difference: RunDifference | null;
  /** What has failed, either in a replay or in the nearby search. */
  failure: Failure | null;
  nearby?: NearbyResult;
  /** Why the run could not be replayed, shrunk or searched. The message names the file. */
  error?: UsageError;
}

export interface ReplayResults {
  /** The adapter's response to the handshake, or null if a limit came first. */
  readonly hello: Hello | null;
  readonly files: readonly (ReplayedFile | UnusableFile)[];
}

/** @throws UsageError if the adapter does not start. A problem with one run goes into its result instead. */
export async function replaySavedRuns(
  savedFiles: readonly (SavedFile | UnusableFile)[],
  options: SavedRunOptions,
): Promise<ReplayResults> {
  const files = savedFiles.map((file): ReplayedFile | UnusableFile => {
    if (!("saved" in file)) return file;
    const outcome = options.skip.includes(file.saved.property) ? "skipped" : "stopped";
    return { ...file, outcome, runs: [], difference: null, failure: null };
  });
  const selected = files
    .filter((file) => "saved" in file)
    .filter(({ outcome }) => outcome !== "skipped");
  if (selected.length === 0) return { hello: null, files };

  const hello = await replayAll(selected, options);
  if (hello === null) return { hello, files };

  const quiet = { ...options, onTraffic: undefined };
  for (const file of selected) {
    if (file.error !== undefined || options.limits.isReached()) continue;
    await catchErrors(file, async () => {
      if (file.failure === null) await searchNearFile(file, hello, quiet);
      else if (options.shrinks) await shrinkAgain(file.failure, quiet);
    });
  }
  return { hello, files };
}

/** Replays the saved steps of all files in one process, and returns its handshake. */
async function replayAll(
  files: readonly ReplayedFile[],
  options: SavedRunOptions,
): Promise<Hello | null> {
  // Somebody who replays a single run may have stopped at a breakpoint. Among several, a hang must not block the rest.
  const waitsForDebugger = files.length === 1 && files[0]!.saved.variety !== "hang";
  // Only the first replay of each file is shown, since the others would repeat it.
  let isFirstReplay = true;
  const onTraffic: typeof options.onTraffic =
    options.onTraffic && ((text, stream) => isFirstReplay && options.onTraffic!(text, stream));

  await using pool = new AdapterPool({ ...options, waitsForDebugger, onTraffic });
  const hello = await pool.greet().catch((error: unknown) => {
    if (error instanceof LimitReachedError) return null;
    throw error;
  });
  if (hello === null) return null;

  for (const [i, file] of files.entries()) {
    options.limits.progress.note(
      `replaying run ${i + 1} of ${files.length}: ${toPlainLine(file.path)}`,
    );
    isFirstReplay = true;
    await catchErrors(file, () =>
      replaySavedSteps(file.saved, { ...options, pool, hello }, (run, replayer) => {
        isFirstReplay = false;
        file.runs.push(run);
        // Nobody wants to stop at their breakpoints ten times.
        return pool.hasWaited || (file.runs.some(hasFailed) && areReplaysExpensive(replayer));
      }),
    );
    // An invalid response ends the process, so the next file needs a new one.
    if (file.error !== undefined) await pool.stop();
    summarizeReplays(file);
  }
  return hello;
}

const hasFailed = ({ violation }: Run): boolean => violation !== undefined;

function summarizeReplays(file: ReplayedFile): void {
  const { saved, runs } = file;
  file.failure = selectFailure(saved, runs);
  if (file.failure !== null) file.outcome = "failed";

  const compared = file.failure ? [file.failure.run] : runs;
  file.difference = selectLatest(compared.map((run) => findDifference(saved, recordRun(run))));
}

/** Prefers the saved failure, if the replays have failed in several ways. */
function selectFailure(saved: SavedRun, runs: readonly Run[]): Failure | null {
  const run = runs.find((each) => reproducesSavedFailure(each, saved)) ?? runs.find(hasFailed);
  if (run === undefined) return null;

  const reproduced = runs.filter(({ violation }) => violation?.key === run.violation!.key).length;
  const replays = { count: runs.length, reproduced };
  return { run, replays, isShrunk: saved.isShrunk, runs: reproduced, foundAfter: 0 };
}

async function searchNearFile(
  file: ReplayedFile,
  hello: Hello,
  options: SavedRunOptions,
): Promise<void> {
  file.nearby = await searchNearby(file.saved, file.runs, hello, options);
  file.failure = file.nearby.failure;
  file.outcome = file.nearby.outcome;
}

function shrinkAgain(failure: Failure, options: SavedRunOptions): Promise<void> {
  const { hello, skip, maxRounds } = failure.run.options;
  return investigate(failure, {
    ...options,
    hello,
    skip,
    maxRounds,
    livenessTimeouts: livenessTimeouts.full,
    lanes: 1,
    jobs: 1,
    sizes: hello.sizes ?? range(1, maxMembers + 1),
  });
}

/** A limit leaves the result as it is, and an error is recorded in it. The other files then continue. */
async function catchErrors(file: ReplayedFile, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (error instanceof LimitReachedError) return;
    if (!(error instanceof UsageError)) throw error;
    error.message = `${toPlainLine(file.path)}: ${error.message}`;
    file.error = error;
  }
}
