/** Finds the periods in which a member's process was not running, or was stalled. */

import { maxBy } from "es-toolkit";

import type { LoggedDowntime } from "#traces/logs/findings.ts";
import { groupToMap } from "#traces/util/group.ts";
import {
  isRaftHistoryEvent,
  type HistoryEvent,
  type ServerHistoryEvent,
} from "#traces/logs/history/causal-order.ts";
import {
  compareByStartTime,
  findFirstAfterTime,
  findLastUpToTime,
  sliceByTime,
  type TimeInterval,
} from "#traces/logs/history/intervals.ts";
import type { MemberLogSummary } from "#traces/logs/history/member-summary.ts";
import { findRemovedMember } from "#traces/logs/history/membership.ts";
import { beginsWithFirstStart } from "#traces/logs/history/observations.ts";
import type { TimedObservations } from "./thresholds.ts";

/**
 * How a process ended. It is "unlogged" if the member's log does not show that, as after SIGKILL.
 */
export type ProcessExitKind = LoggedDowntime["exit"];

/** The period from the exit of a member's process to its next start. */
export interface MemberDowntime extends TimeInterval {
  readonly member: string;
  readonly exit: ProcessExitKind;
  /**
   * The earliest possible time of the exit. It is earlier than `startMs` if neither the member nor
   * a peer logged the exit, or the peer only failed to connect.
   */
  readonly earliestStartMs: number;
  /** The time until which the member took part in Raft. A shutdown lasts from `startMs` to then. */
  readonly exitMs: number;
  /** The line that shows the exit, or null if only the restart shows it. */
  readonly exitLine: HistoryEvent | null;
  /** The first line of the next process, or null if the member did not start again. */
  readonly restartLine: HistoryEvent | null;
}

/** What the logs state, and the downtimes that follow from it, sorted by start time. */
export type LogEvidence = TimedObservations & { readonly downtimes: readonly MemberDowntime[] };

/** Returns the downtimes of all members that have a log, sorted by start time. */
export const findMemberDowntimes = (logs: TimedObservations): MemberDowntime[] =>
  [...logs.summaries.values()]
    .flatMap((summary) => findDowntimesOfMember(summary, logs))
    .sort(compareByStartTime);

export type MemberInterval = TimeInterval & { readonly member: string };

/** Lists the members whose intervals, such as downtimes, touch an instant or a period. */
export const listMembers = (all: readonly MemberInterval[], fromMs: number, toMs = fromMs) =>
  all.flatMap(({ member, startMs, endMs }) => (startMs <= toMs && fromMs <= endMs ? member : []));

