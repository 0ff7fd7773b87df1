/**
 * Formats the output of `quorate test`: the verdict, the table of the first failure, a few lines on
 * each further failure, and the summary of what was tested.
 */

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { excerptLines } from "#checker/real-code/protocol/error-output.ts";
import { formatRunTable } from "#checker/real-code/report/run-table.ts";
import type { ReportedFailure, TestReport } from "#checker/real-code/report/schema.ts";
import { summarizeTest } from "#checker/real-code/report/summary/summary.ts";
import {
  describeFailure,
  describeSearch,
  formatReplayCommand,
  stateTestHeadline,
} from "#checker/real-code/report/wording.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatWithThousandsSeparators, wrapText } from "#traces/util/format.ts";
import { formatPath, formatSections, formatVerdict, joinParagraphs } from "./layout.ts";
import { formatTestSummary } from "./test-summary.ts";

/** The HTML report shows the whole error output. */
const maxErrorLines = 8;

interface TestOutputOptions {
  /** The adapter's command. The report omits its arguments, because they may be secrets. */
  readonly command: readonly string[];
  /** The path of the HTML report, if one was saved. */
  readonly page: string | undefined;
  readonly isVerbose: boolean;
}

/** @param runs - The saved run of each failure, in the order of `report.failures`. */
export function formatTestOutput(
  report: TestReport,
  runs: readonly SavedRun[],
  { command, page, isVerbose }: TestOutputOptions,
): string[] {
  const { answer, failures } = report;
  const headline = stateTestHeadline(report, command);
  const file = failures[0]?.file;
  const summary = summarizeTest(report);
  const messages = isVerbose ? [describeMessages(report)] : [];

  return joinParagraphs([
    answer === "pass" ? wrapText(headline, "", "") : formatVerdict(answer, headline),
    runs[0] ? formatRun(runs[0]) : [],
    ...failures
      .slice(1)
      .flatMap((failure, i) => [
        formatFurtherFailure(failure, report),
        isVerbose ? formatRun(runs[i + 1]!) : [],
      ]),
    formatTestSummary({ ...summary, search: { ...summary.search, "Messages sent": messages } }),
    [
      ...formatSections({ Checked: describeSearch(report) }),
      ...(page === undefined ? [] : [formatPath("Report", toPlainLine(page))]),
      ...(file === undefined ? [] : [formatPath("Replay", formatReplayCommand(file, command))]),
    ],
  ]);
}

/** Formats the table of a run, the options that the adapter chose for it, and the lines of its panic. */
export function formatRun(run: SavedRun): string[] {
  const { setup, errorOutput = [], reason } = run;
  // The headline already quotes a panic that has only one line.
  const lines = errorOutput.length > 1 ? excerptLines(errorOutput, reason, maxErrorLines) : [];
  return joinParagraphs([
    formatRunTable(run),
    [
      ...formatSections({ Options: setup.note === undefined ? [] : [setup.note] }),
      // Stack frames contain paths, which must not be wrapped.
      ...lines.map((line, i) => formatPath(i === 0 ? "Output" : "", line)),
    ],
  ]);
}

function formatFurtherFailure(failure: ReportedFailure, report: TestReport): string[] {
  const [runs, all] = [failure.runs, report.runs].map(formatWithThousandsSeparators);
  const text = describeFailure(failure).replace(": ", `, in ${runs} of ${all} runs: `);
  const file = failure.file === undefined ? [] : [formatPath("", toPlainLine(failure.file))];
  return [...formatSections({ Also: [text] }), ...file];
}

const describeMessages = ({ messages }: TestReport): string =>
  Object.entries(messages)
    .map(([type, count]) => `${formatWithThousandsSeparators(count)} ${toPlainLine(type)}`)
    .join(", ") || "none";
