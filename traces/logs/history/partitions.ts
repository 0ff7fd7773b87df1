/**
 * Finds members that were partitioned from a working majority.
 *
 * Both sides of a partition report each other as unreachable, so connection errors do not show
 * which side was in the minority. We use leadership instead, because the side that kept or elected
 * a leader had the quorum.
 */

import { pickMostSpecificNetworkError } from "../network-errors.ts";
import type { NetworkErrorReason } from "../network-errors.ts";
import type { HistoryEvent } from "./causal-order.ts";
import type { MemberFaultPeriod } from "./fault-period.ts";
import {
  containsTime,
  findFirstAfterTime,
  findLastUpToTime,
  intervalsOverlap,
  sliceByTime,
} from "./intervals.ts";
import type { TimeInterval } from "./intervals.ts";
import type {
  MemberLeaderlessInterval,
  MemberLogSummary,
  UnreachablePeerReport,
} from "./member-summary.ts";
import {
  beginsWithFirstStart,
  filterElectionEventsByKind,
  listEventsLoggedBy,
} from "./observations.ts";
import type { LogObservations } from "./observations.ts";
import { pauseThresholdInElectionTimeouts } from "./stalls.ts";

/**
 * Returns the periods in which members were partitioned. `faults` holds the periods in which
 * members are already known to have been down or paused.
 */
export function findPartitionedPeriods(
  observations: LogObservations,
  faults: readonly MemberFaultPeriod[],
): MemberFaultPeriod[] {
  const { summaries, electionMs, profile } = observations;
  const periods: MemberFaultPeriod[] = [];
  for (const interval of observations.leaderless) {
    const { member, campaigns, startMs, endMs } = interval;
    const summary = summaries.get(member)!;
    const isQuorumLoss = sliceByTime(summary.electionEvents, startMs, startMs).some(
      ({ kind }) => kind === "lostQuorum",
    );
    // Repeatedly granting votes can also indicate a partition. If two members are partitioned
    // together, one of them may never campaign and only vote for the other.
    const votes = filterElectionEventsByKind(
      "granted",
      sliceByTime(summary.electionEvents, startMs, endMs),
    );
    if (campaigns.length === 0 && !isQuorumLoss && votes.length < 3) continue;
    const known = faults.filter((period) => intervalsOverlap(period, interval, 3 * electionMs));
    const ownFaults = known.filter((period) => period.member === member);
    if (
      ownFaults.some(
        (period) =>
          period.state === "down" &&
          period.startMs < startMs &&
          period.endMs > startMs + electionMs,
      )
    )
      continue;
    const errors = sliceByTime(summary.reports, startMs - 2 * electionMs, endMs).filter(
      (report) =>
        !known.some(
          (period) =>
            period.member === report.peer &&
            intervalsOverlap(period, { startMs: report.timeMs, endMs: report.timeMs }, electionMs),
        ),
    );
    // After a start or a pause, a member keeps campaigning until the leader reconnects to it, so
    // its campaigns alone do not indicate a partition.
    const isReturning =
      interval.isStart ||
      wasPausedBeforeCampaign(interval, observations) ||
      ownFaults.some(
        (period) =>
          period.startMs < startMs &&
          intervalsOverlap(period, { startMs, endMs: startMs }, 2 * electionMs),
      );
    // The peers of a new member may still be starting, so an error must last longer to indicate a
    // partition.
    const isFirstStart = interval === summary.leaderless[0] && beginsWithFirstStart(summary.member);
    const minErrorMs = isFirstStart ? profile.reportDelayMs : electionMs;
    const lastingErrors = errors.filter(
      (report) => report.error !== null && report.recoveredMs - report.timeMs > minErrorMs,
    );
    if (isReturning && !lastingErrors.some(({ error }) => blockedReasons.has(error?.reason)))
      continue;

    let witness: HistoryEvent | undefined;
    for (const other of summaries.values())
      if (other !== summary) witness ??= findLeaderWitness(other, interval, observations, faults);
    witness ??= findOwnNetworkFault(summary, interval, observations);
    if (witness === undefined && !rejoinedExistingLeader(interval, summary, errors, observations))
      continue;

    const delayMs =
      (isQuorumLoss ? profile.stepDownTimeouts : profile.detectionTimeouts) * electionMs;
    const healedMs = lastingErrors.at(-1)?.recoveredMs ?? Infinity;
    periods.push({
      member,
      state: "partitioned",
      certainty: witness === undefined ? "likely" : "confirmed",
      startMs: isReturning ? startMs : startMs - delayMs,
      endMs: Math.min(endMs, healedMs),
      evidence: [
        interval.first,
        witness ?? interval.next!.event,
        ...errors.map(({ event }) => event),
      ],
      error: pickMostSpecificNetworkError(errors.map(({ error }) => error)),
    });
  }
  return periods;
}

