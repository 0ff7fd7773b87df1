/**
 * Runs `quorate validate` on Jepsen histories. It checks the linearizability of each and prints its
 * result at once. A malformed history does not stop the others: its error is reported at the end.
 */

import { basename, join } from "node:path";

import { compact, uniq } from "es-toolkit";

import type { OverallVerdict } from "#checker/verdict/decide.ts";
import type { LogValidationReport } from "#traces/format/validation-report.ts";
import type { LinearizabilityResult } from "#checker/analysis/jepsen/schema.ts";
import {
  hashForFileName,
  sanitizeFileName,
  serializeQuorateDocument,
} from "#traces/format/write.ts";
import { classifyDestination } from "#traces/save/destination.ts";
import { saveFile } from "#traces/save/save-files.ts";
import {
  isSkippedFile,
  readClientHistory,
  type ClassifiedFile,
} from "#checker/analysis/jepsen/client-files.ts";
import type {
  ClientHistory,
  HistoryReadingOptions,
} from "#checker/analysis/jepsen/client-history.ts";
import {
  abbreviate,
  describeViolation,
  formatHistorySize,
  formatHistoryVerdict,
  formatInvolvedRow,
  involvedColumns,
  listHistoryNotes,
  maxShownViolations,
} from "#checker/analysis/jepsen/render/linearizability.ts";
import { formatCountWithNoun, formatList, wrapText } from "#traces/util/format.ts";
import { hideLocalPaths } from "#traces/util/files.ts";
import { startLimits, type SearchLimitOptions } from "#checker/core/default-limits.ts";
import { checkLinearizability } from "#checker/analysis/jepsen/linearizability.ts";
import { HistoryTooLargeError } from "#checker/analysis/jepsen/memory-guard.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { formatTerminalTable } from "#checker/cli/output/table.ts";
import { formatReportNote } from "#checker/cli/output/validation-report.ts";

interface HistoryOptions extends HistoryReadingOptions, SearchLimitOptions {
  readonly format: "text" | "json";
  readonly out?: string;
}

/**
 * Checks each history within its own limits, and with `--out` draws its timeline.
 *
 * @param logs - The report on any logs that were given with the histories. The JSON includes it.
 * @throws UsageError if a history is malformed or a timeline cannot be saved, but only after the
 *   other results have been printed.
 */
export async function validateClientHistories(
  files: readonly ClassifiedFile[],
  options: HistoryOptions,
  out: (text: string) => void,
  logs?: LogValidationReport,
): Promise<OverallVerdict> {
  const run: HistoryRun = { files, logs, startMs: Date.now(), results: [], errors: [] };
  const isText = options.format === "text";
  const histories = files.filter((file) => !isSkippedFile(file));
  if (options.out && classifyDestination(options.out) === "html" && histories.length > 1)
    throw new UsageError(`--out ${options.out}: there are several histories; expected a folder.`);

  for (const file of histories) {
    const checked = await checkFile(file, options, run.errors);
    if (checked === null) continue;
    run.results.push(checked.result);
    if (isText) out(formatResult(checked.history, checked.result));
  }

  const ending = isText ? formatTextEnding(run) : compact([formatJson(run)]);
  for (const text of ending) out(text);
  if (run.errors.length > 0) throw combineErrors(run.errors);
  if (countResults("not-linearizable", run) > 0) return "fail";
  return countResults("unknown", run) > 0 ? "unknown" : "pass";
}

/** The files of a command, and what is known about them so far. */
interface HistoryRun {
  readonly files: readonly ClassifiedFile[];
  readonly logs: LogValidationReport | undefined;
  readonly startMs: number;
  readonly results: LinearizabilityResult[];
  readonly errors: UsageError[];
}

/** Adds to `errors` if the history is malformed, and then returns null, or if its timeline cannot be saved. */
async function checkFile(file: ClassifiedFile, options: HistoryOptions, errors: UsageError[]) {
  // The user's time limit includes the reading. The default one does not, since histories can be large.
  const userLimits = options.maxSeconds === undefined ? null : startLimits(options);
  const history = await readClientHistory(file, options).catch(returnUsageError);
  if (history instanceof UsageError) {
    // The command line then shows an example of a valid history.
    if (!(history instanceof HistoryTooLargeError)) history.fileKind = "history";
    errors.push(history);
    return null;
  }

  const result = checkLinearizability(history, userLimits ?? startLimits(options));
  if (options.out === undefined) return { history, result };
  const html = await saveTimeline(history, result, options.out).catch(returnUsageError);
  if (typeof html === "string") return { history, result: { ...result, html } };
  errors.push(html);
  return { history, result };
}

