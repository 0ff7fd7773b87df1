/**
 * Derives leader tenures, outages and the final leader. The inputs are the members' fault periods
 * and the leader claims. A claim is a log line that names a leader (see {@link LoggedLeaderClaim}).
 */

import { causalOrderTimeIncrementMs } from "./causal-order.ts";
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
import { maxSilentFollowerTimeouts } from "./member-summary.ts";
import type { LoggedLeaderClaim, MemberLogSummary } from "./member-summary.ts";
import {
  filterElectionEventsByKind,
  beginsWithFirstStart,
  listEventsLoggedBy,
} from "./observations.ts";
import type { LogObservations } from "./observations.ts";
import { toComparableVersion } from "../ingest/versions.ts";
import { quorumSize } from "../../../model/raft/node.ts";

/**
 * A period in which a leader could serve. It ends when the leader fails, not when the other members
 * notice.
 */
export interface LeaderTenure extends TimeInterval {
  readonly leader: string;
  readonly term: number | null;
  readonly first: HistoryEvent;
}

/** A period without a stable leader. */
export interface LeaderOutage extends TimeInterval {
  /**
   * The earliest time at which the outage may have begun, or -Infinity if there is no bound. It is
   * earlier than `startMs` if no log shows when the outage began.
   */
  readonly earliestStartMs: number;
  readonly previous: LeaderTenure | null;
  readonly next: LeaderTenure | null;
  /** The number of leaders that were elected and lost again during the outage. */
  readonly unstableLeaders: number;
  /** The members that logged that they had no leader. */
  readonly witnesses: readonly string[];
  /**
   * Whether the logs prove that the whole cluster had no leader. It is false if members whose logs
   * are missing could have had a leader.
   */
  readonly isClusterWide: boolean;
  /** The faults that caused the loss of the leader or the quorum. */
  readonly faults: readonly MemberFaultPeriod[];
}

/**
 * The cluster's leader at the end of the logs. `member` is null unless a log line identifies the
 * leader.
 */
export interface FinalLeaderStatus {
  readonly state: "leads" | "none" | "unknown";
  readonly member: string | null;
  readonly term: number | null;
}

/** Returns the leader tenures in chronological order. They do not overlap. */
export function findLeaderTenures(
  observations: LogObservations,
  faults: readonly MemberFaultPeriod[],
): LeaderTenure[] {
  const starts: LeaderTenure[] = [];
  for (const claim of observations.claims) {
    if (!beginsTenure(claim, starts, observations)) continue;
    const { leader, term, event, kind } = claim;
    let startMs = event.timeMs;
    const isMention =
      kind === "followed" &&
      observations.profile.library === "hashicorp" &&
      starts.length === 0 &&
      !observations.leaderless.some(({ next }) => next === claim);
    if (kind === "initial" || isMention)
      startMs = starts.length === 0 ? -Infinity : startMs - causalOrderTimeIncrementMs / 2;
    starts.push({ leader, term, first: event, startMs, endMs: Infinity });
  }
  const tenures = starts.map((tenure, i) => {
    const endMs = findTenureEnd(
      { ...tenure, endMs: starts[i + 1]?.startMs ?? Infinity },
      observations,
      faults,
    );
    return {
      ...tenure,
      startMs: findServiceStart({ ...tenure, endMs }, observations),
      endMs: Math.max(tenure.startMs, endMs),
    };
  });
  return observations.profile.library === "hashicorp"
    ? addUnloggedTenures(tenures, observations, faults)
    : tenures;
}

/** The placeholder ID for a leader whose existence is inferred, but that no line names. */
export const unnamedLeaderId = "an unnamed server";

/**
 * Adds tenures for leaders whose logs are missing. A hashicorp/raft follower that does not campaign
 * must have a leader, even if no log shows one.
 */
