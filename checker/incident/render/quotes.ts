/**
 * Turns log lines into the evidence of a statement. A cited line has its location, and a text in which
 * IDs are replaced by names. For example, "8e9e05c52164694d became leader at term 3" is cited as
 * "mn-0 became leader at term 3".
 */

import { uniq, uniqBy } from "es-toolkit";

import {
  formatLogTimeOfDay,
  sanitizeToSingleLine,
  type LogAnalysis,
} from "#checker/incident/diagnosis/analysis.ts";
import { readFatalError } from "#checker/incident/diagnosis/failures.ts";
import type { PlacedWarning } from "#checker/incident/diagnosis/placed-warnings.ts";
import type { WarningGroup } from "#checker/incident/diagnosis/warnings.ts";
import type { CitedLogLine, LoggedWarning } from "#traces/logs/findings.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { shortenMessage } from "#traces/logs/parse/server-warnings.ts";
import { formatCountWithNoun, formatList } from "#traces/util/format.ts";

export function citeLine(event: HistoryEvent, logs: LogAnalysis): CitedLogLine {
  const text = shortenMessage(readFatalError(event) ?? event.line.text);
  return {
    message: sanitizeToSingleLine(replaceIdsWithNames(text, logs)),
    member: event.member.name,
    ...event.line.location,
  };
}

const maxCitedLines = 8;

/** Cites each line once. Of many lines, it keeps the first ones and the last. */
export function citeLines(lines: readonly HistoryEvent[], logs: LogAnalysis): CitedLogLine[] {
  const distinct = uniq(lines);
  const kept = distinct.filter((_, i) => i < maxCitedLines - 1 || i === distinct.length - 1);
  return kept.map((line) => citeLine(line, logs));
}

export function citeWarning(warning: PlacedWarning, logs: LogAnalysis): CitedLogLine {
  const { text, member, location } = warning;
  return { message: sanitizeToSingleLine(replaceIdsWithNames(text, logs)), member, ...location };
}

/** Quotes the first warning of a group, as in `"slow fdatasync" (first of 9 lines of a and b)`. */
export function quoteWarnings({ lines, ...group }: WarningGroup, logs: LogAnalysis): LoggedWarning {
  const evidence = uniqBy(lines, ({ member }) => member).map((line) => citeWarning(line, logs));
  const writers = formatList(evidence.map(({ member }) => sanitizeToSingleLine(member)));
  const isSingle = group.count === 1;
  const count = isSingle ? "1 line" : `first of ${formatCountWithNoun(group.count, "line")}`;

  // A serious warning may come from any time, whereas the others come from around the outage.
  const lastMs = lines.at(-1)!.timeMs;
  const showsTime = group.serious && lastMs !== null;
  const when = showsTime ? formatAtTime(lastMs, logs, isSingle ? "at" : "until") : "";
  return {
    message: `"${evidence[0]!.message}" (${count} of ${writers}${when})`,
    evidence,
    ...group,
  };
}

/** A hexadecimal word that is not the ID of a member stays as it is. */
export const replaceIdsWithNames = (text: string, { nameOf }: LogAnalysis): string =>
  text.replaceAll(/\b[0-9a-f]{8,16}\b/g, nameOf);

/** Formats a time as " at 10:00:00", with the leading space, or as "" if the logs have no timestamps. */
export function formatAtTime(timeMs: number, logs: LogAnalysis, preposition = "at"): string {
  const time = formatLogTimeOfDay(logs, timeMs);
  return time === null ? "" : ` ${preposition} ${time}`;
}
