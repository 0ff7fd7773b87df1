/** Reads and rewrites the timestamps of recorded logs, independently of the parser under test. */

import type { RecordedLogFile } from "./recording.ts";

export interface TimedLine {
  readonly text: string;
  /** The time of the line, in milliseconds since the Unix epoch. */
  readonly timeMs: number;
}

/** Matches the timestamp of a line. */
const timestampPattern = /(\d{4})([-/])(\d\d)\2(\d\d)([T ])(\d\d:\d\d:\d\d)(\.\d+)?/;

const parseWholeSecondsMs = ([, year, , month, day, , time]: RegExpExecArray): number =>
  Date.parse(`${year}-${month}-${day}T${time}Z`);

/**
 * Splits a log into lines whose times never decrease. A line without a timestamp, such as a
 * panic, gets the time of the next line that has one.
 */
export function splitIntoTimedLines({ text: content }: RecordedLogFile): TimedLine[] {
  const lines: TimedLine[] = [];
  let pending: string[] = [];
  let timeMs = 0;
  for (const line of content.trimEnd().split("\n")) {
    pending.push(line);
    const match = timestampPattern.exec(line);
    if (match === null) continue;
    timeMs = Math.max(timeMs, parseWholeSecondsMs(match) + 1000 * Number(match[7] ?? 0));
    lines.push(...pending.map((text) => ({ text, timeMs })));
    pending = [];
  }
  return [...lines, ...pending.map((text) => ({ text, timeMs }))];
}

export const joinIntoLog = (
  name: string,
  lines: readonly Pick<TimedLine, "text">[],
): RecordedLogFile => ({
  name,
  text: lines.map(({ text }) => `${text}\n`).join(""),
});

/**
 * Returns the log as it would be if the host's clock were `offsetMs` ahead. A timestamp without
 * fractional seconds is shifted by whole seconds.
 */
export function shiftLogClock(
  { name, text: content }: RecordedLogFile,
  offsetMs: number,
): RecordedLogFile {
  const shiftLine = (text: string): string => {
    const match = timestampPattern.exec(text);
    if (match === null) return text;
    const [timestamp, , dateSeparator = "-", , , timeSeparator = "T", , fraction = ""] = match;
    const shiftMs =
      fraction === ""
        ? 1000 * Math.round(offsetMs / 1000)
        : Number(fraction.slice(1, 4).padEnd(3, "0")) + offsetMs;
    const iso = new Date(parseWholeSecondsMs(match) + shiftMs).toISOString();
    const date = iso.slice(0, 10).replaceAll("-", dateSeparator);
    const time = fraction === "" ? iso.slice(11, 19) : iso.slice(11, 23) + fraction.slice(4);
    return text.replace(timestamp, date + timeSeparator + time);
  };
  return { name, text: content.split("\n").map(shiftLine).join("\n") };
}