function addUnloggedTenures(
  logged: readonly LeaderTenure[],
  observations: LogObservations,
  faults: readonly MemberFaultPeriod[],
): LeaderTenure[] {
  const { summaries, electionMs } = observations;
  const tenures = [...logged];
  for (const [member, { leaderless, events }] of summaries) {
    for (const [i, { endedSilently, endMs: silentMs, first }] of leaderless.entries()) {
      // The absence of campaigns implies a leader only if the server had started Raft.
      if (!endedSilently || findLastUpToTime(events, silentMs)?.line.source !== "raft") continue;
      const loss = leaderless[i + 1];
      const lastLineMs = findLastUpToTime(
        events,
        (loss?.startMs ?? Infinity) - causalOrderTimeIncrementMs / 2,
      )!.timeMs;
      const followedUntilMs = Math.min(
        loss === undefined || loss.isStart ? lastLineMs : loss.startMs,
        ...faults
          .filter((fault) => fault.member === member && fault.endMs > silentMs + electionMs)
          .map((fault) => fault.startMs),
      );
      const gapStarts = [
        silentMs,
        ...tenures.map(({ endMs }) => endMs).filter((ms) => ms > silentMs),
      ];
      for (const startMs of gapStarts) {
        const nextMs = Math.min(
          ...tenures.filter(({ endMs }) => endMs > startMs).map((next) => next.startMs),
        );
        const isLong =
          Math.min(nextMs, followedUntilMs) - startMs > maxSilentFollowerTimeouts * electionMs;
        if (!isLong || !isAnyLogMissing(startMs, observations, faults)) continue;
        const leader =
          (nextMs >= followedUntilMs && !loss?.isStart ? loss?.lostLeader : null) ??
          unnamedLeaderId;
        const tenure = { leader, term: null, first, startMs, endMs: nextMs };
        tenures.push({
          ...tenure,
          endMs: Math.max(startMs, findTenureEnd(tenure, observations, faults)),
        });
      }
    }
  }
  return tenures.sort(compareByStartTime);
}

/** Tests whether a member that may have been running has no log for the given time. */
function isAnyLogMissing(
  timeMs: number,
  { history, summaries, electionMs }: LogObservations,
  faults: readonly MemberFaultPeriod[],
): boolean {
  if (history.absent.length > 0 || summaries.size < (history.clusterSize ?? Infinity)) return true;
  const isDown = (id: string): boolean =>
    faults.some(
      (fault) => fault.member === id && fault.state === "down" && containsTime(fault, timeMs),
    );
  return [...summaries].some(
    ([id, { events }]) =>
      !isDown(id) &&
      (events[0]!.timeMs > timeMs + electionMs ||
        hasLogEndedWithoutLeader(summaries.get(id), timeMs)),
  );
}

/**
 * Tests whether a member's log ends before `timeMs` while the member has no leader. A running
 * member without a leader keeps logging, so such a log must have been collected earlier than the
 * other logs.
 */
const hasLogEndedWithoutLeader = (summary: MemberLogSummary | undefined, timeMs: number): boolean =>
  summary !== undefined &&
  summary.leaderless.some(isIntervalOngoing) &&
  summary.events.at(-1)!.timeMs < timeMs;

/**
 * Returns when a leader began to serve: once its followers had accepted it or, for Vault, once it
 * had taken the HA lock.
 */
function findServiceStart(
  { leader, startMs, endMs, first }: LeaderTenure,
  { electionEvents, electionMs }: LogObservations,
): number {
  if (startMs === -Infinity || first.member.id !== leader) return startMs;
  const window = {
    startMs,
    endMs: Math.min(
      endMs,
      startMs + Math.max(electionMs / 10, (first.line.timestamp?.resolutionMs ?? 0) * 0.6),
    ),
  };
  const accepted = filterElectionEventsByKind(
    "follows",
    sliceByTime(electionEvents, window.startMs, window.endMs),
  ).findLast(({ lead }) => lead === leader);
  return accepted?.event.timeMs ?? startMs;
}

