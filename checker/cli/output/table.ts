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
