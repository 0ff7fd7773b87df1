/**
 * Lists all outages in the logs, each with its cause. It combines those of the whole cluster
 * (cluster-outages.ts) with those that only some members logged (member-outages.ts).
 */

import { sortBy } from "es-toolkit";

import { findCause, type Cause } from "./cause.ts";
import { findClusterOutages } from "./cluster-outages.ts";
import { findEvidence, type Evidence } from "./evidence.ts";
import { isFirstCampaign, type Fact } from "./facts.ts";
import { listFullDiskExits } from "./full-disk.ts";
import type { Logs } from "./logs.ts";
import { findMemberOutages } from "./member-outages.ts";
import {
  findContributingRemoval,
  findRemovalOfLeader,
  type Removal,
} from "./membership-changes.ts";
import { maxQuietTimeouts, measureLoggedMs, type Outage } from "./outage.ts";

export interface ExplainedOutage extends Outage {
  readonly cause: Cause;
  readonly evidence: Evidence;
  /** The exits in the cause whose reason was a full disk. */
  readonly fullDiskExits: readonly Fact[];
  /** The removal of the leader, or of a member with which the cluster would have tolerated the fault. */
  readonly removal: Removal | null;
  /** Whether a new member had yet to find its first leader. */
  readonly precedesFirstLeader: boolean;
}

/** Lists the outages in chronological order. The first election of a new cluster is one only if it is late. */
export function findOutages(logs: Logs): ExplainedOutage[] {
  const ofCluster = findClusterOutages(logs);
  const ofMembers = findMemberOutages(ofCluster, logs);
  const all = [...ofCluster.filter((outage) => !isEndOfAny(outage, ofMembers)), ...ofMembers];
  return sortBy(all, [({ trigger }) => trigger.timeMs])
    .map((outage) => explainOutage(outage, logs))
    .filter((outage) => !outage.precedesFirstLeader || outage.isOngoing || !isBrief(outage));
}

export function explainOutage(outage: Outage, logs: Logs): ExplainedOutage {
  const cause = findCause(outage, logs);
  return {
    ...outage,
    cause,
    evidence: findEvidence(cause, outage, logs),
    fullDiskExits: listFullDiskExits(cause),
    removal:
      findRemovalOfLeader(cause, outage, logs) ?? findContributingRemoval(cause, outage, logs),
    precedesFirstLeader: precedesFirstLeader(outage, logs),
  };
}

/** Tests whether an outage took no longer than an ordinary election may. */
export const isBrief = (outage: Outage): boolean =>
  measureLoggedMs(outage) <= maxQuietTimeouts * outage.timeoutMs;

/**
 * If most members lose power, only their restarts prove that the cluster has no leader. The election that
 * follows is no second outage, but the end of the one that the survivors have logged.
 */
function isEndOfAny(outage: Outage, ofMembers: readonly Outage[]): boolean {
  const { trigger, last, isOngoing, timeoutMs } = outage;
  if (trigger.kind !== "started" || isOngoing || !isBrief(outage)) return false;
  return ofMembers.some(
    (longer) =>
      longer.trigger.timeMs < trigger.timeMs &&
      longer.last.timeMs >= last.timeMs &&
      longer.last.timeMs <= last.timeMs + maxQuietTimeouts * timeoutMs,
  );
}

/** A member that has never run starts in term 0. If that line is missing, its campaign still shows it. */
function precedesFirstLeader({ formerLeader, first, last }: Outage, logs: Logs): boolean {
  if (formerLeader !== null) return false;
  if (isFirstCampaign(first)) return true;
  return logs.listFacts("started").some(({ term, timeMs }) => term === 0 && timeMs <= last.timeMs);
}