/** Tests whether a claim begins a new tenure, as opposed to referring to an earlier one. */
function beginsTenure(
  { leader, term, event, kind }: LoggedLeaderClaim,
  earlier: readonly LeaderTenure[],
  observations: LogObservations,
): boolean {
  const current = earlier.at(-1);
  if (kind === "elected") {
    // Ignore the election that Vault holds in a temporary Raft instance while it initializes.
    const next = observations.summaries
      .get(leader)
      ?.leaderless.find(({ startMs }) => startMs > event.timeMs);
    if (current === undefined && next?.isStart && next.first.line.process === event.line.process)
      return false;
  }
  if (current === undefined) return true;
  // A member that restarted from a snapshot or from old data can be elected in a lower term.
  const start = observations.summaries
    .get(leader)
    ?.leaderless.findLast(({ isStart, startMs }) => isStart && startMs < event.timeMs);
  if (
    kind === "elected" &&
    start !== undefined &&
    start.startMs > current.startMs + observations.electionMs
  )
    return true;
  // For etcd, order leaders by term rather than by time. The heuristics below are needed for
  // hashicorp/raft, whose followers do not log their term.
  if (observations.profile.library === "etcd" && term !== null && current.term !== null)
    return term > current.term && (kind !== "initial" || leader !== current.leader);
  if (kind !== "followed") return kind === "elected";
  // Followers learn of an election shortly after the winner has logged it, so a claim within half
  // an election timeout of that election does not begin a new tenure.
  if (
    current.first.member.id === current.leader &&
    event.timeMs - current.startMs < observations.electionMs / 2
  )
    return false;
  // If the current leader's log does not identify its server, the claim may refer to the same
  // server by another name.
  if (
    !observations.summaries.has(leader) &&
    current.first.member.id === current.leader &&
    (current.leader === current.first.line.location.file ||
      event.timeMs - current.startMs < observations.electionMs)
  )
    return false;
  if (
    hasLogEndedWithoutLeader(
      observations.summaries.get(leader),
      event.timeMs - observations.electionMs,
    )
  )
    return leader !== current.leader || current.first.member.id === leader;
  // The member campaigned and then followed a leader. If that leader's log stops before the
  // campaign, it cannot show the election, so start a new tenure here.
  const campaign = observations.leaderless.find(({ next }) => next?.event === event);
  if (
    campaign?.isStart === false &&
    campaign.campaigns.length > 0 &&
    campaign.lostLeader !== leader &&
    leader !== current.leader &&
    findFirstAfterTime(listEventsLoggedBy(observations, leader), campaign.startMs) === undefined
  )
    return true;
  // If the named leader logged one of its earlier tenures itself, it would also have logged a new
  // election, so this claim refers to an earlier tenure.
  if (earlier.some((tenure) => tenure.leader === leader && tenure.first.member.id === leader))
    return false;
  return leader !== current.leader || (term ?? 0) > (current.term ?? 0);
}

