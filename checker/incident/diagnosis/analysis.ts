/** Derives the downtimes of members, leader tenures and outages from a history. */

import { memoize, uniq } from "es-toolkit";

import { formatList } from "#traces/util/format.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import {
  compareByStartTime,
  intervalsOverlap,
  type TimeInterval,
  findFirstAfterTime,
  sliceByTime,
} from "#traces/logs/history/intervals.ts";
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
import { type LogObservations, collectLogObservations } from "#traces/logs/history/observations.ts";
import {
  resolveTimers,
  type ResolvedTimers,
  type TimerOptions,
  defaultElectionMs,
} from "#traces/logs/history/timers.ts";
import { deriveThresholds } from "./thresholds.ts";
import { formatLocalDate, formatTimeOfDay } from "#traces/logs/history/timestamps.ts";
import { confineToProvedStart, splitAtGaps } from "./certainty.ts";
import { listProcesses, findElectionMs } from "./settings.ts";
import { processOf } from "#traces/logs/history/settings.ts";
import { mayMixGroups } from "#checker/incident/invariants/log-invariants.ts";

/**
 * The observations from the logs, together with the downtimes, leaders and outages inferred from them.
 */
export interface LogAnalysis extends LogEvidence, FinalGroups {
  readonly tenures: readonly LeaderTenure[];
  readonly outages: readonly LeaderOutage[];
  readonly leader: FinalLeaderStatus;
  /** Returns the likeliest timers of a period. Unlike `electionMs`, they may be estimated from the lease. */
  readonly getTimers: (period: TimeInterval) => ResolvedTimers;
  /** Returns this analysis with the election timeout of an outage, and the thresholds that follow from it. */
  readonly during: (outage: LeaderOutage) => LogAnalysis;
  readonly nameOf: (id: string) => string;
  /** Formats member IDs as a list of names, such as "a, b and c". */
  readonly formatNames: (ids: readonly string[]) => string;
}

/** Infers the downtimes, leader tenures, outages and final leader of a history. */
export function analyzeLogHistory(history: LogHistory, timers: TimerOptions = {}): LogAnalysis {
  const logged = collectLogObservations(history);
  const isStated = timers.heartbeatInterval !== undefined || timers.electionTick !== undefined;
  // If only one timer is given, the other may have to be estimated from the observations.
  const stated = isStated ? resolveTimers(history.members, logged.electionEvents, timers) : null;
  const statedMs = stated && stated.tickMs * stated.electionTick;
  const interpret = memoize((ms: number) =>
    findLeadership(
      ms === logged.electionMs ? logged : collectLogObservations(history, ms, logged.order),
    ),
  );
  const logs = interpret(statedMs ?? logged.electionMs);

  // A restart can change the timers, so each outage is taken from the interpretation with its own.
  const electionMsOf = memoize((own: LeaderOutage) => statedMs ?? findElectionMs(own, logged));
  const loggedMs = logged
    .serverEvents("setting")
    .flatMap((line) => processOf(line).settings.electionMs ?? []);
  const usedMs = logs.outages.map((own) => electionMsOf(own));
  const timeouts = uniq([logs.electionMs, ...usedMs, ...loggedMs, defaultElectionMs]);
  const outages: LeaderOutage[] = [];
  const add = (found: readonly LeaderOutage[]) =>
    outages.push(...found.filter((own) => !outages.some((other) => intervalsOverlap(own, other))));
  for (const ms of timeouts) add(interpret(ms).outages.filter((own) => electionMsOf(own) === ms));
  // A guess depends on where the outage ends, so two interpretations may each point to the other.
  add(
    logs.outages.filter((own) =>
      interpret(electionMsOf(own)).outages.some((other) => intervalsOverlap(own, other)),
    ),
  );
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
  const complete = memoize((electionMs: number): LogAnalysis => ({
    ...interpret(electionMs),
    outages: outages.toSorted(compareByStartTime),
    ...(mayMixGroups(history) && unknownLeadership),
    during: (outage) => complete(electionMsOf(outage)),
    getTimers(period) {
      const electionEvents = sliceByTime(logged.electionEvents, -Infinity, period.endMs);
      return resolveTimers(listProcesses(period, logged), electionEvents, timers);
    },
    nameOf,
    formatNames: (ids) => formatList(ids.map(nameOf)),
  }));
  return complete(logs.electionMs);
}

const unknownLeadership = {
  outages: [],
  leaderless: [],
  leader: { state: "unknown", member: null, term: null },
} as const;

function findLeadership(logged: LogObservations) {
  const observations = { ...logged, ...deriveThresholds(logged.electionMs) };
  const logs = followMainLineage({ ...observations, downtimes: findMemberDowntimes(observations) });
  const tenures = findLeaderTenures(logs);
  const outages = findLeaderOutages(logs, tenures)
    .flatMap((outage) => splitAtGaps(outage, logs))
    .map((outage) => confineToProvedStart(outage, logs));
  return { ...logs, tenures, outages, leader: findFinalLeader(logs, tenures) };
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
