/**
 * Splits a file into *rows*: what an editor shows and numbers. A row need not be a line of the log, since a
 * line can be spread over several rows, and an export can have all lines in one. unwrap/ sorts that out.
 */

import { stripVTControlCharacters } from "node:util";

import { inputLimits } from "#traces/util/input-limits.ts";
import { readText, type FileChunks } from "./text.ts";

export interface TextRow {
  /** Without the line break, and as {@link toPlainText} leaves it. It may keep a whole chunk of the file in memory. */
  readonly text: string;
  /** One-based. */
  readonly number: number;
  /** A row beyond the limit on lines comes in pieces, of which all but the last end with "limit". */
  readonly end: "lineBreak" | "limit" | "endOfFile";
}

const maxLength = inputLimits.lineCharacters;

/** A terminal's session that was recorded on Windows has two carriage returns in each line break. */
const lineBreak = /\r{0,2}\n|\r/;

/**
 * Passes each row of a file to `onRow`, even an unfinished one if reading fails.
 *
 * @throws Error as {@link readText} does.
 */
export async function readRows(chunks: FileChunks, onRow: (row: TextRow) => void): Promise<void> {
  let number = 1;
  let unfinished = "";
  function endRow(rest: string, end: TextRow["end"]): void {
    let text = unfinished + rest;
    unfinished = "";
    for (; text.length > maxLength; text = text.slice(maxLength))
      onRow({ text: text.slice(0, maxLength), number, end: "limit" });
    onRow({ text: toPlainText(text), number, end });
    if (end === "lineBreak") number += 1;
  }

  // A line break may be split between two chunks.
  let heldReturns = "";
  try {
    for await (const chunk of readText(chunks)) {
      const text = heldReturns + chunk;
      heldReturns = /\r*$/.exec(text.slice(-2))![0];
      const complete = text.slice(0, text.length - heldReturns.length);
      const rows = complete.split(complete.includes("\r") ? lineBreak : "\n");
      const last = rows.pop()!;
      for (const row of rows) endRow(row, "lineBreak");
      unfinished += last;
      if (unfinished.length > maxLength) endRow("", "limit");
    }
  } finally {
    if (unfinished !== "") endRow("", heldReturns === "" ? "endOfFile" : "lineBreak");
  }
}

export const stripColors = (text: string): string =>
  text.includes("\u001b") ? stripVTControlCharacters(text) : text;

/** Removes a terminal's colors, and the no-break spaces that text gets when it is copied from a page. */
export function toPlainText(text: string): string {
  const uncolored = stripColors(text);
  return uncolored.includes("\u00a0") ? uncolored.replaceAll("\u00a0", " ") : uncolored;
}
