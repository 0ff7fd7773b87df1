/** The screen of `quorate test`. It has the table of the first failure, and a few lines on each other one. */

import { pick } from "es-toolkit";

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { excerptLines } from "#checker/real-code/protocol/error-output.ts";
import { formatRunTable } from "#checker/real-code/report/run-table.ts";
import type { ReportedFailure, TestReport } from "#checker/real-code/report/schema.ts";
import {
  describeFailure,
  describeSearch,
  formatReplayCommand,
  listCoverage,
  stateTestHeadline,
} from "#checker/real-code/report/wording.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatWithThousandsSeparators, wrapText } from "#traces/util/format.ts";
import { formatPath, formatSections, formatVerdict, joinParagraphs } from "./layout.ts";

/** The page has all of them. */
const maxErrorLines = 8;

interface TestScreenOptions {
  /** The adapter's command, which no report has. */
  readonly command: readonly string[];
  readonly page: string | undefined;
  readonly isVerbose: boolean;
}

/** @param runs - The run of each of the report's failures. */
export function formatTestOutput(
  report: TestReport,
  runs: readonly SavedRun[],
  { command, page, isVerbose }: TestScreenOptions,
): string[] {
  const { answer, failures } = report;
  const headline = stateTestHeadline(report, command);
  const file = failures[0]?.file;
  const coverage = listCoverage(report);
  const messages = isVerbose ? [describeMessages(report)] : [];
  const showsCoverage = answer !== "fail" || isVerbose;

  return joinParagraphs([
    answer === "pass" ? wrapText(headline, "", "") : formatVerdict(answer, headline),
    runs[0] ? formatRun(runs[0]) : [],
    ...failures
      .slice(1)
      .flatMap((failure, i) => [
        formatFurtherFailure(failure, report),
        isVerbose ? formatRun(runs[i + 1]!) : [],
      ]),
    showsCoverage ? formatCoverage({ ...coverage, Messages: messages }) : [],
    [
      ...formatSections(
        showsCoverage ? {} : pick(coverage, ["Known", "Recovery", "Rejoin", "Adapter", "Earlier"]),
      ),
      ...formatSections({ Checked: describeSearch(report) }),
      ...(page === undefined ? [] : [formatPath("Report", toPlainLine(page))]),
      ...(file === undefined ? [] : [formatPath("Repeat", formatReplayCommand(file, command))]),
    ],
  ]);
}

/** Formats the table of a run, the options that the adapter chose for it, and the lines of its panic. */
export function formatRun(run: SavedRun): string[] {
  const { setup, errorOutput = [], reason } = run;
  // The headline has a panic of one line.
  const lines = errorOutput.length > 1 ? excerptLines(errorOutput, reason, maxErrorLines) : [];
  return joinParagraphs([
    formatRunTable(run),
    [
      ...formatSections({ Options: setup.note === undefined ? [] : [setup.note] }),
      // The frames of a stack are paths, which must not be wrapped.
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

const coverageIndent = " ".repeat("  Not checked  ".length);

const formatCoverage = (texts: Readonly<Record<string, readonly string[]>>): string[] =>
  Object.entries(texts).flatMap(([label, own]) =>
    own.flatMap((text, i) => {
      const margin = i === 0 ? `  ${label}` : "";
      // In a list, a wrapped line must not look like the next item.
      const indent = own.length > 1 ? `${coverageIndent}  ` : coverageIndent;
      return wrapText(text, margin.padEnd(coverageIndent.length), indent);
    }),
  );

const describeMessages = ({ messages }: TestReport): string =>
  Object.entries(messages)
    .map(([type, count]) => `${formatWithThousandsSeparators(count)} ${toPlainLine(type)}`)
    .join(", ") || "none";
