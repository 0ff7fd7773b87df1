/** Formats tables for terminals. */

import { sum } from "es-toolkit";

import { terminalColors } from "./terminal.ts";
import type { Verdict } from "#checker/verdict/result.ts";

/** A text, and the verdict whose color it has on a terminal. */
export interface VerdictCell {
  readonly text: string;
  readonly verdict?: Verdict | undefined;
}

export type Cell = string | VerdictCell;

const textOf = (cell: Cell): string => (typeof cell === "string" ? cell : cell.text);

export interface TextTable {
  readonly head: readonly string[];
  readonly rows: readonly (readonly Cell[])[];
}

const columnGap = "  ";

function measureColumns({ head, rows }: TextTable): number[] {
  return head.map((_, i) => Math.max(...[head, ...rows].map((row) => textOf(row[i] ?? "").length)));
}

/** Formats a table with aligned columns, coloring the verdicts if the output is a terminal. */
export function formatTerminalTable(table: TextTable): string[] {
  const widths = measureColumns(table);
  const formatRow = (cells: readonly Cell[], paint: (cell: Cell) => string): string =>
    cells
      .map((cell, i) => paint(cell) + "".padEnd(widths[i]! - textOf(cell).length))
      .join(columnGap)
      .trimEnd();
  return [
    formatRow(table.head, (title) => terminalColors.bold(textOf(title))),
    ...table.rows.map((row) => formatRow(row, colorVerdict)),
  ];
}

/** Splits a table into parts that fit a screen of 80 characters. Each repeats the first `keyCount` columns. */
export function formatSplitTable(table: TextTable, keyCount: number): string[] {
  const widths = measureColumns(table);
  const measure = (count: number) => sum(widths.slice(0, count)) + (count - 1) * columnGap.length;
  const end = widths.findIndex((_, i) => i > keyCount && measure(i + 1) > 80);
  if (end === -1) return formatTerminalTable(table);
  const omitColumns = (from: number, to: number): TextTable => ({
    head: table.head.toSpliced(from, to - from),
    rows: table.rows.map((row) => row.toSpliced(from, to - from)),
  });
  const rest = formatSplitTable(omitColumns(keyCount, end), keyCount);
  return [...formatTerminalTable(omitColumns(end, widths.length)), "", ...rest];
}

const colors: Partial<Record<Verdict, "red" | "green" | "yellow">> = {
  violated: "red",
  holds: "green",
  unknown: "yellow",
  vacuous: "yellow",
};

export function colorVerdict(cell: Cell): string {
  if (typeof cell === "string") return cell;
  const color = cell.verdict && colors[cell.verdict];
  return color ? terminalColors[color](cell.text) : cell.text;
}
