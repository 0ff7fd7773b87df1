/**
 * Makes timestamps comparable by inferring year rollovers and missing time zones from other lines.
 * The timestamps are corrected in place. The events of one line share theirs.
 */

import { compact, uniq } from "es-toolkit";

import type { LogTimestamp, MemberHistory } from "#traces/logs/history/history.ts";
import type { LogRecord, ParsedLogFile } from "./record.ts";

type MutableTimestamp = { -readonly [Key in keyof LogTimestamp]: LogTimestamp[Key] };

const listTimestamps = (lines: readonly Pick<LogRecord, "timestamp">[]): MutableTimestamp[] =>
  uniq(compact(lines.map(({ timestamp }) => timestamp)));

/**
 * The length of a year. It has 366 days, because timestamps without a year are parsed as dates in a
 * leap year.
 */
const yearMs = 366 * 86_400_000;

/**
 * If timestamps without a year span December and January, adds a year to those from January
 * through June.
 */
export function rollOverNewYear(logs: readonly ParsedLogFile[]): void {
  const timestamps: MutableTimestamp[] = logs.flatMap(({ records, report }) => [
    ...listTimestamps([...records, ...report.serverWarnings]),
    ...uniq(compact(records.map(({ outer }) => outer))),
    ...(report.lastInfoTimes ?? []),
  ]);
  const withoutYear = timestamps.filter(({ basis }) => basis === "localWithoutYear");
  const months = withoutYear.map(({ ms }) => new Date(ms).getUTCMonth());
  if (!months.includes(11) || !months.includes(0)) return;
  for (const [i, timestamp] of withoutYear.entries()) if (months[i]! < 6) timestamp.ms += yearMs;
}

/**
 * Fills in missing time zones from the same member's other lines or, failing that, from the lines
 * of another member. Timestamps with and without a zone are mixed when an upgrade switches etcd to
 * the zap logger.
 */
export function assignMissingTimeZones(members: readonly MemberHistory[]): void {
  const hasZone = ({ basis }: LogTimestamp): boolean => basis === "instant";
  const logs = members.map(({ raft, server }) => listTimestamps([...raft, ...server]));
  const common = logs.flat().find(hasZone);
  if (common === undefined) return;
  for (const timestamps of logs) {
    const { utcOffsetMs } = timestamps.find(hasZone) ?? common;
    for (const timestamp of timestamps.filter(({ basis }) => basis === "local"))
      Object.assign(timestamp, { ms: timestamp.ms - utcOffsetMs, utcOffsetMs, basis: "instant" });
  }
}

const minuteMs = 60_000;

/**
 * Converts journal timestamps so that they can be compared with etcd's timestamps. With etcd 3.4
 * and capnslog under systemd, Raft lines have both timestamps, and server lines have only the
 * journal's. The offset between them is a whole number of minutes, because it comes from the time
 * zone and year that the journal omits.
 */
export function alignJournalTimestamps(records: readonly LogRecord[]): void {
  const shifts = new Map<LogTimestamp["basis"], Pick<LogTimestamp, "basis" | "ms">>();
  for (const { timestamp, outer } of records) {
    if (timestamp === null || outer === null || timestamp.basis === outer.basis) continue;
    const ms = Math.round((timestamp.ms - outer.ms) / minuteMs) * minuteMs;
    if (!shifts.has(outer.basis)) shifts.set(outer.basis, { basis: timestamp.basis, ms });
  }
  for (const timestamp of listTimestamps(records)) {
    const shift = shifts.get(timestamp.basis);
    if (shift) Object.assign(timestamp, { ms: timestamp.ms + shift.ms, basis: shift.basis });
  }
}
