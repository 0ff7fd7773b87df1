/** Formats the locations of cited log lines. */

import { uniq } from "es-toolkit";

import type { CitedLogLine, LogFindings } from "../format/incident.ts";
import { groupToMap } from "../util/group.ts";

/** Of more lines than this in one file, only the first and the last are shown. */
const maxLinesPerFile = 3;

const basenameOf = (file: string): string => file.split(/[/\\]/).at(-1)!;

/** Removes the directories of the log files from text, unless several files have the same name. */
export function shortenPaths(text: string, { files }: Pick<LogFindings, "files">): string {
  if (new Set(files.map(basenameOf)).size < files.length) return text;
  return files.reduce((result, file) => result.replaceAll(file, () => basenameOf(file)), text);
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
