/**
 * Defines how the stages in unwrap.ts are chained. Each stage is a {@link LineSink} that passes
 * restored lines to the next, and reports what it cannot restore to a {@link LossSink}.
 */

import type { TextRow } from "#traces/files/rows.ts";

/** A line has the number of the row in which it begins. */
export interface Line extends TextRow {
  /** Whether a parser has taken the line out of an export. It then was never on a screen. */
  readonly isExported?: true;
}

export interface LineSink {
  add(line: Line): void;
  finish(): void;
}

/** Receives what a stage could not restore to a line. */
export interface LossSink {
  /** Reports a line whose end is missing, so that it may have held any message. */
  addCutLine(line: Fragment): void;
  /** Reports a part of a line or an entry. It is a loss only if it has etcd's words. */
  addFragment(fragment: Fragment): void;
  /** Reports a part of the file that was not read at all. */
  addWarning(warning: string): void;
}

export type Fragment = Pick<TextRow, "text" | "number">;

/** Presents an entry of an export as one line of JSON, which the parser reads like any other. */
export const toJsonLine = (entry: object, number: number): Line => ({
  text: JSON.stringify(entry),
  number,
  end: "lineBreak",
  isExported: true,
});
