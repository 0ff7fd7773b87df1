/**
 * Formats the screen of a sweep. It is the table of a comparison (comparison.ts), with an answer such as
 * "FAIL  2 of 6 checks found a violation." above it, and the cells that have no result below it.
 */

import { uniq, uniqBy } from "es-toolkit";

import {
  decideSweep,
  verdictOf,
  type FinishedSweep,
  type LabeledCell,
} from "#checker/cli/sweep/run.ts";
import { applyLabel } from "#checker/plan/comparison.ts";
import { isOnlyEstimated, summarizeCheck } from "#checker/plan/summary.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import { formatComparison, type ComparedCheck } from "./comparison.ts";
import { describeSkipped } from "./headline.ts";
import { formatVerdict, joinParagraphs } from "./layout.ts";

export function formatSweep(sweep: FinishedSweep): string {
  const checks = listChecks(sweep.cells);
  return joinParagraphs([
    formatSweepAnswer(sweep.cells, checks),
    ...formatComparison(checks),
    [...describeMissingResults(sweep.cells), describeCost(sweep)],
  ]).join("\n");
}

/** Lists the checks of the cells that have a result, each under the label of its row. */
export function listChecks(cells: readonly LabeledCell[]): ComparedCheck[] {
  return cells.flatMap(({ result, label }) => {
    if (result === null) return [];
    const report = applyLabel(result, label);
    return summarizeCheck(report).variants.map((summary) => ({ ...summary, report }));
  });
}

const outcomes = { pass: "passed", fail: "found a violation", unknown: "stayed undecided" };

/** Returns the lines of the answer, which also heads the page. */
export function formatSweepAnswer(
  cells: readonly LabeledCell[],
  checks: readonly ComparedCheck[],
): string[] {
  const verdict = decideSweep(cells);
  // An estimate establishes no property, so it does not get the word PASS.
  if (verdict === "pass" && checks.every(isOnlyEstimated))
    return ["Estimated time until a leader is stable."];

  const count = cells.filter((cell) => verdictOf(cell) === verdict).length;
  const answer = `${count} of ${formatCountWithNoun(cells.length, "check")} ${outcomes[verdict]}.`;
  const skipped = describeSkipped(checks.flatMap(({ results }) => results));
  return formatVerdict({ verdict }, answer + skipped);
}

/** One broken module fails many jobs alike, so each error is printed once, after the rows that it hit. */
function describeMissingResults(cells: readonly LabeledCell[]): string[] {
  const unanswered = cells.filter(({ result }) => result === null);
  return [...groupToMap(unanswered, ({ error }) => error)].map(([error, group]) => {
    const labels = uniq(group.map(({ label }) => label)).join(";\n");
    return error === undefined ? `${labels}: not run` : `${labels}: the job failed: ${error}`;
  });
}

function describeCost({ cells, report: { run = {} } }: FinishedSweep): string {
  const jobs = formatCountWithNoun(uniqBy(cells, ({ id }) => id).length, "job");
  const seconds = (Number(run["elapsedMs"]) / 1000).toFixed(1);
  return `The sweep of ${jobs} (${run["uncachedJobs"]} not cached) took ${seconds} s.`;
}
