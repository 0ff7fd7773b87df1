/**
 * Finds the failures that outlast a restart: a member that cannot start or has lost its data, and an
 * alarm that refuses writes. For example, this is a failed start:
 *
 *     04:34:03  starting an etcd server
 *     04:34:03  discovery failed: member cp1 has already been bootstrapped
 *
 * A process that took part in the cluster before its fatal error has crashed, and may well start again.
 */

import { sortBy, uniqBy } from "es-toolkit";

import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { hadData } from "#traces/logs/history/data-periods.ts";
import { isIntervalOngoing } from "#traces/logs/history/intervals.ts";
import {
  alarms,
  hostErrors,
  startErrors,
  type KnownError,
} from "#traces/logs/history/known-errors.ts";
import type { DataPeriod } from "#traces/logs/history/lineages.ts";
import { toComparableVersion } from "#traces/logs/history/versions.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { MemberDowntime } from "./lifecycle.ts";
import { placeWarnings, type PlacedWarning } from "./placed-warnings.ts";

type StartError = (typeof startErrors)[number];

export interface FailedStart {
  /** The line with which the process ended. */
  readonly line: HistoryEvent;
  /** The error's row in the table of known errors, if it has one. */
  readonly error: StartError | undefined;
  /** Whether the logs show that the member has not started since. */
  readonly isPresent: boolean;
}

/** Lists the members whose last downtime among `downtimes` began with a failed start, by name. */
export function listFailedStarts(
  downtimes: readonly MemberDowntime[],
  logs: LogAnalysis,
): FailedStart[] {
  const lastOfEach = uniqBy(downtimes.toReversed(), ({ member }) => member);
  return sortBy(lastOfEach, [({ member }) => logs.nameOf(member)])
    .filter(({ exit }) => exit === "crashed")
    .flatMap((downtime) => findFailedStart(downtime, logs) ?? []);
}

/** Returns the failed start with which a downtime began. A removed member also exits as it starts. */
export function findFailedStart(downtime: MemberDowntime, logs: LogAnalysis): FailedStart | null {
  const { exit, exitLine: line } = downtime;
  if (line?.line.source !== "server" || (exit !== "crashed" && exit !== "removed")) return null;
  if (hasProcessHadLeader(line, logs)) return null;

  const message = readFatalError(line) ?? "";
  const error = startErrors.find(({ pattern }) => pattern.test(message));
  // A filter by level hides the lines of a start. A known error then stands in for them.
  const isStartLogged = line.member.processes[line.line.process]!.begins;
  if (!isStartLogged && (error === undefined || isErrorOfRunningServer(message, line))) return null;
  return { line, error, isPresent: isIntervalOngoing(downtime) && hasInfoLines(logs) };
}

function hasProcessHadLeader({ member, line }: HistoryEvent, logs: LogAnalysis): boolean {
  const { sightings } = logs.summaries.get(member.id)!;
  return sightings.some(({ event }) => event.line.process === line.process);
}

/** Of the known errors of a start, those about files can also end a server that has been running. */
function isErrorOfRunningServer(message: string, { member, line }: HistoryEvent): boolean {
  if (/failed to (?:purge|save)/.test(message)) return true;
  const hadPeer = member.server.some(
    ({ process, event }) => process === line.process && "peer" in event,
  );
  return hadPeer && /denied|crc/.test(message);
}

/** Returns the error of a fatal line. The text of a JSON line lacks it, since it is a separate field. */
export function readFatalError({ line }: HistoryEvent): string | null {
  return line.source === "server" && line.event.kind === "panic" ? line.event.message : null;
}

/** Returns the fault of the host, such as a full disk, that the line of an exit names, if any. */
export function findHostError(exitLine: HistoryEvent) {
  const message = readFatalError(exitLine) ?? exitLine.line.text;
  return hostErrors.find(({ pattern }) => pattern.test(message));
}

