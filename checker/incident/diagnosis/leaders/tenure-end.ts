/**
 * Finds when a leader ceased to serve, which ends its *tenure*. The members notice that late:
 *
 *     10:07:13  (the network to the leader, a, fails)
 *     10:07:14  b is starting a new election at term 2                     one to two timeouts later
 *     10:07:15  a stepped down to follower since quorum is not active      likewise
 *     10:07:16  b became leader at term 4
 *
 * Each of these lines shows that the tenure was over by some time. We subtract the delay with which
 * such a line is written, and take the earliest result. Here b's campaign gives 10:07:13.
 */

import { findClosedConnection } from "#checker/incident/diagnosis/connections.ts";
import { leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import { beginsWithTimeout, type LeaderTenure } from "#checker/incident/diagnosis/leadership.ts";
import {
  findRemoval,
  isFailedAttempt,
  type LogEvidence,
} from "#checker/incident/diagnosis/lifecycle.ts";
import {
  containsTime,
  findLastUpToTime,
  isIntervalOngoing,
  sliceByTime,
} from "#traces/logs/history/intervals.ts";
import { findSilenceMs } from "./leader-silence.ts";
import { findFirstSuspiciousLoss, overridesKnownEnd } from "./missed-leader.ts";
import {
  collectTenureEvidence,
  listRestartsWithoutLeader,
  type Loss,
  type TenureEvidence,
} from "./tenure-evidence.ts";

interface End {
  /** Infinity if nothing shows an end. */
  readonly timeMs: number;
  /** True if we know only that the leader was gone by then. It may have failed much earlier. */
  readonly isUpperBound: boolean;
}

const noEnd: End = { timeMs: Infinity, isUpperBound: false };

/**
 * Returns when a tenure ended, or Infinity if it lasts to the end of the logs.
 *
 * @param tenure - Its `endMs` is the next election, or Infinity if there is none.
 */
export function findTenureEnd(tenure: LeaderTenure, logs: LogEvidence): number {
  const evidence = collectTenureEvidence(tenure, logs);
  const knownEnd = findKnownEnd(evidence);
  return Math.min(
    backdateByFollowers(knownEnd, evidence),
    // These two stand in for a step-down that is missing from the logs.
    findQuorumExitMs(tenure, logs),
    findBlindSpotEndMs(tenure, logs),
  );
}

/** Returns the earliest of the leader's step-down, its exit, its silence, and the next election. */
function findKnownEnd(evidence: TenureEvidence): End {
  const { tenure, loggedEnd, logs } = evidence;
  const checkQuorumDelayMs = loggedEnd.kind === "lostQuorum" ? logs.meanStepDownMs : 0;
  const exit = findExit(tenure, logs);
  let timeMs = Math.min(loggedEnd.timeMs - checkQuorumDelayMs, exit.timeMs);

  // The start of a silence is only an estimate, so an exit at about the same time is more accurate.
  const silenceMs = findSilenceMs(evidence);
  if (silenceMs !== undefined && silenceMs < exit.timeMs - logs.reactionMs)
    timeMs = Math.min(timeMs, silenceMs);

  if (timeMs === Infinity) return noEnd;
  // The next election does not show how long the cluster had been without a leader.
  if (timeMs === tenure.endMs) return { timeMs, isUpperBound: true };
  return timeMs === exit.timeMs ? exit : { timeMs, isUpperBound: false };
}

/** Finds when the leader's process ended, or else when the leader was removed from the cluster. */
function findExit({ leader, startMs }: LeaderTenure, logs: LogEvidence): End {
  const downtime = logs.downtimes.find((down) => down.member === leader && down.startMs >= startMs);
  if (downtime !== undefined) {
    // A leader serves until the end of its shutdown, while it tries to transfer its leadership.
    // A peer's failed attempt to connect shows that the process was gone, but not since when.
    return { timeMs: downtime.exitMs, isUpperBound: isFailedAttempt(downtime.exitLine) };
  }
  const removal = findRemoval(leader, startMs, logs);
  return removal ? { timeMs: removal.timeMs, isUpperBound: false } : noEnd;
}

/** Returns the time of the known end, or an earlier time if the followers' logs show one. */
function backdateByFollowers(knownEnd: End, evidence: TenureEvidence): number {
  const { tenure, loggedEnd, logs } = evidence;
  const endMs = knownEnd.timeMs;
  // A leader that a message deposed was still reachable, even if one follower had lost it.
  if (loggedEnd.kind === "deposed") return endMs;

  // The best evidence is a follower that logs the loss of its leader.
  const lastLineMs = findLastLineMs(endMs, evidence);
  const loss = findFirstSuspiciousLoss(lastLineMs, evidence);
  if (loss !== undefined) {
    if (!overridesKnownEnd(loss, endMs, evidence)) return endMs;
    return Math.min(endMs, findLastHeardMs(loss, evidence));
  }

  // The remaining evidence is indirect, so it replaces only an upper bound.
  if (!knownEnd.isUpperBound) return endMs;
  // After a power cut, the leader was gone by the time that all followers had restarted without it.
  const restarts = listRestartsWithoutLeader({ ...tenure, endMs }, logs);
  if (restarts.length > 0) return Math.max(lastLineMs, ...restarts.map(({ startMs }) => startMs));
  return findDisconnectionBefore(endMs, evidence) ?? endMs;
}

/** Returns the time of the leader's last line up to `endMs`, or -Infinity if it has none. */
function findLastLineMs(endMs: number, { tenure, loggedEnd, logs }: TenureEvidence): number {
  // The lines of a restart belong to a new process, so stop a millisecond short of them.
  const untilMs = loggedEnd.kind === "restarted" ? endMs - 1 : endMs;
  const lines = logs.summaries.get(tenure.leader)?.events ?? [];
  return findLastUpToTime(lines, untilMs)?.timeMs ?? -Infinity;
}

/** Returns the latest time at which a follower can have heard from the leader that it then lost. */
function findLastHeardMs(loss: Loss, evidence: TenureEvidence): number {
  const { electionMs, raftEvents } = evidence.logs;
  // A follower campaigns after an election timeout of silence. Only a transfer's target does so at once.
  const timerStartMs = loss.startMs - electionMs;
  const transfers = sliceByTime(
    raftEvents("startedElectionForTransfer"),
    timerStartMs,
    loss.startMs,
  );
  if (beginsWithTimeout(loss) && transfers.length === 0) return timerStartMs;

  return findDisconnectionBefore(loss.startMs, evidence) ?? loss.startMs;
}

/**
 * Returns when the connection to a leader without a log closed, if it did shortly before `endMs`. For
 * a leader with a log, {@link findExit} already knows of such an exit.
 */
function findDisconnectionBefore(
  endMs: number,
  { tenure, logs }: TenureEvidence,
): number | undefined {
  if (logs.summaries.has(tenure.leader)) return undefined;
  const startMs = Math.max(tenure.startMs, endMs - logs.failoverMs);
  return findClosedConnection(tenure.leader, { startMs, endMs }, logs)?.timeMs;
}

/**
 * Returns when the exits of its followers cost a leader without a log its quorum, or else Infinity.
 * They must have stayed down for so long that CheckQuorum made the leader step down.
 */
function findQuorumExitMs(tenure: LeaderTenure, logs: LogEvidence): number {
  if (logs.summaries.has(tenure.leader) || isIntervalOngoing(tenure)) return Infinity;

  const exitTimes = logs.downtimes
    .map(({ exitMs }) => exitMs)
    .filter((ms) => containsTime(tenure, ms));
  for (const timeMs of exitTimes.sort((a, b) => a - b)) {
    const stayingDown = logs.downtimes
      .filter(({ exitMs, endMs }) => exitMs <= timeMs && endMs > timeMs + logs.maxTimeoutMs)
      .map(({ member }) => member);
    if (leavesNoQuorum(stayingDown, logs, timeMs)) return timeMs;
  }
  return Infinity;
}

/**
 * Returns when the leader's log first resumes after missing lines (a *blind spot*), or else Infinity.
 * The member is in a later term by then, so its step-down is among those lines.
 */
function findBlindSpotEndMs({ leader, term, startMs }: LeaderTenure, logs: LogEvidence): number {
  const leaderLog = logs.summaries.get(leader);
  if (leaderLog === undefined) return Infinity;

  // A follower's line may have begun the tenure before the leader's own line about its election.
  const election = leaderLog.sightings.find(
    (line) => line.kind === "elected" && line.term === term,
  );
  const electedMs = Math.max(startMs, election?.event.timeMs ?? startMs);
  return leaderLog.blindSpots.find((blindSpot) => blindSpot.startMs > electedMs)?.endMs ?? Infinity;
}
