/** Formats tables for terminals and as CSV, and builds the tables of `quorate compare`. */

import type { VariantComparisonRow, WorstCaseValue } from "../../traces/format/documents.ts";
import { describeNetworkModel, describeTimerSettings } from "../check/describe-network.ts";
import { describeBoundsAndFaults } from "./assumptions.ts";
import { terminalColors } from "./terminal.ts";
import { formatTimesOccurred } from "../../traces/util/format.ts";

export interface TextTable {
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The number of leading columns that identify a row. Defaults to 1. */
  readonly keyColumns?: number;
}

const columnGap = "  ";

/** Formats a table with aligned columns, coloring the verdicts if the output is a terminal. */
export function formatTerminalTable({ head, rows }: TextTable): string {
  const widths = head.map((title, i) =>
    Math.max(title.length, ...rows.map((row) => row[i]?.length ?? 0)),
  );
  const line = (cells: readonly string[], paint: (cell: string) => string): string =>
    cells
      .map((cell, i) => paint(cell) + " ".repeat((widths[i] ?? 0) - cell.length))
      .join(columnGap)
      .trimEnd();
  return [line(head, terminalColors.bold), ...rows.map((row) => line(row, colorVerdict))].join(
    "\n",
  );
}

function colorVerdict(cell: string): string {
  if (cell === "unbounded" || cell === "violated" || cell === "failed")
    return terminalColors.red(cell);
  if (cell === "holds") return terminalColors.green(cell);
  return cell === "vacuous" || cell.includes("unknown") ? terminalColors.yellow(cell) : cell;
}

/** Fits a wide table to a terminal by transposing or splitting it. */
export function fitTableToWidth(table: TextTable, width: number): readonly TextTable[] {
  const transposed = splitColumns(width, tableFromColumns([table.head, ...table.rows]));
  return transposed.length === 1 ? transposed : splitColumns(width, table);
}

type Cells = readonly string[];

function splitColumns(
  width: number,
  { head, rows, keyColumns = 1 }: TextTable,
): readonly TextTable[] {
  const all = transpose([head, ...rows]);
  const names = all.slice(0, keyColumns);
  const tables: Cells[][] = [];
  for (const column of all.slice(keyColumns)) {
    const last = tables.at(-1);
    if (last !== undefined && widthOf([...last, column]) <= width) last.push(column);
    else tables.push([...names, column]);
  }
  return tables.map(tableFromColumns);
}

const widthOf = (columns: readonly Cells[]): number =>
  columns.reduce(
    (sum, cells) => sum + columnGap.length + Math.max(...cells.map(({ length }) => length)),
    -columnGap.length,
  );

const transpose = (lines: readonly Cells[]): readonly Cells[] =>
  (lines[0] ?? []).map((_, i) => lines.map((cells) => cells[i] ?? ""));

/** Builds a table from its columns. */
function tableFromColumns(columns: readonly Cells[]): TextTable {
  const [head = [], ...rows] = transpose(columns);
  return { head, rows };
}

