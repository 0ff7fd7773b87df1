/**
 * Tries whether a saved failure is still there, in an adapter that the user has named.
 *
 * The saved steps are repeated first. That they no longer fail shows little, since nearly any change to the
 * messages can cause that. So the runs near them are searched too. answer/real-code.ts judges what came of both.
 */

import { maxBy, noop, range } from "es-toolkit";

import {
  findDivergence,
  findDifference,
  type RunDifference,
} from "#checker/real-code/failures/differences.ts";
import {
  identifySavedFailure,
  identifySavedRun,
  matchesKey,
} from "#checker/real-code/failures/identity.ts";
import {
  hasEnoughReplays,
  investigate,
  maySendAhead,
  livenessTimeouts,
  reproduceRun,
  type Failure,
} from "#checker/real-code/failures/investigate.ts";
import { recordRun } from "#checker/real-code/failures/record.ts";
import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { AdapterPool, type AdapterOptions } from "#checker/real-code/protocol/pool.ts";
import { maxMembers, optionalOps, type Hello } from "#checker/real-code/protocol/schema.ts";
import { explainMissingProperty } from "#checker/real-code/report/documents.ts";
import { propertyNames, type PropertyName } from "#checker/real-code/run/properties.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Schedule } from "#checker/real-code/run/schedule.ts";
import { removableNames, type RemovableName } from "#checker/real-code/random/features.ts";
import { searchAdapter, type SearchOptions } from "#checker/real-code/search/search.ts";
import {
  isConfirmed,
  isFlaky,
  judgeNonReproduction,
  type ReplayOutcome,
} from "#checker/verdict/real-code.ts";
import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { RunVariations } from "./variations.ts";

export interface SavedRunOptions extends AdapterOptions {
  readonly skip: readonly PropertyName[];
  /** The properties that open bugs violate. */
  readonly knownProperties?: readonly PropertyName[];
  /** Whether to shrink the run if it fails again. */
  readonly shrinks: boolean;
}

/** All that trying a saved run has shown. */
export interface Trial {
  /** The adapter's answer today, or null if it has given none. */
  hello: Hello | null;
  /** The replays of the saved steps. */
  readonly runs: Run[];
  /** Where the replay that has got furthest differs from the saved run. */
  difference: RunDifference | null;
  /** The size of the search near the saved run. */
  nearbySteps: number;
  /** What the adapter can do, but that search has left out. */
  unusedFaults: readonly RemovableName[];
  /** The first step at which a member no longer reacts as it did, if the saved steps no longer fail. */
  detour: RunDifference | null;
  /** Why the search near the run has not checked its property, if it has not. */
  omission: string | null;
  /** What has failed, in a replay or near one. */
  failure: Failure | null;
  outcome: ReplayOutcome;
}

/** Steps that went exactly as before leave little doubt, and a folder of runs must be quick to replay. */
const nearbySteps = { unchanged: 5000, changed: 40_000 };

/** @throws UsageError if the adapter does not start, gives a wrong answer, or lacks a command of the run. */
export async function trySavedRun(saved: SavedRun, options: SavedRunOptions): Promise<Trial> {
  const trial: Trial = {
    hello: null,
    runs: [],
    difference: null,
    nearbySteps: 0,
    unusedFaults: [],
    detour: null,
    omission: null,
    failure: null,
    outcome: "skipped",
  };
  if (options.skip.includes(saved.property)) return trial;

  try {
    await repeatSteps(saved, options, trial);
  } catch (error) {
    if (!(error instanceof LimitReachedError)) throw error;
  }
  const failure = selectFailure(saved, trial.runs);
  const shown = failure ? [failure.run] : trial.runs;
  trial.difference = selectLatest(shown.map((run) => findDifference(saved, recordRun(run))));

  if (failure !== null) {
    if (options.shrinks) await shrinkAgain(failure, options);
    trial.failure = failure;
    trial.outcome = "failed";
  } else if (options.limits.isReached()) {
    trial.outcome = "stopped";
  } else {
    await examineAbsence(saved, options, trial);
  }
  return trial;
}

