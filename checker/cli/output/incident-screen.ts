/** Formats the report of `quorate incident` as one screen of text. */

import { takeWhile } from "es-toolkit";

import type {
  ComparisonCell,
  IncidentImprovement,
  IncidentReport,
  LogStatement,
  OutageEvent,
} from "../../../traces/format/incident.ts";
import { formatCitations, shortenPaths } from "../../../traces/render/citations.ts";
import { formatCountWithNoun, wrapText } from "../../../traces/util/format.ts";
import { terminalColors, toUnicodeEscape } from "./terminal.ts";

const screenWidth = 79;

/** The number of items that the screen shows of each list. The HTML and JSON reports have all. */
const maxShown = { outages: 6, events: 10, warnings: 5, others: 4 };

/** Wraps text, in which a file's name may contain line breaks and color codes. */
const wrap = (text: string, prefix = "", indent = "  "): readonly string[] =>
  wrapText(text.replaceAll(/[\p{Cc}\p{Zl}\p{Zp}]/gu, toUnicodeEscape), prefix, indent, screenWidth);

/** Formats what happened and why. It needs only the logs, and is printed before any search. */
export function formatLogFindings(report: IncidentReport): string {
  const { title, end, outages, analyzed, violations, warnings } = report;
  const outage = analyzed === null ? null : outages[analyzed]!;
  const cite = ({ message, evidence }: LogStatement): string =>
    evidence.length === 0 ? message : `${message} [${formatCitations(evidence, report)}]`;
  // An error that ended a process is quoted even if it belongs to no outage, or to another one.
  const quoted = new Set(outage?.events.flatMap(({ evidence }) => evidence[0]?.message ?? []));
  const exits = report.downtimes.filter(
    ({ exit, evidence }) =>
      outage === null ||
      ((exit === "crashed" || exit === "reportedByHost") && !quoted.has(evidence[0]!.message)),
  );
  const lines = [
    ...wrap(title).map((line) => terminalColors.bold(line)),
    ...formatOutageList(report),
    ...wrap(cite(end)),
    ...shorten(exits.map(cite), "exit").flatMap((text) => wrap(text)),
    ...shorten(violations.map(cite), "violation").flatMap((text) => wrap(text)),
  ];
  if (outage !== null)
    lines.push("", ...wrap(`Cause: ${cite(outage.cause)}`), ...formatEvents(outage.events, cite));
  if (warnings.length > 0) {
    lines.push("", `etcd's warnings and errors${outage === null ? "" : " around the outage"}:`);
    for (const warning of warnings.slice(0, maxShown.warnings))
      lines.push(...wrap(cite(warning), "  ", "    "));
    const omitted = warnings.length - maxShown.warnings;
    if (omitted > 0)
      lines.push(`  (${formatCountWithNoun(omitted, "more message")} in the report)`);
  }
  return lines.join("\n");
}

/** Returns the first lines of {@link formatModelResults}, which no later result can change. */
export function listSettledLines(report: IncidentReport): string[] {
  const { improvement } = report;
  const rows = takeWhile(improvement?.rows ?? [], ({ cells }) =>
    cells.every(({ status }) => status !== "unknown"),
  );
  const table = rows.length === 0 ? [] : ["", ...formatTable({ ...improvement!, rows })];
  return [...formatReproduction(report), ...table];
}

const formatReproduction = ({ reproduction, warnings }: IncidentReport): string[] =>
  reproduction === null ? [] : [...(warnings.length > 0 ? [""] : []), ...wrap(reproduction)];

/** Formats the rest of the screen: the reproduction, the checks, the notes and the files. */
export function formatModelResults(report: IncidentReport): string {
  const { improvement, notes } = report;
  const blocks: (readonly string[])[] = [];
  if (improvement !== undefined && improvement.rows.length > 0)
    blocks.push([...formatTable(improvement), ...wrap(`Bounds: ${improvement.bounds}`)]);
  if (improvement !== undefined)
    blocks.push([
      ...wrap(`Could it be improved? ${improvement.conclusion}`),
      ...(improvement.command === undefined ? [] : [`  ${improvement.command}`]),
    ]);
  blocks.push(
    shorten(notes, "note").flatMap((note) => wrap(`Note: ${shortenPaths(note, report)}`)),
    listFiles(report),
  );
  return [
    ...formatReproduction(report),
    ...blocks.flatMap((lines) => (lines.length === 0 ? [] : ["", ...lines])),
  ].join("\n");
}

