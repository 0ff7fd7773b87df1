/**
 * Fits the rows of a counterexample's table into 80 columns. A line has three parts:
 *
 *     margin       text                               cells
 *        # time/s                                     mn-0   mn-1
 *        3    0.3  mn-1 campaigns; mn-0 rejects it    F 153  C 153
 *                    (stale log)                      1 1|   .
 *
 * The cells are as wide as they need to be, and the text gets the rest.
 */

import { sum, zip } from "es-toolkit";

import type { PartialMemberState } from "#traces/format/election-events.ts";
import type { MemberStatesByName } from "#traces/render/timeline.ts";
import { wrapText } from "#traces/util/format.ts";

/** A part of a member's state that takes a line or two of its cell. */
export interface Facet {
  readonly format: (state: PartialMemberState) => string;
  readonly legend: string;
  /** Whether a text that is too wide is cut at the front, since its end matters more. */
  readonly mayLoseBeginning?: true;
}

export type TableRow = {
  /** What the column "#" shows: the number of an event, or a mark. */
  readonly label: string;
  readonly text: string;
} & (
  | { readonly kind: "remark" }
  /** The states at the start or the end. */
  | { readonly kind: "states"; readonly timeMs: number | null; readonly after: MemberStatesByName }
  | {
      readonly kind: "event";
      readonly timeMs: number | null;
      /** The cells show only what has changed since these states. */
      readonly before: MemberStatesByName;
      readonly after: MemberStatesByName;
    }
);

export const createRemark = (text: string, label = ""): TableRow => ({
  kind: "remark",
  label,
  text,
});

interface TableShape {
  /** The members, one for each column of cells. */
  readonly names: readonly string[];
  readonly facets: readonly Facet[];
  readonly hasTimes: boolean;
  /** Whether a text stays in its column and keeps its end, however many lines that takes. */
  readonly keepsTextWhole?: true;
}

/** The lines of a cell. */
type Cell = readonly string[];

interface Widths {
  readonly margin: number;
  readonly text: number;
  readonly cells: readonly number[];
}

const pageWidth = 80;
const labelWidth = 4;
const gap = "  ";
const minTextWidth = 24;
const minCellWidth = 5;
const maxTextLines = 3;

/** Returns the width of a cell that leaves the text its minimum. */
export function computeMaxCellWidth(memberCount: number): number {
  const room = pageWidth - labelWidth - gap.length - minTextWidth;
  return Math.max(minCellWidth, Math.floor(room / memberCount) - gap.length);
}

export function layOutTable(rows: readonly TableRow[], shape: TableShape): string[] {
  const { names, hasTimes } = shape;
  // Long names, such as those of hosts, are numbered and then listed below the table.
  const isNumbered = names.some(({ length }) => length > computeMaxCellWidth(names.length));
  const titles = isNumbered ? names.map((_, i) => `#${i + 1}`) : names;
  const marginTitle = formatMargin("#", "time/s", hasTimes);

  const cellsByRow = rows.map((row) => names.map((name) => formatCell(row, name, shape)));
  const widths = measureWidths(marginTitle, titles, cellsByRow);

  const lines = [formatLine(marginTitle, "", titles, widths)];
  for (const [row, cells] of zip(rows, cellsByRow)) {
    const margin = formatMargin(row.label, formatTime(row), hasTimes);
    const textLines = shape.keepsTextWhole
      ? wrapWholeText(row, widths)
      : wrapRowText(row.text, hasText(cells), widths);
    lines.push(...layOutRow(margin, textLines, cells, widths));
  }
  if (isNumbered) lines.push(...names.map((name, i) => `  ${titles[i]} is ${name}.`));
  return lines;
}

export const layOutLegend = (sentences: readonly string[]): string[] =>
  sentences.flatMap((line) => wrapText(line, "  ", "    "));

const formatMargin = (label: string, time: string, hasTimes: boolean): string =>
  label.padStart(labelWidth) + (hasTimes ? time.padStart(" time/s".length) : "");

const formatTime = (row: TableRow): string =>
  row.kind === "remark" || row.timeMs === null ? "" : (row.timeMs / 1000).toFixed(1);

/** Returns a line for each facet that the row changes. */
function formatCell(row: TableRow, name: string, { names, facets }: TableShape): Cell {
  if (row.kind === "remark") return [];
  const before = row.kind === "event" ? row.before.get(name) : undefined;
  const after = row.after.get(name)!;
  const maxWidth = computeMaxCellWidth(names.length);
  return facets
    .filter(({ format }) => before === undefined || format(before) !== format(after))
    .flatMap(({ format, mayLoseBeginning }) =>
      mayLoseBeginning ? cutBeginning(format(after), maxWidth) : format(after).split("\n"),
    );
}

export function cutBeginning(text: string, maxWidth: number): string {
  if (text.length <= maxWidth) return text;
  const end = text.slice(-(maxWidth - "…".length));
  // The cut may fall within a word such as "151" or "(3x40)", whose remainder would be misread.
  return `…${end.replace(/^\w*[) ]/, "")}`;
}

function measureWidths(
  marginTitle: string,
  titles: readonly string[],
  cellsByRow: readonly (readonly Cell[])[],
): Widths {
  const cells = titles.map((title, column) => {
    const texts = [title, ...cellsByRow.flatMap((row) => row[column]!)];
    return Math.max(...texts.map(({ length }) => length));
  });
  const margin = marginTitle.length;
  const gaps = gap.length * (1 + cells.length);
  return { margin, text: Math.max("start".length, pageWidth - margin - gaps - sum(cells)), cells };
}

const hasText = (cells: readonly Cell[]): boolean => cells.some((cell) => cell.length > 0);

function layOutRow(
  margin: string,
  textLines: readonly string[],
  cells: readonly Cell[],
  widths: Widths,
): string[] {
  const shownCells = hasText(cells) ? cells.map((cell) => (cell.length > 0 ? cell : ["."])) : [];

  // The cells begin below the last line of text that reaches into their columns.
  const cellsStart = textLines.findLastIndex(({ length }) => length > widths.text) + 1;
  const height = Math.max(textLines.length, ...shownCells.map(({ length }) => cellsStart + length));

  return Array.from({ length: height }, (_, i) => {
    const cellLines = shownCells.map((cell) => cell[i - cellsStart] ?? "");
    return formatLine(i === 0 ? margin : "", textLines[i] ?? "", cellLines, widths);
  });
}

function wrapWholeText({ kind, text }: TableRow, widths: Widths): readonly string[] {
  const width = kind === "remark" ? pageWidth - widths.margin - gap.length : widths.text;
  return wrapText(text, "", "  ", width);
}

/** Wraps a text beside the cells if it fits there, and otherwise across the table, with an ellipsis. */
function wrapRowText(text: string, hasCells: boolean, widths: Widths): readonly string[] {
  const beside = wrapText(text, "", "  ", widths.text);
  const fits = beside.length <= maxTextLines && beside.every(({ length }) => length <= widths.text);
  if (hasCells && fits) return beside;

  const across = wrapText(text, "", "  ", pageWidth - widths.margin - gap.length);
  if (across.length <= maxTextLines) return across;
  const lastLine = across[maxTextLines - 1]!.replace(/\S+$/, "…");
  return [...across.slice(0, maxTextLines - 1), lastLine];
}

function formatLine(
  margin: string,
  text: string,
  cells: readonly string[],
  widths: Widths,
): string {
  const paddedCells = cells.map((cell, i) => cell.padEnd(widths.cells[i]!));
  const parts = [margin.padStart(widths.margin), text.padEnd(widths.text), ...paddedCells];
  return parts.join(gap).trimEnd();
}