/**
 * Replays a known failure, and returns the open bugs that it triggers. Returns null if it has lapsed, because its
 * steps no longer show it. It would otherwise hide each new bug that looks like it. Only a failure that came now and
 * then may merely stay away.
 */
export async function replayKnown(
  saved: SavedRun,
  options: SavedRunOptions,
): Promise<string[] | null> {
  if (options.skip.includes(saved.property)) return [];

  const trial: Replayed = { hello: null, runs: [] };
  try {
    await repeatSteps(saved, { ...options, waitsForDebugger: false }, trial);
  } catch (error) {
    if (error instanceof LimitReachedError) return [];
    throw error;
  }
  const failure = selectFailure(saved, trial.runs);
  if (failure !== null) return [...failure.run.triggered];
  return isConfirmed(saved) && isFlaky(saved) ? [] : null;
}

type Replayed = Pick<Trial, "hello" | "runs">;

async function repeatSteps(
  saved: SavedRun,
  options: SavedRunOptions,
  trial: Replayed,
): Promise<void> {
  options.limits.throwIfReached();
  // One process serves all of this, so that a debugger has to attach only once.
  await using pool = new AdapterPool({ waitsForDebugger: saved.variety !== "hang", ...options });
  const hello = (trial.hello = await pool.greet());
  rejectMissingOps(saved, hello);

  // The recovery asks only for what the search was allowed to.
  const ops = hello.ops?.filter((op) => saved.hello.ops?.includes(op)) ?? [];
  const skip = [...saved.skip, ...options.skip];
  const rules = {
    hello: { ...hello, ops },
    skip,
    maxRounds: saved.maxRounds,
    livenessTimeouts: livenessTimeouts.full,
    sendsAhead: saved.recovery !== undefined && !options.onTraffic && maySendAhead(hello),
  };
  const { runs } = trial;
  await reproduceRun(
    toSchedule(saved),
    { ...options, ...rules, pool, lanes: 1, jobs: 1 },
    (run, replayer) => {
      runs.push(run);
      const reproduced = runs.filter(({ violation }) => violation !== undefined).length;
      // Nobody wants to meet their breakpoints ten times.
      return pool.hasWaited || hasEnoughReplays({ count: runs.length, reproduced }, replayer);
    },
  );
}

function rejectMissingOps(saved: SavedRun, { ops }: Hello): void {
  // A connection can break without the adapter being told.
  const missing = optionalOps.find(
    (op) => op !== "disconnect" && listUsedMoves(saved).includes(op) && !ops?.includes(op),
  );
  if (missing !== undefined)
    throw new UsageError(
      `the run needs the command "${missing}", which this adapter does not list.`,
    );
}

const listUsedMoves = ({ steps, recovery }: SavedRun): string[] => [
  ...[...steps, ...(recovery?.steps ?? [])].map(({ op }) => op),
  ...(recovery?.tasks ?? []),
];

function toSchedule({ setup: { note, ...setup }, steps, recovery }: SavedRun): Schedule {
  return {
    setup,
    steps: steps.map(({ outcomes, ...step }) => step),
    recovery: recovery && { seed: recovery.seed, down: recovery.down, tasks: recovery.tasks },
  };
}

/** Returns the saved failure if a replay has shown it, or else the first other one. */
function selectFailure(saved: SavedRun, runs: readonly Run[]): Failure | null {
  const pattern = identifySavedFailure(saved);
  const failing = runs.filter(({ violation }) => violation !== undefined);
  const run = failing.find(({ violation }) => matchesKey(pattern, violation!.key)) ?? failing[0];
  if (run === undefined) return null;
  const reproduced = runs.filter(({ violation }) => violation?.key === run.violation!.key).length;
  const replays = { count: runs.length, reproduced };
  return { run, replays, isShrunk: saved.isShrunk, runs: reproduced, foundAfter: 0 };
}

