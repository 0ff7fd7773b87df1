/**
 * Runs `quorate validate` on files that may be etcd's logs. The folder of a Jepsen run has both logs
 * and a client history, so this sorts the files first. It checks the invariants of the logs, and passes
 * the histories to validate-histories.ts.
 */

import { formatValidationReport } from "#checker/cli/output/validation-report.ts";
import { isUnreadByInvariants } from "#checker/analysis/incident/invariants/unread-lines.ts";
import { canBeValidated, validateLogs } from "#checker/analysis/incident/invariants/validate.ts";
import type { ClassifiedFile } from "#checker/analysis/jepsen/client-files.ts";
import { combineVerdicts, type OverallVerdict } from "#checker/verdict/decide.ts";
import type { LogValidationReport } from "#traces/format/validation-report.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { NoLogError } from "#checker/analysis/logs/parse/errors.ts";
import { parseMemberAlias } from "#checker/analysis/logs/parse/member-names.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";
import { hideLocalPaths } from "#traces/util/files.ts";
import { unwrapOrThrowUsageError, UsageError } from "#traces/util/usage-error.ts";
import { runReplayCommand } from "./replay.ts";
import { listSkipNotes, validateClientHistories } from "./validate-histories.ts";

export interface ValidateLogsCommandOptions {
  /** The names that the user gave to members, each as NAME=ID. */
  readonly member: readonly string[];
  readonly maxSeconds?: number;
  readonly format: "text" | "json";
}

interface SortedFiles {
  /** What was read from the files that are no histories. It is an error if none is a log. */
  readonly logs: LogHistory | NoLogError;
  /** The histories, and the files without a line that can be validated. */
  readonly nonLogs: readonly ClassifiedFile[];
  readonly hasLogs: boolean;
  readonly hasHistories: boolean;
}

const overallVerdicts = { consistent: "pass", violated: "fail", unknown: "unknown" } as const;

/** Takes the options, and throws, as `validateFiles` does. */
export async function validateMixedFiles(
  files: readonly ClassifiedFile[],
  options: ValidateLogsCommandOptions,
  out: (text: string) => void,
  givenFlags: readonly string[],
): Promise<OverallVerdict> {
  if (isRequestToReplay(files, givenFlags))
    return combineVerdicts(files.map(({ name }) => runReplayCommand(name, out)));

  const sorted = await sortFiles(files, options);
  rejectUnsupportedFiles(sorted);
  rejectIdleOptions(givenFlags, sorted);
  const { nonLogs, hasLogs, hasHistories } = sorted;
  if (hasHistories && !hasLogs) return validateClientHistories(nonLogs, options, out);

  const report = validateLogFiles(sorted);
  const shareable = hideLocalPaths(
    report,
    files.map(({ name }) => name),
  );
  if (!hasHistories) {
    const isText = options.format === "text";
    out(isText ? formatValidationReport(shareable) : serializeQuorateDocument(shareable).trimEnd());
    return overallVerdicts[report.verdict];
  }
  // As JSON, the report on the logs becomes a part of that on the histories.
  if (options.format === "text") out(`${formatValidationReport(shareable)}\n`);
  const ofHistories = await validateClientHistories(nonLogs, options, out, shareable);
  return combineVerdicts([overallVerdicts[report.verdict], ofHistories]);
}

const flagsOfReplay = ["--quiet", "--max-seconds", "--max-memory"];

/**
 * Tests whether the user ran `validate` on traces, in which case we replay them. An option that only
 * `validate` has rules that out.
 */
function isRequestToReplay(files: readonly ClassifiedFile[], flags: readonly string[]): boolean {
  const areTraces = files.length > 0 && files.every(({ isTrace }) => isTrace);
  return areTraces && flags.every((flag) => flagsOfReplay.includes(flag));
}

/** A history shows in a file's first lines, but only reading the rest shows which of the others are logs. */
async function sortFiles(
  files: readonly ClassifiedFile[],
  options: ValidateLogsCommandOptions,
): Promise<SortedFiles> {
  const members = options.member.map((text) => unwrapOrThrowUsageError(parseMemberAlias(text)));
  const possibleLogs = files.filter(({ isHistory, isByproduct }) => !isHistory && !isByproduct);
  const reading = { members, maxSeconds: options.maxSeconds, isUnread: isUnreadByInvariants };
  const logs = await readLogs(possibleLogs, reading).catch((error: unknown) => {
    if (error instanceof NoLogError) return error;
    throw error;
  });
  const sources = logs instanceof NoLogError || !canBeValidated(logs) ? [] : logs.sources;
  return {
    logs,
    nonLogs: files.filter(({ name }) => !sources.some(({ file }) => file === name)),
    hasLogs: sources.length > 0,
    hasHistories: files.some(({ isHistory }) => isHistory),
  };
}

/**
 * Refuses a file in a known but unsupported format. It is merely skipped if it was found in a directory
 * that also has something to check.
 */
function rejectUnsupportedFiles({ nonLogs, hasLogs, hasHistories }: SortedFiles): void {
  const hasNothingElse = !hasLogs && !hasHistories;
  for (const { name, otherFormat, isNamed } of nonLogs)
    if (otherFormat !== undefined && (isNamed || hasNothingElse))
      throw new UsageError(
        `${name}: ${otherFormat} cannot be checked. Expected a log of etcd or a Jepsen history.`,
      );
}

const flagsOfHistories = [
  "--data-type",
  "--independent",
  "--no-independent",
  "--initial-value",
  "--out",
  "--max-states",
];

function rejectIdleOptions(
  givenFlags: readonly string[],
  { hasLogs, hasHistories }: SortedFiles,
): void {
  for (const flag of givenFlags) {
    if (!hasHistories && flagsOfHistories.includes(flag))
      throw new UsageError(
        `${flag} applies to a client history, not to etcd's logs. "quorate incident" finds their traces.`,
      );
    if (hasHistories && !hasLogs && flag === "--member")
      throw new UsageError(`${flag} applies to etcd's logs, not to a client history.`);
  }
}

/** @throws UsageError if no log could be read. */
function validateLogFiles({ logs, nonLogs, hasHistories }: SortedFiles): LogValidationReport {
  if (logs instanceof NoLogError) throw logs;
  const startMs = Date.now();

  // Jepsen saves its own log beside those of etcd, and the report on the histories names what was skipped.
  const skipped = logs.skipped.filter(({ isDamaged }) => isDamaged || !hasHistories);
  const validation = validateLogs({ ...logs, skipped });

  const others = nonLogs.filter(({ name }) =>
    skipped.some(({ file, mayBeLog }) => file === name && !mayBeLog),
  );
  const notes = [...validation.notes, ...listSkipNotes(others)];
  return { ...validation, notes, run: { seconds: (Date.now() - startMs) / 1000 } };
}
