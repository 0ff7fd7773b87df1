/**
 * Reads log files into records. Each file passes through three stages:
 *
 *     unwrap/           restores whole lines, for example from a CSV export or a wrapped terminal
 *     line-parser.ts    turns each line into records
 *     record-limit.ts   drops records if all files together have too many
 */

import { attempt, attemptAsync, compact, sortBy } from "es-toolkit";

import { readRows, type TextRow } from "#traces/files/rows.ts";
import type { StreamedLogFile } from "#traces/files/sources.ts";
import { NotALogError, NotTextError } from "#traces/files/text.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { describeSystemError, formatWithThousandsSeparators } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { LineParser } from "./line-parser.ts";
import type { RecordLimit } from "./record-limit.ts";
import type { LogRecord, ParsedLogFile, ReadFailure } from "./record.ts";
import { orderTiedLines } from "./tied-lines.ts";
import { Unwrapper } from "./unwrap/unwrap.ts";

/**
 * Parses files, and keeps as many records as the limit allows. A file that cannot be read to
 * its end keeps the records before that point.
 *
 * @throws UsageError if an export lacks pages, or has lost the order of its lines.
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
  readonly unwrapper: Unwrapper;
  readonly readFailure: ReadFailure | null;
}

const suppressionNotice = /Suppressed \d+ messages from \S{0,100}(?:etcd|k3s|rke2)/;

async function readFile(
  { chunks }: StreamedLogFile,
  parser: LineParser,
  timeout: AbortSignal,
): Promise<FileReading> {
  const unwrapper = new Unwrapper((line) => parser.add(line), parser);
  let rows = 0;
  let hasSuppression = false;
  function readRow(row: TextRow): void {
    rows = row.number;
    if (rows <= maxHeaderRows) rejectOtherDocument(row.text);
    if (!hasSuppression && suppressionNotice.test(row.text)) {
      hasSuppression = true;
      parser.addWarning(`the journal has dropped messages at line ${rows}`);
    }
    unwrapper.add(row);
    timeout.throwIfAborted();
  }

  const [readError] = await attemptAsync(() => readRows(chunks, readRow));
  const [finishError] = attempt(() => unwrapper.finish());
  const error =
    readError !== null && timeout.aborted
      ? "the time limit was reached"
      : (readError ?? finishError);
  const readFailure = error === null ? null : toReadFailure(error);
  return { parser, rows, unwrapper, readFailure };
}

/** Our JSON documents state their format within this many rows, and Jepsen names its logger. */
const maxHeaderRows = 5;

/** These files can quote the lines of logs, but not in their order, so they must not be parsed. */
function rejectOtherDocument(row: string): void {
  const format = /"format":\s*"quorate-([a-z]+)/.exec(row)?.[1];
  if (format === "trace")
    throw new NotALogError('it is a trace and not a log; "quorate replay" verifies it');
  if (format !== undefined) throw new NotALogError("it is a document of quorate and not a log");
  if (/\sjepsen\.(?:cli|core|util|print)(?::| -) /.test(row))
    throw new NotALogError("it is a log of Jepsen and not of etcd");
  if (row.startsWith("insertId: "))
    throw new Error("YAML is not supported; export the logs with gcloud's --format=json");
}

function toReadFailure(error: unknown): ReadFailure {
  const reason = describeSystemError(error);
  if (error instanceof NotALogError) return { kind: "notALog", reason };
  return { kind: error instanceof NotTextError ? "notText" : "unreadable", reason };
}

/** A table that is exported from Datadog has only the message of each JSON entry. */
const needForFields =
  "Only the fields name the peers and state the timers, so a cause may be missing, and an outage may seem shorter. Export whole entries, and not their messages alone";

function finishFile(reading: FileReading, { maxRecords }: RecordLimit): ParsedLogFile {
  const { parser, rows, unwrapper, readFailure } = reading;
  const { records, showsEtcd, droppedLines, statistics } = parser.finish();
  const missing = unwrapper.pages.describeMissingEntries();
  if (showsEtcd && missing !== null)
    throw new UsageError(`${toPlainLine(parser.file)}: ${missing}.`);

  const bare = parser.bareLines.describe();
  const warnings = compact([
    readFailure && `reading stopped before the end of the file (${readFailure.reason})`,
    ...parser.warnings,
    parser.partialLines.describe(),
    bare && `${bare}. ${needForFields}`,
    droppedLines > 0 && describeDroppedLines(droppedLines, maxRecords),
  ]);
  const report = {
    file: parser.file,
    lines: rows,
    // An excerpt may cut its first and its last line, and yet lack nothing in between.
    cutLines: parser.cutLines.filter(({ line }) => line > 1 && line < rows),
    droppedLines,
    warnings,
    ...statistics,
  };
  const ordered = orderTiedLines(unwrapper.hasStreams ? mergeStreams(records) : records);
  return { records: ordered, report, showsEtcd, readFailure };
}

/** Loki can give one member a stream for each level. Its own time of each line tells how they interleave. */
const mergeStreams = (records: readonly LogRecord[]): LogRecord[] =>
  sortBy(records, [({ outerTimestamp, timestamp }) => (outerTimestamp ?? timestamp)?.ms]);

function describeDroppedLines(droppedLines: number, maxRecords: number): string {
  const [dropped, max] = [droppedLines, maxRecords].map(formatWithThousandsSeparators);
  return `dropped ${dropped} of its lines, so counts may be too low. quorate keeps at most ${max} relevant lines of all logs together, and no option raises that limit. Give the logs of a shorter period`;
}
