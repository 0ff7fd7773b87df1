/**
 * Recognizes a file whose newest line comes first, as from `journalctl -r` and most log stores. One time
 * that goes back says little, because a clock can be set back. So each pair of neighbors gets a vote.
 */

import { readOwnTerm } from "#checker/analysis/logs/history/missing-lines.ts";
import type { LogRecord } from "./record.ts";

/**
 * Tests whether a file is in reverse order: its times mostly decrease, and its terms do not mostly
 * increase.
 */
export function isNewestFirst(records: readonly LogRecord[]): boolean {
  // Lines that share a time in a log store can be in any order (tied-lines.ts), so each such group votes once.
  const untied = records.filter(
    (record, i) => i === 0 || readStoreMs(record) !== readStoreMs(records[i - 1]!),
  );
  const isSortedByStore = Math.abs(measureTrend(untied, readStoreMs)) > 1;
  return isFalling(isSortedByStore ? untied : records);
}

/** Returns the time by which a log store would sort a line. Many keep only milliseconds. */
export function readStoreMs({ outerTimestamp, timestamp }: LogRecord): number | undefined {
  const time = outerTimestamp ?? timestamp;
  return time === null ? undefined : Math.floor(time.ms);
}

function isFalling(records: readonly LogRecord[]): boolean {
  const timeTrend = measureTrend(records, ({ timestamp }) => timestamp?.ms);
  if (timeTrend >= 0) return false;
  const termTrend = measureTrend(records, ({ parsed }) => parsed && readOwnTerm(parsed));
  return termTrend <= 0 && timeTrend + termTrend < -1;
}

/** Returns how often a value rises, less how often it falls, among lines that can be compared. */
function measureTrend(
  records: readonly LogRecord[],
  readValue: (record: LogRecord) => number | undefined,
): number {
  const latest = new Map<string, number>();
  let trend = 0;
  for (const record of records) {
    const value = readValue(record);
    if (value === undefined) continue;
    const key = `${record.origin} ${record.statedId} ${record.timestamp?.basis}`;
    trend += Math.sign(value - (latest.get(key) ?? value));
    latest.set(key, value);
  }
  return trend;
}

/** Reverses the order of the messages. The records of one message, which share a location, keep theirs. */
export function reverseMessages(records: readonly LogRecord[]): LogRecord[] {
  const messages: LogRecord[][] = [];
  for (const record of records) {
    const current = messages.at(-1);
    if (current?.[0]!.location === record.location) current.push(record);
    else messages.push([record]);
  }
  return messages.reverse().flat();
}
