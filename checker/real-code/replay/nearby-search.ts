/**
 * Searches variations of a saved run whose steps no longer fail, to catch a fix that is only half made.
 *
 * For example, a library forgot its vote on a restart. The fix stores the vote, but not after a snapshot.
 * The saved run passes now, but the same run with one compaction added still elects two leaders.
 * variations.ts makes such runs.
 *
 * Variations keep the saved run's cluster, which shrinking has made as small as possible. What remains of a
 * bug may need a larger one, or a membership change. So if they find nothing, we also search for the same
 * property from scratch. verdict/real-code.ts decides what the results mean.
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
import {
  searchAdapter,
  type SearchOptions,
  type TestOutcome,
} from "#checker/real-code/search/search.ts";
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
  /** The length of each of the two searches, in place of the default. */
  readonly nearbySteps?: number | undefined;
  /** Set by `--record`: the user accepts that the steps take a different course today. */
  readonly acceptsDivergence?: boolean;
}

export interface NearbyResult {
  readonly outcome: ReplayOutcome;
  readonly failure: Failure | null;
  /** How many steps the variations took, and how many the search from scratch did. */
  readonly steps: number;
  readonly freshSteps: number;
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

  const isOver = result.failures.length > 0 || result.earlyEnd !== null;
  const fresh = isOver ? null : await searchFromScratch(search, saved);
  const { failures } = fresh ?? result;

  const evidence = {
    replays: saved.replays,
    isExempt: replays.some(({ recovery }) => recovery?.isExcused),
    isAbandoned: replays.some(({ recovery }) => recovery?.isAbandoned),
    nearbyFailures: failures,
    isIncomplete: isIncomplete(result) || (fresh !== null && isIncomplete(fresh)),
    isChecked: uncheckedReason === null,
    divergence:
      divergence === null || followsBaseline(saved, records)
        ? null
        : classifyDivergence(divergence, saved, variations),
  };
  const outcome = judgeNonReproduction(evidence);
  const failure = failures.find(isConfirmed) ?? failures[0] ?? null;
  const found = {
    outcome,
    failure,
    steps: result.steps,
    freshSteps: fresh?.steps ?? 0,
    disabledFeatures,
    divergence,
    uncheckedReason,
  };
  if (outcome !== "diverged" || !options.acceptsDivergence) return found;

  const { start, steps } = records[0]!;
  const accepted = judgeNonReproduction({ ...evidence, divergence: null });
  return { ...found, outcome: accepted, newBaseline: { start, steps } };
}

/** Each file uses its own seed, so that a folder of runs does not repeat one search. */
function searchFromScratch({ origin, onRun, members, ...search }: SearchOptions, saved: SavedRun) {
  return searchAdapter({ ...search, seed: saved.setup.seed });
}

const isIncomplete = ({ earlyEnd, hasCutRecovery }: TestOutcome): boolean =>
  earlyEnd !== null || hasCutRecovery;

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