/** One bad file must not keep the others from being checked. Any other error is a bug. */
function returnUsageError(error: unknown): UsageError {
  if (error instanceof UsageError) return error;
  throw error;
}

/** Returns the first error, with a count of all. */
function combineErrors(errors: readonly UsageError[]): UsageError {
  const count = errors.length > 1 ? ` There were errors in ${errors.length} files.` : "";
  const combined = new UsageError(errors[0]!.message + count);
  combined.fileKind = errors.find(({ fileKind }) => fileKind !== undefined)?.fileKind;
  return combined;
}

const countResults = (verdict: LinearizabilityResult["verdict"], { results }: HistoryRun): number =>
  results.filter((result) => result.verdict === verdict).length;

/** Returns the report, or "" while no history has been checked. */
function formatJson({ files, logs, startMs, results }: HistoryRun): string {
  if (results.length === 0) return "";
  const report = {
    format: "quorate-linearizability",
    version: 2,
    histories: results,
    logs,
    skipped: files.filter(isSkippedFile).map(({ name }) => name),
    run: { seconds: (Date.now() - startMs) / 1000 },
  };
  const paths = files.map(({ name }) => name);
  return serializeQuorateDocument(hideLocalPaths(report, paths)).trimEnd();
}

/** Returns the lines after the last result: a summary of several histories, and the skipped files. */
function formatTextEnding(run: HistoryRun): string[] {
  const notes = listSkipNotes(run.files.filter(isSkippedFile)).map(formatReportNote);
  if (run.results.length < 2) return notes;
  const counts = [
    `${countResults("linearizable", run)} linearizable`,
    `${countResults("not-linearizable", run)} not linearizable`,
    `${countResults("unknown", run)} unknown`,
  ];
  return [`${run.results.length} histories: ${counts.join(", ")}.`, ...notes];
}

/** Returns notes that name the files that were not checked. */
export function listSkipNotes(files: readonly ClassifiedFile[]): string[] {
  const byReason = Map.groupBy(files, ({ isCopy }) =>
    isCopy ? "in which Jepsen repeats a history" : "without Raft lines or a Jepsen history",
  );
  return [...byReason].map(([reason, group]) => {
    const names = formatList(uniq(group.map(({ name }) => abbreviate(basename(name)))));
    return `skipped ${formatCountWithNoun(group.length, "file")} ${reason}: ${names}`;
  });
}

/** Saves the HTML timeline, and returns its path. In a folder, its name is unique to the history. */
async function saveTimeline(
  history: ClientHistory,
  result: LinearizabilityResult,
  out: string,
): Promise<string> {
  const { renderClientHistoryPage } =
    await import("#checker/analysis/jepsen/render/client-history.tsx");
  const name = `${sanitizeFileName(basename(history.file))}.${hashForFileName(history)}.html`;
  const shared = hideLocalPaths(result, [history.file]);
  const page = await renderClientHistoryPage({ ...history, file: shared.file }, shared);
  const path = classifyDestination(out) === "html" ? out : join(out, name);
  saveFile(path, page);
  return path;
}

function formatResult({ nemesis }: ClientHistory, result: LinearizabilityResult): string {
  const lines = [`${formatHistoryVerdict(result)}: ${formatHistorySize(result)}.`];
  for (const violation of result.violations.slice(0, maxShownViolations)) {
    const { involved, operation } = violation;
    const rows = involved.map((other) => formatInvolvedRow(other, violation));
    const table = formatTerminalTable({ head: involvedColumns, rows });
    lines.push("", ...wrapText(describeViolation(violation), "", "", 79));
    lines.push(...table.map((row) => `  ${row}`));
    const fault = nemesis.findLast(({ at }) => at < operation.completedAt!);
    if (fault !== undefined)
      lines.push(`  Last nemesis event (line ${fault.line}): ${abbreviate(fault.text)}`);
  }
  if (result.violations.length > 0) lines.push("");
  lines.push(...listHistoryNotes(result).map(formatReportNote));
  if (result.html !== undefined) lines.push(`Timeline: ${result.html}`);
  return lines.join("\n");
}
