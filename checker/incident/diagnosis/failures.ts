/** Finds what still keeps a member from starting, or the cluster from accepting writes. */

import { sortBy, uniqBy } from "es-toolkit";

import type { LoggedFailure } from "#traces/logs/findings.ts";
import { groupToMap } from "#traces/util/group.ts";
import { isIntervalOngoing } from "#traces/logs/history/intervals.ts";
import { alarms, startErrors } from "#traces/logs/history/known-errors.ts";
import { toComparableVersion } from "#traces/logs/history/versions.ts";
import type { LogAnalysis } from "./analysis.ts";
import { citeLine, formatAtTime } from "./citations.ts";
import type { MemberDowntime } from "./lifecycle.ts";
import { citeWarning, placeWarnings } from "./warnings.ts";

/** A filter by level hides a start that succeeds and, in the text format, the end of an alarm. */
const hasInfoLines = ({ history }: LogAnalysis): boolean =>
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

/** Describes the downtimes that began with a failed start. Members with one error share a sentence. */
export function describeFailedStarts(
  downtimes: readonly MemberDowntime[],
  logs: LogAnalysis,
): LoggedFailure[] {
  const last = uniqBy(downtimes.toReversed(), ({ member }) => member);
  const starts = sortBy(last, [({ member }) => logs.nameOf(member)]).flatMap((down) => {
    const start = down.exit === "crashed" && findStartError(down, logs);
    return start ? { ...down, error: start.error, cited: citeLine(down.exitLine!, logs) } : [];
  });
  const byError = groupToMap(starts, ({ error, cited }) => error ?? cited.message);
  return [...byError.values()].map((same) => {
    const { error, cited } = same[0]!;
    const names = logs.formatNames(same.map(({ member }) => member));
    const isPresent = same.every(isIntervalOngoing) && hasInfoLines(logs);
    const clause = `${names} ${isPresent ? "cannot" : "could not"} start`;
    const message = `${clause}: ${error ? `${error.clause} ("${cited.message}")` : `"${cited.message}"`}.`;
    const evidence = same.map((start) => start.cited);
    return { clause, message, evidence, advice: error ? `${error.advice}.` : null };
  });
}

/** Describes the alarms that a line shows as raised, unless they were disarmed or restored away since. */
export function describeRaisedAlarms(logs: LogAnalysis): LoggedFailure[] {
  const { serverEvents, periods, mainLineage, history } = logs;
  const origin = periods.find(
    ({ lineage, data }) => lineage === mainLineage && lineage > 0 && data !== "forced",
  );
  const versions = history.members.map(({ version }) => version?.split("-").at(-1) ?? null);
  const isCurrent = versions.some((version) => (toComparableVersion(version) ?? Infinity) >= 306);
  let doubt = isCurrent ? "since 3.6, no disarming is logged" : "";
  if (!hasInfoLines(logs)) doubt = "these logs may omit its disarming";
  return alarms.flatMap(({ alarm, clause: reason, advice }) => {
    const sign = placeWarnings(logs).findLast((warning) => warning.alarm === alarm);
    const disarmed = serverEvents("alarmDisarmed").filter(({ line }) => line.event.alarm === alarm);
    const ends = [origin?.first, ...disarmed];
    if (!sign || ends.some((end) => end && end.timeMs >= (sign.timeMs ?? 0))) return [];
    const when = sign.timeMs === null ? "" : formatAtTime(sign.timeMs, logs);
    return {
      clause: `the ${alarm} alarm ${doubt ? `was still raised${when} (${doubt})` : "is still raised"}`,
      message: `Writes ${doubt ? "were" : "are"} refused: ${reason}.`,
      evidence: [citeWarning(sign, logs)],
      advice: `${doubt && `Check that "etcdctl alarm list" still shows ${alarm}. `}${advice}.`,
    };
  });
}
