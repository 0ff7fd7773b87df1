/**
 * Chooses which outage to explain: one that is still going on, or else the one that stopped the service
 * for the longest time. That need not be the longest outage. Here we choose the second, because a and b
 * kept serving while c was partitioned:
 *
 *     10:41:08  c had no leader for 12 s, and then followed a again, in the same term
 *     10:41:30  no stable leader for 1 s
 *
 * But if c is the only survivor of a power loss, its outage is all that the logs show of the cluster's.
 * So a member's outage counts in full, unless the logs show that the leader kept working.
 */

import { maxBy } from "es-toolkit";

import { isKind, lacksLeader, leaderOf, selectFacts, sliceByTime } from "./facts.ts";
import { leaveNoQuorum, type Logs } from "./logs.ts";
import {
  beganWithTimeout,
  maxQuietTimeouts,
  measureLoggedMs,
  measureSilenceMs,
  type Outage,
} from "./outage.ts";
import { isBrief, type ExplainedOutage } from "./outages.ts";

export function chooseOutage(
  all: readonly ExplainedOutage[],
  logs: Logs,
): ExplainedOutage | undefined {
  // A partitioned leader can lack a leader for longer than the rest of the cluster does. Ignore such an
  // outage of one member, so that we explain the cluster's outage within it.
  const ofMembers = all.filter(({ isClusterWide }) => !isClusterWide);
  const ofCluster = all.filter((outage) => outage.isClusterWide && isLossOfLeader(outage));
  const outages = all.filter(
    (outage) => outage.isClusterWide || !ofCluster.some((loss) => includesStart(outage, loss)),
  );

  const ongoing = outages.filter(({ isOngoing, last }) => isOngoing && last.kind !== "exited");
  const weigh = (outage: ExplainedOutage) => estimateLengthMs(outage, logs);
  if (ongoing.length > 0)
    return ongoing.find(({ isClusterWide }) => isClusterWide) ?? maxBy(ongoing, weigh);

  const cost = (outage: ExplainedOutage) => estimateCostMs(outage, ofMembers, logs);
  const costly = outages.filter((outage) => cost(outage) > 0);
  return maxBy(costly, cost) ?? maxBy(outages, weigh);
}

/** Tests whether a leader was lost, which it is not in a leadership transfer or a follower's quick restart. */
function isLossOfLeader(outage: ExplainedOutage): boolean {
  return outage.cause.kind !== "handover" && !isQuickRestart(outage);
}

function isQuickRestart(outage: Outage): boolean {
  const { trigger, last, formerLeader } = outage;
  const keepsLeader = last.kind === "follows" && last.leader === formerLeader;
  return trigger.kind === "started" && keepsLeader && isBrief(outage);
}

/**
 * Tests whether a member's outage includes the start of the cluster's. A member that lost the same
 * leader may notice that a few timeouts later.
 */
function includesStart(ofMember: Outage, ofCluster: Outage): boolean {
  const { trigger, last, formerLeader, timeoutMs } = ofMember;
  const isSameLoss =
    formerLeader === ofCluster.formerLeader && formerLeader !== leaderOf(ofCluster.last);
  const fromMs = trigger.timeMs - (isSameLoss ? maxQuietTimeouts * timeoutMs : 0);
  return fromMs <= ofCluster.trigger.timeMs && ofCluster.trigger.timeMs <= last.timeMs;
}

/** Estimates for how long an outage kept a cluster that had been serving from doing so. It may be 0 or less. */
function estimateCostMs(
  outage: ExplainedOutage,
  ofMembers: readonly ExplainedOutage[],
  logs: Logs,
): number {
  // The members of a new cluster are often started minutes apart, which must not hide a later outage.
  if (outage.precedesFirstLeader || isQuickRestart(outage)) return 0;

  const lengthMs = estimateLengthMs(outage, logs);
  if (outage.isClusterWide) {
    const earlier = ofMembers.filter((ofMember) => isEarlySign(ofMember, outage, logs));
    return Math.max(lengthMs, ...earlier.map((each) => estimateCostMs(each, [], logs)));
  }
  if (!keepsLeadership(outage, logs)) return lengthMs;

  // A leader that stalls for a part of the time stays in charge, but serves nobody meanwhile.
  const [stall] = selectFacts(outage.evidence, "stalled");
  return Math.min(lengthMs, stall?.durationMs ?? 0);
}

/** This only ranks outages, so unlike the length that is printed, it need not be a lower bound. */
function estimateLengthMs(outage: ExplainedOutage, logs: Logs): number {
  const { cause, trigger, facts, timeoutMs } = outage;
  const loggedMs = measureLoggedMs(outage);
  // A leadership transfer is planned, so we prefer an unplanned outage of about the same length.
  if (cause.kind === "handover") return loggedMs - timeoutMs / 2;
  if (beganWithTimeout(outage)) return loggedMs + timeoutMs;

  const silenceMs = measureSilenceMs(outage, logs);
  if (silenceMs > 0) return loggedMs + silenceMs;

  // If no line shows when a majority died, its outage counts as longer than an ordinary election.
  const restarted = selectFacts(facts, "started").map(({ member }) => member);
  const hasUnseenStart =
    trigger.kind === "started" && leaveNoQuorum(restarted, trigger.timeMs, logs);
  return loggedMs + (hasUnseenStart ? maxQuietTimeouts * timeoutMs : 0);
}

/**
 * Tests whether a member's outage is the beginning of the cluster's. A leader that is paused or loses power
 * logs nothing until it is back, so only the survivor's campaigns show for how long it was away.
 */
function isEarlySign(ofMember: ExplainedOutage, ofCluster: Outage, logs: Logs): boolean {
  const { formerLeader, evidence } = ofMember;
  if (formerLeader !== ofCluster.formerLeader || !includesStart(ofMember, ofCluster)) return false;
  return (
    evidence[0]?.kind === "stalled" || findNextFactOfLeader(ofMember, logs)?.kind === "started"
  );
}

/** Tests whether the logs show that the cluster's leader was still in charge at the end of a member's outage. */
function keepsLeadership(outage: Outage, logs: Logs): boolean {
  const { trigger, last, formerLeader } = outage;
  const earlier = sliceByTime(logs.facts, 0, trigger.timeMs);
  const known = selectFacts(earlier, "elected", "follows").at(-1);
  const [next] = selectFacts(sliceByTime(logs.facts, last.timeMs), "elected", "follows");
  const isSameLeadership = known
    ? next?.term === known.term
    : next && leaderOf(next) === formerLeader;
  if (isSameLeadership && next!.kind === "follows") return true;
  if (leaderOf(last) !== null) return false;

  // The member's outage ended without a leader. The leader was still working if its own next line is an
  // ordinary one, such as a report that it lost this member.
  const sign = findNextFactOfLeader(outage, logs);
  return sign !== undefined && !lacksLeader(sign) && !isKind(sign, "stalled");
}

const findNextFactOfLeader = ({ formerLeader, trigger }: Outage, logs: Logs) =>
  formerLeader === null
    ? undefined
    : sliceByTime(logs.listFactsOf(formerLeader), trigger.timeMs)[0];
