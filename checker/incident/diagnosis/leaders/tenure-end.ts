/**
 * Finds when a leader ceased to serve. Hardly any line says so, since the members notice it late:
 *
 *     10:07:13  (the network to the leader, a, fails)
 *     10:07:14  b is starting a new election at term 2                     one to two timeouts later
 *     10:07:15  a stepped down to follower since quorum is not active      likewise
 *
 * We begin with the latest possible end, and move it back as far as the evidence allows. The estimate
 * is in one of four states, which decides what may still move it:
 *
 *     state      what is known                                       what can move it
 *     deposed    a message made the leader step down                 nothing
 *     dated      a step-down, an exit or a stall gives the time      a follower's timeout
 *     bounded    only that the leader was gone by this time          that, or else indirect signs
 *     ongoing    nothing shows an end                                a follower's timeout
 */

import { findClosedConnection } from "#checker/incident/diagnosis/connections.ts";
import { leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import {
  beginsInOwnLog,
  beginsWithTimeout,
  type LeaderTenure,
} from "#checker/incident/diagnosis/leadership.ts";
import {
  findRemoval,
  findStall,
  isFailedAttempt,
  listMembers,
  type LogEvidence,
} from "#checker/incident/diagnosis/lifecycle.ts";
import { findLogEndMs } from "#checker/incident/diagnosis/log-extent.ts";
import {
  containsTime,
  findLastUpToTime,
  isIntervalOngoing,
  sliceByTime,
} from "#traces/logs/history/intervals.ts";
import type { MemberLeaderlessInterval } from "#traces/logs/history/member-summary.ts";
import { isTransferEvent } from "#traces/logs/history/observations.ts";

interface EndEstimate {
  readonly state: "deposed" | "dated" | "bounded" | "ongoing";
  readonly endMs: number;
}

/** How a tenure ends in the leader's own log. Without such a line, `timeMs` is the next election. */
interface LoggedEnd {
  readonly kind: "deposed" | "lostQuorum" | "restarted" | "notLogged";
  readonly timeMs: number;
}

/** A tenure that lasts until the next election, with the evidence about its real end. */
interface TenureEvidence {
  readonly tenure: LeaderTenure;
  /** The periods without a leader that began during the tenure, at any member. */
  readonly losses: readonly MemberLeaderlessInterval[];
  readonly loggedEnd: LoggedEnd;
  readonly logs: LogEvidence;
}

/**
 * Returns when a tenure ended, or Infinity if it lasts to the end of the logs.
 *
 * @param tenure - Its `endMs` is the start of the next tenure, or Infinity if there is none.
 */
export function findTenureEnd(tenure: LeaderTenure, logs: LogEvidence): number {
  const losses = listLosses(tenure, logs);
  const evidence = { tenure, losses, loggedEnd: findLoggedEnd(tenure, losses, logs), logs };
  const endMs = refineEstimate(estimateEnd(evidence), evidence);

  const otherLimits = [findQuorumExitMs(tenure, logs), findGapEndMs(tenure, logs)];
  return Math.min(endMs, ...otherLimits.filter((limitMs) => limitMs !== undefined));
}

function listLosses(tenure: LeaderTenure, logs: LogEvidence): MemberLeaderlessInterval[] {
  return logs.leaderless.filter(
    (loss) =>
      loss.startMs > tenure.startMs &&
      loss.startMs <= tenure.endMs &&
      !mayPredateTenure(loss, tenure.leader, logs),
  );
}

/**
 * A follower's log that begins amid campaigns does not show when it last heard a leader. That loss
 * says nothing about a leader which, by its own log, went on to lead until later.
 */
function mayPredateTenure(
  loss: MemberLeaderlessInterval,
  leader: string,
  { summaries }: LogEvidence,
): boolean {
  if (loss.member === leader || loss.lostLeader !== null) return false;
  if (loss !== summaries.get(loss.member)!.leaderless[0]) return false;
  const ofLeader = summaries.get(leader)?.leaderless ?? [];
  return ofLeader.some(
    ({ lostLeader, startMs }) => lostLeader === leader && startMs > loss.startMs,
  );
}

function findLoggedEnd(
  tenure: LeaderTenure,
  losses: readonly MemberLeaderlessInterval[],
  logs: LogEvidence,
): LoggedEnd {
  // If the votes that order the logs are missing, a follower's line may begin the tenure before the
  // leader's own campaign for it. That campaign is not the end of the tenure.
  const leadsToThisTenure = ({ next }: MemberLeaderlessInterval) =>
    !beginsInOwnLog(tenure) && next?.leader === tenure.leader && next.term === tenure.term;
  const ownLoss = losses.find((loss) => loss.member === tenure.leader && !leadsToThisTenure(loss));

  const timeMs = ownLoss?.startMs ?? tenure.endMs;
  const events = sliceByTime(logs.electionEvents, timeMs, timeMs);
  if (events.some(({ kind }) => kind === "lostQuorum")) return { kind: "lostQuorum", timeMs };
  if (ownLoss === undefined) return { kind: "notLogged", timeMs };
  return { kind: ownLoss.isStart ? "restarted" : "deposed", timeMs };
}

/** Takes the earliest of the leader's step-down, its exit, and the beginning of its silence. */
function estimateEnd(evidence: TenureEvidence): EndEstimate {
  const { tenure, loggedEnd, logs } = evidence;
  const delayMs = loggedEnd.kind === "lostQuorum" ? logs.meanStepDownMs : 0;
  let endMs = loggedEnd.timeMs - delayMs;

  const exit = findExit(tenure, logs);
  if (exit !== undefined) endMs = Math.min(endMs, exit.timeMs);

  // A silence is only estimated, so it gives way to an exit at about the same time.
  const silenceMs = findSilenceMs(evidence);
  if (silenceMs !== undefined && (exit === undefined || silenceMs < exit.timeMs - logs.reactionMs))
    endMs = Math.min(endMs, silenceMs);

  if (loggedEnd.kind === "deposed") return { state: "deposed", endMs };
  if (endMs === Infinity) return { state: "ongoing", endMs };
  const isOnlyBound = endMs === tenure.endMs || (endMs === exit?.timeMs && !exit.isExact);
  return { state: isOnlyBound ? "bounded" : "dated", endMs };
}

/** Moves an estimate back as its state allows, and returns the final time. */
function refineEstimate(estimate: EndEstimate, evidence: TenureEvidence): number {
  // A leader that a message deposed was still reachable, so one follower's timeout proves nothing.
  if (estimate.state === "deposed") return estimate.endMs;

  const lastLineMs = findLastLineMs(estimate, evidence);
  const timeout = findTimeoutAfterFailure(lastLineMs, evidence);
  if (timeout === undefined)
    return estimate.state === "bounded"
      ? tightenBound(estimate, lastLineMs, evidence)
      : estimate.endMs;

  if (outweighsTimeout(estimate, timeout, evidence)) return estimate.endMs;
  return Math.min(estimate.endMs, dateFailureByTimeout(timeout, evidence));
}

/** Finds when the leader's process ended, or else when it was removed from the cluster. */
function findExit(
  { leader, startMs }: LeaderTenure,
  logs: LogEvidence,
): { readonly timeMs: number; readonly isExact: boolean } | undefined {
  const downtime = logs.downtimes.find((own) => own.member === leader && own.startMs >= startMs);
  // A leader keeps serving during its shutdown, while it tries to transfer its leadership.
  if (downtime) return { timeMs: downtime.exitMs, isExact: !isFailedAttempt(downtime.exitLine) };
  const removal = findRemoval(leader, logs);
  return removal && { timeMs: removal.timeMs, isExact: true };
}

/**
 * Returns when a leader fell silent, if its own warning of a stall shows that, or the loss of so many
 * followers that it had no quorum.
 */
function findSilenceMs(evidence: TenureEvidence): number | undefined {
  const { tenure, losses, loggedEnd, logs } = evidence;
  const lasting = losses.filter((loss) => isLastingLoss(loss, evidence));

  for (const { startMs } of lasting) {
    const stall = findStall(tenure.leader, startMs - logs.electionMs, logs);
    const isRecent = stall !== undefined && stall.timeMs > loggedEnd.timeMs - logs.failoverMs;
    if (isRecent) return stall.timeMs - stall.line.event.durationMs;
  }

  const ofFollowers = lasting.filter(({ member }) => member !== tenure.leader);
  if (!ofFollowers.some((loss) => beginsWithTimeout(loss) && loss.first.ms !== null))
    return undefined;
  const lostFollowers: string[] = [];
  for (const { member, startMs } of ofFollowers) {
    lostFollowers.push(member);
    const unavailable = [...listMembers(logs.downtimes, startMs), ...lostFollowers];
    // A follower neither campaigns nor votes until it has missed its leader for an election timeout.
    if (leavesNoQuorum(unavailable, logs, startMs)) return startMs - logs.electionMs;
  }
  return undefined;
}

/** Tests whether a running member lost this leader for good, other than by a transfer. */
function isLastingLoss(
  loss: MemberLeaderlessInterval,
  { tenure: { leader }, loggedEnd, logs }: TenureEvidence,
): boolean {
  if (loss.isStart || loss.startMs > loggedEnd.timeMs || !mayHaveLost(leader, loss)) return false;
  const foundOtherLeader = loss.next !== null && loss.next.leader !== leader;
  if (loss.endMs < loggedEnd.timeMs && !foundOtherLeader) return false;

  const fromMs = loss.startMs - logs.electionMs;
  const around = sliceByTime(logs.electionEvents, fromMs, loss.startMs + logs.roundTripMs);
  return !around.some(isTransferEvent);
}

/** A member that is cut off, such as the previous leader, may never have followed this one. */
const mayHaveLost = (leader: string, { lostLeader }: MemberLeaderlessInterval): boolean =>
  lostLeader === null || lostLeader === leader;

/** Returns the time of the leader's last line up to the estimated end, or -Infinity if it has none. */
function findLastLineMs({ endMs }: EndEstimate, { tenure, loggedEnd, logs }: TenureEvidence) {
  // The lines of a restart are those of a new process, so stop a millisecond short of them.
  const untilMs = loggedEnd.kind === "restarted" ? endMs - 1 : endMs;
  const lines = logs.summaries.get(tenure.leader)?.events ?? [];
  return findLastUpToTime(lines, untilMs)?.timeMs ?? -Infinity;
}

/** Returns the first loss of a follower that only a failure of the leader explains. */
function findTimeoutAfterFailure(
  lastLineMs: number,
  evidence: TenureEvidence,
): MemberLeaderlessInterval | undefined {
  const { tenure, losses, logs } = evidence;
  const { leader } = tenure;
  return losses.find((loss) => {
    if (loss.member === leader || loss.isStart || !mayHaveLost(leader, loss)) return false;
    // The leader was still logging long afterwards.
    if (loss.startMs < lastLineMs - logs.maxTimeoutMs) return false;
    // With skewed clocks, the loss of the previous leader may seem to follow this one's election.
    if (loss.lostLeader === null && loss.startMs < tenure.startMs + logs.reactionMs) return false;
    // The follower went straight to a successor, without waiting.
    if (loss.endMs === loss.startMs && loss.next !== null) return false;
    return !wasFollowerCutOff(loss, evidence);
  });
}

/**
 * A follower was cut off itself if it returns to the same leader, or if another follower keeps that
 * leader for longer than any election timeout.
 */
function wasFollowerCutOff(
  loss: MemberLeaderlessInterval,
  { tenure, losses, logs }: TenureEvidence,
): boolean {
  if (loss.next?.leader === tenure.leader && loss.endMs < tenure.endMs) return true;
  return losses.some(
    (other) =>
      other.member !== loss.member &&
      other.member !== tenure.leader &&
      !other.isStart &&
      other.lostLeader === tenure.leader &&
      other.startMs > loss.startMs + logs.failoverMs,
  );
}

/** Tests whether an estimate stands, although a follower timed out. */
function outweighsTimeout(
  { state, endMs }: EndEstimate,
  timeout: MemberLeaderlessInterval,
  { tenure, logs }: TenureEvidence,
): boolean {
  // By then, a leader without a quorum would have stepped down.
  const stepDownDueMs = timeout.startMs + logs.failoverMs;
  if (state === "ongoing") return findLogEndMs(tenure.leader, logs) > stepDownDueMs;

  // The timeout is merely the result of the end that we know.
  if (timeout.startMs > endMs + logs.reactionMs) return true;
  // The follower may have been cut off, and a filter may hide that the leader went on.
  return (
    logs.coverage.isFiltered(timeout.member) && logs.hasAllLogs(endMs) && endMs > stepDownDueMs
  );
}

/** Returns when a leader failed, given the loss in which a follower first missed it. */
function dateFailureByTimeout(loss: MemberLeaderlessInterval, evidence: TenureEvidence): number {
  const { electionMs, raftEvents } = evidence.logs;
  const lastHeardMs = loss.startMs - electionMs;
  // The target of a transfer campaigns at once.
  const transfers = sliceByTime(
    raftEvents("startedElectionForTransfer"),
    lastHeardMs,
    loss.startMs,
  );
  if (beginsWithTimeout(loss) && transfers.length === 0) return lastHeardMs;
  return moveToDisconnection(loss.startMs, evidence);
}

/** Moves an upper bound back to the last time at which the leader can have been heard. */
function tightenBound(
  { endMs }: EndEstimate,
  lastLineMs: number,
  evidence: TenureEvidence,
): number {
  const restarts = listRestartsWithoutLeader({ ...evidence.tenure, endMs }, evidence.logs);
  if (restarts.length === 0) return moveToDisconnection(endMs, evidence);
  return Math.max(lastLineMs, ...restarts.map(({ startMs }) => startMs));
}

/** A leader whose log is missing was last heard when its connection closed, if it did. */
function moveToDisconnection(noticedMs: number, { tenure, logs }: TenureEvidence): number {
  if (logs.summaries.has(tenure.leader)) return noticedMs;
  const before = {
    startMs: Math.max(tenure.startMs, noticedMs - logs.failoverMs),
    endMs: noticedMs,
  };
  return findClosedConnection(tenure.leader, before, logs)?.timeMs ?? noticedMs;
}

/**
 * After a power cut, every follower restarts and never hears the old leader again, so none of them
 * logs its loss. Returns the periods without a leader that begin with those restarts, or none if any
 * follower with a log could have seen the end of the tenure.
 */
export function listRestartsWithoutLeader(
  { leader, startMs, endMs }: LeaderTenure,
  { summaries, reactionMs }: LogEvidence,
): MemberLeaderlessInterval[] {
  const restarts: MemberLeaderlessInterval[] = [];
  for (const [member, { leaderless }] of summaries) {
    if (member === leader) continue;
    const last = leaderless.findLast((loss) => loss.startMs <= endMs);
    const hasRestarted = last !== undefined && last.isStart && last.startMs > startMs;
    if (!hasRestarted || last.next?.leader === leader || last.endMs < endMs - reactionMs) return [];
    restarts.push(last);
  }
  return restarts;
}

/**
 * A leader whose log is missing cannot show us that it stepped down for lack of a quorum. Returns
 * when its followers' exits took the quorum, if they lasted until CheckQuorum must have deposed it.
 */
function findQuorumExitMs(tenure: LeaderTenure, logs: LogEvidence): number | undefined {
  if (logs.summaries.has(tenure.leader) || isIntervalOngoing(tenure)) return undefined;
  const exitTimes = logs.downtimes.map(({ exitMs }) => exitMs).sort((a, b) => a - b);
  return exitTimes.find((timeMs) => {
    if (!containsTime(tenure, timeMs)) return false;
    const down = logs.downtimes
      .filter(({ exitMs, endMs }) => exitMs <= timeMs && endMs > timeMs + logs.maxTimeoutMs)
      .map(({ member }) => member);
    return leavesNoQuorum(down, logs, timeMs);
  });
}

/** After a blind spot in its own log, a leader is in a later term. Returns the end of the first such blind spot. */
function findGapEndMs({ leader, term, startMs }: LeaderTenure, logs: LogEvidence) {
  const leaderLog = logs.summaries.get(leader);
  if (leaderLog === undefined) return undefined;
  const won = leaderLog.sightings.find(
    (sighting) => sighting.kind === "elected" && sighting.term === term,
  );
  const sinceMs = Math.max(startMs, won?.event.timeMs ?? startMs);
  return leaderLog.blindSpots.find((blindSpot) => blindSpot.startMs > sinceMs)?.endMs;
}
