/**
 * Finds the members that are still in trouble when the logs end, even if the cluster has a leader.
 * Such a member matters more to an operator than a past handover. For example:
 *
 *     04:37:48  cp2: lost TCP streaming connection with remote peer cp1
 *     04:37:52  cp1: restarting local member
 *     04:37:57  cp3: lost TCP streaming connection with remote peer cp1
 *     04:38:01  cp1: restarting local member
 *     …
 *
 * No election takes place, and cp1 may even be running at the last line. Yet it is in a crash loop.
 *
 * A member that cannot start at all is a failed start, and is found by failures.ts.
 */

import { takeRightWhile } from "es-toolkit";

import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { isIntervalOngoing } from "#traces/logs/history/intervals.ts";
import type { LogAnalysis } from "./analysis.ts";
import { findRemovalInLineage, type MemberDowntime } from "./lifecycle.ts";

/** What is wrong with a member at the end of the logs. `member` is its ID. */
export type MemberFault = Readonly<
  /** The member was removed from the cluster, but something still starts it with its old data. */
  | { kind: "startedAfterRemoval"; member: string; removal: HistoryEvent; start: HistoryEvent }
  /** Its last process ended because Raft found that it had lost acknowledged entries. */
  | { kind: "lostLog"; member: string; line: HistoryEvent }
  /**
   * It keeps exiting, although nobody stops it. `exits` is in chronological order. `staysDown` is true
   * if the last exit was so long ago that nothing seems to restart the member any more.
   */
  | { kind: "crashLoop"; member: string; exits: readonly MemberDowntime[]; staysDown: boolean }
>;

/** Two exits may be one fault and one botched restart. Three are a pattern. */
const minExitsInLoop = 3;

/** Kubernetes ends a CrashLoopBackOff once a container has run for ten minutes, and so do we. */
const maxUptimeInLoopMs = 600_000;

/** This is twice the longest time that Kubernetes waits before it restarts a container. */
const maxDowntimeInLoopMs = 600_000;

/**
 * Returns at most one fault for each member with a log.
 *
 * @param unstartable - The IDs of the members that cannot start. Their error says more than a count
 * of their exits would, so they are left out.
 */
export function findMemberFaults(logs: LogAnalysis, unstartable: readonly string[]): MemberFault[] {
  const members = [...logs.summaries.keys()].filter((id) => !unstartable.includes(id));
  return members.flatMap((member) => {
    const downtimes = logs.downtimes.filter((downtime) => downtime.member === member);
    const removal = findRemovalInLineage(member, logs.lineageOf(member), logs);
    if (removal !== undefined) return findStartAfterRemoval(member, removal, logs) ?? [];
    return findLostLog(member, downtimes) ?? findCrashLoop(member, downtimes, logs) ?? [];
  });
}

function findStartAfterRemoval(
  member: string,
  removal: HistoryEvent,
  logs: LogAnalysis,
): MemberFault | undefined {
  const start = logs.downtimes.findLast(
    (downtime) => downtime.member === member && downtime.restartLine?.member.id === member,
  )?.restartLine;
  if (!start || !logs.isAfterRemoval(start)) return undefined;
  // If it has been added anew under its old name, the operator has already dealt with it.
  const isReplaced = [...logs.summaries].some(
    ([id, { lastMs }]) =>
      id !== member && logs.nameOf(id) === logs.nameOf(member) && lastMs > start.timeMs,
  );
  return isReplaced ? undefined : { kind: "startedAfterRemoval", member, removal, start };
}

function findLostLog(
  member: string,
  downtimes: readonly MemberDowntime[],
): MemberFault | undefined {
  const last = downtimes.at(-1);
  if (last === undefined || !isIntervalOngoing(last) || last.exitLine === null) return undefined;
  // "tocommit(61) is out of range [lastIndex(1)]. Was the raft log corrupted, truncated, or lost?"
  const { line } = last.exitLine;
  const isLogLost = line.source === "raft" && line.parsed.kind === "commitOutOfRange";
  return isLogLost ? { kind: "lostLog", member, line: last.exitLine } : undefined;
}

function findCrashLoop(
  member: string,
  downtimes: readonly MemberDowntime[],
  { lastMs }: LogAnalysis,
): MemberFault | undefined {
  const exits = takeRightWhile(downtimes, (downtime, i) => {
    const nextExitMs = downtimes[i + 1]?.startMs ?? lastMs;
    return isUnwanted(downtime) && nextExitMs - downtime.endMs < maxUptimeInLoopMs;
  });
  if (exits.length < minExitsInLoop) return undefined;

  const last = exits.at(-1)!;
  const staysDown = isIntervalOngoing(last) && lastMs - last.startMs > maxDowntimeInLoopMs;
  return { kind: "crashLoop", member, exits, staysDown };
}

/**
 * Tests whether nobody asked for an exit. If only the restart shows the exit, as in a log that
 * begins with it, the member may have been stopped on purpose.
 */
const isUnwanted = ({ exit, exitLine }: MemberDowntime): boolean =>
  exit !== "stopped" && exit !== "removed" && exitLine !== null;
