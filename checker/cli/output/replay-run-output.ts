/**
 * Formats the output of `quorate replay PATH -- COMMAND`. For several saved runs, it looks like this:
 *
 *     FAIL  Of 2 saved failures, 1 still reproduces and 1 no longer reproduces.
 *
 *     FAIL     fixed/NoPanic.json
 *              NoPanic: member 1 panicked: no entry. It happened again in 10 of 10 replays.
 *
 * Only the first run that fails gets its table, so that a large folder stays readable.
 */

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import type { ReplayedRun, ReplayReport } from "#checker/real-code/report/schema.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatList } from "#traces/util/format.ts";
import { formatPath, formatSections, formatVerdict, joinParagraphs } from "./layout.ts";
import { formatRun } from "./test-output.ts";

/** @param runs - For each result, the run that has failed today, if one has. */
export function formatRunReplayOutput(
  { answer, results }: ReplayReport,
  runs: readonly (SavedRun | undefined)[],
): string[] {
  if (results.length === 1)
    return joinParagraphs([
      formatVerdict(answer, results[0]!.reason),
      ...formatDetails(results[0]!, runs[0]),
    ]);

  const firstFailure = results.findIndex((result) => result.answer === "fail");
  const paragraphs = results.flatMap((result, i) => {
    const summary = [
      formatPath(result.answer.toUpperCase(), toPlainLine(result.file)),
      ...formatSections({ "": [result.reason] }),
    ];
    if (i === firstFailure) return [summary, ...formatDetails(result, runs[i])];
    return [[...summary, ...formatWrittenFiles(result)]];
  });
  return joinParagraphs([formatVerdict(answer, countVerdicts(results)), ...paragraphs]);
}

const formatDetails = (result: ReplayedRun, run: SavedRun | undefined): string[][] => [
  run ? formatRun(run) : [],
  [...formatSections({ Differs: result.differences }), ...formatWrittenFiles(result)],
];

const formatWrittenFiles = ({ savedAs, page }: ReplayedRun): string[] => [
  ...(savedAs === undefined ? [] : [formatPath("Saved", toPlainLine(savedAs))]),
  ...(page === undefined ? [] : [formatPath("Report", toPlainLine(page))]),
];

const verdictPhrases = {
  fail: { singular: "still reproduces", plural: "still reproduce" },
  unknown: { singular: "is undecided", plural: "are undecided" },
  pass: { singular: "no longer reproduces", plural: "no longer reproduce" },
};

function countVerdicts(results: readonly ReplayedRun[]): string {
  const counts = Object.entries(verdictPhrases).flatMap(([verdict, { singular, plural }]) => {
    const count = results.filter(({ answer }) => answer === verdict).length;
    return count === 0 ? [] : `${count} ${count === 1 ? singular : plural}`;
  });
  return `Of ${results.length} saved failures, ${formatList(counts)}.`;
}