const blockedReasons: ReadonlySet<NetworkErrorReason | null | undefined> = new Set([
  "timeout",
  "noRoute",
  "noSuchHost",
  "certificate",
] as const);

/**
 * Returns a line that shows a fault in the member's own network. There are two cases. In the first,
 * the member's host has no route at all. In the second, the member gets no response from a peer's
 * host, although that host must be up, because it is refusing another member's connections at the
 * same time. This check works even if neither side has a quorum.
 */
function findOwnNetworkFault(
  { reports }: MemberLogSummary,
  { startMs, endMs }: TimeInterval,
  observations: LogObservations,
): HistoryEvent | undefined {
  const { electionMs, profile } = observations;
  return sliceByTime(reports, startMs - electionMs, endMs).find(
    ({ reporter, peer, error, timeMs }) => {
      if (error?.reason === "noRoute" && error.isLocal) return true;
      if (error?.reason !== "noRoute" && error?.reason !== "timeout") return false;
      const refusals = sliceByTime(
        observations.reports,
        timeMs - profile.reportDelayMs / 2,
        timeMs + electionMs,
      ).filter((other) => other.peer === peer && other.error?.reason === "refused");
      return refusals.length > 0 && refusals.every((other) => other.reporter !== reporter);
    },
  )?.event;
}

/**
 * Returns true if peers had not heard from the member for so long before its campaign that it must
 * have been paused. A running member would have campaigned sooner.
 */
function wasPausedBeforeCampaign(
  { member, startMs, lostLeader }: MemberLeaderlessInterval,
  observations: LogObservations,
): boolean {
  const { electionMs, reports, profile } = observations;
  const earlier = findLastUpToTime(listEventsLoggedBy(observations, member), startMs - electionMs);
  // If there are no earlier log lines and the previous leader is unknown, the member may have been
  // campaigning before its log begins, so a pause cannot be inferred.
  if (earlier === undefined && lostLeader === null) return false;
  const silentSinceMs = earlier?.timeMs ?? -Infinity;
  const missed = sliceByTime(reports, silentSinceMs, startMs).filter(
    ({ peer, recoveredMs }) => peer === member && recoveredMs > startMs - electionMs,
  );
  // A connection timeout is logged long after the last message was received. Prefer a line about an
  // unanswered heartbeat, because it states how long the member has been unresponsive.
  const latest =
    missed.findLast(({ event }) => event.line.event.kind === "heartbeatUnanswered") ??
    missed.find(({ error }) => error?.reason === "timeout");
  if (latest === undefined) return false;
  const logged = latest.event.line.event;
  const lastHeardMs =
    latest.timeMs -
    (logged.kind === "heartbeatUnanswered" ? logged.silenceMs : profile.reportDelayMs / 2);
  return (
    startMs - Math.max(lastHeardMs, silentSinceMs) >
    (pauseThresholdInElectionTimeouts + 0.2) * electionMs
  );
}

/**
 * Returns a log line that shows that `other` had a working leader while `interval.member` had none,
 * or undefined if there is no such line.
 */
