/**
 * Infers from the logs when each member was down, paused, partitioned or unreachable.
 *
 * The steps below use the strongest evidence first. Each fault period accounts for the connection
 * errors that it caused, so later steps see only the errors that are still unexplained:
 *
 * 1. Exits, starts, removals and stalls are taken from the member's own log.
 * 2. A member is down if it logs nothing and connections to it are closed or refused.
 * 3. A member is partitioned if it campaigns while the other members have a leader.
 * 4. For any other error, the member is paused if it logs nothing, and otherwise its state is
 *    unknown.
 */

import { groupToMap } from "../../util/group.ts";
import { pickMostSpecificNetworkError } from "../network-errors.ts";
import { isRaftHistoryEvent } from "./causal-order.ts";
import type { HistoryEvent } from "./causal-order.ts";
import type { MemberFaultPeriod } from "./fault-period.ts";
import {
  compareByStartTime,
  containsTime,
  findFirstAfterTime,
  isIntervalOngoing,
  findLastUpToTime,
  intervalsOverlap,
  sliceByTime,
} from "./intervals.ts";
import type { TimeInterval } from "./intervals.ts";
import {
  findProcessExitPeriods,
  findMemberRemovalPeriods,
  findVaultSealedPeriods,
} from "./lifecycle.ts";
import type { UnreachablePeerReport } from "./member-summary.ts";
import { beginsWithFirstStart, listEventsLoggedBy } from "./observations.ts";
import type { LogObservations } from "./observations.ts";
import { findPartitionedPeriods } from "./partitions.ts";
import {
  findPausesFromLateStepDowns,
  findSelfReportedStalls,
  pauseThresholdInElectionTimeouts,
} from "./stalls.ts";
import { quorumSize } from "../../../model/raft/node.ts";

/** Returns the fault periods of all members, sorted by start time. */
export function findMemberFaultPeriods(observations: LogObservations): MemberFaultPeriod[] {
  const removals = findMemberRemovalPeriods(observations);
  const reports = dropHarmlessReports(observations);
  const unexplained = new Set(reports);
  const periods: MemberFaultPeriod[] = [];
  const add = (found: readonly MemberFaultPeriod[]): void => {
    for (const period of found) {
      periods.push(period);
      for (const report of listReportsExplainedBy(period, reports, observations))
        unexplained.delete(report);
    }
  };
  const listRuns = (): UnreachablePeerReport[][] => groupIntoRuns([...unexplained], observations);

  add(removals);
  for (const summary of observations.summaries.values()) {
    const stalls = findSelfReportedStalls(summary, observations);
    const lateStepDowns = findPausesFromLateStepDowns(summary, observations).filter(
      (period) => !stalls.some((stall) => intervalsOverlap(stall, period)),
    );
    add([
      ...findProcessExitPeriods(summary, observations),
      ...findVaultSealedPeriods(summary, observations),
      ...stalls,
      ...lateStepDowns,
    ]);
  }
  add(listRuns().flatMap((run) => inferDown(run, observations)));
  add(findPartitionedPeriods(observations, periods));
  // Filter each run again, because a pause found earlier in this loop also explains the timeouts
  // that the paused member reports when it resumes.
  for (const run of listRuns())
    add(
      inferPause(
        run.filter((report) => unexplained.has(report)),
        observations,
      ),
    );
  add(listRuns().flatMap((run) => inferUnreachable(run, observations)));

  return periods
    .flatMap((period) => clipAtRemoval(period, removals, observations))
    .map((period) => {
      const ownReports = sliceByTime(reports, period.startMs, period.endMs).filter(
        ({ peer }) => peer === period.member,
      );
      return {
        ...period,
        error: period.error ?? pickMostSpecificNetworkError(ownReports.map(({ error }) => error)),
      };
    })
    .sort(compareByStartTime);
}

/**
 * Ends a fault period when its member is removed, because a removed member is expected to stop. A
 * period that starts less than an election timeout before the removal, or later, is dropped.
 */
