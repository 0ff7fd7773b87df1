/**
 * Reads a table that a log store or a spreadsheet has exported. Each record becomes one line of JSON:
 *
 *     @timestamp,message
 *     2026-03-04T09:00:01Z,"{""msg"":""a1 became leader at term 7""}"
 *
 *     {"@timestamp":"2026-03-04T09:00:01Z","message":"{\"msg\":\"a1 became leader at term 7\"}"}
 */

import { parse, type Options } from "csv-parse/sync";
import { attempt, trimEnd } from "es-toolkit";

import type { TextRow } from "#traces/files/rows.ts";
import { inputLimits } from "#traces/util/input-limits.ts";
import { toJsonLine, type LineSink, type LossSink } from "./sink.ts";

interface TableLayout {
  readonly dialect: Options;
  readonly width: number;
  /** Null if the table has no header. */
  readonly columns: readonly string[] | null;
  /** The number of rows above the first record: a title, and the header. */
  readonly topRows: number;
}

const delimiters = [",", ";", "\t"];
const maxTitleRows = 10;

/** Matches a row of names, such as `@timestamp,"jsonPayload.msg",TimeGenerated [UTC]`. No time fits. */
const headerRow = /^(?=.*(?:message|msg|log|line|raw|payload|content|body|text))[^:{}|=]+$/i;

/** Matches a long quoted cell, or one that holds JSON. */
const quotedCell = /(?:^|[,;\t])"(?:\{""|[^"]{20,}"(?:[,;\t]|$))/;

/** Returns the layout of a table whose first rows are `sample`, or null if they are no table. */
export function detectTable(sample: readonly string[]): TableLayout | null {
  const escape = sample.some((row) => /(?:^|[,;\t])"\{\\"/.test(row)) ? "\\" : '"';

  for (const [i, header] of sample.slice(0, maxTitleRows).entries()) {
    // A row with a time is part of the log, and no title.
    if (/\d:\d\d:\d\d.{30}/.test(header)) break;
    if (header.length > 10_000 || !headerRow.test(header)) continue;
    for (const delimiter of delimiters) {
      // Some tools never quote a cell, even if it has quotes.
      const dialect = { delimiter, escape, relax_quotes: true };
      const columns = parseRecord(header, dialect)?.map((name) => name.trim()) ?? [];
      if (columns.length > 1 && fitsMostRows(sample.slice(i + 1), dialect, columns.length))
        return { dialect, width: columns.length, columns: unnest(columns), topRows: i + 1 };
    }
  }

  const quoted = sample.find((row) => quotedCell.test(row));
  if (quoted === undefined) return null;
  for (const delimiter of delimiters) {
    const dialect = { delimiter, escape };
    const width = parseRecord(quoted, dialect)?.length ?? 0;
    if (width > 0 && fitsMostRows(sample, dialect, width))
      return { dialect, width, columns: null, topRows: 0 };
  }
  return null;
}

/**
 * A spreadsheet that expects semicolons puts each row of a table with commas into one cell, and quotes that
 * again when it saves. It splits a row only where a message has a semicolon:
 *
 *     time,message;
 *     "09:00:01,""received signal";" shutting down"""
 */
export function isResavedTable(sample: readonly string[]): boolean {
  const [header = "", ...rows] = sample;
  const hasMarks = header.endsWith(";") || rows.some((row) => /^"[^"]*,"".*";*$/.test(row));
  if (!hasMarks) return false;
  const layout = detectTable(sample.map(restoreResavedRow));
  return layout !== null && layout.columns !== null && layout.dialect.delimiter === ",";
}

export const restoreResavedRow = (text: string): string =>
  trimEnd(parseRecord(text, { delimiter: ";" })?.join(";") ?? text, ";");

function fitsMostRows(rows: readonly string[], dialect: Options, width: number): boolean {
  const records = [""];
  for (const row of rows) {
    if (hasOpenQuote(records.at(-1)!)) records.push(`${records.pop()}\n${row}`);
    else records.push(row);
  }
  const filled = records.filter((record) => record !== "");
  const fitting = filled.filter((record) => parseRecord(record, dialect)?.length === width);
  return 2 * fitting.length > filled.length;
}

/** If etcd's message is in `jsonPayload.msg`, its peer is in `jsonPayload.remote-peer-id`. */
function unnest(columns: readonly string[]): string[] {
  const parent = columns.find((name) => name.endsWith(".msg"))?.slice(0, -"msg".length) ?? "";
  return columns.map((name) => (name.startsWith(parent) ? name.slice(parent.length) : name));
}

/** Returns null unless the text is exactly one valid record. */
function parseRecord(text: string, dialect: Options): string[] | null {
  const [, records] = attempt(() => parse(text, { ...dialect, record_delimiter: "\n" }));
  return records?.length === 1 ? records[0]! : null;
}

/** Tests whether a text ends within a quoted cell. A quote in such a cell is doubled, so their number tells. */
function hasOpenQuote(text: string): boolean {
  let isOpen = false;
  for (let at = text.indexOf('"'); at !== -1; at = text.indexOf('"', at + 1)) isOpen = !isOpen;
  return isOpen;
}

/** Parses each record on its own, so that a damaged one does not end the reading. */
export class TableReader implements LineSink {
  /** The rows of a record in which a quoted cell is still open. */
  #open: TextRow[] = [];
  #openLength = 0;

  constructor(
    private readonly layout: TableLayout,
    private readonly sink: LineSink,
    private readonly losses: LossSink,
  ) {}

  add(row: TextRow): void {
    // A title may state the members' names, as above any other log.
    if (row.number < this.layout.topRows) this.sink.add(row);
    if (row.number <= this.layout.topRows) return;

    const wasOpen = this.#open.length > 0;
    this.#open.push(row);
    this.#openLength += row.text.length + 1;
    const isOpen = wasOpen !== hasOpenQuote(row.text);
    if (!isOpen) this.#readRecord(this.#takeRows());
    else if (this.#openLength > inputLimits.lineCharacters) this.#giveUp(this.#takeRows());
  }

  finish(): void {
    this.#giveUp(this.#takeRows());
    this.sink.finish();
  }

  #takeRows(): TextRow[] {
    this.#openLength = 0;
    return this.#open.splice(0);
  }

  #readRecord(rows: readonly TextRow[]): void {
    const { dialect, width, columns } = this.layout;
    const { number } = rows[0]!;
    const { end } = rows.at(-1)!;
    const text = rows.map((row) => row.text).join("\n");
    const cells = end === "limit" ? null : parseRecord(text, dialect);

    if (cells === null || cells.length < width) {
      this.#giveUp(rows);
    } else if (cells.length > width) {
      // The message has the delimiter, and was not quoted. The parser can find it in the row as it is.
      for (const row of rows) this.sink.add(row);
    } else if (columns === null) {
      for (const line of cells.join(" | ").split("\n"))
        this.sink.add({ text: line, number, end, isExported: true });
    } else {
      const fields = columns.map((name, i) => [name, cells[i]!] as const);
      const filled = Object.fromEntries(fields.filter(([, cell]) => cell !== ""));
      this.sink.add({ ...toJsonLine(filled, number), end });
    }
  }

  #giveUp(rows: readonly TextRow[]): void {
    for (const row of rows) this.losses.addFragment(row);
  }
}
