/** Formats the locations of cited log lines. */

import { uniq } from "es-toolkit";

import type { CitedLogLine, LogFindings } from "../format/incident.ts";
import { groupToMap } from "../util/group.ts";

/** Of more lines than this in one file, only the first and the last are shown. */
const maxLinesPerFile = 3;

const basenameOf = (file: string): string => file.split(/[/\\]/).at(-1)!;

/**
 * Formats locations as "a.log:12,40 b.log:7". Directories are omitted, unless the logs include
 * several files with the same name.
 */
export function formatCitations(
  evidence: readonly CitedLogLine[],
  { files }: Pick<LogFindings, "files">,
): string {
  const isAmbiguous = new Set(files.map(basenameOf)).size < files.length;
  const parts = [...groupToMap(evidence, ({ file }) => file)].map(([file, cited]) => {
    const lines = uniq(cited.map(({ line }) => line)).sort((a, b) => a - b);
    const text = lines.length > maxLinesPerFile ? `${lines[0]}…${lines.at(-1)}` : lines.join(",");
    return `${isAmbiguous ? file : basenameOf(file)}:${text}`;
  });
  return parts.join(" ");
}
