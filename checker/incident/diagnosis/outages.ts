/** Selects the outages that are worth reporting, and finds the length, cause and phases of each. */

import { maxBy } from "es-toolkit";
import type { LoggedOutage } from "#traces/logs/findings.ts";
import { isIntervalOngoing, containsTime } from "#traces/logs/history/intervals.ts";
import type { LogAnalysis } from "./analysis.ts";
import { type Cause, createOutageContext, findCause, type OutageContext } from "./causes.ts";
import { showsWholeOutage } from "./certainty.ts";
import { leavesNoQuorum } from "./contact.ts";
import type { LeaderOutage } from "./leadership.ts";
import { listMembers, findDisconnectedMembers } from "./lifecycle.ts";
import { listPhases, type Phase } from "./phases.ts";

type OutageLength = Pick<LoggedOutage, "durationMs" | "maxDurationMs" | "ongoing">;

export interface Outage extends LeaderOutage, OutageLength, Pick<OutageContext, "events"> {
  readonly cause: Cause;
  readonly phases: readonly Phase[];
}

/**
 * Returns the outages for which a log shows that a member had no leader. The time before a new
 * cluster elects its first leader is not an outage.
 */
export const listReportedOutages = (whole: LogAnalysis): Outage[] =>
  whole.outages.flatMap((outage) => {
    const logs = whole.during(outage);
    if ((outage.isBootstrap && outage.next !== null) || isNormalStart(outage, logs)) return [];
    if (!outage.isClusterWide && listWitnesses(outage, logs).length === 0) return [];
    const context = createOutageContext(outage, logs);
    const cause = findCause(context);
    const length = measureOutage(outage, logs);
    // The real timeout may be longer than its guess, so a short stall then needs a member that noticed it.
    const isGuessed = cause.sign === "stall" && logs.getTimers(outage).alternatives !== undefined;
    if (isGuessed && !outage.witnesses[0] && length.durationMs < logs.maxTimeoutMs) return [];
    // A step-down is dated back by the election timeout, so a guess at that gives no upper bound.
    const isDatedByGuess =
      cause.kind === "leaderLostQuorum" && logs.getTimers(outage).alternatives !== undefined;
    const isBounded = !isDatedByGuess && showsWholeOutage(outage, cause.kind, logs);
    const maxDurationMs = isBounded ? length.maxDurationMs : null;
    const phases = listPhases(cause, context);
    return { ...outage, ...length, maxDurationMs, events: context.events, cause, phases };
  });

/** Tests whether members had no leader only because they, or their logs, had just begun. */
function isNormalStart(outage: LeaderOutage, logs: LogAnalysis): boolean {
  const { previous, next, startMs } = outage;
  const { leaderless, downtimes, lastMs, failoverMs, staleLogMs } = logs;
  const losses = leaderless.filter((loss) => containsTime(outage, loss.startMs));
  const exits = downtimes.filter(
    (down) => down.earliestStartMs > -Infinity && containsTime(outage, down.startMs),
  );
  const endMs = Math.min(outage.endMs, lastMs);
  if (losses.length === 0) return false;
  if (losses.every(({ isStart }) => isStart)) {
    // The members of a cluster do not start at the same instant, so the first campaigns may fail.
    const waitedMs =
      endMs - Math.min(...losses.map(({ campaigns }) => campaigns[0]?.timeMs ?? endMs));
    if (previous === null)
      return (
        exits.length === 0 && (next === null ? waitedMs < logs.electionMs : waitedMs < staleLogMs)
      );
    const hasKeptLeader = !outage.isClusterWide && next?.term === previous.term;
    return hasKeptLeader && waitedMs < failoverMs && exits.every(({ exit }) => exit === "stopped");
  }
  if (
    previous !== null ||
    next === null ||
    exits.length > 0 ||
    losses.some(({ lostLeader }) => lostLeader !== null)
  )
    return false;
  // An excerpt that was cut from the middle of one election can only be about that election.
  const { line } = losses[0]!.first;
  const isExcerpt =
    line.source === "raft" &&
    line.parsed.kind !== "startingElection" &&
    logs.memberIds.length > 1 &&
    logs.history.sources.every(({ raft, noise }) => noise < raft) &&
    lastMs < endMs + failoverMs;
  return endMs - startMs < failoverMs && !isExcerpt;
}

