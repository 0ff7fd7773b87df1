/**
 * Finds the outages between the *tenures*, which are the periods in which a leader served.
 *
 *     tenures    aaaaaaaaaa      b     cccccccccc~~~~~cccccccccc
 *     outages              111111111111          22222
 *
 * There is one outage for each fault, which is not the same as one for each change of leader:
 *
 * - A leader that falls at once to the same fault, as b does, does not end an outage.
 * - A leader that stalls (~), as c does, causes an outage although it keeps its term.
 * - If members exit during an outage and leave no quorum, that begins another outage.
 */

import { leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import type { LeaderOutage, LeaderTenure } from "#checker/incident/diagnosis/leadership.ts";
import { listMembers, type LogEvidence } from "#checker/incident/diagnosis/lifecycle.ts";
import { causalOrderTimeIncrementMs } from "#traces/logs/history/causal-order.ts";
import { firstLeaderTerm } from "#traces/logs/history/data-periods.ts";
import { containsTime, isIntervalOngoing } from "#traces/logs/history/intervals.ts";
import { beginsWithFirstStart } from "#traces/logs/history/observations.ts";
import { endsByNewFault } from "./brief-tenures.ts";
import { addExtent, listCertainLosses, type OutagePeriod } from "./outage-extent.ts";

/** Returns the outages before, between and after the tenures, in chronological order. */
export function findOutagesBetweenTenures(
  tenures: readonly LeaderTenure[],
  logs: LogEvidence,
): LeaderOutage[] {
  const withoutStalls = tenures.flatMap((tenure) => splitAtStalls(tenure, logs));
  const firstElectionMs = tenures[0]?.startMs ?? Infinity;
  const outages: LeaderOutage[] = [];

  // As `previous`, null stands for the start of the logs, and as `next` for their end.
  let previous: LeaderTenure | null = null;
  for (const next of [...withoutStalls, null]) {
    const period: OutagePeriod | null =
      previous === null
        ? findInitialOutage(next, firstElectionMs, logs)
        : findOutageBetween(previous, next);
    // If the outage goes on, keep `previous`, so that the outage extends to the tenure after `next`.
    if (period !== null && outlastsNextLeader(period, logs)) continue;

    if (period !== null) outages.push(addExtent(period, logs));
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
    const isOfTenure = stall.member.id === tenure.leader && containsTime(tenure, stall.timeMs);
    const hasTimestamp = stall.ms !== null;
    if (!isOfTenure || !hasTimestamp || durationMs < logs.electionMs) continue;

    // A stall is logged when it ends, as in `slow fdatasync took 1.9s`.
    parts.push({ ...rest, endMs: Math.max(rest.startMs, stall.timeMs - durationMs) });
    rest = { ...tenure, first: stall, startMs: stall.timeMs };
  }
  return [...parts, rest];
}

/** Returns the outage with which the logs begin, or null if no member lacks a leader before `next`. */
function findInitialOutage(
  next: LeaderTenure | null,
  firstElectionMs: number,
  logs: LogEvidence,
): OutagePeriod | null {
  const [firstLoss] = listCertainLosses(logs);
  if (firstLoss === undefined) return null;
  const { startMs } = firstLoss;
  const isLeaderFirst = next !== null && Math.min(next.startMs, next.first.timeMs) < startMs;
  if (isLeaderFirst) return null;

  // If the lines of a new cluster's start are missing, the term still shows its first election.
  const isFirstElection = next?.term === firstLeaderTerm && !hadLeaderBefore(firstElectionMs, logs);
  const isBootstrap = beginsWithNewCluster(logs) || isFirstElection;
  return { startMs, endMs: next?.startMs ?? Infinity, previous: null, next, isBootstrap };
}

/** A member that campaigns from the term of a cluster's first leader has already lost that leader. */
function hadLeaderBefore(timeMs: number, logs: LogEvidence): boolean {
  const campaigns = logs.raftEvents("startingElection").filter((line) => line.timeMs < timeMs);
  return campaigns.some(({ line }) => line.parsed.fields.term >= firstLeaderTerm);
}

/** Tests whether the first member to lack a leader had just been started for the first time. */
function beginsWithNewCluster(logs: LogEvidence): boolean {
  const [loss] = listCertainLosses(logs);
  return loss !== undefined && loss.isStart && beginsWithFirstStart(loss.first.member);
}

/** Returns null if `previous` lasts to the end of the logs, or into `next`. */
function findOutageBetween(previous: LeaderTenure, next: LeaderTenure | null): OutagePeriod | null {
  const endMs = next?.startMs ?? Infinity;
  if (isIntervalOngoing(previous) || previous.endMs > endMs) return null;
  return { startMs: previous.endMs, endMs, previous, next, isBootstrap: false };
}

/** Tests whether the next leader fell to the fault of this outage before it had become stable. */
function outlastsNextLeader({ previous, next }: OutagePeriod, logs: LogEvidence): boolean {
  if (next === null) return false;
  // A bootstrap is not reported, so it must not swallow an outage that follows it.
  if (previous === null && beginsWithNewCluster(logs)) return false;

  const isBrief = next.endMs - next.startMs < logs.maxTimeoutMs;
  return isBrief && !endsByNewFault(next, previous, logs);
}

/**
 * Splits an outage in two if later exits take the quorum. For example, the leader is cut off, and an
 * operator stops the other members before they have elected a successor.
 */
export function splitAtQuorumLoss(outage: LeaderOutage, logs: LogEvidence): LeaderOutage[] {
  if (outage.previous === null || !outage.isClusterWide) return [outage];
  const isQuorumDown = (ms: number) => leavesNoQuorum(listMembers(logs.downtimes, ms), logs, ms);

  // Exits before the first possible election count as a part of the first fault.
  const firstTimeoutMs = outage.startMs + logs.electionMs;
  if (isQuorumDown(firstTimeoutMs)) return [outage];

  const laterExits = logs.downtimes.filter(
    ({ exitLine, earliestStartMs, exitMs }) =>
      exitLine !== null && earliestStartMs > firstTimeoutMs && exitMs < outage.endMs,
  );
  const splitMs = laterExits.map(({ exitMs }) => exitMs).find(isQuorumDown);
  if (splitMs === undefined) return [outage];

  // An interval includes its end, so the first part must end just before the line of that exit.
  return [
    { ...outage, endMs: splitMs - causalOrderTimeIncrementMs / 2, next: null },
    { ...outage, startMs: splitMs, earliestStartMs: splitMs },
  ];
}
