/**
 * Builds the report of `quorate replay PATH -- COMMAND`, with one result for each saved run.
 *
 * Each result gives its evidence in a sentence, since a pass rests on a random search. For example:
 *
 *     ElectionSafety did not reproduce in 10 replays, nor in 40,000 steps of variations with 3 voters, …
 */

import { compact, upperFirst } from "es-toolkit";

import type { RunDifference } from "#checker/real-code/failures/differences.ts";
import type { UnusableFile } from "#checker/real-code/failures/saved-files.ts";
import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import type { Hello } from "#checker/real-code/protocol/schema.ts";
import type { NearbyResult } from "#checker/real-code/replay/nearby-search.ts";
import type { ReplayedFile, ReplayResults } from "#checker/real-code/replay/replay-saved.ts";
import type { KnownFailure } from "#checker/real-code/search/failure-list.ts";
import { combineVerdicts, decide } from "#checker/verdict/decide.ts";
import { replayVerdicts } from "#checker/verdict/real-code.ts";
import { formatCountWithNoun, formatWithThousandsSeparators } from "#traces/util/format.ts";
import { identifyAdapter, listResembledFiles, toSavedRun } from "./documents.ts";
import { findEventNumber } from "./run-table.ts";
import type { ReplayedRun, ReplayReport } from "./schema.ts";
import { describeFailure } from "./wording.ts";

/** The files that `replay` has written for one saved run. */
export type WrittenFiles = Pick<ReplayedRun, "savedAs" | "page">;

interface ReplayContext {
  readonly command: readonly string[];
  readonly known: readonly KnownFailure[];
  /** Keyed by the path of the saved run. */
  readonly written: ReadonlyMap<string, WrittenFiles>;
  readonly seconds: number;
}

export function buildReplayReport(
  { hello, files }: ReplayResults,
  context: ReplayContext,
): ReplayReport {
  const results = files.map((file) =>
    "saved" in file ? summarizeReplay(file, hello, context) : summarizeUnusableFile(file),
  );
  return {
    format: "quorate-test-replay",
    version: 1,
    answer: combineVerdicts(results.map(({ answer }) => answer)),
    ...identifyAdapter(context.command, hello),
    results,
    run: { seconds: Number(context.seconds.toFixed(1)) },
  };
}

function summarizeReplay(
  file: ReplayedFile,
  hello: Hello | null,
  context: ReplayContext,
): ReplayedRun {
  const result = { property: file.saved.property, verdict: replayVerdicts[file.outcome] };
  return {
    file: file.path,
    answer: decide([result]).verdict,
    ...result,
    reason: describeOutcome(file, context.known),
    replays: file.runs.length,
    nearbySteps: file.nearby ? file.nearby.steps + file.nearby.freshSteps : 0,
    differences: listDifferences(file, hello),
    ...context.written.get(file.path),
  };
}

const summarizeUnusableFile = ({ path, error }: UnusableFile): ReplayedRun => ({
  file: path,
  answer: "unknown",
  verdict: "unknown",
  reason: describeError(error),
  replays: 0,
  nearbySteps: 0,
  differences: [],
});

const describeError = ({ message }: Error): string => `Cannot replay ${message}`;

function describeOutcome(file: ReplayedFile, known: readonly KnownFailure[]): string {
  const { saved, outcome, runs, failure, nearby, error } = file;
  if (error !== undefined && failure === null) return describeError(error);

  const { property } = saved;
  const notReproduced = `${property} did not reproduce in ${formatCountWithNoun(runs.length, "replay")}`;
  switch (outcome) {
    case "failed":
      return describeFailure(toSavedRun(failure!));
    case "failedNearby":
    case "suspectedNearby": {
      const origin =
        nearby!.freshSteps > 0
          ? "The saved steps no longer fail, but a new search found this run, which may show another bug."
          : "This is a variation of the saved run, whose own steps no longer fail.";
      const resembles = listResembledFiles(failure!, known);
      return `${describeFailure({ ...toSavedRun(failure!), resembles })} ${origin}`;
    }
    case "fixed":
      return `${notReproduced}, nor in ${describeNearbySearch(saved, nearby!)}.`;
    case "diverged":
      return `The saved run no longer applies: ${describeDifference(nearby!.divergence!, saved)}. ${notReproduced}, nor in ${describeNearbySearch(saved, nearby!)}. If you intended that change, accept it with --record.`;
    case "flaky":
      return `${notReproduced}. But it is flaky: when it was found, only ${saved.replays.reproduced} of ${saved.replays.count} replays failed.`;
    case "stopped":
      if (runs.length === 0)
        return "A time limit or an interruption came before this run was replayed.";
      return `${notReproduced}, but a time limit, an interruption or a hang cut the search of its variations short.`;
    case "exempt":
      return `The cluster is still stuck, in a way that --skip or the adapter's "limits" allow.`;
    case "abandoned":
      return "The liveness check no longer applies, because a membership change may have left the running members without a quorum.";
    case "notChecked":
      return `${property} was not checked, ${nearby!.uncheckedReason!}.`;
    case "skipped":
      return `${property} was not checked, because it is in --skip.`;
  }
}

/** For example: "40,000 steps of variations with 3 voters, nor in 40,000 steps of new runs (without compact)". */
function describeNearbySearch(
  { setup }: SavedRun,
  { steps, freshSteps, disabledFeatures }: NearbyResult,
): string {
  const variations = `${formatWithThousandsSeparators(steps)} steps of variations with ${formatCountWithNoun(setup.voters, "voter")}`;
  const searches = `${variations}, nor in ${formatWithThousandsSeparators(freshSteps)} steps of new runs`;
  return disabledFeatures.length === 0
    ? searches
    : `${searches} (without ${disabledFeatures.join(", ")})`;
}

/** Lists what has changed since the run was saved. Any of it can be the reason why the run passes. */
function listDifferences(file: ReplayedFile, hello: Hello | null): string[] {
  const { saved, runs, difference, outcome, failure, nearby } = file;
  const { network = "any" } = saved.hello;
  const { note } = saved.setup;
  const hasOtherProperty = failure !== null && failure.run.violation!.property !== saved.property;
  const hasOtherOptions = note !== undefined && runs.some((run) => run.optionsNote !== note);
  return compact([
    hasOtherProperty && `The saved run violated ${saved.property}.`,
    hello &&
      hello.network !== network &&
      `The network was "${network}", and is now "${hello.network}".`,
    hasOtherOptions && `The saved run had other options: ${note}`,
    // The sentence on a run that has diverged already says where.
    difference &&
      outcome !== "diverged" &&
      `${upperFirst(describeDifference(difference, saved, { namesEvent: true }))}.`,
    nearby?.newBaseline && "Because of --record, later replays accept this difference.",
  ]);
}

/** @param namesEvent - Also names the row of the saved run's table. One row can stand for several steps. */
function describeDifference(
  { step, text }: RunDifference,
  saved: SavedRun,
  { namesEvent = false } = {},
): string {
  if (step === 0) return `at the start, ${text}`;
  const position = `step ${step} of ${saved.steps.length}`;
  if (!namesEvent) return `in ${position}, ${text}`;
  const event = findEventNumber(saved, saved.steps[step - 1]!.id);
  return `in ${position} (event ${event} of the saved run), ${text}`;
}
