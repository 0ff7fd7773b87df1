/**
 * Formats the middle of an incident's screen: the events of the outage, and the table of remedies.
 *
 *     What happened (with lines of incident.txt)
 *       05:50:52     While cut off, mn-1 raised its term, then restarted. [31,36,45]
 *       05:51:09-14  Loop 1: The higher term in mn-1's replies deposed 3 leaders. …
 *
 *     What would have helped                 worst case  mean outage  99% within
 *       etcd 3.1.4, as it was                livelock          3.6 s        10 s
 *       PreVote, added as the outage began   1 round           2.1 s         3 s
 */

import { basename } from "node:path";

import { partition, sortBy } from "es-toolkit";

import { areCitedByNumber, formatEventTime } from "#checker/incident/render/citations.ts";
import type { IncidentImprovement, ResultCell } from "#checker/reports/incident.ts";
import type { LoggedOutage, OutageEvent } from "#traces/logs/findings.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { addHeading, escapeControls, type IncidentWriter, type Lines } from "./incident-writer.ts";
import { formatTerminalTable, type VerdictCell } from "./table.ts";

const maxEvents = 8;

export function formatStory(
  outage: LoggedOutage,
  files: readonly string[],
  writer: IncidentWriter,
): Lines {
  const events = outage.events.filter(({ isDetail }) => !isDetail);
  const shown = selectEvents(events, outage);

  // Logs without timestamps get no column of times.
  const timeWidth = Math.max(...shown.map((event) => formatEventTime(event).length));
  const lines = shown.flatMap((event) => {
    const prefix = timeWidth === 0 ? "  " : `  ${formatEventTime(event).padEnd(timeWidth)}  `;
    return writer.wrap(writer.cite(event, { isBare: true }), prefix);
  });

  const omitted = events.length - shown.length;
  if (omitted > 0) lines.push(`  (${formatCountWithNoun(omitted, "more event")} in the report)`);

  // With a single file, the citations are bare line numbers, so the heading names the file.
  const source = files.length === 1 ? ` (with lines of ${nameFile(files[0]!)})` : "";
  return addHeading(`What happened${source}`, lines);
}

/** Omits the middle of a long story, but keeps the loops and the event with which the outage began. */
function selectEvents(events: readonly OutageEvent[], outage: LoggedOutage): OutageEvent[] {
  const onset = events.find(({ time }) => time === outage.time);
  const [essential, others] = partition(events, (event) => event === onset || Boolean(event.loop));
  const distanceFromEnds = (event: OutageEvent) => {
    const i = events.indexOf(event);
    return Math.min(i, events.length - i);
  };

  const kept = [...essential, ...sortBy(others, [distanceFromEnds])].slice(0, maxEvents);
  return events.filter((event) => kept.includes(event));
}

function nameFile(file: string): string {
  if (file === "-") return "the input";
  return escapeControls(areCitedByNumber([file]) ? file : basename(file));
}

export function formatRemedies({ rows, finding }: IncidentImprovement): Lines {
  // etcd fast-forwards the election timer after a restart. This "tick advance" takes a paragraph to
  // explain, so its row appears only if the model has a finding, which may advise turning it off.
  const shown = finding === undefined ? rows.filter(({ id }) => id !== "no-tick-advance") : rows;
  if (shown.length === 0) return [];

  const meanTitle = "mean outage";
  const p99Title = "99% within";
  return formatTerminalTable({
    head: ["What would have helped", "worst case", meanTitle, p99Title],
    rows: shown.map(({ label, worstCase, mean, p99 }) => [
      `  ${label}  `,
      toCell(worstCase),
      toCell(mean, meanTitle.length),
      toCell(p99, p99Title.length),
    ]),
  });
}

const verdictByStatus = { pass: "holds", fail: "violated", unknown: "unknown" } as const;

/** Makes a colored table cell, whose text is aligned to the right of `width` columns. */
function toCell(cell: ResultCell | undefined, width = 0): VerdictCell {
  if (cell === undefined) return { text: "" };
  return { text: cell.text.padStart(width), verdict: cell.status && verdictByStatus[cell.status] };
}
