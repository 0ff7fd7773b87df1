/**
 * Makes timestamps comparable by inferring a missing year or time zone from other lines. Each function
 * returns corrected copies, and leaves its argument unchanged.
 */

import type { LogTimestamp, MemberHistory } from "#checker/analysis/logs/history/history.ts";
import type { LogRecord, ParsedLogFile } from "./record.ts";

type Correction = (timestamp: LogTimestamp) => LogTimestamp;

function correctLines<Line extends { readonly timestamp: LogTimestamp | null }>(
  lines: readonly Line[],
  correct: Correction,
): Line[] {
  return lines.map((line) => {
    const timestamp = line.timestamp && correct(line.timestamp);
    return timestamp === line.timestamp ? line : { ...line, timestamp };
  });
}

/** Timestamps without a year are parsed as dates in a leap year. */
const yearMs = 366 * 86_400_000;
const [january, july, december] = [0, 6, 11];

/**
 * The journal omits the year, so `Jan 01 00:00:01` seems to come long before `Dec 31 23:59:59`. If the
 * logs have both months, this moves the timestamps from January through June to the next year.
 */
export function rollOverNewYear(logs: readonly ParsedLogFile[]): readonly ParsedLogFile[] {
  const monthOf = ({ ms }: LogTimestamp) => new Date(ms).getUTCMonth();
  const lacksYear = ({ basis }: LogTimestamp) => basis === "localWithoutYear";

  const months = new Set(logs.flatMap(listTimestampsOfFile).filter(lacksYear).map(monthOf));
  if (!months.has(december) || !months.has(january)) return logs;

  const rollOver: Correction = (timestamp) =>
    lacksYear(timestamp) && monthOf(timestamp) < july
      ? { ...timestamp, ms: timestamp.ms + yearMs }
      : timestamp;
  return logs.map((log) => correctFile(log, rollOver));
}

export function listTimestampsOfFile({ records }: ParsedLogFile): LogTimestamp[] {
  return [
    ...records.map(({ timestamp }) => timestamp),
    ...records.map(({ outerTimestamp }) => outerTimestamp),
  ].filter((timestamp) => timestamp !== null);
}

/** Corrects the timestamps that {@link listTimestampsOfFile} lists. */
export function correctFile(log: ParsedLogFile, correct: Correction): ParsedLogFile {
  const records = log.records.map((record) => ({
    ...record,
    timestamp: record.timestamp && correct(record.timestamp),
    outerTimestamp: record.outerTimestamp && correct(record.outerTimestamp),
  }));
  return { ...log, records };
}

const minuteMs = 60_000;

/**
 * Converts the journal's timestamps to those of etcd. With etcd 3.4 and capnslog under systemd, Raft's
 * lines have both, and the server's lines have only the journal's:
 *
 *     Mar 13 06:51:09 host etcd[846]: raft2026/03/13 05:51:09 INFO: a1 became follower at term 7
 *     Mar 13 06:51:10 host etcd[846]: peer b2 became active
 *
 * The two differ by a year and a time zone, so their offset is a whole number of minutes.
 */
export function alignJournalTimestamps(records: readonly LogRecord[]): readonly LogRecord[] {
  const align = findJournalCorrection(records);
  return align === null ? records : correctLines(records, align);
}

function findJournalCorrection(records: readonly LogRecord[]): Correction | null {
  const shifts = new Map<LogTimestamp["basis"], Pick<LogTimestamp, "basis" | "ms">>();
  for (const { timestamp: own, outerTimestamp: journal } of records) {
    if (own === null || journal === null || own.basis === journal.basis) continue;
    const ms = Math.round((own.ms - journal.ms) / minuteMs) * minuteMs;
    if (!shifts.has(journal.basis)) shifts.set(journal.basis, { basis: own.basis, ms });
  }
  if (shifts.size === 0) return null;

  return (timestamp) => {
    const shift = shifts.get(timestamp.basis);
    if (shift === undefined) return timestamp;
    return { ...timestamp, ms: timestamp.ms + shift.ms, basis: shift.basis };
  };
}

/**
 * Fills in missing time zones from the same member's other lines or, failing that, from the lines of
 * another member. Both kinds occur when an upgrade switches etcd from capnslog to zap:
 *
 *     2026-03-13 06:51:09.123456 I | raft: …
 *     {"level":"info","ts":"2026-03-13T06:51:20.123+0100", …
 */
export function assignMissingTimeZones(
  members: readonly MemberHistory[],
): readonly MemberHistory[] {
  return members.map((member) => {
    const addZone = findZoneCorrection(member.id, members);
    if (addZone === null) return member;
    const raft = correctLines(member.raft, addZone);
    return { ...member, raft, server: correctLines(member.server, addZone) };
  });
}

function findZoneCorrection(writer: string, members: readonly MemberHistory[]): Correction | null {
  const ownFirst = [...members.filter(({ id }) => id === writer), ...members];
  const utcOffsetMs = ownFirst.map(findUtcOffsetMs).find((offsetMs) => offsetMs !== undefined);
  if (utcOffsetMs === undefined) return null;

  return (timestamp) =>
    timestamp.basis === "local"
      ? { ...timestamp, ms: timestamp.ms - utcOffsetMs, utcOffsetMs, basis: "instant" }
      : timestamp;
}

function findUtcOffsetMs({ raft, server }: MemberHistory): number | undefined {
  const hasZone = ({ timestamp }: Pick<LogRecord, "timestamp">) => timestamp?.basis === "instant";
  return (raft.find(hasZone) ?? server.find(hasZone))?.timestamp?.utcOffsetMs;
}
