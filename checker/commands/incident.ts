/**
 * `quorate incident`: reproduces the etcd 3.1.4 incident that the top-level README describes, and
 * verifies the fix.
 */

import { join } from "node:path";
import { fileURLToPath } from "node:url";

import type { Command } from "commander";

import { wrapText } from "../../traces/util/format.ts";
import type { VerdictCellData } from "../../traces/render/html/incident-report.tsx";
import { isRunningFromSource } from "../command-hint.ts";
import type { IncidentCaseStudyAnalysis } from "../histories/incident-analysis.ts";
import type { IncidentCaseStudySummary } from "../histories/incident-summary.ts";
import { unwrapOrThrowUsageError } from "../usage-error.ts";
import { addQuietOption } from "./options.ts";
import type { CommandContext } from "./options.ts";
import { runInterruptibleSearch } from "./output/progress.ts";
import { terminalColors } from "./output/terminal.ts";

interface IncidentCaseStudyCommandOptions {
  /** The directory for the HTML report and the traces. */
  readonly out: string;
  readonly quiet: boolean;
}

export function addIncidentCaseStudyCommand(
  program: Command,
  { out, setExitCode }: CommandContext,
): void {
  addQuietOption(program.command("incident"))
    .description("reproduce incident etcd#9464 and verify the fix")
    .option("--out <dir>", "directory for traces and HTML reports", join("traces-out", "incident"))
    .action(async (options: IncidentCaseStudyCommandOptions) => {
      setExitCode(await runIncidentCaseStudyCommand(options, out));
    });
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
async function runIncidentCaseStudyCommand(
  options: IncidentCaseStudyCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  // Other commands need no log parser, so these modules are loaded on demand.
  const { readHistoryFromFiles } = await import("../../traces/logs/ingest/read-files.ts");
  const { reproduceAndCheckRejoinIncident } = await import("../histories/incident-analysis.ts");
  const { isDisruptionPrevented, summarizeIncidentCaseStudy } =
    await import("../histories/incident-summary.ts");
  const history = unwrapOrThrowUsageError(await readHistoryFromFiles([incidentLogPath]));
  const analysis = await runInterruptibleSearch(options, (context) =>
    reproduceAndCheckRejoinIncident(history, context),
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
  return computeExitCode(analysis, isDisruptionPrevented(analysis.prevention));
}

function computeExitCode(
  { reproduction, withoutPreVote, withPreVote, prevention }: IncidentCaseStudyAnalysis,
  isPrevented: boolean,
): number {
  const fixResults = [...withPreVote.results, ...prevention.results];
  if (fixResults.some(({ verdict }) => verdict === "violated")) return 1;
  const isIncomplete = [...withoutPreVote.results, ...fixResults].some(
    ({ verdict }) => verdict === "unknown",
  );
  if (isIncomplete || reproduction.match.stopReason !== null) return 3;
  return isPrevented ? 0 : 1;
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
