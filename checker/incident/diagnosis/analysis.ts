/** Derives the downtimes of members, leader tenures and outages from a history. */

import { once } from "es-toolkit";

import { formatList } from "#traces/util/format.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import { findFirstAfterTime, sliceByTime } from "#traces/logs/history/intervals.ts";
import {
  findFinalLeader,
  findLeaderOutages,
  findLeaderTenures,
  type FinalLeaderStatus,
  type LeaderOutage,
  type LeaderTenure,
} from "./leadership.ts";
import { followMainLineage, type FinalGroups } from "./groups.ts";
import { findMemberDowntimes, type LogEvidence } from "./lifecycle.ts";
import { collectLogObservations } from "#traces/logs/history/observations.ts";
import {
  resolveTimers,
  type ResolvedTimers,
  type TimerOptions,
} from "#traces/logs/history/timers.ts";
import { deriveThresholds } from "./thresholds.ts";
import { formatLocalDate, formatTimeOfDay } from "#traces/logs/history/timestamps.ts";
import { confineToProvedStart, splitAtGaps } from "./certainty.ts";

/**
 * The observations from the logs, together with the downtimes, leaders and outages inferred from them.
 */
export interface LogAnalysis extends LogEvidence, FinalGroups {
  readonly tenures: readonly LeaderTenure[];
  readonly outages: readonly LeaderOutage[];
  readonly leader: FinalLeaderStatus;
  /** Returns the likeliest timers. Unlike `electionMs`, they may be estimated from the lease. */
  readonly getTimers: () => ResolvedTimers;
  readonly nameOf: (id: string) => string;
  /** Formats member IDs as a list of names, such as "a, b and c". */
  readonly formatNames: (ids: readonly string[]) => string;
}

/** Infers the downtimes, leader tenures, outages and final leader of a history. */
export function analyzeLogHistory(history: LogHistory, timers: TimerOptions = {}): LogAnalysis {
  let logged = collectLogObservations(history);
  if (timers.heartbeatInterval !== undefined || timers.electionTick !== undefined) {
    // If only one timer is given, the other may have to be estimated from the observations.
    const { tickMs, electionTick } = resolveTimers(logged, timers);
    logged = collectLogObservations(history, tickMs * electionTick);
  }
  const observations = { ...logged, ...deriveThresholds(logged.electionMs) };
  const logs = followMainLineage({ ...observations, downtimes: findMemberDowntimes(observations) });
  const tenures = findLeaderTenures(logs);
  const names = new Map(
    [...history.absent, ...history.members].map(({ id, name }) => [id, name ?? id]),
  );
  // A name that two IDs share identifies neither, unless a new history made one succeed the other.
  for (const { first, previous, lineage } of logs.periods) {
    const ids =
      previous && previous.lineage !== lineage ? [previous.first.member.id, first.member.id] : [];
    const name = logs.serverEvents("name").find(({ member }) => member === first.member)?.line
      .event.name;
    for (const id of ids) if (names.get(id) === id && name !== undefined) names.set(id, name);
  }
  const nameOf = (id: string): string => sanitizeToSingleLine(names.get(id) ?? id);
  return {
    ...logs,
    tenures,
    outages: findLeaderOutages(logs, tenures)
      .flatMap((outage) => splitAtGaps(outage, logs))
      .map((outage) => confineToProvedStart(outage, logs)),
    leader: findFinalLeader(logs, tenures),
    getTimers: once(() => resolveTimers(logs, timers)),
    nameOf,
    formatNames: (ids) => formatList(ids.map(nameOf)),
  };
}

/**
 * Replaces control characters with spaces, so that text from a log cannot break a line or control a
 * terminal.
 */
export const sanitizeToSingleLine = (text: string): string =>
  text.replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, " ").trim();

/**
 * Returns the first line at or after a time, or the last line of the logs if there is no such line.
 */
export const findLogEventAtOrAfter = ({ order }: LogEvidence, timeMs: number): HistoryEvent =>
  sliceByTime(order.all, timeMs, timeMs)[0] ??
  findFirstAfterTime(order.all, timeMs) ??
  order.all.at(-1)!;

/**
 * If the logs span more than this duration, times are printed with their date to avoid ambiguity.
 */
const maxSpanWithoutDatesMs = 12 * 3_600_000;

/**
 * Formats a time as HH:MM:SS using the clock and time zone of the first log line at or after
 * `anchorMs`. The date is included if the logs span more than 12 hours. Returns null if that line
 * has no timestamp.
 */
export function formatLogTimeOfDay(
  observations: LogEvidence,
  timeMs: number,
  anchorMs = timeMs,
): string | null {
  const anchor = findLogEventAtOrAfter(observations, anchorMs);
  const { timestamp } = anchor.line;
  if (timestamp === null || !Number.isFinite(timeMs)) return null;
  const shifted = { ...timestamp, ms: timestamp.ms + Math.round(timeMs - anchor.timeMs) };
  const spanMs = Math.max(observations.lastMs, Math.abs(timeMs));
  const date = spanMs > maxSpanWithoutDatesMs ? formatLocalDate(shifted) : null;
  return date === null ? formatTimeOfDay(shifted) : `${date} ${formatTimeOfDay(shifted)}`;
}
