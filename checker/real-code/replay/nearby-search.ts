/**
 * Searches variations of a saved run whose steps no longer fail, to catch a fix that is only half made.
 *
 * For example, a library forgot its vote on a restart. The fix stores the vote, but not after a snapshot.
 * The saved run passes now, but the same run with one compaction added still elects two leaders.
 * variations.ts makes such runs, and verdict/real-code.ts decides what the result means.
 */

import { noop } from "es-toolkit";

import {
  findDifference,
  findDivergence,
  selectLatest,
  type RunDifference,
} from "#checker/real-code/failures/differences.ts";
import type { Failure } from "#checker/real-code/failures/investigate.ts";
import { createKeyPattern } from "#checker/real-code/failures/key-pattern.ts";
import { recordRun } from "#checker/real-code/failures/record.ts";
import type { RunRecord, SavedRun } from "#checker/real-code/failures/saved-run.ts";
import type { AdapterOptions } from "#checker/real-code/protocol/pool.ts";
import type { Hello } from "#checker/real-code/protocol/schema.ts";
import { explainMissingProperty } from "#checker/real-code/report/not-checked.ts";
import { propertyNames, type PropertyName } from "#checker/real-code/run/properties.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import { isRestartOp } from "#checker/real-code/run/schedule.ts";
import { removableNames, type RemovableName } from "#checker/real-code/random/features.ts";
import type { KnownFailure } from "#checker/real-code/search/failure-list.ts";
import { searchAdapter, type SearchOptions } from "#checker/real-code/search/search.ts";
import {
  isConfirmed,
  judgeNonReproduction,
  type ReplayOutcome,
} from "#checker/verdict/real-code.ts";
import { RunVariations } from "./variations.ts";

export interface NearbyOptions extends AdapterOptions {
  readonly skip: readonly PropertyName[];
  /** Open bugs, which the search must not mistake for a remainder of the saved one. */
  readonly known?: readonly KnownFailure[];
  /** The length of the search near each run, in place of the default. */
  readonly nearbySteps?: number | undefined;
  /** Set by `--record`: the user accepts that the steps take a different course today. */
  readonly acceptsDivergence?: boolean;
}

export interface NearbyResult {
  readonly outcome: ReplayOutcome;
  readonly failure: Failure | null;
  readonly steps: number;
  /** The faults and requests that the adapter supports, but that the search did not use. */
  readonly disabledFeatures: readonly RemovableName[];
  /** The first step at which a member no longer acts as it did in the saved run. */
  readonly divergence: RunDifference | null;
  /** Why the search could not check the property, if it could not. */
  readonly uncheckedReason: string | null;
  /** Today's course of the steps, if `acceptsDivergence` was needed. The caller stores it in the file. */
  readonly newBaseline?: SavedRun["baseline"];
}

/** Steps that took exactly their old course leave less doubt, and a large folder must be quick to replay. */
const defaultSteps = { unchanged: 5000, changed: 40_000 };

/**
 * @param replays - Today's replays of the saved steps, none of which has failed.
 * @throws UsageError if a response is invalid.
 */
export async function searchNearby(
  saved: SavedRun,
  replays: readonly Run[],
  hello: Hello,
  options: NearbyOptions,
): Promise<NearbyResult> {
  const records = replays.map(recordRun);
  const divergence = selectLatest(records.map((record) => findDivergence(saved, record)));
  const variations = new RunVariations(saved, divergence?.response);
  const disabledFeatures = listNewFeatures(saved, hello.ops ?? []);

  const search: SearchOptions = {
    ...options,
    steps: options.nearbySteps ?? chooseSteps(saved, records),
    seed: 1,
    jobs: 1,
    members: [saved.setup.voters],
    maxRounds: saved.maxRounds,
    // Another bug must neither be mistaken for this one, nor end the runs that would reach it.
    skip: propertyNames.filter((name) => name !== saved.property),
    // A cluster that is stuck for the same reason may now miss a different goal, which has another key.
    keyPattern: saved.recovery ? undefined : createKeyPattern(saved),
    without: ["sweep", ...disabledFeatures],
    origin: variations,
    onRun: variations.noteRun,
    stopsAtFirst: true,
    onFailure: noop,
  };
  const result = await searchAdapter(search);
  const uncheckedReason = explainMissingProperty(saved.property, result, search);

  const evidence = {
    replays: saved.replays,
    isExempt: replays.some(({ recovery }) => recovery?.isExcused),
    isAbandoned: replays.some(({ recovery }) => recovery?.isAbandoned),
    nearbyFailures: result.failures,
    isIncomplete: result.earlyEnd !== null || result.hasCutRecovery,
    isChecked: uncheckedReason === null,
    divergence:
      divergence === null || followsBaseline(saved, records)
        ? null
        : classifyDivergence(divergence, saved, variations),
  };
  const outcome = judgeNonReproduction(evidence);
  const failure = result.failures.find(isConfirmed) ?? result.failures[0] ?? null;
  const found = {
    outcome,
    failure,
    steps: result.steps,
    disabledFeatures,
    divergence,
    uncheckedReason,
  };
  if (outcome !== "diverged" || !options.acceptsDivergence) return found;

  const { start, steps } = records[0]!;
  const accepted = judgeNonReproduction({ ...evidence, divergence: null });
  return { ...found, outcome: accepted, newBaseline: { start, steps } };
}

function chooseSteps(saved: SavedRun, records: readonly RunRecord[]): number {
  const isUnchanged = records.some(
    (record) => record.setup.note === saved.setup.note && findDifference(saved, record) === null,
  );
  return isUnchanged && !saved.recovery ? defaultSteps.unchanged : defaultSteps.changed;
}

/**
 * Lists the features that the adapter has today, but that the search which found the run did not use.
 * The user may have disabled those with `--without`, because they lead to other bugs.
 */
function listNewFeatures(saved: SavedRun, supportedOps: readonly string[]): RemovableName[] {
  const usedOps: readonly string[] = saved.hello.ops ?? [];
  return removableNames.filter((name) => supportedOps.includes(name) && !usedOps.includes(name));
}

/** Tests whether the steps take the course that the user has accepted with `--record`. */
function followsBaseline({ setup, baseline }: SavedRun, records: readonly RunRecord[]): boolean {
  if (baseline === undefined) return false;
  return records.some((record) => findDivergence({ setup, ...baseline }, record) === null);
}

function classifyDivergence(
  { step, response }: RunDifference,
  saved: SavedRun,
  variations: RunVariations,
) {
  return {
    isInResponse: step > 0 && response !== undefined,
    isAtLastStep: step === saved.steps.length && !saved.recovery,
    isAtRestart: response?.step !== undefined && isRestartOp(response.step.op),
    isSelective: variations.hasSeenMissingResponse,
  };
}