/** Keeps the last few sentences of a list, and counts the others. */
function shorten(sentences: readonly string[], noun: string): readonly string[] {
  const omitted = sentences.length - maxShown.others;
  if (omitted < 2) return sentences;
  return [
    `${formatCountWithNoun(omitted, `earlier ${noun}`)} are in the report.`,
    ...sentences.slice(omitted),
  ];
}

/** Lists the longest outages in chronological order. A single outage is described by the title. */
function formatOutageList({ outages, analyzed }: IncidentReport): readonly string[] {
  if (outages.length < 2) return [];
  const shown = [...outages.keys()]
    .sort(
      (a, b) =>
        Number(b === analyzed) - Number(a === analyzed) ||
        outages[b]!.durationMs - outages[a]!.durationMs,
    )
    .slice(0, maxShown.outages)
    .sort((a, b) => a - b);
  const lines = shown.flatMap((i) => {
    const { time, length, cause, nextLeader, clusterWide, message } = outages[i]!;
    const parts = [length ?? "unknown length"];
    if (cause.clause !== null) parts.push(`after ${cause.clause}`);
    const text = clusterWide ? parts.join(" ") : message.replace(/\.$/, "");
    const prefix = `${i === analyzed ? "*" : " "} ${i + 1}. ${time === null ? "" : `${time}  `}`;
    const next = nextLeader === null ? "" : `; then ${nextLeader} led`;
    return wrap(text + next, prefix, " ".repeat(prefix.length));
  });
  const count = shown.length < outages.length ? `The longest of ${outages.length}` : outages.length;
  return [`${count} outages (* is analyzed below; select another with --outage N):`, ...lines];
}

function formatEvents(
  events: readonly OutageEvent[],
  cite: (statement: LogStatement) => string,
): readonly string[] {
  const omitted = events.length - maxShown.events;
  const lines = events.map((event) => {
    const prefix = event.time === null ? "  " : `  ${event.time}  `;
    return wrap(cite(event), prefix, " ".repeat(prefix.length));
  });
  if (omitted > 1)
    lines.splice(maxShown.events / 2, omitted, [`  (${omitted} more events are in the report)`]);
  return lines.flat();
}

/** The widths are fixed, because the first rows are printed before the others are known. */
const [labelWidth, cellWidth] = [31, 17];

function formatTable({ columns, rows }: IncidentImprovement): readonly string[] {
  const header = columns.map(({ title }): ComparisonCell => ({ text: title }));
  const formatCell = ({ text, status }: ComparisonCell): string =>
    (status === "fail" ? terminalColors.red(text) : text) + "  ".padEnd(cellWidth - text.length);
  const formatRow = (label: string, cells: readonly ComparisonCell[]): string =>
    (label.padEnd(labelWidth) + cells.map(formatCell).join("")).trimEnd();
  return [
    terminalColors.bold(formatRow("From the start of the outage", header)),
    ...rows.flatMap(({ label, cells }) => {
      const [first, ...rest] = wrapText(label, "  ", "    ", labelWidth - 2);
      return [formatRow(first!, cells), ...rest];
    }),
  ];
}

function listFiles({ html, outages, analyzed, scenario }: IncidentReport): string[] {
  const trace = analyzed === null ? null : outages[analyzed]!.trace;
  const lines: string[] = [];
  if (html !== null) lines.push(`Report    ${html}`);
  if (trace !== null) lines.push(`Trace     ${trace}`);
  if (scenario !== null) lines.push(`Scenario  ${scenario} (for check --scenario)`);
  return lines;
}
