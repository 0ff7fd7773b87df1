/** Formats where and when a statement's lines were logged, for both the screen and the report. */

import { uniq } from "es-toolkit";

import type { OutageEvent, SourceLocation } from "#traces/logs/findings.ts";
import { groupToMap } from "#traces/util/group.ts";

/** Of more lines than this in one file, only the range is shown. */
const maxLinesPerFile = 3;

/**
 * Formats locations as "a.log:12,40 b.log:7-95", as "#1:12,40 #2:7-95", or without a file as "12,40".
 *
 * @param files - All files of the logs. Their order gives each its number.
 */
export function formatCitations(
  evidence: readonly SourceLocation[],
  files: readonly string[],
  { omitsFile = false } = {},
): string {
  const parts = [...groupToMap(evidence, ({ file }) => file)].map(([file, cited]) => {
    const lines = uniq(cited.map(({ line }) => line)).sort((a, b) => a - b);
    const numbers =
      lines.length > maxLinesPerFile ? `${lines[0]}-${lines.at(-1)}` : lines.join(",");
    if (omitsFile) return numbers;
    const label = areCitedByNumber(files) ? `#${files.indexOf(file) + 1}` : splitPath(file).name;
    return `${label}:${numbers}`;
  });
  return parts.join(" ");
}

/**
 * Tests whether files are cited by number, since a shortened path could not be opened. Those of one
 * directory are cited by name, unless Kubernetes gives that name to the log of every container.
 */
export function areCitedByNumber(files: readonly string[]): boolean {
  const directories = uniq(files.map((file) => splitPath(file).directory));
  const isContainerLog = (file: string) => /[/\\](?:current|previous|\d+)\.log/.test(file);
  return directories.length > 1 || files.some(isContainerLog);
}

/** Splits a path of either Unix or Windows, whichever system this runs on. */
function splitPath(path: string): { directory: string; name: string } {
  const nameStart = Math.max(path.lastIndexOf("/"), path.lastIndexOf("\\")) + 1;
  return { directory: path.slice(0, nameStart), name: path.slice(nameStart) };
}

/** Formats the time of an event as "05:51:09", or if it went on, as "05:51:09-14" or "05:51:59-05:52:04". */
export function formatEventTime({ time, until }: OutageEvent): string {
  if (time === null) return "";
  if (until === null || until === time) return time;
  // Either time may begin with a date, which the end does not repeat.
  const [minute, endMinute] = [time, until].map((text) => text.slice(0, -"SS".length));
  const end = minute === endMinute ? until.slice(-"SS".length) : until.slice(-"HH:MM:SS".length);
  return `${time}-${end}`;
}
