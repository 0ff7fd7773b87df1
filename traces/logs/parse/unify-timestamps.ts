/**
 * Makes timestamps comparable by inferring year rollovers and missing time zones from other lines.
 */

import type {
  CommonLogLineFields,
  LogTimestamp,
  MemberHistory,
} from "#traces/logs/history/history.ts";
import type { ParsedLogFile } from "./record.ts";

/**
 * The length of a year. It has 366 days, because timestamps without a year are parsed as dates in a
 * leap year.
 */
const yearMs = 366 * 86_400_000;

/**
 * If timestamps without a year span December and January, adds a year to those from January
 * through June.
 */
export function rollOverNewYear(logs: readonly ParsedLogFile[]): readonly ParsedLogFile[] {
  const findMonth = (timestamp: LogTimestamp | null): number | null =>
    timestamp?.basis === "localWithoutYear" ? new Date(timestamp.ms).getUTCMonth() : null;
  const hasMonth = (month: number): boolean =>
    logs.some(
      ({ records, report }) =>
        records.some(
          ({ timestamp, outer }) => (findMonth(timestamp) ?? findMonth(outer)) === month,
        ) ||
        report.serverWarnings.some(({ timestamp }) => findMonth(timestamp) === month) ||
        report.lastInfoTimes?.some((timestamp) => findMonth(timestamp) === month),
    );
  if (!hasMonth(11) || !hasMonth(0)) return logs;
  const roll = (timestamp: LogTimestamp): LogTimestamp =>
    (findMonth(timestamp) ?? Infinity) < 6
      ? { ...timestamp, ms: timestamp.ms + yearMs }
      : timestamp;
  return logs.map((log) => ({
    ...log,
    records: log.records.map((record) => ({
      ...record,
      timestamp: record.timestamp && roll(record.timestamp),
      outer: record.outer && roll(record.outer),
    })),
    report: {
      ...log.report,
      lastInfoTimes: log.report.lastInfoTimes?.map(roll) ?? null,
      serverWarnings: log.report.serverWarnings.map((warning) => ({
        ...warning,
        timestamp: warning.timestamp && roll(warning.timestamp),
      })),
    },
  }));
}

/**
 * Fills in missing time zones from the same member's other lines or, failing that, from the lines
 * of another member. Timestamps with and without a zone are mixed when an upgrade switches etcd to
 * the zap logger.
 */
export function assignMissingTimeZones(
  members: readonly MemberHistory[],
): readonly MemberHistory[] {
  const findOffsetMs = ({ raft, server }: MemberHistory): number | undefined =>
    [...raft, ...server].find(({ timestamp }) => timestamp?.basis === "instant")?.timestamp
      ?.utcOffsetMs;
  const commonOffsetMs = members.map(findOffsetMs).find((ms) => ms !== undefined);
  if (commonOffsetMs === undefined) return members;
  return members.map((member) => {
    const utcOffsetMs = findOffsetMs(member) ?? commonOffsetMs;
    const assign = <Line extends CommonLogLineFields>(line: Line): Line => {
      const { timestamp } = line;
      if (timestamp?.basis !== "local") return line;
      const ms = timestamp.ms - utcOffsetMs;
      return { ...line, timestamp: { ...timestamp, ms, utcOffsetMs, basis: "instant" } };
    };
    return { ...member, raft: member.raft.map(assign), server: member.server.map(assign) };
  });
}
