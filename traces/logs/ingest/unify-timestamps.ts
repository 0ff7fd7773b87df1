/** Makes incomplete timestamps comparable, by using what the other lines show. */

import type { HistoryLine, LogTimestamp, MemberHistory } from "../history/history.ts";
import type { ParsedLogFile } from "../record.ts";

/**
 * A year has 366 days here, because timestamps without a year are parsed as dates in a leap year.
 */
const yearMs = 366 * 86_400_000;

/**
 * If logs without years run from December into January, moves January to June into the next year.
 */
export function rollOverNewYear(logs: readonly ParsedLogFile[]): readonly ParsedLogFile[] {
  const findMonth = (timestamp: LogTimestamp | null): number | null =>
    timestamp?.basis === "localWithoutYear" ? new Date(timestamp.ms).getUTCMonth() : null;
  const hasMonth = (month: number): boolean =>
    logs.some(({ records }) =>
      records.some(({ timestamp, outer }) => (findMonth(timestamp) ?? findMonth(outer)) === month),
    );
  if (!hasMonth(11) || !hasMonth(0)) return logs;
  const roll = (timestamp: LogTimestamp | null): LogTimestamp | null =>
    timestamp !== null && (findMonth(timestamp) ?? Infinity) < 6
      ? { ...timestamp, ms: timestamp.ms + yearMs }
      : timestamp;
  return logs.map((log) => ({
    ...log,
    records: log.records.map((record) => ({
      ...record,
      timestamp: roll(record.timestamp),
      outer: roll(record.outer),
    })),
  }));
}

/**
 * Gives timestamps without a time zone the zone of the other lines, preferably the member's own.
 * Both kinds occur together when an upgrade replaces etcd's text logger with zap.
 */
export function assignMissingTimeZones(
  members: readonly MemberHistory[],
): readonly MemberHistory[] {
  const findOffsetMs = ({ raft }: MemberHistory): number | undefined =>
    raft.find(({ timestamp }) => timestamp?.basis === "instant")?.timestamp?.utcOffsetMs;
  const commonOffsetMs = members.map(findOffsetMs).find((ms) => ms !== undefined);
  if (commonOffsetMs === undefined) return members;
  return members.map((member) => {
    const utcOffsetMs = findOffsetMs(member) ?? commonOffsetMs;
    const assign = <Line extends HistoryLine>(line: Line): Line => {
      const { timestamp } = line;
      if (timestamp?.basis !== "local") return line;
      const ms = timestamp.ms - utcOffsetMs;
      return { ...line, timestamp: { ...timestamp, ms, utcOffsetMs, basis: "instant" } };
    };
    return { ...member, raft: member.raft.map(assign), server: member.server.map(assign) };
  });
}
