/** The screen of `quorate test`. It has the table of the first failure, and a few lines on each other one. */

import { pick } from "es-toolkit";

import type { SavedRun } from "#checker/adapters/failures/saved-run.ts";
import { formatRunTable } from "#checker/adapters/report/run-table.ts";
import type { ReportedFailure, TestReport } from "#checker/adapters/report/schema.ts";
import {
  describeFailure,
  describeSearch,
  formatReplayCommand,
  listCoverage,
  stateHeadline,
} from "#checker/adapters/report/wording.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatWithThousandsSeparators, wrapText } from "#traces/util/format.ts";
import { formatPath, formatSections, formatVerdict, joinParagraphs } from "./layout.ts";

/** The page has all of them. */
const maxErrorLines = 8;

/** @param runs - The run of each of the report's failures. */
export function formatTestScreen(
  report: TestReport,
  runs: readonly SavedRun[],
  page: string | undefined,
  isVerbose: boolean,
): string[] {
  const { answer, failures, command } = report;
  const headline = stateHeadline(report);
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
      ...formatSections(showsCoverage ? {} : pick(coverage, ["Recovery", "Rejoin", "Adapter"])),
      ...formatSections({ Checked: describeSearch(report) }),
      ...(page === undefined ? [] : [formatPath("Report", toPlainLine(page))]),
      ...(file === undefined ? [] : [formatPath("Repeat", formatReplayCommand(file, command))]),
    ],
  ]);
}

/** Formats the table of a run, the options that the adapter chose for it, and its last words if it has died. */
export function formatRun(run: SavedRun): string[] {
  const { setup, errorOutput = [], reason } = run;
  const position = Math.max(
    0,
    errorOutput.findLastIndex((line) => reason.includes(line)),
  );
  const start = Math.max(0, Math.min(position, errorOutput.length - maxErrorLines));
  const lastWords = errorOutput.slice(start, start + maxErrorLines);
  return joinParagraphs([
    formatRunTable(run),
    formatSections({ Options: setup.note === undefined ? [] : [setup.note], Stderr: lastWords }),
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
      return wrapText(text, margin.padEnd(coverageIndent.length), coverageIndent);
    }),
  );

const describeMessages = ({ messages }: TestReport): string =>
  Object.entries(messages)
    .map(([type, count]) => `${formatWithThousandsSeparators(count)} ${toPlainLine(type)}`)
    .join(", ") || "none";
