/** Everything that is inferred from a history before any cause is assigned. */

import { formatList } from "../../util/format.ts";
import type { HistoryEvent } from "./causal-order.ts";
import type { FaultPeriod } from "./fault-period.ts";
import type { History } from "./history.ts";
import { firstAfter, sliceByTime } from "./intervals.ts";
import { findFinalLeader, findOutages, findTenures } from "./leadership.ts";
import type { LeaderStatus, Outage, Tenure } from "./leadership.ts";
import { findFaultPeriods } from "./member-timelines.ts";
import { collectObservations } from "./observations.ts";
import type { Observations } from "./observations.ts";
import { formatTimeOfDay } from "./timestamps.ts";

export interface LogAnalysis extends Observations {
  /** The timelines of all members, sorted by start time. */
  readonly faults: readonly FaultPeriod[];
  readonly tenures: readonly Tenure[];
  readonly outages: readonly Outage[];
  readonly leader: LeaderStatus;
  /** Formats member IDs as a list of names, such as "a, b and c". */
  readonly formatNames: (ids: readonly string[]) => string;
}

export function analyzeHistory(history: History): LogAnalysis {
  const observations = collectObservations(history);
  const faults = findFaultPeriods(observations);
  const tenures = findTenures(observations, faults);
  const names = new Map(
    [...history.absent, ...history.members].map(({ id, name }) => [id, name ?? id]),
  );
  return {
    ...observations,
    faults,
    tenures,
    outages: findOutages(observations, faults, tenures),
    leader: findFinalLeader(observations, faults, tenures),
    formatNames: (ids) => formatList(ids.map((id) => toSingleLine(names.get(id) ?? id))),
  };
}

/** Replaces control characters, so that text from a log cannot break a line or control a terminal. */
export const toSingleLine = (text: string): string =>
  text.replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, " ").trim();

/** Returns the first line at or after a time, or the last line of the logs. */
export const findEventAt = ({ order }: Observations, timeMs: number): HistoryEvent =>
  sliceByTime(order.all, timeMs, timeMs)[0] ?? firstAfter(order.all, timeMs) ?? order.all.at(-1)!;

/** Formats a time as HH:MM:SS on the clock of the line nearest to `anchorMs`. Returns null without timestamps. */
export function formatClock(
  observations: Observations,
  timeMs: number,
  anchorMs = timeMs,
): string | null {
  const anchor = findEventAt(observations, anchorMs);
  const { timestamp } = anchor.line;
  if (timestamp === null || !Number.isFinite(timeMs)) return null;
  return formatTimeOfDay({ ...timestamp, ms: timestamp.ms + Math.round(timeMs - anchor.timeMs) });
}
