/** Formats tables for terminals and as CSV. */

import { sum } from "es-toolkit";

import { terminalColors } from "./terminal.ts";

export interface TextTable {
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

const columnGap = "  ";

const measureColumns = ({ head, rows }: TextTable): number[] =>
  head.map((title, i) => Math.max(title.length, ...rows.map((row) => row[i]?.length ?? 0)));

/** Formats a table with aligned columns, coloring the verdicts if the output is a terminal. */
export function formatTerminalTable(table: TextTable): string[] {
  const widths = measureColumns(table);
  const formatRow = (cells: readonly string[], paint: (cell: string) => string): string =>
    cells
      .map((cell, i) => paint(cell) + " ".repeat(widths[i]! - cell.length))
      .join(columnGap)
      .trimEnd();
  return [
    formatRow(table.head, terminalColors.bold),
    ...table.rows.map((row) => formatRow(row, colorVerdict)),
  ];
}

/** Splits a table into as many as 80 columns require. Each repeats the first `keys` columns. */
export function formatSplitTable(table: TextTable, keys: number): string[] {
  const widths = measureColumns(table);
  const measure = (count: number) => sum(widths.slice(0, count)) + (count - 1) * columnGap.length;
  const end = widths.findIndex((_, i) => i > keys && measure(i + 1) > 80);
  if (end === -1) return formatTerminalTable(table);
  const omitColumns = (from: number, to: number): TextTable => ({
    head: table.head.toSpliced(from, to - from),
    rows: table.rows.map((row) => row.toSpliced(from, to - from)),
  });
  const rest = formatSplitTable(omitColumns(keys, end), keys);
  return [...formatTerminalTable(omitColumns(end, widths.length)), "", ...rest];
}

export function colorVerdict(cell: string): string {
  if (/^(violated|unbounded|failed)\b/.test(cell)) return terminalColors.red(cell);
  if (/^(holds|at most)\b/.test(cell)) return terminalColors.green(cell);
  return /^(unknown|vacuous)\b/.test(cell) ? terminalColors.yellow(cell) : cell;
}

export const formatCsvTable = ({ head, rows }: TextTable): string =>
  [head, ...rows]
    .map((row) =>
      row.map((cell) => (/[",\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join(","),
    )
    .join("\n");
