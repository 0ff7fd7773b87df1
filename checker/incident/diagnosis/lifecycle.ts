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
    const silence = { startMs: lastLineMs, endMs };
    let peerLine = findClosedConnection(member.id, silence, logs);
    if (ownLine?.ms == null && (peerLine === undefined || isFailedAttempt(peerLine)))
      peerLine = findUnansweredAttempt(member.id, silence, logs) ?? peerLine;
    const exitLine = ownLine ?? peerLine ?? null;
    if (exitLine === null && restartLine === null) continue;
    // A filtered log can make the first lines of a startup look like a process of their own.
    const isFragment = i === 0 && !lines.some(isRaftHistoryEvent) && ownLine === undefined;
    if (isFragment && restartLine !== null && processes[1]?.some(showsExistingData) === false)
      continue;

    // A panic or a journal's reboot marker has no timestamp, so the exit is dated by the peer that
    // noticed it. The exception is a process whose only line is its error, such as an unknown flag.
    // It never connected to a peer, so the peers' lines are about the exit of the process before it.
    const isOnlyLine = ownLine !== undefined && ownLine === lines[0] && i > 0;
    const timedLine = ownLine?.ms == null && !isOnlyLine ? peerLine : ownLine;
    const startMs = (timedLine ?? restartLine ?? exitLine)!.timeMs;
    // The log may end before a restart that the others saw.
    const sign = findFirstAfterTime(logs.listSignsOf(member.id), Math.max(startMs, lastLineMs));
    const hasReturned = restartLine === null && logs.coverage.endedEarly.includes(member.id);
    const returnMs = hasReturned && sign ? sign.timeMs : endMs;
    // If lines are missing after the exit and the log then goes on, the member restarted at an
    // unknown time within that gap. It is then known to be down only until the gap begins.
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

/**
 * Finds the first sign that a host was off. A host that loses power logs no exit, and closes no
 * connection. Its log stops, and its peers get no answer until it restarts. A member that is merely
 * cut off would log campaigns meanwhile, so this needs the member's own log of that time.
 *
 * @param silence - The time from the last line of one process to the first line of the next.
 */
function findUnansweredAttempt(member: string, silence: TimeInterval, logs: TimedObservations) {
  const { order, summaries, coverage, staleLogMs } = logs;
  const { endMs } = silence;
  if (endMs === Infinity || !coverage.shows(member, { startMs: endMs, endMs })) return undefined;
  const quietMs = silence.startMs > -Infinity ? silence.startMs : findLogStartMs(member, logs);
  const startMs = Math.max(quietMs, findLastContactMs(member, endMs - logs.roundTripMs, logs));
  return sliceByTime(order.all, startMs, endMs).find((event) => {
    if (event.member.id === member || !missesPeer(event, member)) return false;
    // If the restart does not bring the contact back, the witness may have been cut off itself.
    const [contact] = summaries.get(event.member.id)!.listContacts(member, event.timeMs);
    return contact?.line.process === event.line.process && contact.timeMs < endMs + staleLogMs;
  });
}

/** Tests whether a line reports a peer's silence, or a request that the peer would have logged. */
function missesPeer({ line }: HistoryEvent, peer: string): boolean {
  if (line.source === "server") return "isAttempt" in line.event && line.event.peer === peer;
  const { kind, fields } = line.parsed;
  return kind === "quorumNotActive" || (kind === "sentVoteRequest" && fields.to === peer);
}

/** Returns the time at which a member's log begins, counting the lines that report no event. */
export function findLogStartMs(member: string, { summaries, history }: TimedObservations): number {
  const { timeMs, line } = summaries.get(member)!.events[0]!;
  const { location, timestamp } = line;
  const isShared = [...summaries].some(
    ([id, { events }]) => id !== member && events[0]?.line.location.file === location.file,
  );
  const { firstInfoTimes } = history.sources.find(({ file }) => file === location.file)!;
  const first = firstInfoTimes?.find(({ basis }) => basis === timestamp?.basis);
  return isShared || !first ? timeMs : timeMs + Math.min(0, first.ms - timestamp!.ms);
}

/** Returns the first line that a member wrote under the new ID that a new history gave it. */
export const findSuccessor = (id: string, { periods }: TimedObservations) =>
  periods.find(
    ({ previous, first, lineage }) =>
      previous?.first.member.id === id && first.member.id !== id && previous.lineage !== lineage,
  )?.first;

/** A refused connection or a missing answer shows that a process is gone, but not since when. */
export function isFailedAttempt(event: HistoryEvent | null): boolean {
  if (event === null) return false;
  const { line } = event;
  if (line.source === "raft") return line.parsed.kind !== "commitOutOfRange";
  return "isAttempt" in line.event && line.event.isAttempt;
}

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
export const maxProbeAgeMs = 6000;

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
