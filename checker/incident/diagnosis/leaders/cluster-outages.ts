/**
 * Finds the outages between tenures, with one outage for each fault.
 *
 * A leader that is deposed at once does not end an outage. Here one fault, the higher term of c,
 * strikes twice, so a single outage lasts from 10:00:00 to 10:00:04:
 *
 *     10:00:00  a: received a MsgAppResp message with higher term from c
 *     10:00:02  b: became leader at term 3
 *     10:00:02  b: received a MsgAppResp message with higher term from c
 *     10:00:04  a: became leader at term 5
 *
 * Had b been killed instead, that would be a second fault, and would begin a second outage.
 */

import { uniq } from "es-toolkit";

import { leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import {
  beginsInOwnLog,
  hasLeaderExited,
  type LeaderOutage,
  type LeaderTenure,
} from "#checker/incident/diagnosis/leadership.ts";
import { findStall, listMembers, type LogEvidence } from "#checker/incident/diagnosis/lifecycle.ts";
import { causalOrderTimeIncrementMs } from "#traces/logs/history/causal-order.ts";
import { firstLeaderTerm } from "#traces/logs/history/data-periods.ts";
import { containsTime, isIntervalOngoing, sliceByTime } from "#traces/logs/history/intervals.ts";
import { findOnlyLeader } from "#traces/logs/history/member-summary.ts";
import {
  beginsWithFirstStart,
  filterElectionEventsByKind,
  isTransferEvent,
} from "#traces/logs/history/observations.ts";
import { processOf } from "#traces/logs/history/settings.ts";
import { toComparableVersion } from "#traces/logs/history/versions.ts";
import { listRestartsWithoutLeader } from "./tenure-end.ts";

/** The time from one tenure to the next, before the logs have been asked how much of it they prove. */
type Vacancy = Pick<LeaderOutage, "startMs" | "endMs" | "previous" | "next" | "isBootstrap">;

/** Returns the outages before, between and after the tenures, in chronological order. */
export function findOutagesBetweenTenures(
  tenures: readonly LeaderTenure[],
  logs: LogEvidence,
): LeaderOutage[] {
  const served = tenures.flatMap((tenure) => splitAtStalls(tenure, logs));
  const outages: LeaderOutage[] = [];
  let previous: LeaderTenure | null = null;
  for (const next of [...served, null]) {
    const vacancy: Vacancy | null =
      previous === null
        ? findFirstVacancy(next, tenures[0], logs)
        : findLaterVacancy(previous, next);
    if (vacancy !== null) {
      if (outlastsNextLeader(vacancy, logs)) continue;
      outages.push(describeOutage(vacancy, logs));
    }
    previous = next;
  }
  return outages;
}

/** Cuts out of a tenure each stall of an election timeout or more that the leader reports. */
function splitAtStalls(tenure: LeaderTenure, logs: LogEvidence): LeaderTenure[] {
  const parts: LeaderTenure[] = [];
  let rest = tenure;
  for (const stall of logs.serverEvents("stalled")) {
    const { durationMs } = stall.line.event;
    const isOwn = stall.member.id === tenure.leader && containsTime(tenure, stall.timeMs);
    if (!isOwn || stall.ms === null || durationMs < logs.electionMs) continue;
    parts.push({ ...rest, endMs: Math.max(rest.startMs, stall.timeMs - durationMs) });
    rest = { ...tenure, first: stall, startMs: stall.timeMs };
  }
  return [...parts, rest];
}

/** Returns the first loss of any member, unless the member merely stopped logging campaigns. */
const findFirstLoss = ({ leaderless }: LogEvidence) =>
  leaderless.find(({ endedSilently }) => !endedSilently);

/** Tests whether the logs begin with the first start of a new cluster. */
function beginsWithNewCluster(logs: LogEvidence): boolean {
  const loss = findFirstLoss(logs);
  return loss !== undefined && loss.isStart && beginsWithFirstStart(loss.first.member);
}

/** Returns the time before `next`, which is the first stable leader, if a member missed one then. */
function findFirstVacancy(
  next: LeaderTenure | null,
  firstTenure: LeaderTenure | undefined,
  logs: LogEvidence,
): Vacancy | null {
  const startMs = findFirstLoss(logs)?.startMs;
  if (startMs === undefined) return null;
  if (next !== null && startMs > Math.min(next.startMs, next.first.timeMs)) return null;

  // Without the lines of the start, the term still shows a cluster's first election. The exception
  // is an excerpt in which a member campaigns from that term, and so has already lost that leader.
  const firstElectionMs = firstTenure?.startMs ?? Infinity;
  const hasLostFirstLeader = logs
    .raftEvents("startingElection")
    .some(
      ({ line, timeMs }) => line.parsed.fields.term >= firstLeaderTerm && timeMs < firstElectionMs,
    );
  const isBootstrap =
    beginsWithNewCluster(logs) || (next?.term === firstLeaderTerm && !hasLostFirstLeader);
  return { startMs, endMs: next?.startMs ?? Infinity, previous: null, next, isBootstrap };
}

function findLaterVacancy(previous: LeaderTenure, next: LeaderTenure | null): Vacancy | null {
  const endMs = next?.startMs ?? Infinity;
  if (isIntervalOngoing(previous) || previous.endMs > endMs) return null;
  return { startMs: previous.endMs, endMs, previous, next, isBootstrap: false };
}

/** Tests whether the next leader was so short-lived that the same outage goes on after it. */
function outlastsNextLeader({ previous, next }: Vacancy, logs: LogEvidence): boolean {
  if (next === null) return false;
  const isBrief = next.endMs - next.startMs < logs.maxTimeoutMs;
  // A bootstrap is not reported, so it must not swallow an outage that follows it.
  const endsBootstrap = previous === null && beginsWithNewCluster(logs);
  return isBrief && !endsBootstrap && !endsByNewFault(next, previous, logs);
}

/** Tests whether the logs show that a brief tenure fell to another fault than `previous` did. */
function endsByNewFault(
  tenure: LeaderTenure,
  previous: LeaderTenure | null,
  logs: LogEvidence,
): boolean {
  const { leader, startMs, endMs } = tenure;
  // An exit is a new fault, unless the same leader crashes again.
  const downtime = logs.downtimes.find((own) => own.member === leader && containsTime(own, endMs));
  if (downtime !== undefined) return downtime.exit !== "crashed" || leader !== previous?.leader;

  if (!beginsInOwnLog(tenure)) {
    if (hasLeaderExited(tenure, logs)) return true;
    // An exit does not recur in another leader. But a member that never accepted this one may have
    // deposed it with a term that is left from the same outage.
    const wasAccepted = listMembers(logs.leaderless, (startMs + endMs) / 2).length === 0;
    return wasAccepted && previous !== null && hasLeaderExited(previous, logs);
  }

  if (previous === null || previous.term === tenure.term) return false;
  if (mayLackReasonForEnd(tenure, logs)) return false;
  const deposer = findDeposer(tenure, logs);
  // One slow disk or host can stall one leader after another.
  if (deposer === undefined) return !(endsInStall(previous, logs) && endsInStall(tenure, logs));
  // Any outage leaves higher terms behind. Only a member that was away before it brings a new one.
  return findDeposer(previous, logs) === undefined && wasAwayAtEnd(deposer, previous, logs);
}

/** Tests whether the line that names the deposer of a leader, or its stall, may be missing. */
function mayLackReasonForEnd({ leader, endMs }: LeaderTenure, logs: LogEvidence): boolean {
  const after = sliceByTime(logs.electionEvents, endMs, endMs + logs.maxTimeoutMs);
  if (after.some((event) => event.kind === "lostQuorum" || isTransferEvent(event))) return false;
  const [deposed] = filterElectionEventsByKind("deposed", after);
  return deposed?.by === null || logs.coverage.isFiltered(leader);
}

/** Returns the member whose higher term ended a tenure, unless the leader had asked for that. */
function findDeposer({ leader, endMs }: LeaderTenure, logs: LogEvidence): string | undefined {
  const events = sliceByTime(logs.electionEvents, endMs - logs.reactionMs, endMs);
  if (events.some(isTransferEvent)) return undefined;
  const stepDowns = filterElectionEventsByKind("deposed", events);
  return stepDowns.findLast(({ member }) => member === leader)?.by?.from;
}

const endsInStall = ({ leader, endMs }: LeaderTenure, logs: LogEvidence): boolean =>
  findStall(leader, endMs, logs) !== undefined;

/** Tests whether a member was down or leaderless in the last election timeout of a tenure. */
function wasAwayAtEnd(member: string, { endMs }: LeaderTenure, logs: LogEvidence): boolean {
  const absences = [...logs.leaderless, ...logs.downtimes];
  return [endMs - logs.electionMs, endMs].every((ms) => listMembers(absences, ms).includes(member));
}

function describeOutage(vacancy: Vacancy, logs: LogEvidence): LeaderOutage {
  const { startMs, endMs } = vacancy;
  const losses = logs.leaderless.filter(({ endedSilently }) => !endedSilently);

  // Members that had no leader at different times may have left a quorum throughout. So only those
  // count that had none near the start.
  const onsetMs = Math.min(endMs, startMs + logs.staleLogMs);
  const unavailable = [
    ...listMembers(losses, startMs, onsetMs),
    ...listMembers(logs.downtimes, startMs, endMs),
  ];
  return {
    ...vacancy,
    earliestStartMs: findEarliestStart(vacancy, logs),
    observers: uniq(listMembers(losses, startMs, endMs)),
    isClusterWide:
      rulesOutOtherLeader(vacancy, logs) ||
      endsJustAfterExit(vacancy, logs) ||
      leavesNoQuorum(unavailable, logs, onsetMs),
  };
}

/** No other member can have led if the logs show every election, or if the leader kept its term. */
function rulesOutOtherLeader(vacancy: Vacancy, logs: LogEvidence): boolean {
  const { previous, next, endMs } = vacancy;
  if (next === null || !beginsInOwnLog(next)) return false;
  // Logs without a line of Raft state no term, but may still show that one member led throughout.
  if (next.term === null && findOnlyLeader(logs.history) === null) return false;
  const hasKeptTerm = next.term === previous?.term;
  return hasKeptTerm ? logs.coverage.spans(next.leader, vacancy) : logs.hasAllLogs(endMs);
}

/** Tests whether the logs end after the exit of the leader, before any follower has timed out. */
function endsJustAfterExit({ previous, next, startMs }: Vacancy, logs: LogEvidence): boolean {
  if (previous === null || next !== null || !logs.hasAllLogs(startMs)) return false;
  return logs.lastMs < startMs + logs.maxTimeoutMs && hasLeaderExited(previous, logs);
}

/** Returns the earliest time at which the previous leader may have stopped serving. */
function findEarliestStart(vacancy: Vacancy, logs: LogEvidence): number {
  const { previous, startMs } = vacancy;
  if (previous === null) return -Infinity;
  const downtime = logs.downtimes.find(
    ({ member, earliestStartMs, endMs }) =>
      member === previous.leader && earliestStartMs <= startMs && startMs <= endMs,
  );
  if (downtime === undefined) return findEarliestUnseenFailure(previous, logs);

  // From etcd 3.3 on, a leader rejects client requests during its shutdown, although it still leads.
  if (downtime.exit === "stopped") {
    const version = toComparableVersion(processOf(downtime.exitLine!).version);
    return version !== null && version >= toComparableVersion("3.3")! ? downtime.startMs : startMs;
  }

  // Unless a follower timed out, the leader may have exited right after writing its last line.
  const wasNoticed = logs.leaderless.some(
    (loss) =>
      !loss.isStart && loss.lostLeader === previous.leader && containsTime(vacancy, loss.startMs),
  );
  return wasNoticed ? startMs : downtime.earliestStartMs;
}

/** If all followers were down, a leader that logged nothing since may have failed with the first. */
function findEarliestUnseenFailure(tenure: LeaderTenure, logs: LogEvidence): number {
  const { leader, startMs, endMs } = tenure;
  const leaderLog = logs.summaries.get(leader);
  if (leaderLog !== undefined && leaderLog.lastMs > endMs - causalOrderTimeIncrementMs)
    return endMs;

  const exitTimes = listRestartsWithoutLeader(tenure, logs).map((restart) => {
    const downtime = logs.downtimes.findLast(
      (own) => own.member === restart.member && own.startMs <= restart.startMs,
    );
    return downtime?.earliestStartMs ?? -Infinity;
  });
  return Math.max(startMs, Math.min(endMs, ...exitTimes));
}

/** Begins a new outage where exits take the quorum, even if no leader was elected in between. */
export function splitAtQuorumLoss(outage: LeaderOutage, logs: LogEvidence): LeaderOutage[] {
  const isQuorumDown = (ms: number) => leavesNoQuorum(listMembers(logs.downtimes, ms), logs, ms);
  // No election can be held sooner, so exits until then count as one fault.
  const onsetMs = outage.startMs + logs.electionMs;
  if (outage.previous === null || !outage.isClusterWide || isQuorumDown(onsetMs)) return [outage];

  const decisive = logs.downtimes.find(
    ({ earliestStartMs, exitLine, exitMs }) =>
      exitLine !== null &&
      earliestStartMs > onsetMs &&
      exitMs < outage.endMs &&
      isQuorumDown(exitMs),
  );
  if (decisive === undefined) return [outage];
  const { exitMs } = decisive;
  return [
    { ...outage, endMs: exitMs - causalOrderTimeIncrementMs / 2, next: null },
    { ...outage, startMs: exitMs, earliestStartMs: exitMs },
  ];
}