/** Returns when a tenure ended. On entry, `tenure.endMs` is the start of the next tenure. */
function findTenureEnd(
  tenure: LeaderTenure,
  observations: LogObservations,
  faults: readonly MemberFaultPeriod[],
): number {
  const { electionMs, profile, summaries } = observations;
  const { leader } = tenure;
  const losses = observations.leaderless.filter(
    ({ startMs }) => startMs > tenure.startMs && startMs <= tenure.endMs,
  );
  const stepDown = losses.find(({ member }) => member === leader);
  let endMs = stepDown?.startMs ?? tenure.endMs;
  const lostMs = endMs;
  const lostQuorum = sliceByTime(observations.electionEvents, endMs, endMs).some(
    ({ kind }) => kind === "lostQuorum",
  );
  if (lostQuorum) endMs -= profile.stepDownTimeouts * electionMs;

  for (const fault of faults) {
    if (fault.member !== leader || fault.startMs < tenure.startMs) continue;
    const isFatal =
      fault.state === "down" ||
      (fault.state === "paused" && lostMs <= fault.endMs + 2 * electionMs);
    // Use the exit time, because an etcd leader that is shutting down keeps serving while it tries
    // to transfer leadership.
    const exitMs = fault.state === "down" && profile.library === "etcd" ? fault.exitMs : undefined;
    if (isFatal) endMs = Math.min(endMs, exitMs ?? fault.startMs);
  }
  // If a message deposed the leader before its successor was elected, the leader was still running
  // and reachable, so its tenure lasts until it stepped down.
  if (stepDown !== undefined && !stepDown.isStart && !lostQuorum) return endMs;

  // If no line shows when the leader failed, infer the time from a follower's election timeout.
  // Skip followers that were faulty themselves.
  const lastSignMs =
    findLastUpToTime(summaries.get(leader)?.events ?? [], endMs - (stepDown?.isStart ? 1 : 0))
      ?.timeMs ?? -Infinity;
  const timeout = losses.find((loss) => {
    if (loss.member === leader || loss.isStart || loss.startMs < lastSignMs - 2 * electionMs)
      return false;
    // Because of clock skew, the loss of the previous leader may be timestamped after this
    // election.
    if (loss.startMs < tenure.startMs + electionMs / 2 && loss.lostLeader !== leader) return false;
    if (loss.endMs === loss.startMs && loss.next !== null) return false;
    if (loss.next?.leader === leader && loss.endMs < tenure.endMs) return false;
    return !faults.some(
      (fault) =>
        fault.member === loss.member &&
        fault.state !== "unknown" &&
        intervalsOverlap(fault, { startMs: loss.startMs - electionMs, endMs: loss.startMs }),
    );
  });
  if (timeout === undefined || timeout.startMs > endMs + electionMs / 2) return endMs;
  const isTransfer =
    sliceByTime(
      observations.raftEvents("startedElectionForTransfer"),
      timeout.startMs - electionMs,
      timeout.startMs,
    ).length > 0;
  const hasWaited = timeout.campaigns[0] === timeout.first && !isTransfer;
  return Math.min(
    endMs,
    timeout.startMs - (hasWaited ? profile.detectionTimeouts * electionMs : 0),
  );
}

/** Returns the gaps between stable tenures, in order. */
export function findLeaderOutages(
  observations: LogObservations,
  faults: readonly MemberFaultPeriod[],
  tenures: readonly LeaderTenure[],
): LeaderOutage[] {
  const { electionMs, profile } = observations;
  const firstLoss = observations.leaderless.find(({ endedSilently }) => !endedSilently);
  const isBootstrap =
    firstLoss !== undefined && firstLoss.isStart && beginsWithFirstStart(firstLoss.first.member);
  const outages: LeaderOutage[] = [];
  let previous: LeaderTenure | null = null;
  let unstableLeaders = 0;
  for (const next of [...tenures, null]) {
    const startMs: number = previous?.endMs ?? firstLoss?.startMs ?? Infinity;
    const endMs = next?.startMs ?? Infinity;
    const isGap =
      startMs !== Infinity &&
      startMs <= (previous === null && next !== null ? Math.min(endMs, next.first.timeMs) : endMs);
    if (
      isGap &&
      next !== null &&
      next.endMs - next.startMs < profile.stableTimeouts * electionMs &&
      (previous !== null || !isBootstrap)
    ) {
      unstableLeaders += 1;
      continue;
    }
    if (isGap)
      outages.push(
        describeOutage({ startMs, endMs, previous, next, unstableLeaders }, observations, faults),
      );
    previous = next;
    unstableLeaders = 0;
  }
  return outages;
}

/**
 * Healthy members are assumed to elect a leader within this many election timeouts, even after a
 * split vote.
 */
const maxElectionTimeouts = 5;

