/** Finds the periods in which a member made no progress, as shown by its own log. */

import type { HistoryEvent } from "./causal-order.ts";
import type { MemberFaultPeriod } from "./fault-period.ts";
import { containsTime, findLastUpToTime, sliceByTime } from "./intervals.ts";
import type { MemberLogSummary } from "./member-summary.ts";
import type { LogObservations } from "./observations.ts";

/**
 * The number of election timeouts without log output after which a member is considered paused
 * rather than partitioned. A running voter that loses contact with its leader logs a campaign
 * within two election timeouts (etcd) or three (hashicorp/raft).
 */
export const pauseThresholdInElectionTimeouts = 3;

/**
 * A disk sync, heartbeat or apply that took too long. The server logs the operation when it
 * completes.
 */
export interface LoggedSlowOperation {
  readonly kind: "disk" | "heartbeat" | "apply";
  readonly durationMs: number | null;
  readonly event: HistoryEvent;
}

/**
 * The minimum duration for an apply to count as slow. etcd warns after 100 ms, but such short
 * delays do not affect elections.
 */
const slowApplyMs = 1000;

/** Returns the slow operations in a member's log, in order. */
export function listSlowOperations({ events }: MemberLogSummary): LoggedSlowOperation[] {
  const operations: LoggedSlowOperation[] = [];
  for (const event of events) {
    if (event.line.source !== "server") continue;
    const logged = event.line.event;
    if (logged.kind === "diskSlow")
      operations.push({ kind: "disk", durationMs: logged.durationMs, event });
    if (logged.kind === "heartbeatLate")
      operations.push({ kind: "heartbeat", durationMs: logged.lateMs, event });
    if (logged.kind === "applySlow" && logged.isOwn && (logged.durationMs ?? 0) >= slowApplyMs)
      operations.push({ kind: "apply", durationMs: logged.durationMs, event });
  }
  return operations;
}

/**
 * Returns the stalls that the member measured itself and that lasted at least half an election
 * timeout.
 */
export function findSelfReportedStalls(
  summary: MemberLogSummary,
  { electionMs }: LogObservations,
): MemberFaultPeriod[] {
  const groups: LoggedSlowOperation[][] = [];
  for (const operation of listSlowOperations(summary)) {
    if (operation.durationMs === null || operation.durationMs < electionMs / 2) continue;
    const group = groups.at(-1);
    if (group !== undefined && operation.event.timeMs - group[0]!.event.timeMs < electionMs)
      group.push(operation);
    else groups.push([operation]);
  }
  return groups.map((group) => {
    const syncs = group.filter(({ kind }) => kind === "disk");
    const durationMs = Math.max(
      ...(syncs.length > 0 ? syncs : group).map((operation) => operation.durationMs!),
    );
    const endMs = group[0]!.event.timeMs;
    const startMs = endMs - durationMs;
    // A process that is paused during a disk sync also reports a slow sync. However, a paused
    // process logs nothing, whereas a process that is only waiting for its disk keeps logging.
    const isSilent =
      durationMs > pauseThresholdInElectionTimeouts * electionMs &&
      summary.events[0]!.timeMs < startMs &&
      sliceByTime(summary.events, startMs + electionMs, endMs - electionMs).length === 0;
    const lostConnections =
      sliceByTime(summary.reports, endMs - electionMs, endMs + electionMs).length > 0;
    let reason: "disk" | "load" | "silent" = syncs.length > 0 ? "disk" : "load";
    if (isSilent && (lostConnections || group.every(({ kind }) => kind === "heartbeat")))
      reason = "silent";
    return {
      member: summary.member.id,
      state: "paused",
      reason,
      durationMs,
      startMs,
      endMs,
      certainty: "confirmed",
      evidence: group.map(({ event }) => event),
    };
  });
}

/**
 * Infers pauses of leaders that logged nothing while they were being replaced, and stepped down
 * only much later. A leader that was running but partitioned would have noticed the loss of its
 * quorum within two election timeouts of its successor's election.
 */
export function findPausesFromLateStepDowns(
  { member, leaderless, events }: MemberLogSummary,
  observations: LogObservations,
): MemberFaultPeriod[] {
  const { electionMs, profile } = observations;
  const periods: MemberFaultPeriod[] = [];
  for (const { lostLeader, isStart, first: stepDown } of leaderless) {
    if (lostLeader !== member.id || isStart) continue;
    const silentSinceMs =
      findLastUpToTime(events, stepDown.timeMs - electionMs)?.timeMs ?? -Infinity;
    const meanwhile = sliceByTime(
      observations.electionEvents,
      silentSinceMs,
      stepDown.timeMs - 2 * electionMs,
    );
    const successor = meanwhile.find(
      (event) =>
        event.kind === "elected" &&
        event.member !== member.id &&
        event.term > (observations.interpretations.get(stepDown.line)?.stateBefore.term ?? 0),
    );
    // If the other members had no quorum, there is no successor. Use their campaigns as evidence
    // instead, because a running leader would have stepped down at about the time the campaigns
    // began.
    const lostQuorum = sliceByTime(
      observations.electionEvents,
      stepDown.timeMs,
      stepDown.timeMs,
    ).some(({ kind }) => kind === "lostQuorum");
    const leaderlessAtMs =
      successor?.timeMs ?? stepDown.timeMs - pauseThresholdInElectionTimeouts * electionMs;
    const noticed = observations.leaderless.find(
      (interval) =>
        interval.lostLeader === member.id &&
        interval.campaigns.length > 0 &&
        interval.startMs > silentSinceMs &&
        containsTime(interval, leaderlessAtMs),
    );
    const proof = successor?.event ?? (lostQuorum ? noticed?.first : undefined);
    if (proof === undefined || events[0]!.timeMs > proof.timeMs) continue;
    const startMs = Math.max(
      silentSinceMs,
      (noticed?.startMs ?? proof.timeMs) - profile.detectionTimeouts * electionMs,
    );
    const endMs = stepDown.timeMs;
    periods.push({
      member: member.id,
      state: "paused",
      reason: "silent",
      durationMs: endMs - startMs,
      startMs,
      endMs,
      certainty: successor === undefined ? "likely" : "confirmed",
      evidence: [proof, stepDown],
    });
  }
  return periods;
}