function clipAtRemoval(
  period: MemberFaultPeriod,
  removals: readonly MemberFaultPeriod[],
  { electionMs }: LogObservations,
): MemberFaultPeriod[] {
  const removal = removals.find(
    (candidate) =>
      candidate !== period &&
      candidate.member === period.member &&
      intervalsOverlap(candidate, period),
  );
  if (removal === undefined) return [period];
  return period.startMs > removal.startMs - electionMs
    ? []
    : [{ ...period, endMs: removal.startMs, endsWithRemoval: true }];
}

/** A connection that is reopened within this time counts as a routine reconnection, not a fault. */
const reconnectMs = 500;

/**
 * Returns the reports of unreachable peers, except those caused by startup or routine
 * reconnections.
 */
function dropHarmlessReports({
  reports,
  summaries,
  profile,
}: LogObservations): UnreachablePeerReport[] {
  const newMembers = new Set(
    [...summaries.values()]
      .filter(({ member }) => beginsWithFirstStart(member))
      .map(({ member }) => member.id),
  );
  return reports.filter(({ reporter, peer, timeMs, lastContactMs, recoveredMs, error, event }) => {
    if (error?.reason === "canceled" || peer === reporter) return false;
    if (recoveredMs - timeMs < reconnectMs && error?.reason !== "timeout") return false;

    // New members are slow to answer, or refuse connections, until they have started.
    const peerJoinMs = newMembers.has(peer) ? summaries.get(peer)!.leaderless[0]?.endMs : undefined;
    const isRefusedProbe = event.line.event.kind === "peerUnhealthy" && error?.reason === "refused";
    const hasJoined = peerJoinMs !== undefined && peerJoinMs !== Infinity;
    if (isRefusedProbe && hasJoined && timeMs < peerJoinMs + profile.reportDelayMs / 2)
      return false;
    const [firstInterval] = summaries.get(reporter)!.leaderless;
    const isStarting = newMembers.has(reporter) && timeMs < (firstInterval?.endMs ?? -Infinity);
    if (isStarting && recoveredMs - timeMs < profile.reportDelayMs) return false;
    if (lastContactMs === -Infinity)
      return recoveredMs === Infinity || !(newMembers.has(reporter) || newMembers.has(peer));
    if (timeMs - lastContactMs > profile.reportDelayMs) return true;
    // Ignore a timeout that closely follows a successful contact with the peer, because the failed
    // request was sent before that contact.
    if (profile.library === "hashicorp")
      return error?.reason !== "timeout" && (error?.reason !== "noRoute" || error.isLocal);
    // etcd's prober reports its latest result, which may predate a reconnection. Ignore such a
    // report unless a connection to the peer has been closed since.
    const isReconnection = sliceByTime(
      summaries.get(reporter)!.contacts.get(peer) ?? [],
      timeMs - profile.reportDelayMs,
      timeMs,
    ).some(({ line }) => line.source === "server");
    return (
      event.line.event.kind !== "peerUnhealthy" ||
      !isReconnection ||
      sliceByTime(reports, lastContactMs, timeMs).some(
        (earlier) => earlier.peer === peer && earlier.error?.reason === "closed",
      )
    );
  });
}

/**
 * Returns the reports that a fault explains: those about the faulty member, and those that it
 * logged itself.
 */
function listReportsExplainedBy(
  period: MemberFaultPeriod,
  reports: readonly UnreachablePeerReport[],
  { electionMs, profile }: LogObservations,
): UnreachablePeerReport[] {
  const slackMs = 2 * electionMs;
  const isExit = period.state === "down" && period.reason !== "removed";
  return sliceByTime(
    reports,
    period.startMs - slackMs,
    period.endMs + Math.max(slackMs, profile.reportDelayMs),
  ).filter(({ reporter, peer, timeMs, error, event }) => {
    if (period.member !== peer && period.member !== reporter) return false;
    if (
      isExit &&
      !containsTime(period, timeMs) &&
      (period.member === reporter || error?.reason === "certificate")
    )
      return false;
    const isImmediate =
      error?.reason === "closed" ||
      error?.reason === "refused" ||
      event.line.event.kind === "heartbeatUnanswered";
    return !isImmediate || timeMs <= period.endMs + slackMs;
  });
}

