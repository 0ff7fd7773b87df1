/**
 * Defines the ways in which a member can be absent from its cluster:
 *
 * - A *downtime* lasts from the exit of a process to the member's next start (see downtimes.ts).
 * - In a *stall*, the process runs but is stuck, and says so afterwards: `slow fdatasync took 1.9s`.
 * - A *removal* takes the member out of the configuration, until a repair reuses its ID (see removals.ts).
 */

import { maxBy } from "es-toolkit";

import type { LoggedDowntime } from "#traces/logs/findings.ts";
import type { HistoryEvent, ServerHistoryEvent } from "#traces/logs/history/causal-order.ts";
import { isIntervalOngoing, type TimeInterval } from "#traces/logs/history/intervals.ts";
import { isIdReusedBy } from "#traces/logs/history/removals.ts";
import type { TimedObservations } from "./thresholds.ts";

/** How a process ended. It is "unlogged" if the member's log does not show that, as after SIGKILL. */
export type ProcessExitKind = LoggedDowntime["exit"];

/** A period that concerns one member, which is identified by ID. */
export type MemberInterval = TimeInterval & { readonly member: string };

/**
 * The period from the exit of a member's process to its next start. Its times are in this order:
 *
 *     earliestStartMs ≤ startMs ≤ exitMs ≤ endMs
 *
 * If the member was stopped, `startMs` is the signal and `exitMs` the end of the shutdown. If it
 * vanished, `earliestStartMs` is its last line and `startMs` the first sign that it was gone.
 */
export interface MemberDowntime extends MemberInterval {
  readonly exit: ProcessExitKind;
  /** The earliest possible time of the exit. It is -Infinity if the log begins with the restart. */
  readonly earliestStartMs: number;
  /** The time until which the member took part in Raft. */
  readonly exitMs: number;
  /** The line that shows the exit, or null if only the restart shows it. */
  readonly exitLine: HistoryEvent | null;
  /** The first line of the next process, or null if the member did not start again. */
  readonly restartLine: HistoryEvent | null;
}

/** What the logs state, and the downtimes that follow from it, sorted by start time. */
export type LogEvidence = TimedObservations & { readonly downtimes: readonly MemberDowntime[] };

/** Lists the members whose intervals, such as downtimes, touch an instant or a period. */
export function listMembers(
  intervals: readonly MemberInterval[],
  fromMs: number,
  toMs = fromMs,
): string[] {
  return intervals
    .filter(({ startMs, endMs }) => startMs <= toMs && fromMs <= endMs)
    .map(({ member }) => member);
}

/** Lists the members whose intervals last to the end of the logs. */
export const listMembersAtEnd = (intervals: readonly MemberInterval[]): string[] =>
  intervals.filter(isIntervalOngoing).map(({ member }) => member);

/** Returns the lines that show the exit and the restart. Every downtime has at least one. */
export const listDowntimeLines = ({ exitLine, restartLine }: MemberDowntime): HistoryEvent[] =>
  [exitLine, restartLine].filter((line) => line !== null);

/**
 * Tests whether the line that shows an exit is only a peer's failed attempt to reach the member, such
 * as a refused connection or an unanswered vote request. That shows that the process was gone, but not
 * since when.
 */
export function isFailedAttempt(exitLine: HistoryEvent | null): boolean {
  if (exitLine === null) return false;
  const { line } = exitLine;
  // Raft has one line that ends a process. Any other was written by a peer.
  if (line.source === "raft") return line.parsed.kind !== "commitOutOfRange";
  return "isAttempt" in line.event && line.event.isAttempt;
}

/**
 * Returns the longest stall that a member reports for the election timeout that begins at `startMs`.
 * Either end may be off by the normal pause between two heartbeats.
 */
export function findStall(
  member: string,
  startMs: number,
  { serverEvents, electionMs, normalPauseMs }: TimedObservations,
): ServerHistoryEvent<"stalled"> | undefined {
  const covering = serverEvents("stalled").filter((stall) => {
    if (stall.member.id !== member) return false;
    // A stall is logged when it ends.
    const { durationMs } = stall.line.event;
    return (
      durationMs >= electionMs - normalPauseMs &&
      stall.timeMs - durationMs <= startMs + normalPauseMs &&
      stall.timeMs >= startMs + electionMs - normalPauseMs
    );
  });
  return maxBy(covering, ({ line }) => line.event.durationMs);
}

/**
 * Returns the first line of any log that reports the removal of the member that has an ID at `timeMs`.
 * The removal may come before or after that time.
 */
export function findRemoval(
  id: string,
  timeMs: number,
  logs: TimedObservations,
): HistoryEvent | undefined {
  const removal = logs.removals.find((each) => each.id === id && !isIdReusedBy(each, timeMs));
  return removal && !isForced(removal.event, logs) ? removal.event : undefined;
}

/** Like {@link findRemoval}, for the member that has an ID in one of several lineages that may coexist. */
export function findRemovalInLineage(
  id: string,
  lineage: number,
  logs: TimedObservations,
): HistoryEvent | undefined {
  const removal = logs.removals.find(
    (each) => each.id === id && (each.reuse === undefined || lineage < each.reuse.lineage),
  );
  return removal && !isForced(removal.event, logs) ? removal.event : undefined;
}

/**
 * With --force-new-cluster, a server logs the removal of all its peers as it starts. They remain
 * members of the old cluster.
 */
const isForced = ({ member, line }: HistoryEvent, { periods }: TimedObservations): boolean =>
  periods.some(
    ({ data, first }) =>
      data === "forced" && first.member === member && first.line.process === line.process,
  );

/**
 * A restored snapshot or a new bootstrap can give a member a new ID. Returns the first line that the
 * member with the old `id` wrote under its new one.
 */
export function findSuccessor(
  id: string,
  { periods }: TimedObservations,
): HistoryEvent | undefined {
  return periods.find(
    ({ previous, first, lineage }) =>
      previous?.first.member.id === id && first.member.id !== id && previous.lineage !== lineage,
  )?.first;
}
