/**
 * Finds how a member came by the higher term with which it deposed the leader. There are two ways:
 *
 * - It was cut off, and each of its unanswered campaigns raised its term.
 * - It restarted. etcd then advances the election timer to save time (the *tick advance*), so the
 *   member may campaign before the leader has connected to it.
 */

import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import type { LoggedElectionEvent } from "#traces/logs/history/member-summary.ts";
import { filterElectionEventsByKind } from "#traces/logs/history/observations.ts";
import { processOf } from "#traces/logs/history/settings.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { Cause } from "./causes/cause.ts";
import type { OutageContext } from "./causes/context.ts";
import { findCutOffMembers } from "./contact.ts";
import type { LeaderOutage } from "./leadership.ts";

type Campaign = LoggedElectionEvent & { readonly kind: "campaign" };

export interface AdvancedCampaign {
  readonly campaign: Campaign;
  /** The first line of Raft after the restart. */
  readonly start: HistoryEvent;
}

/** Lists the campaigns of the members whose higher term caused an outage. */
function listDisruptiveCampaigns({ kind, members }: Cause, logs: LogAnalysis): Campaign[] {
  if (kind !== "higherTerm") return [];
  return filterElectionEventsByKind("campaign", logs.electionEvents).filter(
    ({ member, by }) => members.includes(member) && by === "timeout",
  );
}

/**
 * Finds a campaign of the disruptive member, in an outage or just before it, that followed a restart by
 * less than the shortest election timeout. Only the tick advance makes a server so quick.
 */
export function findAdvancedCampaign(
  cause: Cause,
  { startMs, endMs }: LeaderOutage,
  logs: LogAnalysis,
): AdvancedCampaign | undefined {
  const all = listDisruptiveCampaigns(cause, logs);
  for (const campaign of sliceByTime(all, startMs - logs.electionMs, endMs)) {
    const { version, settings } = processOf(campaign.event);
    if (version === null || settings.tickAdvance === false) continue;
    const start = findRaftStartAfterRestart(campaign.event, logs);
    const [from, to] = [start?.line.timestamp, campaign.event.line.timestamp];
    if (start === undefined || !from || !to) continue;

    const { tickMs, electionTick } = logs.getTimers({ startMs, endMs });
    const timeoutMs = settings.electionMs ?? electionTick * tickMs;
    const longestPossibleWaitMs = to.ms - from.ms + to.resolutionMs;
    // Without the advance, the wait is the timeout at least. Half a tick allows for jitter.
    if (longestPossibleWaitMs < timeoutMs - tickMs / 2) return { campaign, start };
  }
  return undefined;
}

/** Returns the line with which Raft started in the process that wrote a line, if that was a restart. */
function findRaftStartAfterRestart({ member, line }: HistoryEvent, logs: LogAnalysis) {
  const isEarlierInProcess = (other: HistoryEvent | null) =>
    other?.member === member &&
    other.line.process === line.process &&
    other.line.order < line.order;
  if (!logs.downtimes.some(({ restartLine }) => isEarlierInProcess(restartLine))) return undefined;
  return logs.raftEvents("becameFollower").find(isEarlierInProcess);
}

/** Finds the last campaign with which the disruptive member raised its term while it was cut off. */
export function findCampaignWhileCutOff(
  cause: Cause,
  { outage, logs }: OutageContext,
  advanced: AdvancedCampaign | undefined,
): Campaign | undefined {
  const leaderTerm = outage.previous?.term;
  if (leaderTerm == null) return undefined;
  const last = listDisruptiveCampaigns(cause, logs).findLast(
    (campaign) =>
      campaign !== advanced?.campaign &&
      campaign.timeMs + logs.reactionMs < outage.startMs &&
      campaign.term > leaderTerm,
  );
  if (last === undefined) return undefined;
  const cutOff = findCutOffMembers(last.member, last.timeMs + logs.reactionMs, logs);
  return cutOff.length > 0 ? last : undefined;
}
