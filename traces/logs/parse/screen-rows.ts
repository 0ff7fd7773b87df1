/**
 * Restores lines that were copied from a screen. A terminal wraps a long line into rows, which are
 * joined again. A pager cuts it, so that its last word, such as a term, may be incomplete.
 */

import { uniqBy } from "es-toolkit";

import { extractLogMessages, isRecognizedLogMessage } from "./extract-message.ts";

/** The width of the screen is inferred from this many rows at the start of a file. */
const sampleRows = 1000;
const maxScreenWidth = 500;
const maxJoinedLength = 20_000;
const tabWidth = 8;

/** This many different messages do not all have the greatest length by chance. */
const minDifferentMessages = 3;

interface Screen {
  readonly width: number;
  /** The shapes with which lines begin, or null if long lines were cut rather than wrapped. */
  readonly openings: ReadonlySet<string> | null;
}

/** Returns the text without the dates, IDs and numbers in which similar lines differ. */
const toShape = (text: string): string =>
  text.replace(/^[A-Z][a-z]{2} +(?=\d)/, "Jan ").replaceAll(/\b[0-9a-f]+\b|\d+/g, "0");

const toOpening = (row: string): string => toShape(row.slice(0, 24)).slice(0, 5);

/** Programs measure a row in characters, in bytes, or in columns with its tabs expanded. */
function isFull(row: string, width: number): boolean {
  const lengths = row.split("\t").map((part) => Buffer.byteLength(part));
  return lengths.reduce((end, length) => end + tabWidth - (end % tabWidth) + length) >= width;
}

/** Tests whether a row lacks the room for the first word of the next one. */
const mayContinue = (row: string, next: string, width: number): boolean =>
  row !== "" && next !== "" && isFull(`${row} ${next.split(" ", 1)[0]}`, width);

/** A terminal drops the space at the end of a row. */
const restoreSpace = (row: string, width: number): string =>
  isFull(row, width) || row.endsWith(" ") ? row : `${row} `;

/** Tests whether a line begins an entry of etcd's JSON logger, but does not finish it. */
const isUnfinishedEntry = (line: string): boolean =>
  !line.includes("}") && /\{\\*"level\\*":\\*"\w+\\*",\\*"ts/.test(line);

const isBroken = (line: string): boolean =>
  isUnfinishedEntry(line) ||
  extractLogMessages(line).some((found) => !found.warning && !isRecognizedLogMessage(found));

const hasTime = (row: string): boolean => /\d\d:\d\d:\d\d/.test(row);

const cutMark = /(?:>|…|\.\.\.)$/;

/** Returns the screen that the rows were copied from, or null if they are whole lines. */
function detectScreen(rows: readonly string[]): Screen | null {
  const width = Math.max(...rows.map(({ length }) => length));
  if (width > maxScreenWidth) return null;
  const full = rows.filter(({ length }) => length === width);
  if (full.length < 2) return null;
  const hasEdge =
    full.some(isBroken) ||
    full.every((row) => cutMark.test(row)) ||
    uniqBy(full, toShape).length >= minDifferentMessages;
  if (!hasEdge) return null;
  // An opening is known from a row that cannot continue another.
  const starts = rows.filter((row, i) => !mayContinue(rows[i - 1] ?? "", row, width));
  const entries = starts.filter(hasTime);
  const openings = new Set([
    ...(entries.length > 0 ? entries : starts).map(toOpening),
    ...loggerOpenings,
  ]);
  const rests = rows.filter(
    (row, i) => rows[i - 1]?.length === width && !openings.has(toOpening(row)),
  );
  // Unlike whole lines, the rests of lines do not begin with a time.
  const isWrapped = rests.filter((row) => !hasTime(row)).length > full.length / 4;
  return {
    width,
    openings: isWrapped && !full.every((row) => row.endsWith(">")) ? openings : null,
  };
}

const loggerOpenings = [
  '{"level"',
  "2006-01-02",
  "raft2006/01/02",
  "Jan 2 15:04",
  "panic",
  "-- Reboot",
  "-- Boot",
].map(toOpening);

/** Turns the rows of a file into lines, each with the one-based number of its first row. */
export class LineRestorer {
  /** The number of lines that may have lost their end. */
  cutLines = 0;
  #sample: string[] | null = [];
  #screen: Screen | null = null;
  #rowNumber = 0;
  #pending: { head: string; lastRow: string; readonly number: number } | null = null;

  constructor(readonly onLine: (text: string, number: number) => void) {}

  add(row: string): void {
    if (this.#sample === null) this.#read(row);
    else if (this.#sample.push(row) === sampleRows || row.length > maxScreenWidth)
      this.#endSample();
  }

  finish(): void {
    this.#endSample();
    this.#flush();
  }

  #endSample(): void {
    const rows = this.#sample;
    if (rows === null) return;
    this.#sample = null;
    this.#screen = detectScreen(rows);
    for (const row of rows) this.#read(row);
  }

  #read(row: string): void {
    const number = ++this.#rowNumber;
    const { width = Infinity, openings = null } = this.#screen ?? {};
    if (openings === null) {
      const isCut = row.length === width;
      if (isCut || isUnfinishedEntry(row)) this.cutLines += 1;
      this.onLine(isCut ? row.replace(cutMark, "").replace(/[\w.-]*$/, "") : row, number);
      return;
    }
    const pending = this.#pending;
    if (
      pending !== null &&
      pending.head.length < maxJoinedLength &&
      mayContinue(pending.lastRow, row, width) &&
      (!openings.has(toOpening(row)) || row.length < minLineLength)
    ) {
      pending.head += restoreSpace(pending.lastRow, width);
      pending.lastRow = row;
      return;
    }
    this.#flush();
    this.#pending = { head: "", lastRow: row, number };
  }

  #flush(): void {
    if (this.#pending === null) return;
    const { head, lastRow, number } = this.#pending;
    this.#pending = null;
    if (isUnfinishedEntry(head + lastRow)) this.cutLines += 1;
    this.onLine(head + lastRow, number);
  }
}

/** A shorter row is the rest of a line, however it begins. */
const minLineLength = 10;
