/**
 * Derives the timeline of a cluster from its logs. Each stage adds to the type of the one before:
 *
 *     LogObservations    what the lines state (traces/logs)
 *     TimedObservations  + the durations by which to read them (thresholds.ts)
 *     LogEvidence        + when each member was down (downtimes.ts)
 *     Timeline           + the tenures of leaders, and the outages (main-cluster.ts, leaders/)
 *     LogAnalysis        + names, and the choice between several timelines
 *
 * There can be several timelines, because the same lines mean different things with different timers.
 * A leader's stall of 1.5 s is an outage if the election timeout is 1 s, but not if it is 5 s, and a
 * restart can change that setting. So each outage is taken from the timeline for its own timeout.
 */

import { memoize, uniq } from "es-toolkit";

import { mayMixGroups } from "#checker/incident/invariants/excuses.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import {
  compareByStartTime,
  findFirstAfterTime,
  intervalsOverlap,
  sliceByTime,
  type TimeInterval,
} from "#traces/logs/history/intervals.ts";
import { collectLogObservations, type LogObservations } from "#traces/logs/history/observations.ts";
import { processOf } from "#traces/logs/history/settings.ts";
import {
  defaultElectionMs,
  resolveTimers,
  type ResolvedTimers,
  type TimerOptions,
} from "#traces/logs/history/timers.ts";
import { formatLocalDate, formatTimeOfDay } from "#traces/logs/history/timestamps.ts";
import { formatList } from "#traces/util/format.ts";
import { findMemberDowntimes } from "./downtimes.ts";
import { findOutagesBetweenTenures, splitAtQuorumLoss } from "./leaders/cluster-outages.ts";
import { findFinalLeader } from "./leaders/final-leader.ts";
import { addMemberOutages } from "./leaders/member-outages.ts";
import { confineToProvedStart, splitAtBlindSpots } from "./leaders/proved-outages.ts";
import { findLeaderTenures } from "./leaders/tenures.ts";
import type { FinalLeaderStatus, LeaderOutage, LeaderTenure } from "./leadership.ts";
import type { LogEvidence } from "./lifecycle.ts";
import { followMainCluster, type MainClusterEvidence } from "./main-cluster.ts";
import { findElectionMs, listProcesses } from "./settings.ts";
import { deriveThresholds } from "./thresholds.ts";

/** What the logs show if they are read with one election timeout. */
interface Timeline extends MainClusterEvidence {
  readonly tenures: readonly LeaderTenure[];
  readonly outages: readonly LeaderOutage[];
  readonly leader: FinalLeaderStatus;
}

/** The timeline for one election timeout, except that `outages` has those of all timelines. */
export interface LogAnalysis extends Timeline {
  /** Returns the likeliest timers of a period. Unlike `electionMs`, they may be estimated from the lease. */
  readonly getTimers: (period: TimeInterval) => ResolvedTimers;
  /** Returns this analysis with the election timeout of an outage, and the thresholds that follow from it. */
  readonly during: (outage: LeaderOutage) => LogAnalysis;
  /** Returns a member's name, or its ID if it has none. The result is safe to print. */
  readonly nameOf: (id: string) => string;
  /** Formats member IDs as a list of names, such as "a, b and c". */
  readonly formatNames: (ids: readonly string[]) => string;
}

/** Infers the downtimes, leader tenures, outages and final leader of a history. */
export function analyzeLogHistory(history: LogHistory, options: TimerOptions = {}): LogAnalysis {
  const observations = collectLogObservations(history);
  const timelines = new Timelines(observations, options);
  const outages = timelines.listOutages();
  const nameOf = createNameLookup(observations);
  // If the lines of several Raft groups are mixed, no statement about one leader can be trusted.
  const withheld = mayMixGroups(history) ? unknownLeadership : {};

  function getTimers(period: TimeInterval): ResolvedTimers {
    const electionEvents = sliceByTime(observations.electionEvents, -Infinity, period.endMs);
    return resolveTimers(listProcesses(period, observations), electionEvents, options);
  }
  const analyzeWith = memoize((electionMs: number): LogAnalysis => ({
    ...timelines.get(electionMs),
    outages,
    ...withheld,
    during: (outage) => analyzeWith(timelines.electionMsOf(outage)),
    getTimers,
    nameOf,
    formatNames: (ids) => formatList(ids.map(nameOf)),
  }));
  return analyzeWith(timelines.finalElectionMs);
}

const unknownLeadership = {
  outages: [],
  leaderless: [],
  leader: { state: "unknown", member: null, term: null },
} as const;

function buildTimeline(observations: LogObservations): Timeline {
  const timed = { ...observations, ...deriveThresholds(observations.electionMs) };
  const logs = followMainCluster({ ...timed, downtimes: findMemberDowntimes(timed) });
  const tenures = findLeaderTenures(logs);
  const outages = addMemberOutages(findOutagesBetweenTenures(tenures, logs), tenures, logs)
    .flatMap((outage) => splitAtQuorumLoss(outage, logs))
    .flatMap((outage) => splitAtBlindSpots(outage, logs))
    .map((outage) => confineToProvedStart(outage, logs));
  return { ...logs, tenures, outages, leader: findFinalLeader(tenures, logs) };
}