function findLeaderWitness(
  other: MemberLogSummary,
  interval: MemberLeaderlessInterval,
  observations: LogObservations,
  known: readonly MemberFaultPeriod[],
): HistoryEvent | undefined {
  const { electionMs, profile, summaries } = observations;
  const { member, startMs } = interval;
  const endMs =
    findLastUpToTime(listEventsLoggedBy(observations, member), interval.endMs)?.timeMs ?? startMs;
  const interruptions = [
    ...other.leaderless,
    ...known.filter((period) => period.member === other.member.id),
  ];
  const isLed = (span: TimeInterval): boolean =>
    !interruptions.some(
      (interruption) => interruption.startMs < span.endMs && interruption.endMs > span.startMs,
    );

  // If `other` was unreachable before its log begins, the log cannot show whether it had a leader
  // at that time.
  const wasUnreachable = (report: UnreachablePeerReport): boolean =>
    report.peer === other.member.id && report.recoveredMs > startMs;
  if (
    other.events[0]!.timeMs > startMs &&
    sliceByTime(observations.reports, -Infinity, startMs).some(wasUnreachable)
  )
    return undefined;

  // Case 1: a leader was elected without the member, and did not reach it for 1.5 election
  // timeouts.
  for (const { event, leader, kind } of other.claims) {
    const span = { startMs: event.timeMs, endMs: event.timeMs + 1.5 * electionMs };
    // A hashicorp/raft follower logs its leader at arbitrary times, not at the time of the
    // election.
    const isElection = kind === "elected" || (kind === "followed" && profile.library === "etcd");
    // The member was not partitioned if the new leader replicated to it.
    const wasReached =
      profile.library === "hashicorp" &&
      sliceByTime(other.contacts.get(member) ?? [], span.startMs, span.endMs).length > 0;
    if (
      isElection &&
      !wasReached &&
      leader !== member &&
      span.startMs > startMs - 2 * electionMs &&
      span.endMs <= endMs &&
      (span.startMs > startMs || interval.lostLeader === member) &&
      isLed(span) &&
      !summaries
        .get(leader)
        ?.leaderless.some(
          (loss) =>
            loss.lostLeader === leader &&
            containsTime({ ...span, startMs: span.startMs - electionMs / 2 }, loss.startMs) &&
            loss.endMs > span.startMs,
        )
    )
      return event;
  }

  // Case 2: `other` still had a leader so long after the interval began that it would have noticed
  // by then if that leader had failed or lost its quorum.
  const leader = other.claims.findLast(
    ({ event, kind }) => kind === "initial" || event.timeMs < startMs,
  )?.leader;
  const noticeMs = startMs + (leader === other.member.id ? 1.5 : 2.5) * electionMs;
  const report = sliceByTime(
    other.reports,
    startMs - pauseThresholdInElectionTimeouts * electionMs,
    endMs,
  ).find(({ peer, error, event, recoveredMs }) => {
    if (peer !== member) return false;
    if (profile.library === "etcd") return blockedReasons.has(error?.reason);
    // A rejoining server may report through gossip that healthy servers have failed, and those
    // servers soon refute the report. Ignore such a report if it was refuted before the interval
    // began.
    const isGossip = error === null && event.line.event.kind === "peerInactive";
    return !isGossip || recoveredMs > startMs;
  });
  if (
    leader === member ||
    (leader === other.member.id &&
      interval.next?.leader === member &&
      endMs < noticeMs + 2 * electionMs) ||
    (leader === undefined && report === undefined) ||
    (endMs < noticeMs && interval.next !== null && interval.next.leader !== interval.lostLeader)
  )
    return undefined;
  if (profile.library === "hashicorp" && report === undefined) return undefined;
  // If the leader had already stepped down, the member would have timed out even without a
  // partition.
  const expected = leader ?? interval.lostLeader;
  if (
    expected !== null &&
    expected !== other.member.id &&
    expected !== member &&
    summaries.get(expected)?.leaderless.some((loss) => containsTime(loss, startMs))
  )
    return undefined;
  const proof =
    findFirstAfterTime(other.events, noticeMs) ?? (endMs > noticeMs ? report?.event : undefined);
  if (
    proof === undefined ||
    other.leaderless.some(({ isStart, first }) => isStart && first === proof)
  )
    return undefined;
  return isLed({ startMs, endMs: Math.max(noticeMs, proof.timeMs) }) ? proof : undefined;
}

/**
 * Returns true if the member's own log shows that the rest of the cluster had a leader that the
 * member could not reach.
 */
function rejoinedExistingLeader(
  interval: MemberLeaderlessInterval,
  summary: MemberLogSummary,
  errors: readonly UnreachablePeerReport[],
  { profile }: LogObservations,
): boolean {
  const { next, member, lostLeader, termBefore, startMs, endMs } = interval;
  if (next === null || next.leader === member) return false;
  if (profile.library === "etcd" && next.leader === lostLeader && next.term === termBefore)
    return true;
  const hasVoted = sliceByTime(summary.electionEvents, startMs, endMs).some(
    ({ kind }) => kind === "granted",
  );
  const unreached = new Set(
    errors.filter(({ error }) => blockedReasons.has(error?.reason)).map(({ peer }) => peer),
  );
  return !hasVoted && unreached.size > 1 && unreached.has(next.leader);
}
