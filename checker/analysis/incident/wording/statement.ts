/**
 * Builds the statements of a report, and formats their times and citations. A statement is a sentence
 * together with the log lines that prove it:
 *
 *     The leader, a, was stopped at 10:41:08. [a.log:90]
 */

import { basename } from "node:path";

import { compact, sortBy, uniq } from "es-toolkit";

import type { Fact, FactOf } from "#checker/analysis/incident/explain/facts.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import type { HistoryEvent } from "#checker/analysis/logs/history/causal-order.ts";
import { elideCommonDomain } from "#checker/analysis/logs/history/common-domain.ts";
import type { LogLine, LogTimestamp } from "#checker/analysis/logs/history/history.ts";
import type { SourceLocation } from "#traces/files/location.ts";
import { formatTimeOfDay } from "#checker/analysis/logs/history/timestamps.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatDuration, formatList } from "#traces/util/format.ts";

/**
 * Creates a statement. Control characters are escaped, because names and quotations come from untrusted
 * logs.
 */
export const citeLines = (
  text: string,
  lines: readonly { readonly location: SourceLocation; readonly text: string }[],
): Statement => ({
  text: toPlainLine(text),
  lines: lines.map((line) => ({ ...line.location, text: toPlainLine(line.text) })),
});

export const citeFacts = (
  text: string,
  facts: readonly Pick<Fact, "source" | "proof">[],
  further: readonly LogLine[] = [],
): Statement => citeLines(text, [...facts.map(selectCitedLine), ...further]);

const selectCitedLine = ({ proof, source }: Pick<Fact, "source" | "proof">) => proof ?? source.line;

/** Returns the timestamp of an event's line, or of a nearby `line` of its member, on the report's clock. */
function toReportClock(event: HistoryEvent, line: LogLine = event.line): LogTimestamp | null {
  const { timestamp } = line;
  return timestamp && { ...timestamp, ms: timestamp.ms - (event.clockAheadMs ?? 0) };
}

/** Returns a time of day such as "10:41:08", on the report's clock, or null if the line has none. */
export const formatTime = ({ source }: Pick<Fact, "source">): string | null =>
  formatTimeOfDay(toReportClock(source));

/** Returns " at 10:41:08" for the line that is cited, or "" if that line has no time. */
export const formatAtTime = (fact: Pick<Fact, "source" | "proof">): string => formatAtTimes([fact]);

/** Returns " at 10:41:08" if the cited lines have one time, and else " between 10:41:08 and 10:41:10". */
export function formatAtTimes(facts: readonly Pick<Fact, "source" | "proof">[]): string {
  const timestamps = compact(facts.map(({ source, proof }) => toReportClock(source, proof)));
  // Small differences between clocks are not corrected. In causal order, the range could then leave
  // out the time of a cited line.
  const times = sortBy(timestamps, [toLocalMs]).map(formatTimeOfDay);
  const [first, last] = [times[0], times.at(-1)];
  if (first == null) return "";
  return first === last ? ` at ${first}` : ` between ${first} and ${last}`;
}

const toLocalMs = ({ ms, utcOffsetMs }: LogTimestamp): number => ms + utcOffsetMs;

/** Formats the times of the first and the last fact as "05:51:09-14", or as "05:51:09-06:10:20". */
export function formatTimeRange(facts: readonly Fact[]): string | null {
  const [from, to] = [toReportClock(facts[0]!.source), toReportClock(facts.at(-1)!.source)];
  const [first, last] = [formatTimeOfDay(from), formatTimeOfDay(to)];
  if (first === null || last === null || last === first) return first;
  if (toLocalMs(to!) < toLocalMs(from!)) return first;

  const minute = first.slice(0, -"SS".length);
  return `${first}-${last.startsWith(minute) ? last.slice(minute.length) : last}`;
}

/** Lists the members that have logged some facts, as in "a, b and c". */
export const formatMembers = (facts: readonly Pick<Fact, "member">[]): string =>
  formatList(uniq(facts.map(({ member }) => member)).sort());

export const formatStall = ({ isDisk, durationMs }: FactOf<"stalled">): string =>
  `${isDisk ? "waited for its disk" : "sent no heartbeat"} for ${formatDuration(durationMs)}`;

/** Of more lines than this in one file, only the range is shown. */
const maxLinesPerFile = 3;

/**
 * Formats locations as "a.log:12,40 b.log:7-95". With a single file, that is just "12,40".
 *
 * @param files - All files of the logs. If two have the same name, whole paths are shown.
 */
function formatLocations({ lines }: Statement, files: readonly string[]): string {
  const names = files.map((file) => basename(file));
  const labels = elideCommonDomain(uniq(names).length === files.length ? names : files);
  const parts = [...Map.groupBy(lines, ({ file }) => file)].map(([file, cited]) => {
    const sorted = uniq(cited.map(({ line }) => line)).sort((a, b) => a - b);
    const numbers =
      sorted.length > maxLinesPerFile ? `${sorted[0]}-${sorted.at(-1)}` : sorted.join(",");
    return files.length === 1
      ? numbers
      : `${labels[files.indexOf(file)] ?? basename(file)}:${numbers}`;
  });
  return toPlainLine(parts.join(" "));
}

/** Like {@link formatLocations}, but says what bare numbers are, as in "lines 12,40". */
export function formatCitation(statement: Statement, files: readonly string[]): string {
  const locations = formatLocations(statement, files);
  if (files.length > 1) return locations;
  const count = uniq(statement.lines.map(({ line }) => line)).length;
  return `${count === 1 ? "line" : "lines"} ${locations}`;
}
