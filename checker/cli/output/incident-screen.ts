/** Formats the report of `quorate incident` as one screen of text. */

import { maxBy, sortBy, takeWhile } from "es-toolkit";

import type {
  ComparisonCell,
  IncidentImprovement,
  IncidentReport,
  LogStatement,
} from "../../../traces/format/incident.ts";
import { formatCitations, shortenPaths } from "../../../traces/render/citations.ts";
import { formatCountWithNoun, wrapText, toUnicodeEscape } from "../../../traces/util/format.ts";
import { terminalColors } from "./terminal.ts";

const screenWidth = 79;

/**
 * The lines that the findings and the notes may take of a screen of 50. The rest is for the
 * reproduction, the conclusion and the files. The HTML and JSON reports omit nothing.
 */
const maxLines = { beforeTable: 21, withoutTable: 35, notes: 5 };

/** Wraps text, in which a file's name may contain line breaks and color codes. */
const wrap = (text: string, prefix = "", indent = "  "): readonly string[] =>
  wrapText(text.replaceAll(/[\p{Cc}\p{Zl}\p{Zp}]/gu, toUnicodeEscape), prefix, indent, screenWidth);

/** A list that can be shortened. Items of a higher `rank` are omitted first. */
interface Section {
  readonly head?: readonly string[];
  readonly noun: string;
  readonly items: readonly { readonly lines: readonly string[]; readonly rank: number }[];
}

/** Omits items from whichever section is longest, until all fit. Each keeps one for as long as possible. */
function fitSections(sections: readonly Section[], limit: number): string[] {
  const parts = sections.map((section) => ({
    ...section,
    kept: sortBy(section.items, ["rank"]).slice(0, limit),
  }));
  const format = ({ head = [], noun, items, kept }: (typeof parts)[number]): string[] => {
    const more = `  (${formatCountWithNoun(items.length - kept.length, `more ${noun}`)} in the report)`;
    const lines = items.flatMap((item) => (kept.includes(item) ? item.lines : []));
    return [...head, ...lines, ...(kept.length < items.length ? [more] : [])];
  };
  while (parts.flatMap(format).length > limit) {
    const long = parts.filter(({ kept }) => kept.length > 1);
    const part = maxBy(long, (any) => format(any).length) ?? parts.findLast(({ kept }) => kept[0]);
    if (part?.kept.pop() === undefined) break;
  }
  return parts.flatMap(format);
}

/** Formats what happened and why. It needs only the logs, and is printed before any search. */
export function formatLogFindings(report: IncidentReport, mayHaveTable = true): string {
  const { title, end, outages, analyzed, violations } = report;
  const outage = analyzed === null ? null : outages[analyzed]!;
  const cite = ({ message, evidence }: LogStatement, prefix = "", indent = "  ") =>
    wrap(
      evidence[0] ? `${message} [${formatCitations(evidence, report)}]` : message,
      prefix,
      indent,
    );
  const preferLast = (item: LogStatement, i: number) => ({ lines: cite(item), rank: -i });
  // An error that ended a process is quoted even if it belongs to no outage, or to another one.
  const quoted = new Set(outage?.events.flatMap(({ evidence }) => evidence[0]?.message ?? []));
  const exits = report.downtimes.filter(
    ({ exit, evidence }) =>
      outage === null ||
      ((exit === "crashed" || exit === "reportedByHost") && !quoted.has(evidence[0]!.message)),
  );
  const events = (outage?.events ?? []).map((event, i, { length }) => {
    const prefix = event.time === null ? "  " : `  ${event.time}  `;
    return { lines: cite(event, prefix, " ".repeat(prefix.length)), rank: Math.min(i, length - i) };
  });
  // Without a cause, even a routine warning may be the best hint.
  const warnings = report.warnings
    .filter(({ routine }) => !routine || outage === null || outage.cause.kind === "unknown")
    .map((warning, rank) => ({ lines: cite(warning, "  ", "    "), rank }));
  const heading = `etcd's warnings and errors${outage === null ? "" : " around the outage"}:`;
  const sections = [
    {
      head: wrap(title).map((line) => terminalColors.bold(line)),
      noun: "violation",
      items: violations.map(preferLast),
    },
    listOutages(report),
    { head: cite(end), noun: "exit", items: exits.map(preferLast) },
    { head: outage ? ["", ...cite(outage.cause, "Cause: ")] : [], noun: "event", items: events },
    { head: warnings[0] ? ["", heading] : [], noun: "message", items: warnings },
  ];
  const limit = outage && mayHaveTable ? maxLines.beforeTable : maxLines.withoutTable;
  return fitSections(sections, limit - formatNotes(report).length).join("\n");
}

function formatNotes(report: IncidentReport): string[] {
  const items = report.notes.map((note, rank) => ({
    lines: wrap(`Note: ${shortenPaths(note, report)}`),
    rank,
  }));
  return fitSections([{ noun: "note", items }], maxLines.notes);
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

const formatReproduction = ({ reproduction }: IncidentReport): readonly string[] =>
  reproduction === null ? [] : wrap(reproduction);

/** Formats the rest of the screen: the reproduction, the checks, the notes and the files. */
export function formatModelResults(report: IncidentReport): string {
  const { improvement } = report;
  const blocks: (readonly string[])[] = [];
  if (improvement !== undefined && improvement.rows.length > 0)
    blocks.push([...formatTable(improvement), ...wrap(`Bounds: ${improvement.bounds}`)]);
  if (improvement !== undefined)
    blocks.push([
      ...wrap(`Could it be improved? ${improvement.conclusion}`),
      ...(improvement.command === undefined ? [] : [`  ${improvement.command}`]),
    ]);
  blocks.push(formatNotes(report), listFiles(report));
  return [
    ...formatReproduction(report),
    ...blocks.flatMap((lines) => (lines.length === 0 ? [] : ["", ...lines])),
  ].join("\n");
}

/** Lists the outages, preferably the longest. A single outage is described by the title. */
function listOutages({ outages, analyzed }: IncidentReport): Section {
  if (outages.length < 2) return { noun: "outage", items: [] };
  const items = outages.map(({ time, length, cause, nextLeader, clusterWide, message }, i) => {
    const parts = [length ?? "unknown length"];
    if (cause.clause !== null) parts.push(`after ${cause.clause}`);
    const text = clusterWide ? parts.join(" ") : message.replace(/\.$/, "");
    const prefix = `${i === analyzed ? "*" : " "} ${i + 1}. ${time === null ? "" : `${time}  `}`;
    const next = nextLeader === null ? "" : `; then ${nextLeader} led`;
    const rank = i === analyzed ? -Infinity : -outages[i]!.durationMs;
    return { lines: wrap(text + next, prefix, " ".repeat(prefix.length)), rank };
  });
  const head = [`${outages.length} outages (* is analyzed below; select another with --outage N):`];
  return { head, noun: "outage", items };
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