/** A filter by level hides a start that succeeds and, in the text format, the end of an alarm. */
export const hasInfoLines = ({ history }: LogAnalysis): boolean =>
  history.sources.some(({ lastInfoTimes }) => lastInfoTimes !== null) ||
  history.members.some(({ versionFrom }) => versionFrom !== null);

/** Tests whether a plain start cannot make a member count toward the quorum again. */
export const isBroken = (id: string, logs: LogAnalysis): boolean =>
  hasLostData(id, logs) || findFatalExit(id, logs) !== undefined;

/** Returns the downtime of a member that is down for good, since it failed to start or lost its log. */
export function findFatalExit(id: string, logs: LogAnalysis): MemberDowntime | undefined {
  const last = logs.downtimes.find((down) => down.member === id && isIntervalOngoing(down));
  return last && (isLostLogExit(last) || findFailedStart(last, logs)) ? last : undefined;
}

/** The only line with which Raft itself ends a process says that its log is lost ("tocommit(…)"). */
export const isLostLogExit = ({ exit, exitLine }: MemberDowntime): boolean =>
  exit === "crashed" && exitLine?.line.source === "raft";

/** Tests whether a member's data is missing or damaged at the end of the logs. */
export function hasLostData(id: string, logs: LogAnalysis): boolean {
  const exit = findFatalExit(id, logs);
  if (exit && (isLostLogExit(exit) || findFailedStart(exit, logs)?.error?.lacksData)) return true;

  // A member that came back without its log has recovered only once it follows a leader again.
  // A mere change of term does not show that.
  const period = logs.periods.findLast(({ first }) => first.member.id === id);
  if (period === undefined || !hasLostLog(period)) return false;
  const followed = logs.raftEvents("electedLeader").findLast(({ member }) => member.id === id);
  return followed === undefined || followed.timeMs < period.first.timeMs;
}

/** Tests whether a member's data was replaced, although it stayed in its cluster under its ID. */
export function hasLostLog(period: DataPeriod): boolean {
  const { previous, lineage, first } = period;
  return (
    hadData(period) && previous?.lineage === lineage && previous?.first.member === first.member
  );
}

/** Returns the last warning in which a member rejected a client or a peer because of an error. */
export function findRejectedConnection(error: KnownError, logs: LogAnalysis) {
  return placeWarnings(logs).findLast(
    ({ text }) => text.startsWith("rejected connection") && error.pattern.test(text),
  );
}

export type RaisedAlarm = (typeof alarms)[number] & {
  /** The last warning that shows the alarm. */
  readonly sign: PlacedWarning;
  /** Whether the members' releases log it when an alarm is disarmed. */
  readonly isEndLogged: boolean;
};

/** Lists the alarms that a line shows as raised, unless they were disarmed or restored away since. */
export function listRaisedAlarms(logs: LogAnalysis): RaisedAlarm[] {
  // A restore or a new bootstrap replaces the database, which holds the alarms. A forced cluster keeps it.
  const replacement = logs.periods.find(
    ({ lineage, data }) => lineage === logs.mainLineage && lineage > 0 && data !== "forced",
  )?.first;
  const isEndLogged = logs.history.members.every(({ version }) => logsDisarming(version));

  return alarms.flatMap((known) => {
    const sign = placeWarnings(logs).findLast(({ alarm }) => alarm === known.alarm);
    if (sign === undefined) return [];
    const disarmings = logs
      .serverEvents("alarmDisarmed")
      .filter(({ line }) => line.event.alarm === known.alarm);
    const ends = replacement ? [replacement, ...disarmings] : disarmings;
    const isOver = ends.some(({ timeMs }) => timeMs >= (sign.timeMs ?? 0));
    return isOver ? [] : [{ ...known, sign, isEndLogged }];
  });
}

/**
 * Tests whether a release is known to be older than 3.6, which no longer logs the end of an alarm.
 *
 * @param version - A release such as "3.4.23", or a range such as "3.4-3.7".
 */
function logsDisarming(version: string | null): boolean {
  const newest = toComparableVersion(version?.split("-").at(-1) ?? null);
  return newest !== null && newest < toComparableVersion("3.6")!;
}
