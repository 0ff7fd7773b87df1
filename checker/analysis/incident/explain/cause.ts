/**
 * Classifies how an outage began. For example, if the leader logs "stepped down to follower since
 * quorum is not active", the cause is "leaderHeardNoQuorum". Each cause carries the facts that prove
 * it.
 *
 * A leader that is killed, paused or partitioned looks the same to its followers. All three therefore
 * get the cause "timeout", and evidence.ts looks for lines that tell them apart.
 */

import { uniqBy } from "es-toolkit";

import { selectDowntimes, type Downtime } from "./downtimes.ts";
import { findDisruption, type Disruption } from "./disruption.ts";
import { isKind, lacksLeader, selectFacts, sliceByTime, type Fact, type FactOf } from "./facts.ts";
import { leaveNoQuorum, type Logs } from "./logs.ts";
import { findCompletedTransfer, findSilentLossOfQuorum, type Outage } from "./outage.ts";

export type Cause =
  | Disruption
  /** `stop` is the request to stop that made the leader transfer its leadership, if there was one. */
  | { readonly kind: "handover"; readonly campaign: Fact; readonly stop: Fact | undefined }
  | { readonly kind: "unfinishedHandover"; readonly campaign: Fact }
  | { readonly kind: "noQuorum"; readonly downtimes: readonly Downtime[] }
  | { readonly kind: "leaderExited"; readonly exit: FactOf<"exited" | "failed"> }
  | { readonly kind: "leaderRestarted" | "startedWithoutLeader"; readonly start: Fact }
  | { readonly kind: "leaderHeardNoQuorum"; readonly stepDown: Fact }
  | { readonly kind: "higherTerm"; readonly receipt: FactOf<"deposed" | "enteredTerm"> }
  | { readonly kind: "timeout"; readonly campaigns: readonly Fact[] };

export function findCause(outage: Outage, logs: Logs): Cause {
  return (
    findDisruption(outage, logs) ??
    findPlannedTransfer(outage, logs) ??
    findLostQuorum(outage, logs) ??
    classifyTrigger(outage)
  );
}

function findPlannedTransfer(outage: Outage, logs: Logs): Cause | null {
  const campaign = findCompletedTransfer(outage, logs);
  if (campaign === null) return null;

  const { formerLeader, last, timeoutMs } = outage;
  const stops = sliceByTime(
    logs.listFacts("stopped"),
    last.timeMs - timeoutMs,
    last.timeMs + timeoutMs,
  );
  return { kind: "handover", campaign, stop: stops.find(({ member }) => member === formerLeader) };
}

/**
 * Returns the cause "noQuorum" if too many voters were down from half a timeout after the trigger until
 * a whole timeout after it. A shorter downtime does not count, because it may be only a reconnection.
 */
function findLostQuorum(outage: Outage, logs: Logs): Cause | null {
  const earlier = findSilentLossOfQuorum(outage, logs);
  if (earlier.length > 0) return { kind: "noQuorum", downtimes: earlier };

  const { trigger, last, isOngoing, timeoutMs } = outage;
  const [startMs, endMs] = [trigger.timeMs + timeoutMs / 2, trigger.timeMs + timeoutMs];
  if (!isOngoing && last.timeMs < endMs) return null;

  const voters = logs.listVoters(startMs)?.map(logs.nameOf);
  const downtimes = selectDowntimes(logs.downtimes, startMs, endMs).filter(
    ({ member }) => voters?.includes(member) ?? true,
  );
  const members = downtimes.map(({ member }) => member);
  return leaveNoQuorum(members, startMs, logs) ? { kind: "noQuorum", downtimes } : null;
}

/**
 * Returns the leader's own step-down or restart, if the leader belongs to a minority that lacks a
 * leader. That fact explains the outage better than the trigger, which may be a follower's later
 * campaign.
 */
function findLossOfLeadership(outage: Outage): Fact | undefined {
  const { trigger, facts, formerLeader, members, isClusterWide } = outage;
  if (isClusterWide || members.length === 1) return undefined;
  return sliceByTime(facts, 0, trigger.timeMs).find(
    (fact) => fact.member === formerLeader && members.includes(fact.member) && lacksLeader(fact),
  );
}

function classifyTrigger(outage: Outage): Cause {
  const { facts, formerLeader } = outage;
  const trigger = findLossOfLeadership(outage) ?? outage.trigger;
  if (isKind(trigger, "exited", "failed")) return { kind: "leaderExited", exit: trigger };
  if (trigger.kind === "lostQuorum") return { kind: "leaderHeardNoQuorum", stepDown: trigger };
  if (trigger.kind === "started") {
    const kind = trigger.member === formerLeader ? "leaderRestarted" : "startedWithoutLeader";
    return { kind, start: trigger };
  }

  const campaigns = selectFacts(sliceByTime(facts, 0, trigger.timeMs), "campaign", "preCampaign");
  const transfer = campaigns.find(({ by }) => by === "transfer");
  if (transfer !== undefined) return { kind: "unfinishedHandover", campaign: transfer };

  if (campaigns.length === 0 && isKind(trigger, "deposed", "enteredTerm"))
    return { kind: "higherTerm", receipt: trigger };
  return { kind: "timeout", campaigns: uniqBy(campaigns, ({ member }) => member) };
}