function describeOutage(
  gap: Pick<LeaderOutage, "startMs" | "endMs" | "previous" | "next" | "unstableLeaders">,
  observations: LogObservations,
  allFaults: readonly MemberFaultPeriod[],
): LeaderOutage {
  const { electionMs, profile, leaderless } = observations;
  const { previous, next, startMs } = gap;
  const witnesses = [
    ...new Set(
      leaderless
        .filter((interval) => !interval.endedSilently && intervalsOverlap(interval, gap))
        .map(({ member }) => member),
    ),
  ];
  const overlapping = allFaults.filter((fault) => {
    // If a member's log is missing, its failure becomes visible only when its peers' connections
    // time out.
    const isNoticedLate = fault.state === "unknown" && fault.member === previous?.leader;
    const delayMs = isNoticedLate ? profile.reportDelayMs : electionMs;
    // A leader that was replaced without ever stepping down must already have exited, even if the
    // logs show the exit only much later.
    const isUnseenExit =
      fault.state === "down" &&
      (fault.reason === "killed" || fault.reason === "restarted") &&
      fault.member === previous?.leader &&
      findFirstAfterTime(listEventsLoggedBy(observations, fault.member), startMs + electionMs)
        ?.timeMs === fault.endMs &&
      !witnesses.includes(fault.member);
    return (
      (isUnseenExit || fault.startMs <= gap.endMs + delayMs) &&
      fault.endMs >= startMs - (fault.state === "paused" ? 2 * electionMs : 0)
    );
  });
  const down = overlapping.filter((fault) => fault.state === "down" && fault.reason !== "removed");
  const isMajorityDown = down.some((fault) =>
    leavesNoQuorum(
      down.filter((other) => containsTime(other, fault.startMs)).map(({ member }) => member),
      observations,
      allFaults,
      startMs,
    ),
  );
  // Slow disk syncs and late heartbeats cannot explain an outage in which a majority is down, or an
  // outage that continues long after they ended.
  const isStall = (fault: MemberFaultPeriod): boolean =>
    fault.state === "paused" && fault.reason !== "silent";
  const outlastsStalls = overlapping.every(
    (fault) =>
      !isStall(fault) ||
      fault.endMs < Math.min(gap.endMs, observations.lastMs) - maxElectionTimeouts * electionMs,
  );
  const concurrent = overlapping.filter(
    (fault) =>
      !isStall(fault) ||
      (!outlastsStalls &&
        (!isMajorityDown ||
          (fault.startMs <= startMs && fault.endMs - fault.startMs > 2 * electionMs))),
  );
  // A former leader that is shut down long after the outage began did not cause it.
  const isLateStop = (fault: MemberFaultPeriod): boolean =>
    fault.state === "down" &&
    fault.reason === "stopped" &&
    fault.startMs > startMs + 3 * electionMs;
  const leaderFaults = concurrent.filter(
    (fault) => fault.member === previous?.leader && !isLateStop(fault),
  );
  // A member that is shutting down counts toward the quorum until it exits.
  const recent = concurrent.filter(
    (fault) =>
      ((fault.state === "down" ? fault.exitMs : undefined) ?? fault.startMs) >=
      startMs - 3 * electionMs,
  );
  const lostQuorum = sliceByTime(observations.electionEvents, startMs, gap.endMs).some(
    ({ kind }) => kind === "lostQuorum",
  );
  let faults = leaderFaults;
  if (isIntervalOngoing(gap) || previous === null) faults = concurrent;
  else if (leaderFaults.length === 0)
    faults =
      lostQuorum ||
      leavesNoQuorum(
        concurrent.map(({ member }) => member),
        observations,
        allFaults,
      )
        ? recent
        : [];

  let earliestStartMs = previous === null ? -Infinity : startMs;
  for (const fault of leaderFaults) {
    // A leader that is shutting down remains leader if it fails to transfer leadership. In etcd 3.3
    // and later, however, it rejects client requests during the shutdown.
    const version = observations.summaries.get(fault.member)?.member.version ?? null;
    const refusesClients = profile.library === "etcd" && (toComparableVersion(version) ?? 0) >= 303;
    if (fault.state === "down" && fault.reason === "stopped" && refusesClients)
      earliestStartMs = Math.min(earliestStartMs, fault.startMs);
    if (
      fault.state !== "down" ||
      fault.exitMs !== undefined ||
      fault.reason === "removed" ||
      fault.reason === "sealed"
    )
      continue;
    // If the leader did not log its exit, only the log of a member that kept running can show when
    // the exit happened. Without such a log, the leader may have exited right after writing its
    // last line.
    const lastLineMs =
      findLastUpToTime(
        listEventsLoggedBy(observations, fault.member),
        fault.startMs - causalOrderTimeIncrementMs / 2,
      )?.timeMs ?? previous!.startMs;
    const unseen = { startMs: lastLineMs + electionMs, endMs: startMs };
    const hasSurvivor = [...observations.summaries].some(
      ([id, { events }]) =>
        id !== fault.member &&
        events[0]!.timeMs <= gap.endMs &&
        !allFaults.some(
          (other) =>
            other.member === id &&
            intervalsOverlap(
              {
                ...other,
                startMs:
                  (other.state === "down" ? other.earliestStartMs : undefined) ??
                  other.startMs - electionMs,
              },
              unseen,
            ),
        ),
    );
    const wasNoticed = leaderless.some(
      (loss) =>
        !loss.isStart && loss.lostLeader === fault.member && containsTime(gap, loss.startMs),
    );
    if (!hasSurvivor && !wasNoticed) earliestStartMs = Math.min(earliestStartMs, lastLineMs);
  }
  // If the winner's own log shows the election, treat the outage as cluster-wide. The winner holds
  // every committed entry, so a leader that is missing from the logs cannot have committed anything
  // without the winner.
  const isElectionLogged = next !== null && next.first.member.id === next.leader;
  // Count only members that had no leader near the start of the outage. If members had no leader at
  // different times, a quorum may still have existed throughout.
  const onset = { startMs, endMs: Math.min(gap.endMs, startMs + staleLogTimeouts * electionMs) };
  const unavailable = [
    ...leaderless
      .filter((interval) => !interval.endedSilently && intervalsOverlap(interval, onset))
      .map(({ member }) => member),
    ...concurrent
      .filter(({ state, member }) => state === "down" && observations.summaries.has(member))
      .map(({ member }) => member),
  ];
  return {
    ...gap,
    earliestStartMs,
    witnesses,
    faults,
    isClusterWide:
      isElectionLogged || leavesNoQuorum(unavailable, observations, allFaults, onset.endMs),
  };
}

