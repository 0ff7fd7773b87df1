/** Formats tables for terminals and as CSV. */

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

function colorVerdict(cell: string): string {
  if (/^(violated|unbounded|failed)\b/.test(cell)) return terminalColors.red(cell);
  if (/^holds\b/.test(cell)) return terminalColors.green(cell);
  return /^(unknown|vacuous)\b/.test(cell) ? terminalColors.yellow(cell) : cell;
}

/**
 * Splits a table into tables of at most `width` characters, each of which repeats the first
 * `keyColumns` columns. Each has at least two other columns if that many remain, so that there is
 * something to compare.
 */
export function splitTableToWidth(
  table: TextTable,
  keyColumns: number,
  width: number,
): TextTable[] {
  const widths = measureColumns(table);
  const columns = [...widths.keys()];
  const measure = (selected: readonly number[]): number =>
    selected.reduce((sum, i) => sum + columnGap.length + widths[i]!, -columnGap.length);
  const selections: number[][] = [];
  for (const column of columns.slice(keyColumns)) {
    const last = selections.at(-1);
    if (last !== undefined && (last.length < keyColumns + 2 || measure([...last, column]) <= width))
      last.push(column);
    else selections.push([...columns.slice(0, keyColumns), column]);
  }
  return selections.map((selected) => ({
    head: selected.map((i) => table.head[i]!),
    rows: table.rows.map((row) => selected.map((i) => row[i]!)),
  }));
}

export const formatCsvTable = ({ head, rows }: TextTable): string =>
  [head, ...rows]
    .map((row) =>
      row.map((cell) => (/[",\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join(","),
    )
    .join("\n");