/**
 * Groups reports into runs. A run consists of consecutive reports about one peer, with no contact
 * with that peer between them.
 */
function groupIntoRuns(
  reports: readonly UnreachablePeerReport[],
  { electionMs }: LogObservations,
): UnreachablePeerReport[][] {
  const runs: UnreachablePeerReport[][] = [];
  const latest = new Map<string, UnreachablePeerReport[]>();
  for (const report of reports) {
    const run = latest.get(report.peer) ?? [];
    const previous = run.at(-1);
    const logged = report.event.line.event;
    const heardMs =
      logged.kind === "heartbeatUnanswered"
        ? report.timeMs - logged.silenceMs - electionMs
        : -Infinity;
    if (
      previous !== undefined &&
      previous.recoveredMs > report.timeMs &&
      (previous.timeMs > heardMs || previous.reporter !== report.reporter)
    ) {
      run.push(report);
    } else {
      runs.push([report]);
      latest.set(report.peer, runs.at(-1)!);
    }
  }
  return runs;
}

function describeRun(run: readonly UnreachablePeerReport[]) {
  const last = run.at(-1)!;
  return {
    member: last.peer,
    startMs: run[0]!.timeMs,
    endMs: run.reduce(
      (end, { recoveredMs }) => (recoveredMs > last.timeMs ? Math.min(end, recoveredMs) : end),
      Infinity,
    ),
    evidence: run.map(({ event }): HistoryEvent => event),
    error: pickMostSpecificNetworkError(run.map(({ error }) => error)),
  };
}

/**
 * Infers that a peer is down from closed or refused connections. The kernel closes the connections
 * of a process that exits and refuses new ones, whereas a broken link causes timeouts.
 */
function inferDown(
  run: readonly UnreachablePeerReport[],
  observations: LogObservations,
): MemberFaultPeriod[] {
  const events = listEventsLoggedBy(observations, run[0]!.peer);
  // If the peer logged anything after a report, it was still running, so skip that report. Restarts
  // have already been detected from the peer's own log.
  const logStartMs = events[0]?.timeMs ?? Infinity;
  const isBeforeLog = run[0]!.timeMs < logStartMs - observations.profile.reportDelayMs;
  const lastLineMs = isBeforeLog ? -Infinity : events.at(-1)!.timeMs;
  const first = run.findIndex(({ error, timeMs, event }) => {
    // A closed connection is evidence only for etcd. hashicorp/raft pools its connections, and may
    // find one closed long after the peer has restarted.
    const isStreamClosed =
      error?.reason === "closed" &&
      observations.profile.library === "etcd" &&
      event.line.event.kind !== "peerUnhealthy";
    return (error?.reason === "refused" || isStreamClosed) && timeMs > lastLineMs - reconnectMs;
  });
  if (first === -1) return [];
  const period = describeRun(run.slice(first));
  if (period.error?.reason === "certificate") return [];
  if (isBeforeLog) period.endMs = Math.min(period.endMs, logStartMs);
  const isRefused = run.some(({ error }) => error?.reason === "refused");
  // A member that resumes after a pause closes its expired streams, so a closed connection does not
  // prove an exit if the member logged timeouts at the same time.
  const ownTimeouts = sliceByTime(
    observations.summaries.get(period.member)?.reports ?? [],
    period.startMs - reconnectMs,
    period.startMs + reconnectMs,
  ).filter(({ error }) => error?.reason === "timeout");
  if (!isRefused && ownTimeouts.length > 0) return [];
  const startMs =
    run.find(
      ({ timeMs }) =>
        timeMs > Math.max(lastLineMs, period.startMs - observations.profile.reportDelayMs),
    )?.timeMs ?? period.startMs;
  const reason = events.length > 0 && isIntervalOngoing(period) ? "killed" : "refused";
  return [
    {
      ...period,
      startMs,
      state: "down",
      reason,
      certainty: reason === "killed" && isRefused ? "confirmed" : "likely",
    },
  ];
}

/**
 * Infers that a peer was paused if requests to it timed out while its own log was silent. A voter
 * that was only partitioned would have logged campaigns.
 */