/**
 * Returns true if the voters other than `unavailable` are too few to elect a leader at the given
 * time.
 */
function leavesNoQuorum(
  unavailable: readonly string[],
  { history, summaries }: LogObservations,
  faults: readonly MemberFaultPeriod[],
  timeMs = Infinity,
): boolean {
  if (history.clusterSize === null) return false;
  const removals = faults.filter(
    (fault) => fault.state === "down" && fault.reason === "removed" && isIntervalOngoing(fault),
  );
  const removed = removals.filter(({ startMs }) => startMs <= timeMs).map(({ member }) => member);
  const isVoter = (id: string): boolean =>
    !removed.includes(id) && summaries.get(id)?.isVoter !== false;
  const known = [...history.members, ...history.absent].filter(({ id }) => isVoter(id)).length;
  const size =
    removals.length > 0
      ? Math.max(known, history.clusterSize - removed.length)
      : history.clusterSize;
  return size - new Set(unavailable.filter(isVoter)).size < quorumSize(size);
}

/**
 * A log that ends this many election timeouts before the others is not used to determine the final
 * state.
 */
const staleLogTimeouts = 10;

/**
 * Tests whether the leader may have changed without these logs showing it. Nomad and Vault
 * followers do not log leader changes, so a leader that was last mentioned long ago may no longer
 * be current.
 */
