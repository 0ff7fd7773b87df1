/** Quotes log lines as evidence, and describes a member's downtime. */

import { uniq, uniqBy } from "es-toolkit";

import type { CitedLogLine, LoggedWarning } from "#traces/logs/findings.ts";
import {
  formatLogTimeOfDay,
  sanitizeToSingleLine,
  type LogAnalysis,
} from "#checker/incident/diagnosis/analysis.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { shortenMessage } from "#traces/logs/parse/server-warnings.ts";
import {
  isFailedAttempt,
  type MemberDowntime,
  type ProcessExitKind,
} from "#checker/incident/diagnosis/lifecycle.ts";
import { groupWarnings } from "#checker/incident/diagnosis/warnings.ts";
import type { PlacedWarning } from "#checker/incident/diagnosis/placed-warnings.ts";
import { formatList, formatCountWithNoun } from "#traces/util/format.ts";

export const replaceIdsWithNames = (text: string, { nameOf }: LogAnalysis): string =>
  text.replaceAll(/\b[0-9a-f]{8,16}\b/g, nameOf);

export function citeLine({ member, line }: HistoryEvent, logs: LogAnalysis): CitedLogLine {
  // The text of a structured line lacks the fatal error, which is in a separate field.
  const text =
    line.source === "server" && line.event.kind === "panic" ? line.event.message : line.text;
  return {
    message: sanitizeToSingleLine(replaceIdsWithNames(shortenMessage(text), logs)),
    member: member.name,
    ...line.location,
  };
}

/** The maximum number of lines that a statement cites. The first ones and the last are kept. */
const maxCitedLines = 8;

export const citeLines = (lines: readonly HistoryEvent[], logs: LogAnalysis): CitedLogLine[] =>
  uniq(lines)
    .filter((_, i, all) => i < maxCitedLines - 1 || i === all.length - 1)
    .map((line) => citeLine(line, logs));

/** The predicate of a sentence about a member that exits in the given way. */
export const exitPhrases: Readonly<Record<ProcessExitKind, string>> = {
  stopped: "was stopped",
  crashed: "exited with a fatal error",
  reportedByHost: "exited",
  rebooted: "went down with its host",
  removed: "was removed from the cluster",
  unlogged: "went down",
};

/** Formats a time as " at 10:00:00", or as "" if the logs have no timestamps. */
export function formatAtTime(timeMs: number, logs: LogAnalysis, preposition = "at"): string {
  const time = formatLogTimeOfDay(logs, timeMs);
  return time === null ? "" : ` ${preposition} ${time}`;
}

/** Formats when a member went down. An exit without a timestamp only follows the line before it. */
export function formatExitTime({ exitLine, startMs }: MemberDowntime, logs: LogAnalysis) {
  const preposition = exitLine?.ms === null && exitLine.timeMs === startMs ? "after" : "at";
  return formatAtTime(startMs, logs, isFailedAttempt(exitLine) ? "by" : preposition);
}

/**
 * Describes an exit and any restart. A fatal error, or the host's report of the exit, is quoted.
 *
 * @param showsExitTime - Whether to state the time of the exit, if the logs show it.
 * @param quoted - The errors that were quoted before, and are not repeated. This one is added.
 */
export function describeDowntime(
  downtime: MemberDowntime,
  showsExitTime: boolean,
  logs: LogAnalysis,
  quoted = new Set<string>(),
): { message: string; quotesError?: boolean } {
  const { member, exit, startMs, earliestStartMs, endMs, exitLine, restartLine } = downtime;
  let text = `${logs.nameOf(member)} ${exitPhrases[exit]}`;
  if (showsExitTime && (earliestStartMs === startMs || isFailedAttempt(exitLine)))
    text += formatExitTime(downtime, logs);
  else if (isFailedAttempt(exitLine)) text += " by then";
  const hasError = exitLine !== null && (exit === "crashed" || exit === "reportedByHost");
  const error = hasError ? citeLine(exitLine, logs).message : null;
  const quotesError = error !== null && !quoted.has(error);
  if (quotesError) {
    text += ` ("${error}")`;
    quoted.add(error);
  }
  if (restartLine !== null)
    text += `. It restarted${restartLine.ms === null ? "" : formatAtTime(endMs, logs)}`;
  return { message: `${text}.`, ...(quotesError && { quotesError }) };
}

export const citeWarning = (
  { text, member, location }: PlacedWarning,
  logs: LogAnalysis,
): CitedLogLine => ({
  message: sanitizeToSingleLine(replaceIdsWithNames(text, logs)),
  member,
  ...location,
});

/** Quotes the first warning of each group. */
export const quoteWarnings = (groups: ReturnType<typeof groupWarnings>, logs: LogAnalysis) =>
  groups.map(({ lines, ...group }): LoggedWarning => {
    const { count, serious } = group;
    const evidence = uniqBy(lines, ({ member }) => member).map((line) => citeWarning(line, logs));
    const members = formatList(evidence.map(({ member }) => sanitizeToSingleLine(member)));
    const { timeMs } = lines.at(-1)!;
    let source = `${count === 1 ? "1 line" : `first of ${formatCountWithNoun(count, "line")}`} of ${members}`;
    if (serious && timeMs !== null)
      source += formatAtTime(timeMs, logs, count === 1 ? "at" : "until");
    return { message: `"${evidence[0]!.message}" (${source})`, evidence, ...group };
  });