function inferPause(
  run: readonly UnreachablePeerReport[],
  observations: LogObservations,
): MemberFaultPeriod[] {
  const { electionMs, profile, summaries } = observations;
  const first = run.findIndex(
    ({ error, event }) =>
      error?.reason === "timeout" || event.line.event.kind === "heartbeatUnanswered",
  );
  if (first === -1) return [];
  const period = describeRun(run.slice(first));
  const events = listEventsLoggedBy(observations, period.member);
  const logged = run[first]!.event.line.event;
  const startMs =
    period.startMs -
    (logged.kind === "heartbeatUnanswered" ? logged.silenceMs : 0.7 * profile.reportDelayMs);
  const before = findLastUpToTime(events, startMs + electionMs);
  const resume = findFirstAfterTime(events, startMs + electionMs);
  const lastMissMs =
    run.findLast(({ event }) => event.line.event.kind === "heartbeatUnanswered")?.timeMs ??
    period.startMs;
  if (
    before === undefined ||
    (resume !== undefined &&
      resume.timeMs < Math.max(lastMissMs, startMs + pauseThresholdInElectionTimeouts * electionMs))
  )
    return [];
  if (period.error !== null && period.error.reason !== "timeout") return [];
  // If the member had already logged that it could not reach any of the reporting members, then it
  // was running, and the fault is more likely with the reporting members.
  const reporters = new Set(run.map(({ reporter }) => reporter));
  const earlier = sliceByTime(
    summaries.get(period.member)!.reports,
    startMs - electionMs,
    period.startMs - electionMs,
  );
  if ([...reporters].every((id) => earlier.some(({ peer }) => peer === id))) return [];
  // The followers of a paused leader campaign long before their connections time out, so the time
  // at which they lost the leader gives a better estimate of when the pause began.
  const loss = observations.leaderless.find(
    (interval) =>
      interval.lostLeader === period.member &&
      interval.startMs > before.timeMs + electionMs &&
      containsTime(interval, period.startMs),
  );
  const onsetMs = Math.min(
    startMs,
    (loss?.startMs ?? Infinity) - profile.detectionTimeouts * electionMs,
  );
  const paused = { ...period, startMs: onsetMs, state: "paused", reason: "silent" } as const;
  if (resume !== undefined && Math.abs(resume.timeMs - period.endMs) < 2 * electionMs)
    return [
      {
        ...paused,
        certainty: "confirmed",
        durationMs: resume.timeMs - onsetMs,
        evidence: [...period.evidence, resume],
      },
    ];
  // An etcd member always logs its broken streams when it resumes. Without such a line, do not
  // infer a pause.
  if (
    profile.library === "etcd" ||
    !summaries.get(period.member)?.isVoter ||
    !hasReporterWithLeader(run, observations)
  )
    return [];
  if (!isIntervalOngoing(period)) return [{ ...paused, certainty: "likely", durationMs: null }];
  // hashicorp/raft logs no recovery if a follower answers again before a request times out. We
  // therefore assume that the pause has ended. The exception is when a request has failed and the
  // member never logs again, in which case no pause is inferred.
  if (resume === undefined && period.error !== null) return [];
  const endMs = Math.min(
    resume?.timeMs ?? Infinity,
    Math.max(run.at(-1)!.timeMs, startMs + profile.reportDelayMs),
  );
  return [{ ...paused, endMs, certainty: "likely", durationMs: null }];
}

/**
 * Converts a run of otherwise unexplained reports into a period in which the state of the peer is
 * unknown.
 */
function inferUnreachable(
  run: readonly UnreachablePeerReport[],
  observations: LogObservations,
): MemberFaultPeriod[] {
  const period = describeRun(run);
  const isStale = ({ error, event }: UnreachablePeerReport): boolean =>
    event.line.event.kind !== "peerUnhealthy" &&
    (error === null || error.reason === "closed" || error.reason === "reset");
  // A stale connection fails when it is next used, which is not a fault. Ignore such errors if the
  // peer's own log covers this time, because that log would show a real fault.
  if (
    (listEventsLoggedBy(observations, period.member)[0]?.timeMs ?? Infinity) < period.startMs &&
    run.every(isStale) &&
    !run.some(({ event }) => event.line.event.kind === "heartbeatUnanswered")
  )
    return [];
  const reason = period.error?.reason;
  const wasReached =
    reason === "certificate" ||
    reason === "noSuchHost" ||
    reason === "closed" ||
    reason === "refused";
  const certainty = wasReached || hasReporterWithLeader(run, observations) ? "likely" : "unknown";
  return [
    {
      ...period,
      state: "unknown",
      certainty,
      reporters: [...new Set(run.map(({ reporter }) => reporter))],
    },
  ];
}

