/** `quorate validate` on client histories: checks their linearizability and reports on each. */

import { basename, join } from "node:path";

import type { LogValidationReport } from "#checker/reports/validation.ts";
import type { LinearizabilityResult } from "#checker/reports/linearizability.ts";
import {
  hashForFileName,
  sanitizeFileName,
  serializeQuorateDocument,
  saveReportFiles,
} from "#traces/format/write.ts";
import {
  isSkippedFile,
  readClientHistory,
  type ClassifiedFile,
} from "#checker/jepsen/client-files.ts";
import type { ClientHistory, HistoryReadingOptions } from "#checker/jepsen/client-history.ts";
import {
  abbreviate,
  describeViolation,
  formatHistorySize,
  formatHistoryVerdict,
  formatInvolvedRow,
  involvedColumns,
  listHistoryNotes,
  maxShownViolations,
} from "#checker/jepsen/render/linearizability.ts";
import { formatCountWithNoun, formatList, wrapText } from "#traces/util/format.ts";
import { hideLocalPaths } from "#traces/util/files.ts";
import { groupToMap } from "#traces/util/group.ts";
import { defaultMaxSeconds } from "#checker/plan/default-limits.ts";
import { checkLinearizability } from "#checker/jepsen/linearizability.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { formatTerminalTable } from "#checker/cli/output/table.ts";
import { formatReportNote } from "#checker/cli/output/validation-report.ts";
import { setPartialReport, startCommandClock } from "#checker/cli/output/supervisor.ts";
import type { SearchLimitOptions } from "#checker/plan/options/schema.ts";

interface HistoryOptions extends HistoryReadingOptions, SearchLimitOptions {
  readonly format: "text" | "json";
  readonly out?: string;
}

/**
 * Checks each history within its own limits, and with `--out` draws its timeline.
 *
 * @returns The exit code: 1 if a history or `logs` fails its check, or else 3 if one is undecided.
 * @throws UsageError if a history is malformed or a timeline cannot be saved, but only after the
 *   other results have been printed.
 */
export async function validateClientHistories(
  files: readonly ClassifiedFile[],
  options: HistoryOptions,
  out: (text: string) => void,
  logs?: LogValidationReport,
): Promise<number> {
  const paths = files.map(({ name }) => name);
  const skipped = files.filter(isSkippedFile).map(({ name }) => name);
  const startMs = Date.now();
  const histories: LinearizabilityResult[] = [];
  const errors: string[] = [];
  let fileKind: UsageError["fileKind"];
  function keepError(error: unknown): undefined {
    if (!(error instanceof UsageError)) throw error;
    errors.push(error.message);
  }
  const count = (verdict: LinearizabilityResult["verdict"]): number =>
    histories.filter((result) => result.verdict === verdict).length;
  const hasFailed = () => count("not-linearizable") > 0 || logs?.verdict === "violated";
  function formatJson(): string {
    const run = { seconds: (Date.now() - startMs) / 1000 };
    const report = { format: "quorate-linearizability", version: 2, histories, logs, skipped, run };
    return serializeQuorateDocument(hideLocalPaths(report, paths)).trimEnd();
  }
  for (const file of files) {
    if (isSkippedFile(file)) continue;
    const startSearch = startCommandClock(options);
    setPartialReport(() => ({
      text: options.format === "json" && histories.length > 0 ? formatJson() : "",
      exitCode: hasFailed() ? 1 : 3,
    }));
    const history = await readClientHistory(file, options).catch(keepError);
    if (history === undefined) {
      fileKind = "history";
      continue;
    }
    let result = checkLinearizability(history, startSearch(defaultMaxSeconds));
    if (options.out !== undefined) {
      const html = await saveTimeline(history, result, options.out).catch(keepError);
      if (html !== undefined) result = { ...result, html };
    }
    histories.push(result);
    if (options.format === "text") out(formatResult(history, result));
  }
  if (options.format === "json" && histories.length > 0) out(formatJson());
  if (options.format === "text" && histories.length > 1) {
    const counts = `${count("linearizable")} linearizable, ${count("not-linearizable")} not linearizable, ${count("unknown")} unknown`;
    out(`${histories.length} histories: ${counts}.`);
  }
  if (options.format === "text")
    for (const note of listSkipNotes(files.filter(isSkippedFile))) out(formatReportNote(note));
  const more = errors.length > 1 ? ` There were errors in ${errors.length} files.` : "";
  if (errors.length > 0) throw Object.assign(new UsageError(errors[0]! + more), { fileKind });
  if (hasFailed()) return 1;
  return count("unknown") > 0 || logs?.verdict === "unknown" ? 3 : 0;
}

/** Returns notes that name the files that were not checked. */
export function listSkipNotes(files: readonly ClassifiedFile[]): string[] {
  const byReason = groupToMap(files, ({ isCopy }) =>
    isCopy ? "in which Jepsen repeats a history" : "without Raft lines or a Jepsen history",
  );
  return [...byReason].map(([reason, group]) => {
    const names = formatList(group.map(({ name }) => abbreviate(basename(name))));
    return `skipped ${formatCountWithNoun(group.length, "file")} ${reason}: ${names}`;
  });
}

/** Saves the HTML timeline under a name that is unique to the history, and returns its path. */
async function saveTimeline(
  history: ClientHistory,
  result: LinearizabilityResult,
  directory: string,
): Promise<string> {
  const { renderClientHistoryPage } = await import("#checker/jepsen/render/client-history.tsx");
  const name = `${sanitizeFileName(basename(history.file))}.${hashForFileName(history)}.html`;
  const shared = hideLocalPaths(result, [history.file]);
  const page = await renderClientHistoryPage({ ...history, file: shared.file }, shared);
  saveReportFiles(directory, new Map([[name, page]]));
  return join(directory, name);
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
