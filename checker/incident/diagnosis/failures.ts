/** Finds what still keeps a member from starting, or the cluster from accepting writes. */

import { sortBy, uniqBy } from "es-toolkit";

import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { isIntervalOngoing } from "#traces/logs/history/intervals.ts";
import { alarms, hostErrors, startErrors } from "#traces/logs/history/known-errors.ts";
import { toComparableVersion } from "#traces/logs/history/versions.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { MemberDowntime } from "./lifecycle.ts";
import { placeWarnings } from "./placed-warnings.ts";
import { hadData } from "#traces/logs/history/data-periods.ts";
import type { DataPeriod } from "#traces/logs/history/lineages.ts";

/** A filter by level hides a start that succeeds and, in the text format, the end of an alarm. */
export const hasInfoLines = ({ history }: LogAnalysis): boolean =>
  history.sources.some(({ lastInfoTimes }) => lastInfoTimes !== null) ||
  history.members.some(({ versionFrom }) => versionFrom !== null);

/** If a fatal error or its removal ended a process as it started, returns the error's row, if it has one. */
export function findStartError({ exit, exitLine }: MemberDowntime, logs: LogAnalysis) {
  if (exitLine?.line.source !== "server" || (exit !== "crashed" && exit !== "removed")) return null;
  const { member, line } = exitLine;
  const text = line.event.kind === "panic" ? line.event.message : "";
  const error = startErrors.find(({ pattern }) => pattern.test(text));
  const { claims } = logs.summaries.get(member.id)!;
  const hadLeader = claims.some(({ event }) => event.line.process === line.process);
  const hadPeer = member.server.some((any) => any.process === line.process && "peer" in any.event);
  // A filter by level hides the start. Of these errors, a running server has only those of files.
  const wasRunning = /failed to (?:purge|save)/.test(text) || (hadPeer && /denied|crc/.test(text));
  const isStart = member.processes[line.process]!.begins || (error !== undefined && !wasRunning);
  return isStart && !hadLeader ? { error } : null;
}

/** Returns the known fault of the host that the line of an exit names, if any. */
export function findHostError({ line }: HistoryEvent) {
  const isPanic = line.source === "server" && line.event.kind === "panic";
  const text = isPanic ? line.event.message : line.text;
  return hostErrors.find(({ pattern }) => pattern.test(text));
}

export type FailedStart = ReturnType<typeof listFailedStarts>[number];

/** Lists each member's last downtime if it began with a failed start, and whether that failure lasts. */
export function listFailedStarts(downtimes: readonly MemberDowntime[], logs: LogAnalysis) {
  const last = uniqBy(downtimes.toReversed(), ({ member }) => member);
  return sortBy(last, [({ member }) => logs.nameOf(member)]).flatMap((down) => {
    const start = down.exit === "crashed" && findStartError(down, logs);
    const isPresent = isIntervalOngoing(down) && hasInfoLines(logs);
    return start ? { ...start, line: down.exitLine!, isPresent } : [];
  });
}

/** Lists the alarms that a line shows as raised, unless they were disarmed or restored away since. */
export function listRaisedAlarms(logs: LogAnalysis) {
  const { serverEvents, periods, mainLineage, history } = logs;
  const origin = periods.find(
    ({ lineage, data }) => lineage === mainLineage && lineage > 0 && data !== "forced",
  );
  const versions = history.members.map(({ version }) => version?.split("-").at(-1) ?? null);
  const isCurrent = versions.some((version) => (toComparableVersion(version) ?? Infinity) >= 306);
  return alarms.flatMap(({ alarm, ...known }) => {
    const sign = placeWarnings(logs).findLast((warning) => warning.alarm === alarm);
    const disarmed = serverEvents("alarmDisarmed").filter(({ line }) => line.event.alarm === alarm);
    const ends = [origin?.first, ...disarmed];
    if (!sign || ends.some((end) => end && end.timeMs >= (sign.timeMs ?? 0))) return [];
    return { ...known, alarm, sign, isEndLogged: !isCurrent };
  });
}

/** Tests whether a member's data was replaced, although it stayed in its cluster under its ID. */
export const hasLostLog = (period: DataPeriod): boolean =>
  hadData(period) &&
  period.previous!.lineage === period.lineage &&
  period.previous!.first.member === period.first.member;
