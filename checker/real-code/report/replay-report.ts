/** Builds the report of `quorate replay` with an adapter. It has one result for each saved run. */

import { compact } from "es-toolkit";

import type { SavedFile } from "#checker/real-code/failures/saved-files.ts";
import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import type { Trial } from "#checker/real-code/replay/replay-saved.ts";
import type { RunDifference } from "#checker/real-code/failures/differences.ts";
import { combineVerdicts, decide } from "#checker/verdict/decide.ts";
import { replayVerdicts } from "#checker/verdict/real-code.ts";
import { formatCountWithNoun, formatWithThousandsSeparators } from "#traces/util/format.ts";
import { identifyAdapter, toSavedRun } from "./documents.ts";
import { findEventNumber } from "./run-table.ts";
import type { ReplayedRun, ReplayReport } from "./schema.ts";
import { describeFailure } from "./wording.ts";

export interface TriedFile extends SavedFile {
  readonly trial: Trial;
  /** Where its failing run has been saved anew. */
  readonly savedAs: string | undefined;
}

export function buildReplayReport(
  files: readonly TriedFile[],
  command: readonly string[],
  seconds: number,
): ReplayReport {
  const results = files.map(toResult);
  return {
    format: "quorate-test-replay",
    version: 1,
    answer: combineVerdicts(results.map(({ answer }) => answer)),
    ...identifyAdapter(command, files.find(({ trial }) => trial.hello)?.trial.hello ?? null),
    results,
    run: { seconds: Number(seconds.toFixed(1)) },
  };
}

function toResult({ path, saved, trial, savedAs }: TriedFile): ReplayedRun {
  const result = { property: saved.property, verdict: replayVerdicts[trial.outcome] };
  return {
    file: path,
    answer: decide([result]).answer,
    ...result,
    reason: describeFinding(saved, trial),
    replays: trial.runs.length,
    nearbySteps: trial.nearbySteps,
    differences: listDifferences(saved, trial),
    ...(savedAs !== undefined && { savedAs }),
  };
}

/** Returns the run that has failed, in a replay or near one. */
export const findFailingRun = ({ failure }: Trial): SavedRun | undefined =>
  failure ? toSavedRun(failure) : undefined;

function describeFinding(saved: SavedRun, trial: Trial): string {
  const { outcome, runs } = trial;
  const { property } = saved;
  const nearby = describeNearbySearch(saved, trial);
  const absence = `${property} did not fail again in ${formatCountWithNoun(runs.length, "replay")}`;
  switch (outcome) {
    case "failed":
      return describeFailure(findFailingRun(trial)!);
    case "failedNearby":
    case "suspectedNearby":
      return `${describeFailure(findFailingRun(trial)!)} This is a run near the saved one, which no longer fails.`;
    case "gone":
      return `${absence}, nor in ${nearby}.`;
    case "strayed":
      return `The saved run no longer applies: ${describeDifference(trial.detour!, saved)}. ${absence}, nor in ${nearby}.`;
    case "rare":
      return `${absence}. But when it was found, it came back in only ${saved.replays.reproduced} of ${saved.replays.count} replays.`;
    case "stopped":
      return `${absence}, but a limit, an interruption or a hang has ended the search near them.`;
    case "excused":
      return `The cluster is still stuck, in a way that --skip or the adapter's "limits" excuse.`;
    case "abandoned":
      return "The recovery can no longer be judged, since a change of members may have cost the quorum.";
    case "notChecked":
      return `${property} was not checked, ${trial.omission!}.`;
    case "skipped":
      return `${property} was not checked, since --skip leaves it out.`;
  }
}

/** For example: "40,000 random steps near them, with 3 voters and without restart". */
function describeNearbySearch({ setup }: SavedRun, { nearbySteps, unusedFaults }: Trial): string {
  const steps = formatWithThousandsSeparators(nearbySteps);
  const search = `${steps} random steps near them, with ${formatCountWithNoun(setup.voters, "voter")}`;
  return unusedFaults.length === 0 ? search : `${search} and without ${unusedFaults.join(", ")}`;
}

/** @param namesEvent - Whether to give the row of the saved run's table too, which is an event of several steps. */
function describeDifference(
  { step, text }: RunDifference,
  saved: SavedRun,
  namesEvent = false,
): string {
  if (step === 0) return `at the start, ${text}`;
  const event = namesEvent
    ? ` (event ${findEventNumber(saved, saved.steps[step - 1]!.id)} of the saved run)`
    : "";
  return `in step ${step} of ${saved.steps.length}${event}, ${text}`;
}

function listDifferences(saved: SavedRun, trial: Trial): string[] {
  const { hello, runs, difference, outcome } = trial;
  const { network = "any" } = saved.hello;
  const { note } = saved.setup;
  const failed = findFailingRun(trial);
  const place = difference && outcome !== "strayed" && describeDifference(difference, saved, true);
  return compact([
    failed && failed.property !== saved.property && `It then violated ${saved.property}.`,
    hello &&
      hello.network !== network &&
      `Its network was "${network}", and is now "${hello.network}".`,
    runs[0] && note !== undefined && runs[0].optionsNote !== note && `Its options were: ${note}`,
    place && `${place[0]!.toUpperCase()}${place.slice(1)}.`,
  ]);
}