/** A library with threads may go another way in some replays only. */
const selectLatest = (differences: readonly (RunDifference | null)[]): RunDifference | null =>
  maxBy(differences, (difference) => difference?.step ?? Infinity) ?? null;

async function shrinkAgain(failure: Failure, options: SavedRunOptions): Promise<void> {
  const { hello, skip, maxRounds } = failure.run.options;
  const rules = { hello, skip, maxRounds, livenessTimeouts: livenessTimeouts.full };
  const sizes = hello.sizes ?? range(1, maxMembers + 1);
  try {
    await investigate(failure, {
      ...options,
      ...rules,
      onTraffic: undefined,
      lanes: 1,
      jobs: 1,
      sizes,
    });
  } catch (error) {
    if (!(error instanceof LimitReachedError)) throw error;
  }
}

/** Searches near a saved run whose steps no longer fail. */
async function examineAbsence(
  saved: SavedRun,
  options: SavedRunOptions,
  trial: Trial,
): Promise<void> {
  const detour = selectLatest(trial.runs.map((run) => findDivergence(saved, recordRun(run))));
  const neighborhood = new RunVariations(saved, detour?.reaction);
  trial.unusedFaults = listUnusedFaults(saved, options, trial.hello!);
  const search = {
    ...planNearbySearch(saved, options, trial),
    origin: neighborhood,
    onRun: neighborhood.noteRun,
  };
  const result = await searchAdapter(search);
  trial.nearbySteps = result.steps;
  trial.failure = result.failures.find(isConfirmed) ?? result.failures[0] ?? null;
  trial.detour = detour;
  trial.omission = explainMissingProperty(saved.property, result, search);

  trial.outcome = judgeNonReproduction({
    replays: saved.replays,
    isExcused: trial.runs.some(({ recovery }) => recovery?.isExcused),
    isAbandoned: trial.runs.some(({ recovery }) => recovery?.isAbandoned),
    nearby: result.failures,
    isCutShort: result.earlyEnd !== null || result.hasCutRecovery,
    isChecked: trial.omission === null,
    detour: detour && {
      isReaction: detour.step > 0 && detour.reaction !== undefined,
      isLastStep: detour.step === saved.steps.length && !saved.recovery,
      isRestart: detour.reaction?.step?.op === "restart",
      isSelective: neighborhood.hasSeenMissedReaction,
    },
  });
}

/**
 * A fix that is half made often leaves a bug that needs one more fault, such as a restart. So all faults are used,
 * unless the search that found the run lacked them, or they could lead to a known failure of the same property.
 */
function listUnusedFaults(
  saved: SavedRun,
  options: SavedRunOptions,
  hello: Hello,
): RemovableName[] {
  const hasKnownTwin = options.knownProperties?.includes(saved.property);
  const allowed = hasKnownTwin ? listUsedMoves(saved) : ["restart", ...(saved.hello.ops ?? [])];
  const possible: readonly string[] = ["restart", ...(hello.ops ?? [])];
  return removableNames.filter((name) => possible.includes(name) && !allowed.includes(name));
}

function planNearbySearch(saved: SavedRun, options: SavedRunOptions, trial: Trial): SearchOptions {
  const { property, recovery, setup, maxRounds } = saved;
  const isUnchanged =
    trial.difference === null && !recovery && trial.runs[0]!.optionsNote === setup.note;

  return {
    ...options,
    onTraffic: undefined,
    steps: isUnchanged ? nearbySteps.unchanged : nearbySteps.changed,
    seed: 1,
    jobs: 1,
    members: [setup.voters],
    maxRounds,
    // Another failure must neither be taken for this one, nor end the runs that would reach it.
    skip: propertyNames.filter((name) => name !== property),
    // A cluster that is stuck for the same reason may now miss another goal.
    sought: recovery ? undefined : identifySavedRun(saved),
    without: ["sweep", ...trial.unusedFaults],
    stopsAtFirst: true,
    onFailure: noop,
  };
}
