/** The screen of `quorate replay` with an adapter. Of several saved runs, only the first that fails gets its table. */

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import type { ReplayedRun, ReplayReport } from "#checker/real-code/report/schema.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatList } from "#traces/util/format.ts";
import { formatPath, formatSections, formatVerdict, joinParagraphs } from "./layout.ts";
import { formatRun } from "./test-output.ts";

/** @param runs - The failing run of each result that has one. */
export function formatRunReplayOutput(
  { answer, results }: ReplayReport,
  runs: readonly (SavedRun | undefined)[],
): string[] {
  if (results.length === 1)
    return joinParagraphs([
      formatVerdict(answer, results[0]!.reason),
      ...formatDetails(results[0]!, runs[0]),
    ]);

  const first = results.findIndex((result) => result.answer === "fail");
  return joinParagraphs([
    formatVerdict(answer, countAnswers(results)),
    ...results.flatMap((result, i) => [
      [
        formatPath(result.answer.toUpperCase(), toPlainLine(result.file)),
        ...formatSections({ "": [result.reason] }),
        ...(i === first ? [] : formatSavedPath(result)),
      ],
      ...(i === first ? formatDetails(result, runs[i]) : []),
    ]),
  ]);
}

const formatDetails = (result: ReplayedRun, run: SavedRun | undefined): string[][] => [
  run ? formatRun(run) : [],
  [...formatSections({ Differs: result.differences }), ...formatSavedPath(result)],
];

const formatSavedPath = ({ savedAs }: ReplayedRun): string[] =>
  savedAs === undefined ? [] : [formatPath("Saved", toPlainLine(savedAs))];

/** For example: "Of 5 saved failures, 1 is still there, 1 is undecided and 3 are gone." */
function countAnswers(results: readonly ReplayedRun[]): string {
  const states = { fail: "still there", unknown: "undecided", pass: "gone" };
  const counts = Object.entries(states).flatMap(([answer, state]) => {
    const { length } = results.filter((result) => result.answer === answer);
    return length === 0 ? [] : `${length} ${length === 1 ? "is" : "are"} ${state}`;
  });
  return `Of ${results.length} saved failures, ${formatList(counts)}.`;
}