function findDowntimesOfMember(
  { member, events, gaps }: MemberLogSummary,
  logs: TimedObservations,
): MemberDowntime[] {
  const processes = [...groupToMap(events, ({ line }) => line.process).values()];
  // If the log begins with a restart, the previous process is known to exist but has no lines.
  const beginsWithRestart =
    member.processes[0]?.begins &&
    logs.periods.find(({ first }) => first.member === member)?.previous === undefined &&
    !beginsWithFirstStart(member) &&
    processes[0]?.some(showsExistingData);
  if (beginsWithRestart) processes.unshift([]);

  const successor = findSuccessor(member.id, logs);
  const downtimes: MemberDowntime[] = [];
  for (const [i, lines] of processes.entries()) {
    const restartLine = processes[i + 1]?.[0] ?? successor ?? null;
    const lastLineMs = lines.at(-1)?.timeMs ?? -Infinity;
    const endMs = restartLine?.timeMs ?? Infinity;
    // If the member logs on after its host reports an exit, the report is about another process.
    const lastOwn = lines.findLastIndex((event) => classifyExit(event, member.id) === null);
    const ownLine = lines.find((event, j) => {
      const exit = classifyExit(event, member.id);
      return exit !== null && (exit !== "reportedByHost" || j > lastOwn);
    });
    const peerLine = findClosedConnection(member.id, { startMs: lastLineMs, endMs }, logs);
    const exitLine = ownLine ?? peerLine ?? null;
    if (exitLine === null && restartLine === null) continue;
    // A filtered log can make the first lines of a startup look like a process of their own.
    const isFragment = i === 0 && !lines.some(isRaftHistoryEvent) && ownLine === undefined;
    if (isFragment && restartLine !== null && processes[1]?.some(showsExistingData) === false)
      continue;

    // Panics and reboot markers have no timestamp, so use the time at which a peer noticed the exit.
    // A process that logs nothing else, as after an unknown flag, never ended the downtime before it.
    const isOnlyLine = ownLine !== undefined && ownLine === lines[0] && i > 0;
    const timedLine = ownLine?.ms == null && !isOnlyLine ? peerLine : ownLine;
    const startMs = (timedLine ?? restartLine ?? exitLine)!.timeMs;
    // The log may end before a restart that the others saw.
    const sign = findFirstAfterTime(logs.listSignsOf(member.id), Math.max(startMs, lastLineMs));
    const hasReturned = restartLine === null && logs.coverage.endedEarly.includes(member.id);
    const returnMs = hasReturned && sign ? sign.timeMs : endMs;
    // If it logs on after a gap, that hides its restart.
    const gap = gaps.find((any) => startMs < any.endMs && any.endMs < lastLineMs);
    const exitMs = Math.max(startMs, gap?.startMs ?? lastLineMs);
    downtimes.push({
      member: member.id,
      exit: (ownLine && classifyExit(ownLine, member.id)) ?? "unlogged",
      earliestStartMs: timedLine === undefined || isFailedAttempt(timedLine) ? lastLineMs : startMs,
      startMs,
      exitMs,
      endMs: gap === undefined ? returnMs : exitMs,
      exitLine,
      restartLine,
    });
  }
  return downtimes;
}

/** Returns the first line that a member wrote under the new ID that a new history gave it. */
export const findSuccessor = (id: string, { periods }: TimedObservations) =>
  periods.find(
    ({ previous, first, lineage }) =>
      previous?.first.member.id === id && first.member.id !== id && previous.lineage !== lineage,
  )?.first;

/** A refused connection shows that a process is gone, but not since when. */
export const isFailedAttempt = (event: HistoryEvent | null): boolean =>
  event !== null && isClosedConnection(event) && event.line.event.isAttempt;

/** Returns the kind of exit that a line of `member` announces, or null. */
function classifyExit({ line }: HistoryEvent, member: string): ProcessExitKind | null {
  if (line.source === "raft") return line.parsed.kind === "commitOutOfRange" ? "crashed" : null;
  switch (line.event.kind) {
    case "stopping":
      return "stopped";
    case "panic":
      return "crashed";
    case "exitReport":
      return "reportedByHost";
    case "rebooted":
      return "rebooted";
    case "removed":
      return (line.event.member ?? member) === member ? "removed" : null;
    default:
      return null;
  }
}

function showsExistingData({ line }: HistoryEvent): boolean {
  if (line.source === "raft")
    return line.parsed.kind === "newRaft" && line.parsed.fields.lastIndex > 0;
  return line.event.kind === "started" && ["restart", "forced"].includes(line.event.mode);
}

/** Returns the time of a member's last info line, or also warning, or -Infinity if that is unknown. */
export function findLogEndMs(
  member: string,
  { summaries, history, order }: TimedObservations,
  countsWarnings = false,
) {
  const last = summaries.get(member)?.events.at(-1);
  if (last?.line.timestamp == null) return -Infinity;
  const { location, timestamp } = last.line;
  const isShared = order.all.some(
    (any) => any.member.id !== member && any.line.location.file === location.file,
  );
  const { lastInfoTimes, serverWarnings } = history.sources.find(
    ({ file }) => file === location.file,
  )!;
  const warning = (countsWarnings && lastInfoTimes && serverWarnings.at(-1)?.timestamp) || [];
  const ends = (lastInfoTimes ?? [])
    .concat(warning)
    .filter(({ basis }) => basis === timestamp.basis);
  const end = countsWarnings ? maxBy(ends, ({ ms }) => ms) : ends[0];
  return isShared || end === undefined ? -Infinity : last.timeMs + end.ms - timestamp.ms;
}