/** Some log formats have timestamps in whole seconds, so smaller differences mean nothing. */
const coarsestResolutionMs = 1000;

/**
 * Returns the outage that lasts to the end of the logs, or else the longest. Those of the whole
 * cluster are preferred. A leadership transfer is routine, and the log of a stopped leader ends in one.
 */
export function findDefaultOutage(all: readonly Outage[], hasFailure = false): Outage | undefined {
  // A brief handover must not pass for the cause while a failure lasts.
  const isBrief = (own: Outage) => own.durationMs <= coarsestResolutionMs;
  const outages = all.filter(
    (own) => !(hasFailure && own.cause.kind === "transfer" && isBrief(own)),
  );
  const present = outages.findLast(({ ongoing }) => ongoing);
  if (
    present &&
    (present.cause.kind !== "transfer" ||
      present.isClusterWide ||
      present.durationMs > coarsestResolutionMs)
  )
    return present;
  const findLongest = (candidates: readonly Outage[]) =>
    maxBy(candidates, ({ durationMs }) => durationMs);
  const ofCluster = findLongest(outages.filter(({ isClusterWide }) => isClusterWide));
  if (ofCluster === undefined) return findLongest(outages);
  if (ofCluster.cause.kind !== "transfer") return ofCluster;
  const minMs = ofCluster.durationMs + coarsestResolutionMs;
  return findLongest(outages.filter(({ durationMs }) => durationMs > minMs)) ?? ofCluster;
}

function measureOutage(
  outage: LeaderOutage,
  { lastMs, leader, leaderless, summaries }: LogAnalysis,
): OutageLength {
  const ongoing = isIntervalOngoing(outage);
  // If the outage is ongoing but the current leader is unknown, an election may be missing from the
  // logs. In that case, measure the outage only up to the last time that any member reports having
  // no leader.
  const provedMs =
    ongoing && leader.state === "unknown"
      ? leaderless.reduce(
          (latest, { member, endMs }) =>
            Math.max(latest, Math.min(endMs, summaries.get(member)!.lastMs)),
          outage.startMs,
        )
      : Infinity;
  const endMs = Math.max(outage.startMs, Math.min(outage.endMs, lastMs, provedMs));
  const maxMs = Math.round(endMs - outage.earliestStartMs);
  return {
    durationMs: Math.round(endMs - outage.startMs),
    maxDurationMs: ongoing || maxMs === Infinity ? null : maxMs,
    ongoing,
  };
}

/** Returns the members whose logs show that they had no leader for the length of the outage. */
export function listWitnesses(outage: LeaderOutage, logs: LogAnalysis): string[] {
  const { summaries, staleLogMs } = logs;
  const endMs = outage.startMs + measureOutage(outage, logs).durationMs;
  return outage.witnesses.filter((id) => {
    const { events, lastMs } = summaries.get(id)!;
    const beginsInTime = events[0]!.timeMs <= outage.startMs + staleLogMs;
    return beginsInTime && lastMs >= endMs - staleLogMs;
  });
}

/** Tests whether an ongoing outage is the cluster's, since a minority may merely be cut off. */
export function isClusterStillDown({ isClusterWide }: LeaderOutage, logs: LogAnalysis): boolean {
  const unavailable = [
    ...listMembers([...logs.leaderless, ...logs.downtimes], Infinity),
    ...findDisconnectedMembers(logs.lastMs, logs).keys(),
  ];
  return isClusterWide || leavesNoQuorum(unavailable, logs);
}

/** Tests whether a leader handed over on request, and sooner than a follower would have missed it. */
export const isPlannedHandover = ({ cause, durationMs, ongoing }: Outage, logs: LogAnalysis) =>
  cause.sign === "transfer" && cause.hasWon && !ongoing && durationMs <= logs.electionMs;
