/**
 * Finds the outages that end no tenure, and show only in the logs of the followers:
 *
 *     10:00:01  b is starting a new election at term 2
 *     10:00:09  raft.node: b elected leader a at term 2
 *
 * Here a leads before and after, in the same term. If the other followers kept their leader, b was
 * just cut off, which is no outage. But the period is an outage in each of these cases:
 *
 * - Too many members had no leader to leave a quorum. A leader that is paused does not notice that.
 * - Some logs are missing, and all members with a log had no leader.
 * - The other logs begin only later, with restarts, so those members may have been down.
 *
 * A *loss* is a period in which one member logged that it had no leader, as b does above.
 */

import { difference } from "es-toolkit";

import { leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import {
  beginsWithTimeout,
  type LeaderOutage,
  type LeaderTenure,
} from "#checker/incident/diagnosis/leadership.ts";
import type {
  LogEvidence,
  MemberDowntime,
  MemberInterval,
} from "#checker/incident/diagnosis/lifecycle.ts";
import {
  compareByStartTime,
  containsTime,
  intervalsOverlap,
  type TimeInterval,
} from "#traces/logs/history/intervals.ts";
import type { MemberLeaderlessInterval } from "#traces/logs/history/member-summary.ts";

/** A period in which a member was not served, because it had no leader or was down before that. */
interface UnservedPeriod extends MemberInterval {
  readonly earliestStartMs: number;
  readonly loss: MemberLeaderlessInterval;
}

/** Returns `known` together with the outages that end no tenure, in chronological order. */
export function addMemberOutages(
  known: readonly LeaderOutage[],
  tenures: readonly LeaderTenure[],
  logs: LogEvidence,
): LeaderOutage[] {
  const periods = logs.leaderless.flatMap((loss) => findUnservedPeriod(loss, tenures, logs) ?? []);
  let outages = [...known];
  for (const period of periods) {
    const overlapping = outages.filter((outage) => intervalsOverlap(outage, period));
    const scope = findScope(period, periods, overlapping, logs);
    if (scope === "noOutage") continue;

    const absorbed = overlapping.filter((outage) => roughlyCovers(period, outage, logs));
    outages = [...difference(outages, absorbed), createOutage(period, scope, tenures)];
  }
  return outages.sort(compareByStartTime);
}

/** Extends a loss back to when the member was last served. Returns null if the loss is harmless. */
function findUnservedPeriod(
  loss: MemberLeaderlessInterval,
  tenures: readonly LeaderTenure[],
  logs: LogEvidence,
): UnservedPeriod | null {
  const { member, endMs, isStart, campaigns } = loss;
  if (loss.endedSilently) return null;

  const downtime = logs.downtimes.find(({ restartLine }) => restartLine === loss.first);
  if (downtime === undefined) {
    if (isStart || campaigns.length === 0) return null;
    // A member that times out last heard from its leader an election timeout earlier.
    const startMs = loss.startMs - (beginsWithTimeout(loss) ? logs.electionMs : 0);
    return { member, startMs, earliestStartMs: startMs, endMs, loss };
  }

  // The loss began with a restart, so the member was last served before its exit.
  if (campaigns.length === 0 && (!isStart || hasHandedOver(downtime, loss, tenures))) return null;
  const { startMs, earliestStartMs } = downtime;
  return { member, startMs, earliestStartMs, endMs, loss };
}

/** Tests whether a member saw a successor take over as it shut down, and came back to that term. */
function hasHandedOver(
  { exit, startMs, exitMs }: MemberDowntime,
  { next }: MemberLeaderlessInterval,
  tenures: readonly LeaderTenure[],
): boolean {
  if (exit !== "stopped" || next?.term == null) return false;
  const shutdown = { startMs, endMs: exitMs };
  return tenures.some(
    (tenure) => tenure.term === next.term && containsTime(shutdown, tenure.startMs),
  );
}

/**
 * Decides whom a period is an outage for.
 *
 * @param overlapping - The outages that are already known for that time.
 */
function findScope(
  period: UnservedPeriod,
  allPeriods: readonly UnservedPeriod[],
  overlapping: readonly LeaderOutage[],
  logs: LogEvidence,
): "cluster" | "member" | "noOutage" {
  const { startMs, endMs, loss } = period;
  const hasAllLogs = logs.hasAllLogs(startMs);
  const othersMayBeDown = doOtherLogsBeginLate(period, logs);
  if (!othersMayBeDown) {
    // Whole logs would show it if one member's restart had cost the cluster its leader.
    if (loss.isStart && hasAllLogs) return "noOutage";
    if (overlapping.some(({ isClusterWide }) => isClusterWide)) return "noOutage";
  }
  if (overlapping.some((outage) => roughlyCovers(outage, period, logs))) return "noOutage";

  // Count the members that were unserved for about the same period.
  const onsetMs = Math.min(endMs, startMs + logs.reactionMs);
  const unavailable = [...allPeriods, ...logs.downtimes]
    .filter((other) => containsTime(other, onsetMs) && roughlyCovers(other, period, logs))
    .map(({ member }) => member);
  if (!loss.isStart && leavesNoQuorum(unavailable, logs, startMs)) return "cluster";

  const isInEveryLog = [...logs.summaries.keys()].every((id) => unavailable.includes(id));
  return othersMayBeDown || (!hasAllLogs && isInEveryLog) ? "member" : "noOutage";
}

/** Members notice the same fault at different times, so either end may be off by a failover. */
const roughlyCovers = (outer: TimeInterval, inner: TimeInterval, logs: LogEvidence): boolean =>
  outer.startMs - logs.failoverMs <= inner.startMs && inner.endMs <= outer.endMs + logs.failoverMs;

/**
 * Tests whether all other logs begin with a restart well into a period, and show no leader until the
 * period is nearly over. That is what `kubectl logs` gives for containers that have restarted.
 */
function doOtherLogsBeginLate(
  { member, startMs, endMs }: MemberInterval,
  logs: LogEvidence,
): boolean {
  const others = [...logs.summaries.values()].filter((summary) => summary.member.id !== member);
  if (others.length === 0 || endMs - startMs <= logs.failoverMs) return false;
  return others.every(({ leaderless: [firstLoss], events: [firstLine] }) => {
    if (firstLoss === undefined || !firstLoss.isStart || firstLoss.first !== firstLine)
      return false;
    return (
      firstLine.timeMs > startMs + logs.maxTimeoutMs && firstLoss.endMs > endMs - logs.staleLogMs
    );
  });
}

function createOutage(
  { member, startMs, earliestStartMs, endMs, loss }: UnservedPeriod,
  scope: "cluster" | "member",
  tenures: readonly LeaderTenure[],
): LeaderOutage {
  // The member shows only when it found its next leader, so that tenure is given no length.
  const sighting = loss.next;
  const next = sighting && {
    leader: sighting.leader,
    term: sighting.term,
    first: sighting.event,
    startMs: endMs,
    endMs,
  };
  return {
    startMs,
    endMs,
    earliestStartMs,
    previous: tenures.findLast((tenure) => tenure.startMs < startMs) ?? null,
    next,
    isBootstrap: false,
    observers: [member],
    isClusterWide: scope === "cluster",
  };
}
