/**
 * Restores lines that were copied from a screen. A terminal *wraps* a long line into several rows,
 * which we join again:
 *
 *     Mar 13 05:51:09 host etcd[846]: a1 became follower at te
 *     rm 151
 *
 * A pager *cuts* it instead. That line is lost, because "term 15" may have been "term 151":
 *
 *     Mar 13 05:51:09 host etcd[846]: a1 became follower at term 15>
 *
 * Both show in the first rows of a file: none is longer than the screen, and several are just as long.
 */

import { uniqBy } from "es-toolkit";

import {
  extractLogMessages,
  isUnfinishedEntry,
} from "#checker/analysis/logs/parse/extract-message.ts";
import type { Line, LineSink, LossSink } from "./sink.ts";

type Layout =
  | { readonly kind: "wholeLines" }
  | { readonly kind: "cut"; readonly width: number }
  | WrappedLayout;

interface WrappedLayout {
  readonly kind: "wrapped";
  readonly width: number;
  /** How the lines of this file begin (see {@link toOpening}). */
  readonly openings: ReadonlySet<string>;
}

/** The layout is inferred from this many rows at the start of a file. */
const sampleSize = 1000;
const maxScreenWidth = 500;
const maxJoinedLength = 20_000;

/** Matches what a pager puts where it has cut a line. */
const cutMark = /(?:>|…|\.\.\.)$/;

export class ScreenRowJoiner implements LineSink {
  /** The rows that are held back until the layout is known. */
  readonly #sample: Line[] = [];
  #layout: Layout | null = null;
  /** The wrapped line that the next row may continue: its last row, and what precedes that. */
  #pending: { head: string; lastRow: Line; readonly number: number } | null = null;

  constructor(
    private readonly onLine: (line: Line) => void,
    private readonly losses: LossSink,
  ) {}

  add(row: Line): void {
    if (this.#layout !== null) {
      this.#read(row, this.#layout);
      return;
    }
    this.#sample.push(row);
    if (row.isExported || row.text.length > maxScreenWidth) this.#endSample({ kind: "wholeLines" });
    else if (this.#sample.length === sampleSize) this.#endSample();
  }

  finish(): void {
    if (this.#layout === null) this.#endSample();
    this.#flush();
  }

  #endSample(layout = detectLayout(this.#sample.map(({ text }) => text))): void {
    this.#layout = layout;
    for (const row of this.#sample.splice(0)) this.#read(row, layout);
  }

  #read(row: Line, layout: Layout): void {
    if (layout.kind === "wrapped") this.#readWrapped(row, layout);
    else if (layout.kind === "cut" && row.text.length === layout.width) this.losses.addCutLine(row);
    else this.onLine(row);
  }

  #readWrapped(row: Line, layout: WrappedLayout): void {
    const line = this.#pending;
    if (
      line !== null &&
      line.head.length < maxJoinedLength &&
      continues(line.lastRow.text, row.text, layout)
    ) {
      line.head += restoreSpace(line.lastRow.text, layout.width);
      line.lastRow = row;
      return;
    }
    this.#flush();
    this.#pending = { head: "", lastRow: row, number: row.number };
  }

  #flush(): void {
    if (this.#pending === null) return;
    const { head, lastRow, number } = this.#pending;
    this.#pending = null;
    this.onLine({ ...lastRow, text: head + lastRow.text, number });
  }
}

function detectLayout(rows: readonly string[]): Layout {
  const width = Math.max(...rows.map(({ length }) => length));
  const fullRows = rows.filter(({ length }) => length === width);
  if (!showsEdgeOfScreen(fullRows)) return { kind: "wholeLines" };

  // `less -S` marks every cut, whatever the next row looks like.
  if (fullRows.every((row) => row.endsWith(">"))) return { kind: "cut", width };

  // What follows a full row is the rest of its line if it neither begins like a line nor has a time.
  const openings = learnOpenings(rows, width);
  const rests = rows.filter(
    (row, i) => rows[i - 1]?.length === width && !openings.has(toOpening(row)) && !hasTime(row),
  );
  const isWrapped = rests.length > minShareOfRests * fullRows.length;
  return isWrapped ? { kind: "wrapped", width, openings } : { kind: "cut", width };
}

