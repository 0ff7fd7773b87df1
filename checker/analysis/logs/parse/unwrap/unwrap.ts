/**
 * Restores the lines that etcd wrote from the rows of a file. Those pass through these stages:
 *
 *     csv.ts or json.ts    takes the entries out of an export
 *     partial-records.ts   joins what a container runtime has split
 *     screen-rows.ts       joins what a terminal has wrapped
 */

import type { TextRow } from "#traces/files/rows.ts";
import { detectTable, isResavedTable, restoreResavedRow, TableReader } from "./csv.ts";
import { JsonReader } from "./json.ts";
import { Pages } from "./pages.ts";
import { PartialRecordJoiner } from "./partial-records.ts";
import { ScreenRowJoiner } from "./screen-rows.ts";
import type { Line, LineSink, LossSink } from "./sink.ts";

/** Whether a file is a table shows in this much of its beginning. */
const sampleRows = 50;
const maxSampleRowLength = 100_000;

export class Unwrapper implements LineSink {
  readonly pages = new Pages();
  readonly #next: LineSink;
  /** The rows that are held back until the reader is chosen. */
  readonly #sample: TextRow[] = [];
  #reader: TableReader | JsonReader | null = null;
  #isResaved = false;

  constructor(
    onLine: (line: Line) => void,
    private readonly losses: LossSink,
  ) {
    const passOn = (line: Line) => onLine(decodeJournalBytes(line));
    this.#next = new PartialRecordJoiner(new ScreenRowJoiner(passOn, losses), losses);
  }

  /** Whether the lines were grouped by their labels, and are in order only within each group. */
  get hasStreams(): boolean {
    return this.#reader instanceof JsonReader && this.#reader.hasStreams;
  }

  add(row: TextRow): void {
    if (this.#reader !== null) {
      this.#reader.add(this.#restore(row));
      return;
    }
    this.#sample.push(row);
    if (this.#sample.length === sampleRows || row.text.length > maxSampleRowLength)
      this.#chooseReader();
  }

  finish(): void {
    (this.#reader ?? this.#chooseReader()).finish();
  }

  #chooseReader(): LineSink {
    this.#isResaved = isResavedTable(this.#sample.map(({ text }) => text));
    const rows = this.#sample.splice(0).map((row) => this.#restore(row));
    const layout = detectTable(rows.map(({ text }) => text));
    const reader =
      layout === null
        ? new JsonReader(this.#next, this.losses, this.pages)
        : new TableReader(layout, this.#next, this.losses);
    this.#reader = reader;
    for (const row of rows) reader.add(row);
    return reader;
  }

  #restore(row: TextRow): TextRow {
    return this.#isResaved ? { ...row, text: restoreResavedRow(row.text) } : row;
  }
}

/** `journalctl -o json` prints a message as an array of bytes if it has a control character, such as a color's. */
function decodeJournalBytes(line: Line): Line {
  const [field, bytes] = /"MESSAGE" ?: ?\[([\d, ]+)\]/.exec(line.text) ?? [];
  if (field === undefined) return line;
  const message = Buffer.from(bytes!.split(",").map(Number)).toString();
  return { ...line, text: line.text.replace(field, () => `"MESSAGE":${JSON.stringify(message)}`) };
}
