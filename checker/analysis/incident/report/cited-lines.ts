/**
 * Says when a cited line was written, and by which member. The line's own text has only IDs:
 *
 *     mn-1.log:46  05:51:09  mn-1  4bc7141c11bf71da became candidate at term 153
 */

import { compact } from "es-toolkit";
import { createContext } from "preact";

import type { Statement } from "#checker/analysis/incident/schema.ts";
import { listInputPaths } from "#checker/analysis/incident/wording/explanation.ts";
import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { identifyLocation } from "#traces/files/location.ts";
import { formatTimeOfDay } from "#checker/analysis/logs/history/timestamps.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { hideLocalPaths } from "#traces/util/files.ts";

type CitedLine = Statement["lines"][number];
type LineFormatter = (cited: CitedLine) => string;

export const LineFormatterContext = createContext<LineFormatter>(({ text }) => text);

export function createLineFormatter(history: LogHistory): LineFormatter {
  // A report names its files without their local paths.
  const paths = listInputPaths(history);
  const sharedPaths = hideLocalPaths(paths, paths);

  const entries = history.members.flatMap(({ name, raft, server }) =>
    [...raft, ...server].map((entry) => ({ name, entry })),
  );
  const byLocation = Map.groupBy(entries, ({ entry }) => identifyLocation(entry.location));

  return (cited) => {
    const { file, line, text } = cited;
    const path = paths[sharedPaths.indexOf(file)] ?? file;
    // Two messages share a location if the line break between them was lost.
    const { name, entry } =
      byLocation
        .get(identifyLocation({ ...cited, file: path }))
        ?.find((each) => toPlainLine(each.entry.text) === text) ?? {};
    const time = entry && formatTimeOfDay(entry.timestamp);
    return compact([`${file}:${line}`, time, name, text])
      .map(toPlainLine)
      .join("  ");
  };
}
