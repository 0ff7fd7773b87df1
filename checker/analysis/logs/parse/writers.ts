/**
 * Decides which member wrote each record.
 *
 * A *stream* is the lines of one file that are marked with the same host or pod, if any. Raft's lines
 * state the ID of their writer, and the other lines of the same process belong to that writer too:
 *
 *     mn-1 etcd[813]: 8296553e8d2c027d became candidate at term 152
 *     mn-1 etcd[813]: received terminated signal, shutting down...      also by 8296553e8d2c027d
 *
 * If a stream mixes several IDs, such a line stays unattributed, so that no member is wrongly blamed.
 */

import { uniq } from "es-toolkit";

import { UnreadableLogsError } from "./errors.ts";
import { findProcessStarts } from "./process-starts.ts";
import type { LogRecord, MemberLogRecords, ParsedLogFile } from "./record.ts";
import { joinUnidentifiedLogs } from "./unidentified-logs.ts";

/** Bounds the cost of comparing members pairwise. Real clusters are far smaller. */
const maxMembers = 200;

/** @throws UsageError if the logs have more writers than one cluster can, or a file hides a second writer. */
export function attributeRecords(logs: readonly ParsedLogFile[]) {
  const memberLogs = joinUnidentifiedLogs(logs.flatMap(splitByWriter));
  memberLogs.forEach(rejectReportOnItself);
  const count = new Set(memberLogs.map(({ id }) => id)).size;
  if (count > maxMembers)
    throw new UnreadableLogsError(`the logs have ${count} members, too many for one cluster`);

  const settled = new Set([
    ...memberLogs.flatMap(({ records }) => records),
    ...logs.flatMap(listStopsOfFailedStarts),
  ]);
  const all = logs.flatMap(({ records }) => records);
  return { memberLogs, unattributed: all.filter((record) => !settled.has(record)) };
}

function splitByWriter(log: ParsedLogFile): MemberLogRecords[] {
  const { file } = log.report;
  const records = dropCutLine(log.records);
  if (records.length === 0) return [];
  if (listStatedIds(records).length === 0) return [{ file, id: file, records }];

  const writers = new Map(splitIntoStreams(records).flatMap((stream) => [...findWriters(stream)]));
  const byWriter = Map.groupBy(records, (record) => writers.get(record));
  return [...byWriter].flatMap(([id, own]) => (id === undefined ? [] : { file, id, records: own }));
}

const splitIntoStreams = (records: readonly LogRecord[]): (readonly LogRecord[])[] => [
  ...Map.groupBy(records, ({ origin }) => origin).values(),
];

/** A process that ends before it has logged an ID never ran Raft, so it does not matter whose it was. */
function listStopsOfFailedStarts({ records }: ParsedLogFile): LogRecord[] {
  const hasFailedToStart = (process: readonly LogRecord[]) =>
    process.some(({ startupStage }) => startupStage !== null) &&
    listStatedIds(process).length === 0;
  return splitIntoStreams(records)
    .flatMap(splitAtStarts)
    .filter(hasFailedToStart)
    .flatMap((process) => process.filter(({ event }) => event?.kind === "stopping"));
}

/** A log can begin in the middle of an ID, as after `tail -c`. The rest of that ID is no further member. */
function dropCutLine(records: readonly LogRecord[]): readonly LogRecord[] {
  const [first, ...others] = records;
  const id = first?.location.line === 1 ? first.statedId : null;
  const isCut =
    id !== null && listStatedIds(others).some((other) => other !== id && other.endsWith(id));
  return isCut ? others : records;
}

/** A member is never its own peer, so the file has the lines of another, which states no ID. */
function rejectReportOnItself({ file, id, records }: MemberLogRecords): void {
  const report = records.find(
    ({ event, statedId }) => statedId === null && event && "peer" in event && event.peer === id,
  );
  if (report === undefined) return;
  throw new UnreadableLogsError(
    `${file}:${report.location.line}: this line is of another member than those around it`,
  );
}

function findWriters(stream: readonly LogRecord[]): Map<LogRecord, string> {
  const writers = new Map<LogRecord, string>();
  // A server that fails to start may never log an ID. It is taken for the stream's only member.
  const allIds = listStatedIds(stream);
  const isMerged = takeTurns(stream);
  for (const process of splitAtStarts(stream)) {
    const ownIds = listStatedIds(process);
    const candidates = ownIds.length > 0 ? ownIds : allIds;
    const onlyId = candidates.length === 1 && !isMerged ? candidates[0] : undefined;
    for (const record of process) {
      const id = record.statedId ?? onlyId;
      if (id !== undefined) writers.set(record, id);
    }
  }
  return writers;
}

/**
 * Tests whether the writers of a stream take turns, as in logs that are merged by time. Their start-ups can
 * then overlap, so the name and the ID that follow one start may be of different members.
 */
function takeTurns(stream: readonly LogRecord[]): boolean {
  const ids = stream.flatMap(({ statedId }) => statedId ?? []);
  const turns = ids.filter((id, i) => id !== ids[i - 1]);
  return turns.length > new Set(ids).size;
}

const listStatedIds = (records: readonly LogRecord[]): string[] =>
  uniq(records.flatMap(({ statedId }) => statedId ?? []));

function splitAtStarts(stream: readonly LogRecord[]): LogRecord[][] {
  const starts = uniq([0, ...findProcessStarts(stream)]).sort((a, b) => a - b);
  return starts.map((start, i) => stream.slice(start, starts[i + 1]));
}
