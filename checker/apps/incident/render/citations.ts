/** Formats the locations of cited log lines, and shortens the names in them. */

import { dropRightWhile, dropWhile, isEqual, uniq } from "es-toolkit";

import type { CitedLogLine, LogFindings } from "../../../../traces/format/incident.ts";
import { groupToMap } from "../../../../traces/util/group.ts";

/** Of more lines than this in one file, only the first and the last are shown. */
const maxLinesPerFile = 3;

/** Leaves out the directories of the log files in text, except those that tell the files apart. */
export function shortenPaths(text: string, { files }: Pick<LogFindings, "files">): string {
  const paths = files.map((file) => file.split(/[/\\]/));
  const needsDirectory = new Set(paths.map((parts) => parts.at(-1))).size < files.length;
  const shorten = (parts: string[]): string => {
    const isShared = (i: number) => paths.every((other) => other.at(i) === parts.at(i));
    const directories = needsDirectory ? dropWhile(parts.slice(0, -1), (_, i) => isShared(i)) : [];
    const own = dropRightWhile(directories, (_, i) => isShared(i - directories.length - 1));
    const path = [...own, ...(own.length < directories.length ? ["…"] : []), parts.at(-1)].join(
      "/",
    );
    // Kubernetes puts the ID of the pod or the container into each path.
    return path.replaceAll(/([0-9a-f]{6})[0-9a-f-]{26,}/g, "$1…");
  };
  return files.reduce(
    (result, file, i) =>
      text.includes(file) ? result.replaceAll(file, () => shorten(paths[i]!)) : result,
    text,
  );
}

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

/** Formats locations as "a.log:12,40 b.log:7". */
export function formatCitations(
  evidence: readonly CitedLogLine[],
  findings: Pick<LogFindings, "files">,
): string {
  const parts = [...groupToMap(evidence, ({ file }) => file)].map(([file, cited]) => {
    const lines = uniq(cited.map(({ line }) => line)).sort((a, b) => a - b);
    const text = lines.length > maxLinesPerFile ? `${lines[0]}…${lines.at(-1)}` : lines.join(",");
    return `${file}:${text}`;
  });
  return shortenPaths(parts.join(" "), findings);
}
