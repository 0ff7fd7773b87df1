/**
 * Selects the outages that are worth reporting, adds the length, cause and phases of each, and chooses
 * the one that the report is about.
 *
 * Not every time without a leader is news. A cluster that has just been started has none either:
 *
 *     10:00:00  a: restarting local member
 *     10:00:01  a: is starting a new election at term 2      b and c have not started yet
 *     10:00:03  a: became leader at term 3
 */

import { maxBy } from "es-toolkit";

import { containsTime } from "#traces/logs/history/intervals.ts";
import type { MemberLeaderlessInterval } from "#traces/logs/history/member-summary.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { Cause } from "./causes/cause.ts";
import { createOutageContext, listCampaigns, type OutageContext } from "./causes/context.ts";
import { findCause } from "./causes/find-cause.ts";
import { findDisconnectedMembers } from "./connections.ts";
import { leavesNoQuorum } from "./contact.ts";
import { findFatalExit } from "./failures.ts";
import type { LeaderOutage } from "./leadership.ts";
import { listMembersAtEnd, type MemberDowntime } from "./lifecycle.ts";
import {
  areTimersGuessed,
  findProvedEndMs,
  measureOutage,
  type OutageLength,
} from "./outage-length.ts";
import { listPhases, type Phase } from "./phases.ts";

export interface Outage extends LeaderOutage, OutageLength, Pick<OutageContext, "events"> {
  readonly cause: Cause;
  readonly phases: readonly Phase[];
}

/** Returns the outages that an operator should hear of, in chronological order. */
export function listReportedOutages(analysis: LogAnalysis): Outage[] {
  return analysis.outages.flatMap((outage) => {
    const logs = analysis.during(outage);
    const isFinishedBootstrap = outage.isBootstrap && outage.next !== null;
    const isUnobserved = !outage.isClusterWide && listObservers(outage, logs).length === 0;
    if (isFinishedBootstrap || isUnobserved || isNormalStart(outage, logs)) return [];

    const context = createOutageContext(outage, logs);
    const cause = findCause(context);
    const length = measureOutage(outage, cause.kind, logs);
    if (cause.sign === "stall" && mayBeHarmlessStall(outage, length, logs)) return [];
    if (isOnlyFailedStart(context, cause, outage, logs)) return [];
    const phases = listPhases(cause, context);
    return { ...outage, ...length, events: context.events, cause, phases };
  });
}

/** A stall of 1.3 s that no member noticed is no outage if the real timeout is 2 s, and not 1 s. */
function mayBeHarmlessStall(outage: LeaderOutage, { durationMs }: OutageLength, logs: LogAnalysis) {
  const wasNoticed = outage.observers.length > 0;
  return !wasNoticed && durationMs < logs.maxTimeoutMs && areTimersGuessed(outage, logs);
}

/**
 * A member that fails to start has no leader between its first line and its error. That is reported as
 * a failure, and says nothing about the others, whose logs may simply begin after their last election.
 */
function isOnlyFailedStart(
  { events }: OutageContext,
  cause: Cause,
  { isClusterWide, observers }: LeaderOutage,
  logs: LogAnalysis,
): boolean {
  if (isClusterWide || cause.sign !== "noKnownLeader") return false;
  if (listCampaigns(events).length > 0) return false;
  return observers.every((id) => findFatalExit(id, logs) !== undefined);
}

/** Tests whether members had no leader only because they, or their logs, had just begun. */
function isNormalStart(outage: LeaderOutage, logs: LogAnalysis): boolean {
  const losses = logs.leaderless.filter((loss) => containsTime(outage, loss.startMs));
  if (losses.length === 0) return false;
  // An exit from before a log begins is not part of what the logs show.
  const exits = logs.downtimes.filter(
    ({ earliestStartMs, startMs }) => earliestStartMs > -Infinity && containsTime(outage, startMs),
  );
  const areAllStarts = losses.every(({ isStart }) => isStart);

  if (outage.previous !== null)
    return areAllStarts && isRoutineRestart(outage, losses, exits, logs);
  if (exits.length > 0) return false;
  return areAllStarts ? isPromptStart(outage, losses, logs) : isFirstElection(outage, losses, logs);
}

type Losses = readonly MemberLeaderlessInterval[];

/** Returns how long an outage lasted after its first campaign, or 0 if it has none. */
function measureCampaigningMs(outage: LeaderOutage, losses: Losses, logs: LogAnalysis): number {
  const endMs = Math.min(outage.endMs, logs.lastMs);
  return endMs - Math.min(...losses.map(({ campaigns }) => campaigns[0]?.timeMs ?? endMs));
}

