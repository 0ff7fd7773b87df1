/**
 * Selects the outages that are worth reporting, adds the length, cause and phases of each, and chooses
 * the one that the report is about.
 *
 * Not every time without a leader is news. Take logs with a cluster's first election, a handover of
 * 20 ms, and a crash of the leader. The report omits the first, lists the second, and analyzes the third.
 */

import { maxBy } from "es-toolkit";

import type { LogAnalysis } from "./analysis.ts";
import type { Cause } from "./causes/cause.ts";
import { createOutageContext, listCampaigns, type OutageContext } from "./causes/context.ts";
import { findCause } from "./causes/find-cause.ts";
import { findDisconnectedMembers } from "./connections.ts";
import { leavesNoQuorum } from "./contact.ts";
import { findFatalExit } from "./failures.ts";
import type { LeaderOutage } from "./leadership.ts";
import { listMembersAtEnd } from "./lifecycle.ts";
import { isNormalStart } from "./normal-starts.ts";
import {
  areTimersGuessed,
  findProvedEndMs,
  measureOutage,
  type OutageLength,
} from "./outage-length.ts";
import { listPhases } from "./phases/list-phases.ts";
import type { Phase } from "./phases/phase.ts";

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
