/**
 * Finds the lines in which a member sees a peer's connection close, such as:
 *
 *     lost TCP streaming connection with remote peer  {"remote-peer-id":"b","error":"EOF"}
 *
 * When a process ends, its host closes its connections at once. A network fault or a frozen process
 * makes them time out instead. So such a line dates an exit that the member itself could not log.
 */

import type { HistoryEvent, ServerHistoryEvent } from "#traces/logs/history/causal-order.ts";
import {
  findFirstAfterTime,
  findLastUpToTime,
  sliceByTime,
  type TimeInterval,
} from "#traces/logs/history/intervals.ts";
import { isIdReusedBy } from "#traces/logs/history/removals.ts";
import type { TimedObservations } from "./thresholds.ts";

/** etcd's prober reports its latest result, which can be this old and predate a reconnection. */
export const maxProbeAgeMs = 6000;

type ClosedConnection = ServerHistoryEvent<"peerInactive" | "streamLost" | "peerUnhealthy">;

/**
 * Returns the first line in which a peer reports that `member` closed or refused a connection.
 *
 * @param silence - When the member may have been gone. A peer that hears from it again within this
 * period does not count.
 */
export function findClosedConnection(
  member: string,
  silence: TimeInterval,
  logs: TimedObservations,
): HistoryEvent | undefined {
  return sliceByTime(logs.order.all, silence.startMs, silence.endMs).find(
    (report) =>
      isClosedConnection(report) &&
      report.line.event.peer === member &&
      !isReporterRemoved(report, logs) &&
      !isRefutedByContact(report, silence.endMs, logs),
  );
}

const isClosedConnection = (event: HistoryEvent): event is ClosedConnection =>
  event.line.source === "server" &&
  "isClosedByPeer" in event.line.event &&
  event.line.event.isClosedByPeer;

/** Running members close their connections to one that they remove, which then sees them all vanish. */
function isReporterRemoved(report: ClosedConnection, logs: TimedObservations): boolean {
  const removal = logs.removals.find(
    (each) => each.id === report.member.id && !isIdReusedBy(each, report.timeMs),
  );
  return removal !== undefined && report.timeMs > removal.event.timeMs - logs.failoverMs;
}

function isRefutedByContact(
  { member, line, timeMs }: ClosedConnection,
  untilMs: number,
  { summaries }: TimedObservations,
): boolean {
  const contacts = summaries.get(member.id)!.contacts.get(line.event.peer) ?? [];
  const before = findLastUpToTime(contacts, timeMs);
  const mayBeOldProbe =
    line.event.kind === "peerUnhealthy" &&
    before !== undefined &&
    timeMs - before.timeMs < maxProbeAgeMs;
  if (mayBeOldProbe) return true;

  const after = findFirstAfterTime(contacts, timeMs);
  return after !== undefined && after.timeMs < untilMs;
}

/** Returns when any member last heard from this one up to `endMs`, or -Infinity if none did. */
export const findLastContactMs = (member: string, endMs: number, logs: TimedObservations): number =>
  findLastUpToTime(logs.listSignsOf(member), endMs)?.timeMs ?? -Infinity;

/**
 * Returns the members without a log whose connections had closed by `timeMs`, each with the line that
 * shows it. No log has a sign of them from then until two election timeouts after `timeMs`.
 */
export function findDisconnectedMembers(
  timeMs: number,
  logs: TimedObservations,
): Map<string, HistoryEvent> {
  const endMs = timeMs + logs.maxTimeoutMs;
  const lines = new Map<string, HistoryEvent>();
  for (const { id } of logs.history.absent) {
    const silence = { startMs: findLastContactMs(id, endMs, logs), endMs };
    const closed = findClosedConnection(id, silence, logs);
    if (closed !== undefined && closed.timeMs <= timeMs) lines.set(id, closed);
  }
  return lines;
}