export const formatCsvTable = ({ head, rows }: TextTable): string =>
  [head, ...rows]
    .map((row) =>
      row.map((cell) => (/[",\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join(","),
    )
    .join("\n");

// Tables for `quorate compare`, which prints one table for each scenario and network.

export interface ComparisonMetricColumn {
  readonly title: string;
  readonly cell: (row: VariantComparisonRow) => string;
}

const worstCell =
  (name: string, select: (row: VariantComparisonRow) => WorstCaseValue) =>
  (row: VariantComparisonRow): string => {
    const worst = select(row);
    if (worst === "unbounded") return "unbounded";
    if (worst !== null) return String(worst);
    if (row.vacuous.includes(name)) return "vacuous";
    const found = row.lowerBounds[name];
    return found === undefined ? "unknown" : `≥ ${found} (incomplete)`;
  };

function secondsCell(row: VariantComparisonRow): string {
  if (row.vacuous.includes("TimeToStableLeader")) return "vacuous";
  const ticks = row.ticks ?? row.lowerBounds["TimeToStableLeader"];
  if (ticks === "unbounded") return "unbounded";
  if (ticks === undefined) return "unknown";
  const seconds = ((ticks * row.tickMs) / 1000).toFixed(1);
  return row.ticks === null ? `≥ ${seconds} (incomplete)` : seconds;
}

const formatDecimal = (value: number | null): string => (value === null ? "–" : value.toFixed(2));

/**
 * Formats a probability as a percentage with two significant digits, so that a small probability is
 * not shown as 0.
 */
export function formatProbability(value: number | null): string {
  if (value === null) return "–";
  if (value === 0) return "0";
  const percent = value * 100;
  return percent >= 0.001 ? `${Number(percent.toPrecision(2))} %` : `${percent.toExponential(0)} %`;
}

export const comparisonColumns: readonly ComparisonMetricColumn[] = [
  { title: "variant", cell: ({ variant }) => variant },
  { title: "safety", cell: ({ safety }) => safety },
  { title: "election rounds", cell: worstCell("ElectionRounds", ({ rounds }) => rounds) },
  { title: "elections", cell: worstCell("Elections", ({ elections }) => elections) },
  { title: "step-downs", cell: worstCell("StepDowns", ({ stepDowns }) => stepDowns) },
  { title: "disruptions", cell: worstCell("Disruptions", ({ disruptions }) => disruptions) },
  { title: "recovery, worst (s)", cell: secondsCell },
  { title: "EventuallyStableLeader", cell: ({ eventuallyStableLeader }) => eventuallyStableLeader },
  { title: "StableLeaderReachable", cell: ({ stableLeaderReachable }) => stableLeaderReachable },
  {
    title: "states",
    cell: ({ states, stopReason }) =>
      `${states.toLocaleString("en")}${stopReason === null ? "" : " (incomplete)"}`,
  },
];

/**
 * The columns for the recovery time distribution, which is computed only for a synchronous network.
 */
export const oddsColumns: readonly ComparisonMetricColumn[] = [
  { title: "recovery, mean (s)", cell: ({ meanSeconds }) => formatDecimal(meanSeconds) },
  { title: "recovery, p99 (s)", cell: ({ p99Seconds }) => formatDecimal(p99Seconds) },
  {
    title: "P(≥ 13 s)",
    cell: ({ probabilityAtLeast13s }) => formatProbability(probabilityAtLeast13s),
  },
];

/** The additional columns for scenarios that replace a member. */
const replacementColumns: readonly ComparisonMetricColumn[] = [
  { title: "steps", cell: ({ steps = "" }) => steps },
  { title: "leader availability", cell: leaderCell },
];

function leaderCell({
  eventuallyStableLeader,
  stableLeaderReachable,
  ticks,
  tickMs,
}: VariantComparisonRow): string {
  if (stableLeaderReachable === "violated") return "may be lost permanently";
  if (eventuallyStableLeader === "violated") return "may be lost until the new member is up";
  if (eventuallyStableLeader === "vacuous") return "vacuous";
  if (eventuallyStableLeader === "unknown" || typeof ticks !== "number") return "unknown";
  return ticks === 0 ? "unchanged" : `restored within ${((ticks * tickMs) / 1000).toFixed(1)} s`;
}

export interface ComparisonRowGroup {
  readonly title: string;
  readonly rows: readonly VariantComparisonRow[];
}

/** Groups rows by scenario, network and timer settings. Each group is printed as one table. */
export function groupRowsByNetwork(
  rows: readonly VariantComparisonRow[],
): readonly ComparisonRowGroup[] {
  const variesTimeout = new Set(rows.map(({ electionTick }) => electionTick)).size > 1;
  const titleOf = ({ scenario, ...timing }: VariantComparisonRow): string =>
    [
      `Scenario ${scenario}`,
      describeNetworkModel(timing),
      ...(variesTimeout ? [] : [describeTimerSettings(timing)]),
    ].join(", ");
  return [...new Set(rows.map(titleOf))].map((title) => ({
    title,
    rows: rows.filter((row) => titleOf(row) === title),
  }));
}

/**
 * Builds the table for one network. It has a column for the election timeout only if the timeout
 * differs between rows.
 */
export function buildComparisonTable(rows: readonly VariantComparisonRow[]): TextTable {
  const hasOdds = rows.some(({ meanSeconds }) => meanSeconds !== null);
  const variesTimeout = new Set(rows.map(({ electionTick }) => electionTick)).size > 1;
  const replacesMember = rows.some(({ steps }) => steps !== undefined);
  const [variant, ...others] = comparisonColumns;
  const columns = [
    ...(variant === undefined ? [] : [variant]),
    ...(variesTimeout
      ? [
          {
            title: "election tick",
            cell: ({ electionTick }: VariantComparisonRow) => String(electionTick),
          },
        ]
      : []),
    ...(replacesMember ? replacementColumns : []),
    ...others,
    ...(hasOdds ? oddsColumns : []),
  ];
  return {
    head: columns.map(({ title }) => title),
    rows: rows.map((row) => columns.map(({ cell }) => cell(row))),
    keyColumns: 1 + Number(variesTimeout) + Number(replacesMember),
  };
}

/** Explains why cells of a row are unknown, vacuous or only lower bounds. */
export function describeRowCaveats({
  limitingBounds,
  stopReason,
  notes,
}: VariantComparisonRow): readonly string[] {
  const caveats = [...notes];
  const hits = Object.entries(limitingBounds).map(
    ([name, count]) => `${name} (reached ${formatTimesOccurred(count)})`,
  );
  if (hits.length > 0)
    caveats.push(
      `verification is incomplete, because these bounds excluded some steps: ${hits.join(", ")}`,
    );
  if (stopReason !== null)
    caveats.push(
      `the search is incomplete (stop reason: ${stopReason}), but any reported violations are real`,
    );
  return caveats;
}

/** Returns the bounds, faults and reductions of a row, keyed by their labels in the report. */
export function describeRowAssumptions({
  members,
  assumptions,
  appliedReductions,
}: VariantComparisonRow): Record<string, string> {
  const searches = Object.entries(appliedReductions).map(
    ([search, names]) => `${names.join(", ") || "none"} (${search})`,
  );
  return {
    ...describeBoundsAndFaults({
      ...assumptions,
      bounds: [`${members} members`, ...assumptions.bounds],
    }),
    Reductions: searches.join("; ") || "not searched",
  };
}
