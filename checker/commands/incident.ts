/**
 * `quorate incident`: reproduces the etcd 3.1.4 incident that the top-level README describes, and
 * verifies the fix.
 */

import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { wrapText } from "../../traces/util/format.ts";
import { readHistoryFromFiles } from "../../traces/logs/ingest/read-files.ts";
import type { VerdictCellData } from "../../traces/render/html/incident-report.tsx";
import { runInterruptibleSearch } from "../check/search-context.ts";
import { isRunningFromSource } from "../sweep/worker-entry.ts";
import { reproduceAndCheckRejoinIncident } from "../incident/analyze.ts";
import type { IncidentCaseStudyAnalysis } from "../incident/analyze.ts";
import { isDisruptionPrevented, summarizeIncidentCaseStudy } from "../incident/summarize.ts";
import type { IncidentCaseStudySummary } from "../incident/summarize.ts";
import { unwrapOrThrowUsageError } from "../usage-error.ts";
import { terminalColors } from "../report/terminal.ts";

export interface IncidentCaseStudyCommandOptions {
  /** The directory for the HTML report and the traces. */
  readonly out: string;
  readonly quiet: boolean;
}

/**
 * The log of the etcd 3.1.4 outage. It is a test sample in the repository, and is shipped next to
 * the bundle in the installed package.
 */
const incidentLogPath = fileURLToPath(
  new URL(
    isRunningFromSource ? "../../test/traces/logs/samples/incident.txt" : "incident.txt",
    import.meta.url,
  ),
);

/**
 * Prints the analysis of the incident, and writes its HTML report and traces.
 *
 * @returns The exit code: 0 if the log was reproduced and the fix verified, 1 if the fix violates a
 *   property or does not prevent the disruption, and 3 if a search was incomplete.
 */
export async function runIncidentCaseStudyCommand(
  options: IncidentCaseStudyCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  const history = unwrapOrThrowUsageError(await readHistoryFromFiles([incidentLogPath]));
  const analysis = await runInterruptibleSearch(options, (context, signal) =>
    reproduceAndCheckRejoinIncident(history, context, signal),
  );
  const summary = summarizeIncidentCaseStudy(analysis);
  out(formatSummary(summary));

  const { writeIncidentCaseStudyReport } = await import("../../traces/render/html/page.tsx");
  const report = {
    ...summary,
    history,
  };
  out(
    `\nReport  ${unwrapOrThrowUsageError(await writeIncidentCaseStudyReport(options.out, report))}`,
  );
  if (summary.matching !== null)
    out(`Trace   ${join(options.out, `${summary.matching.name}.trace.json`)}`);
  return computeExitCode(analysis);
}

function computeExitCode({
  reproduction,
  withoutPreVote,
  withPreVote,
  prevention,
}: IncidentCaseStudyAnalysis): number {
  const fixResults = [...withPreVote.results, ...prevention.results];
  if (fixResults.some(({ verdict }) => verdict === "violated")) return 1;
  const isIncomplete = [...withoutPreVote.results, ...fixResults].some(
    ({ verdict }) => verdict === "unknown",
  );
  if (isIncomplete || reproduction.match.stopReason !== null) return 3;
  return isDisruptionPrevented(prevention) ? 0 : 1;
}

const screenWidth = 79;
const labelWidth = 34;
const columnWidth = 22;

function formatSummary({
  title,
  causeSummary,
  cause,
  reproduction,
  verdicts,
  bounds,
  fix,
}: IncidentCaseStudySummary): string {
  const paragraph = (text: string): readonly string[] => wrapText(text, "", "  ", screenWidth);
  const formatCell = ({ text, status }: VerdictCellData): string =>
    (status === "fail" ? terminalColors.red(text) : text) +
    " ".repeat(Math.max(1, columnWidth - text.length));
  const formatRow = (label: string, cells: readonly VerdictCellData[]): string =>
    (label.padEnd(labelWidth) + cells.map(formatCell).join("")).trimEnd();
  return [
    terminalColors.bold(title),
    "",
    ...paragraph(`Cause: ${causeSummary}`),
    ...cause.flatMap(({ time, text }) =>
      wrapText(text, `  ${time}  `, " ".repeat(time.length + 4), screenWidth),
    ),
    ...paragraph(reproduction),
    "",
    terminalColors.bold(
      formatRow(
        verdicts.caption,
        verdicts.columns.map((text) => ({ text })),
      ),
    ),
    ...verdicts.rows.map(({ label, cells }) => formatRow(`  ${label}`, cells)),
    ...bounds.flatMap(({ label, text, command }) =>
      command === undefined
        ? paragraph(`${label}: ${text}`)
        : [...paragraph(`${label}: ${text} For example:`), `  ${command}`],
    ),
    "",
    ...paragraph(`Prevention: ${fix}`),
  ].join("\n");
}