/** Returns the first line of any log that reports the removal of a member from the cluster. */
export function findRemoval(member: string, { serverEvents, periods }: TimedObservations) {
  const removal = serverEvents("removed").find((line) => findRemovedMember(line) === member);
  // A forced new cluster drops its peers as it starts. They remain members of the old one.
  const isForced = periods.some(
    ({ data, first }) =>
      data === "forced" &&
      first.member === removal?.member &&
      first.line.process === removal.line.process,
  );
  return isForced ? undefined : removal;
}

/** Returns the longest stall that a member reports for the election timeout from `startMs`. */
export function findStall(
  member: string,
  startMs: number,
  { serverEvents, electionMs, heartbeatGapMs }: TimedObservations,
): ServerHistoryEvent<"stalled"> | undefined {
  const covering = serverEvents("stalled").filter(
    ({ member: { id }, timeMs, line: { event } }) =>
      id === member &&
      event.durationMs >= electionMs - heartbeatGapMs &&
      timeMs - event.durationMs <= startMs + heartbeatGapMs &&
      timeMs >= startMs + electionMs - heartbeatGapMs,
  );
  return maxBy(covering, ({ line }) => line.event.durationMs);
}

/** etcd's prober reports its latest result, which can be this old and predate a reconnection. */
const maxProbeAgeMs = 6000;

/**
 * Returns the first line in which a peer reports that `member` closed or refused a connection while
 * its own log was silent. A report is ignored if the peer heard from the member again in that time.
 */
export function findClosedConnection(
  member: string,
  silence: TimeInterval,
  { order, summaries, serverEvents, failoverMs }: TimedObservations,
): HistoryEvent | undefined {
  // Running members close their connections to a member that they remove.
  const removals = serverEvents("removed").toReversed();
  const removedMs = new Map(removals.map((line) => [findRemovedMember(line), line.timeMs]));
  return sliceByTime(order.all, silence.startMs, silence.endMs).find((report) => {
    if (!isClosedConnection(report) || report.line.event.peer !== member) return false;
    if (report.timeMs > (removedMs.get(report.member.id) ?? Infinity) - failoverMs) return false;
    const contacts = summaries.get(report.member.id)!.contacts.get(member) ?? [];
    const sinceContactMs =
      report.timeMs - (findLastUpToTime(contacts, report.timeMs)?.timeMs ?? -Infinity);
    if (report.line.event.kind === "peerUnhealthy" && sinceContactMs < maxProbeAgeMs) return false;
    return (findFirstAfterTime(contacts, report.timeMs)?.timeMs ?? Infinity) >= silence.endMs;
  });
}

/** Returns the time of the last line up to `endMs` in which any member heard from this one. */
export const findLastContactMs = (member: string, endMs: number, logs: TimedObservations): number =>
  findLastUpToTime(logs.listSignsOf(member), endMs)?.timeMs ?? -Infinity;

/**
 * Returns the members without a log whose connections had closed by `timeMs`, each with the line that
 * shows it. No log has a sign of them from then until two election timeouts after `timeMs`.
 */
export function findDisconnectedMembers(timeMs: number, logs: TimedObservations) {
  const endMs = timeMs + logs.maxTimeoutMs;
  const lines = new Map<string, HistoryEvent>();
  for (const { id } of logs.history.absent) {
    const startMs = findLastContactMs(id, endMs, logs);
    const closed = findClosedConnection(id, { startMs, endMs }, logs);
    if (closed !== undefined && closed.timeMs <= timeMs) lines.set(id, closed);
  }
  return lines;
}

const isClosedConnection = (
  event: HistoryEvent,
): event is ServerHistoryEvent<"peerInactive" | "streamLost" | "peerUnhealthy"> =>
  event.line.source === "server" &&
  "isClosedByPeer" in event.line.event &&
  event.line.event.isClosedByPeer;

export const listDowntimeLines = ({ exitLine, restartLine }: MemberDowntime): HistoryEvent[] =>
  [exitLine, restartLine].filter((line) => line !== null);
