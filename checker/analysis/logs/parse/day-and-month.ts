/**
 * Decides whether dates such as 03/04/2026 have the month or the day first. One date seldom tells, but
 * all dates together usually do. For example, a log that goes from 03/04 to 04/04 has passed midnight
 * on April 3, and has not skipped a month.
 */

import { uniq } from "es-toolkit";

import type { LogTimestamp } from "#checker/analysis/logs/history/history.ts";
import {
  isNumericDate,
  toTimeOfDay,
  type DateOrder,
} from "#checker/analysis/logs/history/timestamps.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import type { ParsedLogFile } from "./record.ts";
import { correctFile, listTimestampsOfFile } from "./unify-timestamps.ts";

const dayMs = 86_400_000;

/** @throws UsageError if the length of an outage could depend on the order, and nothing shows it. */
export function orderDayAndMonth(logs: readonly ParsedLogFile[]): readonly ParsedLogFile[] {
  const dates = logs.flatMap(listTimestampsOfFile).filter(isNumericDate);
  if (dates.length === 0) return logs;

  const listDays = (order: DateOrder) =>
    uniq(
      dates.map(({ readingsMs, utcOffsetMs }) =>
        Math.floor((readingsMs[order] + utcOffsetMs) / dayMs),
      ),
    );
  const valid = (["monthFirst", "dayFirst"] as const).filter(
    (order) => !listDays(order).includes(NaN),
  );
  // A log that runs past midnight goes on with the next day, and not with the next month.
  const plausible =
    valid.length === 1 ? valid : valid.filter((order) => areConsecutive(listDays(order)));

  const [order] = plausible;
  if (order === undefined) rejectOwnDates(logs);
  function correct(timestamp: LogTimestamp): LogTimestamp {
    if (!isNumericDate(timestamp)) return timestamp;
    const { readingsMs, ...plain } = timestamp;
    const isKnown =
      plausible.length === 1 || (order && readingsMs.monthFirst === readingsMs.dayFirst);
    // If all lines are of one day, it does not matter which.
    return order && isKnown ? { ...plain, ms: readingsMs[order] } : toTimeOfDay(plain);
  }
  return logs.map((log) => correctFile(log, correct));
}

const areConsecutive = (days: readonly number[]): boolean =>
  Math.max(...days) - Math.min(...days) < days.length;

/** A date that only a log store has added does no harm, since the line has a time of its own. */
function rejectOwnDates(logs: readonly ParsedLogFile[]): void {
  const record = logs
    .flatMap(({ records }) => records)
    .find(({ timestamp }) => timestamp && isNumericDate(timestamp));
  if (record === undefined) return;
  const { file, line } = record.location;
  throw new UsageError(
    `${file}:${line}: the dates do not show whether the day or the month comes first. Export the logs with dates such as 2026-03-04.`,
  );
}