/**
 * The share of the full rows that a rest must follow. It is well below 1 because a rest can contain a
 * time, and above 0 because a log of cut lines can contain a stray row, such as one of a stack trace.
 */
const minShareOfRests = 1 / 4;

/** This many different messages do not all have the greatest length by chance. */
const minDifferentMessages = 3;

/** Tests whether the longest rows end at a screen's edge, and are not just one message repeated. */
function showsEdgeOfScreen(longestRows: readonly string[]): boolean {
  if (longestRows.length < 2) return false;
  return (
    longestRows.some(isBroken) ||
    longestRows.every((row) => cutMark.test(row)) ||
    uniqBy(longestRows, toShape).length >= minDifferentMessages
  );
}

const isBroken = (row: string): boolean =>
  isUnfinishedEntry(row) || extractLogMessages(row).some(({ kind }) => kind === "unknownRaft");

const hasTime = (row: string): boolean => /\d\d:\d\d:\d\d/.test(row);

/** Hides the months, IDs and numbers in which similar lines differ: "Mar 13 05:51" is "Jan 0 0:0". */
const toShape = (text: string): string =>
  text.replace(/^[A-Z][a-z]{2} +(?=\d)/, "Jan ").replaceAll(/\b[0-9a-f]+\b|\d+/g, "0");

/** An opening is this much of a row's shape, such as "0-0-0" for a date or `{"lev` for JSON. */
const openingLength = 5;
/** Enough of a row to yield that much shape, even if it begins with an ID of 16 digits. */
const openingSourceLength = 24;

const toOpening = (row: string): string =>
  toShape(row.slice(0, openingSourceLength)).slice(0, openingLength);

/** How the lines of etcd's loggers and of the journal begin. */
const wellKnownOpenings = [
  '{"level"',
  "2006-01-02",
  "raft2006/01/02",
  "Jan 2 15:04",
  "panic",
  "-- Reboot",
  "-- Boot",
].map(toOpening);

/** Learns how lines begin from the rows that cannot continue another, preferably those with a time. */
function learnOpenings(rows: readonly string[], width: number): ReadonlySet<string> {
  const starts = rows.filter((row, i) => !mayWrapBetween(rows[i - 1] ?? "", row, width));
  const timedStarts = starts.filter(hasTime);
  const examples = timedStarts.length > 0 ? timedStarts : starts;
  return new Set([...examples.map(toOpening), ...wellKnownOpenings]);
}

/** A shorter row is the rest of a line, however it begins. */
const minLineLength = 10;

/** Tests whether `row` continues the line of the row above it. */
const continues = (above: string, row: string, { width, openings }: WrappedLayout): boolean =>
  mayWrapBetween(above, row, width) &&
  (row.length < minLineLength || !openings.has(toOpening(row)));

/** Tests whether a row lacks the room for the first word of the next one. */
const mayWrapBetween = (row: string, next: string, width: number): boolean =>
  row !== "" && next !== "" && isFull(`${row} ${next.split(" ", 1)[0]}`, width);

/** A terminal drops the space at the end of a row. */
const restoreSpace = (row: string, width: number): string =>
  isFull(row, width) || row.endsWith(" ") ? row : `${row} `;

const tabWidth = 8;

/** Programs measure a row in characters, bytes or columns. Bytes with expanded tabs are the most. */
function isFull(row: string, width: number): boolean {
  const lengths = row.split("\t").map((part) => Buffer.byteLength(part));
  return lengths.reduce((end, length) => end + tabWidth - (end % tabWidth) + length) >= width;
}