/**
 * Returns true if any reporting member appears to have stayed connected to a majority of the
 * cluster. If none did, the reporting members themselves may be at fault.
 */
function hasReporterWithLeader(
  run: readonly UnreachablePeerReport[],
  { summaries, electionMs, profile, reports, history }: LogObservations,
): boolean {
  return [...groupToMap(run, ({ reporter }) => reporter)].some(([reporter, ownReports]) => {
    const { leaderless, claims } = summaries.get(reporter)!;
    const { peer, timeMs, recoveredMs } = ownReports.at(-1)!;
    const window = { startMs: timeMs - profile.reportDelayMs, endMs: timeMs + 2 * electionMs };
    const missed = new Set(
      sliceByTime(reports, timeMs - electionMs, timeMs + electionMs)
        .filter((report) => report.reporter === reporter)
        .map((report) => report.peer),
    );
    const size = history.clusterSize ?? Math.max(3, history.members.length + history.absent.length);
    if (size - missed.size < quorumSize(size) || recoveredMs - ownReports[0]!.timeMs < reconnectMs)
      return false;
    const interval = leaderless.findLast((candidate) => intervalsOverlap(candidate, window));
    if (interval === undefined) return claims.length > 0 || ownReports.length < run.length;
    return (
      interval.next !== null &&
      interval.next.leader !== peer &&
      interval.endMs < recoveredMs - electionMs
    );
  });
}

export type MemberAvailability = "running" | "stopping" | MemberFaultPeriod["state"];

/**
 * Returns a member's states in chronological order. Outside its fault periods, a member is
 * considered to be running from its first log line on.
 */
export function buildMemberAvailabilityTimeline(
  member: string,
  faults: readonly MemberFaultPeriod[],
  observations: LogObservations,
): { state: MemberAvailability; startMs: number }[] {
  const spans: (TimeInterval & { state: MemberAvailability })[] = [];
  for (const period of faults.filter((fault) => fault.member === member)) {
    if (period.state === "down" && period.reason === "stopped")
      spans.push({ state: "stopping", startMs: period.startMs, endMs: period.exitMs! });
    if (period.state === "down" && period.earliestStartMs !== undefined)
      spans.push({ state: "unknown", startMs: period.earliestStartMs, endMs: period.startMs });
    // Autopilot also removes servers that are running but unreachable.
    const mayBeRunning =
      period.state === "down" &&
      period.reason === "removed" &&
      observations.profile.library === "hashicorp" &&
      period.evidence.every((event) => event.member.id !== member);
    spans.push(mayBeRunning ? { ...period, state: "unknown" } : period);
  }
  const events = listEventsLoggedBy(observations, member);
  // A member counts as running after its last line only because no peer reports it as unreachable.
  // That inference is invalid if some reports may refer to the member under another ID.
  const mayBeUnidentified =
    !events.some(isRaftHistoryEvent) &&
    faults.some((fault) => !observations.summaries.has(fault.member));
  spans.push({
    state: "running",
    startMs: events[0]?.timeMs ?? Infinity,
    endMs: mayBeUnidentified ? (events.at(-1)?.timeMs ?? Infinity) : Infinity,
  });
  const timeline: { state: MemberAvailability; startMs: number }[] = [];
  for (const startMs of spans
    .flatMap((span) => [span.startMs, span.endMs])
    .filter((ms) => ms <= observations.lastMs)
    .sort((a, b) => a - b)) {
    const state =
      spans.find((span) => span.startMs <= startMs && startMs < span.endMs)?.state ?? "unknown";
    if (timeline.at(-1)?.state !== state) timeline.push({ state, startMs });
  }
  return timeline;
}