/** The timelines of one history, by election timeout. Each is built when it is first needed. */
class Timelines {
  readonly #observations: LogObservations;
  /** The election timeout that follows from the user's options, which then holds throughout. */
  readonly #statedMs: number | undefined;

  constructor(observations: LogObservations, options: TimerOptions) {
    this.#observations = observations;
    if (options.heartbeatInterval === undefined && options.electionTick === undefined) return;
    // If only one timer is given, the other may have to be estimated from the elections.
    const { history, electionEvents } = observations;
    const { tickMs, electionTick } = resolveTimers(history.members, electionEvents, options);
    this.#statedMs = tickMs * electionTick;
  }

  /** The election timeout at the end of the logs. */
  get finalElectionMs(): number {
    return this.#statedMs ?? this.#observations.electionMs;
  }

  readonly get = memoize((electionMs: number): Timeline => {
    const { history, order } = this.#observations;
    if (electionMs === this.#observations.electionMs) return buildTimeline(this.#observations);
    return buildTimeline(collectLogObservations(history, electionMs, order));
  });

  readonly electionMsOf = memoize(
    (outage: LeaderOutage): number => this.#statedMs ?? findElectionMs(outage, this.#observations),
  );

  /** Lists the outages of all timelines in chronological order, each from the timeline that fits it. */
  listOutages(): LeaderOutage[] {
    let outages: LeaderOutage[] = [];
    for (const electionMs of this.#listElectionTimeouts()) {
      const found = this.get(electionMs).outages;
      outages = addUnlessOverlapping(
        outages,
        found.filter((outage) => this.electionMsOf(outage) === electionMs),
      );
    }

    // A guess at the timeout depends on where the outage ends, so two timelines may each point to the
    // other. An outage that both of them show must not be lost.
    const shownByBoth = this.get(this.finalElectionMs).outages.filter((outage) =>
      overlapsAny(outage, this.get(this.electionMsOf(outage)).outages),
    );
    return addUnlessOverlapping(outages, shownByBoth).sort(compareByStartTime);
  }

  /** Lists every election timeout that may have been in force at some time. */
  #listElectionTimeouts(): number[] {
    const ofOutages = this.get(this.finalElectionMs).outages.map((own) => this.electionMsOf(own));
    const logged = this.#observations
      .serverEvents("setting")
      .flatMap((line) => processOf(line).settings.electionMs ?? []);
    return uniq([this.finalElectionMs, ...ofOutages, ...logged, defaultElectionMs]);
  }
}

const overlapsAny = (outage: LeaderOutage, others: readonly LeaderOutage[]): boolean =>
  others.some((other) => intervalsOverlap(outage, other));

const addUnlessOverlapping = (known: readonly LeaderOutage[], found: readonly LeaderOutage[]) => [
  ...known,
  ...found.filter((outage) => !overlapsAny(outage, known)),
];

function createNameLookup({ history, periods, serverEvents }: LogObservations) {
  const names = new Map(
    [...history.absent, ...history.members].map(({ id, name }) => [id, name ?? id]),
  );
  // A name that two IDs share identifies neither, so the parser leaves both unnamed. But if a new
  // history made one succeed the other, they are the same server.
  for (const { first, previous, lineage } of periods) {
    if (previous === undefined || previous.lineage === lineage) continue;
    const nameLine = serverEvents("name").find(({ member }) => member === first.member);
    if (nameLine === undefined) continue;
    for (const id of [previous.first.member.id, first.member.id])
      if (names.get(id) === id) names.set(id, nameLine.line.event.name);
  }
  return (id: string): string => sanitizeToSingleLine(names.get(id) ?? id);
}

/**
 * Replaces control characters with spaces, so that text from a log cannot break a line or control a
 * terminal.
 */
export const sanitizeToSingleLine = (text: string): string =>
  text.replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, " ").trim();

/** Returns the first line at or after a time, or the last line of the logs if there is none. */
export const findLogEventAtOrAfter = ({ order }: LogEvidence, timeMs: number): HistoryEvent =>
  sliceByTime(order.all, timeMs, timeMs)[0] ??
  findFirstAfterTime(order.all, timeMs) ??
  order.all.at(-1)!;

/** If the logs span more than this, a time of day alone would be ambiguous. */
const maxSpanWithoutDatesMs = 12 * 3_600_000;

/**
 * Formats a time as HH:MM:SS, with the date if the logs span more than 12 hours.
 *
 * @param anchorMs - The first line at or after this time provides the clock and the time zone.
 * @returns Null if that line has no timestamp, or if the time is not finite.
 */
export function formatLogTimeOfDay(
  logs: LogEvidence,
  timeMs: number,
  anchorMs = timeMs,
): string | null {
  const anchor = findLogEventAtOrAfter(logs, anchorMs);
  const { timestamp } = anchor.line;
  if (timestamp === null || !Number.isFinite(timeMs)) return null;
  const shifted = { ...timestamp, ms: timestamp.ms + Math.round(timeMs - anchor.timeMs) };
  const spanMs = Math.max(logs.lastMs, Math.abs(timeMs));
  const date = spanMs > maxSpanWithoutDatesMs ? formatLocalDate(shifted) : null;
  return date === null ? formatTimeOfDay(shifted) : `${date} ${formatTimeOfDay(shifted)}`;
}