function mayHaveChangedSilently(
  { leader }: LeaderTenure,
  { profile, summaries, claims, lastMs, electionMs }: LogObservations,
): boolean {
  if (profile.name === "etcd" || profile.name === "Consul" || summaries.has(leader)) return false;
  const mentionMs = claims.findLast((claim) => claim.leader === leader)?.event.timeMs ?? -Infinity;
  return lastMs - mentionMs > maxSilentFollowerTimeouts * electionMs;
}

/** Determines which member, if any, is the leader at the time of the last log line. */
export function findFinalLeader(
  observations: LogObservations,
  faults: readonly MemberFaultPeriod[],
  tenures: readonly LeaderTenure[],
): FinalLeaderStatus {
  const { summaries, lastMs, electionMs, serverEvents, raftEvents } = observations;
  const last = tenures.at(-1);
  const unavailable = new Set(
    faults
      .filter(
        (fault) =>
          fault.state === "down" && isIntervalOngoing(fault) && summaries.has(fault.member),
      )
      .map(({ member }) => member),
  );
  // A leader that has just lost its quorum has not stepped down yet, but no longer counts as
  // leader.
  const hasJustLostQuorum =
    leavesNoQuorum([...unavailable], observations, faults) &&
    faults.some(
      (fault) =>
        fault.state === "down" &&
        fault.reason !== "removed" &&
        isIntervalOngoing(fault) &&
        fault.startMs > lastMs - 2 * electionMs,
    );
  for (const { member } of observations.leaderless.filter(isIntervalOngoing)) {
    const { events, isSilentFollower, isVoter } = summaries.get(member)!;
    const mayFollowUnseenLeader =
      isSilentFollower && isVoter && observations.history.absent.length > 0;
    if (
      !mayFollowUnseenLeader &&
      findFirstAfterTime(events, lastMs - staleLogTimeouts * electionMs) !== undefined
    )
      unavailable.add(member);
  }
  const unnamed = { member: null, term: null };
  if (last !== undefined && isIntervalOngoing(last) && !hasJustLostQuorum) {
    // If the leader is unreachable or stalled at the end of the logs, it may already have been
    // replaced.
    const isInDoubt = faults.some(
      (fault) =>
        fault.member === last.leader &&
        fault.startMs > last.startMs &&
        fault.startMs > lastMs - 3 * electionMs &&
        isIntervalOngoing(fault),
    );
    const hasFollower = [...summaries.keys()].some((id) => !unavailable.has(id));
    if (last.leader === unnamedLeaderId || mayHaveChangedSilently(last, observations))
      return { state: "unknown", ...unnamed };
    if (!isInDoubt && hasFollower) return { state: "leads", member: last.leader, term: last.term };
  }
  const waiting = new Set(serverEvents("notBootstrapped").map(({ member }) => member.id));
  // A log that ends just after a vote may end in the middle of a successful election.
  const vote = raftEvents("receivedVote").findLast(
    ({ member, line }) => line.parsed.fields.from !== member.id,
  );
  if (vote !== undefined && vote.timeMs >= lastMs - 1 && !faults.some(isIntervalOngoing))
    return { state: "unknown", ...unnamed };
  if (
    leavesNoQuorum([...unavailable], observations, faults) ||
    (waiting.size > 1 && waiting.size === summaries.size)
  )
    return { state: "none", ...unnamed };
  if (last === undefined && !faults.some(isIntervalOngoing)) {
    // Only a member that has a leader holds a lease or passes a health check.
    const lease = raftEvents("leaseNotExpired").at(-1);
    if (lease !== undefined && !unavailable.has(lease.member.id))
      return { state: "leads", member: null, term: lease.line.parsed.fields.term || null };
    const healthy = serverEvents("healthy").at(-1);
    if (
      healthy !== undefined &&
      !unavailable.has(healthy.member.id) &&
      findFirstAfterTime(serverEvents("requestFailed"), healthy.timeMs) === undefined
    )
      return { state: "leads", ...unnamed };
  }
  return { state: "unknown", ...unnamed };
}
