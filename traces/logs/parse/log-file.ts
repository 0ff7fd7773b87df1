/**
 * Reads files into records. A file's rows are restored to whole lines (screen-rows.ts), each line is
 * parsed (line-parser.ts), and the records of all files share one limit (record-limit.ts).
 */

import { NotALogError, readLines } from "#traces/logs/files/lines.ts";
import type { StreamedLogFile } from "#traces/logs/files/sources.ts";
import { describeSystemError, formatWithThousandsSeparators } from "#traces/util/format.ts";
import { LineParser } from "./line-parser.ts";
import type { RecordLimit } from "./record-limit.ts";
import type { ParsedLogFile, ReadFailure } from "./record.ts";
import { LineRestorer } from "./screen-rows.ts";

/**
 * Parses files, and keeps as many records as the limit allows. A file that cannot be read to
 * its end keeps the records before that point.
 */
export async function parseLogFiles(
  files: readonly StreamedLogFile[],
  limit: RecordLimit,
  timeout: AbortSignal,
): Promise<ParsedLogFile[]> {
  const readings: FileReading[] = [];
  for (const file of files) {
    const parser = new LineParser(file.name, limit.createBuffer());
    readings.push(await readFile(file, parser, timeout));
  }
  // A later file can displace the records of an earlier one, so none is finished before all are read.
  return readings.map((reading) => finishFile(reading, limit));
}

interface FileReading {
  readonly parser: LineParser;
  readonly rows: number;
  readonly cutLines: number;
  readonly warnings: readonly string[];
  readonly readFailure: ReadFailure | null;
}

const suppressionNotice = /Suppressed \d+ messages from \S{0,100}(?:etcd|k3s|rke2)/;

async function readFile(
  { chunks }: StreamedLogFile,
  parser: LineParser,
  timeout: AbortSignal,
): Promise<FileReading> {
  const restorer = new LineRestorer((text, line) => parser.parse(text, line));
  const warnings: string[] = [];
  let rows = 0;
  function readRow(row: string): void {
    if (rows < maxHeaderRows) rejectOwnDocument(row);
    if (suppressionNotice.test(row))
      warnings[0] ??= `the journal has dropped messages at line ${rows + 1}`;
    restorer.add(row);
    rows += 1;
    timeout.throwIfAborted();
  }

  const readFailure = await readLines(chunks, readRow, warnings).then(
    () => null,
    (error: unknown) => toReadFailure(timeout.aborted ? "the time limit was reached" : error),
  );
  restorer.finish();
  return { parser, rows, cutLines: restorer.cutLines, warnings, readFailure };
}

/** Our JSON documents state their format within this many rows. */
const maxHeaderRows = 5;

/** Traces and reports quote the lines of logs, but not in their order, so they must not be parsed. */
function rejectOwnDocument(row: string): void {
  const format = /"format":\s*"quorate-([a-z]+)/.exec(row)?.[1];
  if (format === "trace")
    throw new NotALogError('it is a trace and not a log; "quorate replay" verifies it');
  if (format !== undefined) throw new NotALogError("it is a document of quorate and not a log");
}

const toReadFailure = (error: unknown): ReadFailure => ({
  kind: error instanceof NotALogError ? "notALog" : "unreadable",
  reason: describeSystemError(error),
});

function finishFile(reading: FileReading, { maxRecords }: RecordLimit): ParsedLogFile {
  const { parser, rows, cutLines, readFailure } = reading;
  const { records, showsEtcd, droppedLines, statistics } = parser.finish();

  const warnings: string[] = [];
  if (readFailure !== null)
    warnings.push(`reading stopped before the end of the file (${readFailure.reason})`);
  warnings.push(...reading.warnings);
  if (droppedLines > 0) warnings.push(describeDroppedLines(droppedLines, maxRecords));

  const report = {
    file: parser.file,
    lines: rows,
    cutLines,
    droppedLines,
    warnings,
    ...statistics,
  };
  return { records, report, showsEtcd, readFailure };
}

function describeDroppedLines(droppedLines: number, maxRecords: number): string {
  const [dropped, max] = [droppedLines, maxRecords].map(formatWithThousandsSeparators);
  return `dropped ${dropped} of its lines, so counts may be too low. quorate keeps at most ${max} relevant lines of all logs together, and no option raises that limit. Give the logs of a shorter period`;
}