/** Tests whether members were stopped on purpose, and soon found the same leader again. */
function isRoutineRestart(
  outage: LeaderOutage,
  losses: Losses,
  exits: readonly MemberDowntime[],
  logs: LogAnalysis,
): boolean {
  const hasKeptLeader = !outage.isClusterWide && outage.next?.term === outage.previous?.term;
  return (
    hasKeptLeader &&
    exits.every(({ exit }) => exit === "stopped") &&
    measureCampaigningMs(outage, losses, logs) < logs.failoverMs
  );
}

/**
 * The members of a cluster do not start at the same instant, so the first campaigns may fail. But if
 * the logs end without a leader, only one campaign that is still under way is normal.
 */
function isPromptStart(outage: LeaderOutage, losses: Losses, logs: LogAnalysis): boolean {
  const allowedMs = outage.next === null ? logs.electionMs : logs.staleLogMs;
  return measureCampaigningMs(outage, losses, logs) < allowedMs;
}

/** Tests whether logs that lack the members' starts begin with a quick election, and no lost leader. */
function isFirstElection(outage: LeaderOutage, losses: Losses, logs: LogAnalysis): boolean {
  if (outage.next === null || losses.some(({ lostLeader }) => lostLeader !== null)) return false;
  const endMs = Math.min(outage.endMs, logs.lastMs);
  if (endMs - outage.startMs >= logs.failoverMs) return false;

  // Whoever cuts an excerpt from the middle of one election, and little else, asks about that election.
  const { line } = losses[0]!.first;
  const beginsMidway = line.source === "raft" && line.parsed.kind !== "startingElection";
  const hasLittleElse =
    logs.history.sources.every(({ raft, noise }) => noise < raft) &&
    logs.lastMs < endMs + logs.failoverMs;
  return !(beginsMidway && hasLittleElse && logs.memberIds.length > 1);
}

/** Some log formats have timestamps in whole seconds, so smaller differences mean nothing. */
const coarsestResolutionMs = 1000;

const isTransfer = ({ cause }: Outage): boolean => cause.kind === "transfer";

const isBriefTransfer = (outage: Outage): boolean =>
  isTransfer(outage) && outage.durationMs <= coarsestResolutionMs;

const findLongest = (outages: readonly Outage[]) => maxBy(outages, ({ durationMs }) => durationMs);

/**
 * Chooses the outage to analyze if the user names none: one that lasts to the end of the logs, or else
 * the longest of the whole cluster, or else the longest of any member. A leadership transfer is
 * routine, so it gives way to anything that matters more.
 *
 * @param hasFailure - Whether a member is broken, or an alarm is raised, when the logs end.
 */
export function findDefaultOutage(all: readonly Outage[], hasFailure = false): Outage | undefined {
  // A brief handover must not pass for the cause of a failure that lasts.
  const outages = hasFailure ? all.filter((outage) => !isBriefTransfer(outage)) : all;

  // The log of a stopped leader ends in a transfer, which then only seems to be ongoing.
  const present = outages.findLast(({ ongoing }) => ongoing);
  if (present && (present.isClusterWide || !isBriefTransfer(present))) return present;

  const ofCluster = findLongest(outages.filter(({ isClusterWide }) => isClusterWide));
  if (ofCluster === undefined) return findLongest(outages);
  if (!isTransfer(ofCluster)) return ofCluster;

  const minMs = ofCluster.durationMs + coarsestResolutionMs;
  return findLongest(outages.filter(({ durationMs }) => durationMs > minMs)) ?? ofCluster;
}

/** Returns the observers whose logs cover an outage, give or take a few campaigns at either end. */
export function listObservers(outage: LeaderOutage, logs: LogAnalysis): string[] {
  const endMs = findProvedEndMs(outage, logs);
  return outage.observers.filter((id) => {
    const { events, lastMs } = logs.summaries.get(id)!;
    const beginsInTime = events[0]!.timeMs <= outage.startMs + logs.staleLogMs;
    return beginsInTime && lastMs >= endMs - logs.staleLogMs;
  });
}

/** Tests whether an ongoing outage is the cluster's, since a minority may merely be cut off. */
export function isClusterStillDown({ isClusterWide }: LeaderOutage, logs: LogAnalysis): boolean {
  const unavailable = [
    ...listMembersAtEnd([...logs.leaderless, ...logs.downtimes]),
    ...findDisconnectedMembers(logs.lastMs, logs).keys(),
  ];
  return isClusterWide || leavesNoQuorum(unavailable, logs);
}

/** Tests whether a leader handed over on request, and sooner than a follower would have missed it. */
export const isPlannedHandover = ({ cause, durationMs, ongoing }: Outage, logs: LogAnalysis) =>
  cause.sign === "transfer" && cause.hasWon && !ongoing && durationMs <= logs.electionMs;
