/**
 * Puts the files of one member in order. Lines that are reversed, or were collected twice, would show
 * restarts and elections that never happened:
 *
 *     10:00:09  a1 became leader at term 8
 *     10:00:02  a1 became candidate at term 7
 *
 * A file that is reversed as a whole has been turned around by now (newest-first.ts, tied-lines.ts). Any other
 * disorder is refused. A time that goes back is not enough for that, because a clock can be set back.
 */

import { sortBy, sumBy } from "es-toolkit";

import type { MemberHistory, RaftLogLine } from "#checker/analysis/logs/history/history.ts";
import { readOwnTerm } from "#checker/analysis/logs/history/missing-lines.ts";
import { UnreadableLogsError } from "./errors.ts";
import type { LogRecord, MemberLogRecords } from "./record.ts";
import { alignJournalTimestamps } from "./unify-timestamps.ts";

/**
 * Joins the files over which a rotation has spread one member's log.
 *
 * @throws UsageError if the lines of a file are out of order, or two files have the same lines.
 */
export function joinRotatedLogs(logs: readonly MemberLogRecords[]): LogRecord[] {
  const parts = logs.map(({ records }) => alignJournalTimestamps(records));
  for (const records of parts) {
    rejectRepeatedLines(records);
    rejectReversedLines(records);
    rejectOlderLines(records);
  }
  const sorted = sortBy(parts, [
    // In etcd 3.4, Raft's lines have whole seconds, and the others have fractions.
    (records) => Math.floor((listTimesMs(records)[0] ?? 0) / 1000),
    (records) => listTimesMs(records).at(-1) ?? 0,
  ]);
  for (const [i, later] of sorted.slice(1).entries()) rejectSharedLines(sorted[i]!, later);
  return sorted.flat();
}

const listTimesMs = (records: readonly LogRecord[]): number[] =>
  records.flatMap(({ timestamp }) => timestamp?.ms ?? []);

type Located = Pick<LogRecord, "location">;

function refuse({ location }: Located, problem: string): never {
  throw new UnreadableLogsError(`${location.file}:${location.line}: ${problem}`);
}

function rejectReversedLines(records: readonly LogRecord[]): void {
  const timesMs = listTimesMs(records);
  const trend = sumBy(timesMs.slice(1), (ms, i) => Math.sign(ms - timesMs[i]!));
  if (trend < -1)
    refuse(
      records[0]!,
      "the newest line of this member comes first, unlike in the rest of the file",
    );
}

/** Refuses a line in which the time and the term both go back, as after `cat new.log old.log`. */
function rejectOlderLines(records: readonly LogRecord[]): void {
  let previous = { term: 0, ms: -Infinity };
  for (const record of records) {
    const term = record.parsed && readOwnTerm(record.parsed);
    if (term === undefined || record.timestamp === null) continue;

    const { ms } = record.timestamp;
    if (term < previous.term && ms < previous.ms)
      refuse(record, "this line is older than those above it");
    previous = { term, ms };
  }
}

/**
 * A member enters or wins a term only once, so it cannot log that twice at the same time. It can ask for
 * pre-votes twice in a second, but not in a millisecond.
 */
const isUnrepeatable = ({ parsed, timestamp }: LogRecord): boolean =>
  (parsed?.kind === "becamePreCandidate" && timestamp !== null && timestamp.resolutionMs <= 1) ||
  parsed?.kind === "becameCandidate" ||
  parsed?.kind === "higherTerm" ||
  parsed?.kind === "becameLeader";

const identifyLine = ({ timestamp, text }: LogRecord): string => `${timestamp?.ms} ${text}`;

/** Goroutines that log at the same moment can swap their lines, but not across this much time. */
const maxSwapMs = 10;

/** Refuses the lines of a batch that a collector has sent again. */
function rejectRepeatedLines(records: readonly LogRecord[]): void {
  const seen = new Map<string, LogRecord>();
  let latestMs = -Infinity;
  for (const record of records) {
    const { timestamp, location } = record;
    if (timestamp === null) continue;

    const key = identifyLine(record);
    const first = seen.get(key) ?? record;
    seen.set(key, first);
    // Any line can be logged twice at one time, but not again once the log has moved on.
    const isLate = timestamp.resolutionMs <= 1 && timestamp.ms < latestMs - maxSwapMs;
    if (first.location !== location && (isLate || isUnrepeatable(record)))
      refuse(record, "this line appears twice");
    // After a clock was set back, its new times count.
    if (first === record) latestMs = timestamp.ms;
  }
}

/**
 * Refuses two files that overlap, even if no time goes back because both have the same second. One shared
 * timestamp is not enough for most lines, since a rotation can fall between two that look alike.
 */
function rejectSharedLines(earlier: readonly LogRecord[], later: readonly LogRecord[]): void {
  const startMs = listTimesMs(later)[0] ?? Infinity;
  const end = earlier.filter(({ timestamp }) => timestamp !== null && timestamp.ms >= startMs);
  if (end.length === 0) return;

  const keys = new Set(end.map(identifyLine));
  const shared = later.filter((record) => keys.has(identifyLine(record)));
  if (shared.some(isUnrepeatable) || new Set(listTimesMs(shared)).size > 1)
    refuseOverlap(shared[0]!, end[0]!);
}

const refuseOverlap = (line: Located, earlier: Located): never =>
  refuse(line, `${earlier.location.file} has lines of the same member from the same time`);

/** @throws UsageError if one of a member's files begins at an earlier time or term than the one before ends. */
export function rejectOverlappingFiles({ raft }: MemberHistory): void {
  const lines = raft.filter(({ parsed }) => readOwnTerm(parsed) !== undefined);
  for (const [i, line] of lines.slice(1).entries()) {
    const previous = lines[i]!;
    const beginsFile =
      line.location.file !== previous.location.file || line.location.line < previous.location.line;
    if (beginsFile && goesBack(previous, line)) refuseOverlap(line, previous);
  }
}

/** A file and its copy from the journal have timestamps that cannot be compared, so the terms decide. */
function goesBack(previous: RaftLogLine, line: RaftLogLine): boolean {
  if (line.timestamp !== null && line.timestamp.basis === previous.timestamp?.basis)
    return line.timestamp.ms < previous.timestamp.ms;
  return readOwnTerm(line.parsed)! < readOwnTerm(previous.parsed)!;
}
