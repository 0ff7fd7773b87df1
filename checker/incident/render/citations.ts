/** Formats the locations of cited log lines, and shortens the names in them. */

import { isEqual, uniq } from "es-toolkit";

import type { LogFindings, OutageEvent, SourceLocation } from "#traces/logs/findings.ts";
import { groupToMap } from "#traces/util/group.ts";

/** Of more lines than this in one file, only the first and the last are shown. */
const maxLinesPerFile = 3;

/**
 * Tests whether files are cited by number, since a shortened path could not be opened. Those of one
 * directory are cited by name, unless Kubernetes gives that name to the log of every container.
 */
export const areCitedByNumber = (files: readonly string[]): boolean =>
  uniq(files.map((file) => file.replace(/[^/\\]*$/, ""))).length > 1 ||
  files.some((file) => /[/\\](?:current|previous|\d+)\.log/.test(file));

/** Names up to this length, which include IDs and IPv4 addresses, are left as they are. */
const maxNameLength = 18;

/** Returns distinct names in the same order, without their domains and the words that all share. */
export function shortenNames(names: readonly string[]): readonly string[] {
  let short = names;
  // These match a domain, the last word, and the first word of three or more.
  for (const part of [/\.[a-z].*/i, /(?<=.)[-_.][a-z][^-_.]*$/i, /^[^-_.]+[-_.](?=.+[-_.].)/]) {
    for (;;) {
      const long = short.filter((name) => name.length > maxNameLength);
      const removed = uniq(long.map((name) => part.exec(name)?.[0]));
      const isShared =
        removed.length === 1 &&
        short.filter((name) => part.exec(name)?.[0] === removed[0]).length > 1;
      const isDomain = removed.some((text) => text?.startsWith("."));
      const next = short.map((name) =>
        removed.includes(part.exec(name)?.[0]) ? name.replace(part, "") : name,
      );
      if (!(isShared || isDomain) || isEqual(next, short) || uniq(next).length < next.length) break;
      short = next;
    }
  }
  return short;
}

/** Formats the time of an event as "05:51:09", or as "05:51:09-14" if it went on. */
export function formatEventTime({ time, until }: OutageEvent): string {
  if (time === null || until === null || until === time) return time ?? "";
  return `${time}-${until.slice(time.slice(0, -2) === until.slice(0, -2) ? -2 : -8)}`;
}

/** Formats locations as "a.log:12,40 b.log:7", as "#1:12,40 #2:7", or without a file as "12,40". */
export function formatCitations(
  evidence: readonly SourceLocation[],
  { files }: Pick<LogFindings, "files">,
  omitsFile = false,
): string {
  const parts = [...groupToMap(evidence, ({ file }) => file)].map(([file, cited]) => {
    const lines = uniq(cited.map(({ line }) => line)).sort((a, b) => a - b);
    const text = lines.length > maxLinesPerFile ? `${lines[0]}…${lines.at(-1)}` : lines.join(",");
    if (omitsFile) return text;
    const name = file.replace(/^.*[/\\]/, "");
    return `${areCitedByNumber(files) ? `#${files.indexOf(file) + 1}` : name}:${text}`;
  });
  return parts.join(" ");
}
