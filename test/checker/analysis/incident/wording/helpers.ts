/** Shows statements with their evidence, and gives the lines of a timeline a time of day. */

import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";

/** Returns a text such as "a was stopped. [10 a stopped]". */
export const showWithLines = ({ text, lines }: Statement): string =>
  `${text} [${lines.map((line) => line.text).join("; ")}]`;

export const createLine = (text: string) => ({ text, location: { file: "a.log", line: 1 } });

/** Lets the timeline begin at midnight. */
export function addTimestamps({ facts }: Logs, resolutionMs = 1): void {
  for (const { source, timeMs: ms } of facts)
    Object.assign(source.line, {
      timestamp: { ms, resolutionMs, utcOffsetMs: 0, basis: "instant" },
    });
}
