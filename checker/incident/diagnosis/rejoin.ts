/** Tells how a member came by the higher term with which it deposed a leader, and why it was so quick. */

import type { OutageCause } from "#traces/logs/findings.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import { filterElectionEventsByKind } from "#traces/logs/history/observations.ts";
import type { LogAnalysis } from "./analysis.ts";
import { findCutOffMembers } from "./contact.ts";
import type { LeaderOutage } from "./leadership.ts";
import { processOf } from "#traces/logs/history/settings.ts";

type Cause = Pick<OutageCause, "kind" | "members">;

/** Lists the campaigns of the members whose higher term caused an outage. */
const listCampaigns = ({ kind, members }: Cause, { electionEvents, nameOf }: LogAnalysis) =>
  filterElectionEventsByKind("campaign", kind === "higherTerm" ? electionEvents : []).filter(
    ({ member, by }) => members.includes(nameOf(member)) && by === "timeout",
  );

/**
 * Finds a campaign of the disruptive member, in an outage or just before it, that followed a restart by less
 * than the shortest election timeout. Only a server that advances its timer at startup is so quick.
 *
 * @returns The campaign, and the first line of Raft after the restart.
 */
export function findAdvancedCampaign(
  cause: Cause,
  { startMs, endMs }: LeaderOutage,
  logs: LogAnalysis,
) {
  const { downtimes, raftEvents, electionMs } = logs;
  const campaigns = sliceByTime(listCampaigns(cause, logs), startMs - electionMs, endMs);
  for (const campaign of campaigns) {
    const { member, line } = campaign.event;
    const { version, settings } = processOf(campaign.event);
    if (version === null || settings.tickAdvance === false) continue;
    const isOfProcess = (other: HistoryEvent | null) =>
      other?.member === member &&
      other.line.process === line.process &&
      other.line.order < line.order;
    if (!downtimes.some(({ restartLine }) => isOfProcess(restartLine))) continue;
    const start = raftEvents("becameFollower").find(isOfProcess);
    const [from, to] = [start?.line.timestamp, line.timestamp];
    if (from == null || to === null) continue;
    const { tickMs, electionTick } = logs.getTimers({ startMs, endMs });
    const timeoutMs = settings.electionMs ?? electionTick * tickMs;
    if (to.ms - from.ms + to.resolutionMs < timeoutMs - tickMs / 2)
      return { campaign, start: start! };
  }
  return undefined;
}

/** Describes the campaign that raised a member's term while it was cut off, and an advanced timer. */
export function describeRejoin(cause: Cause, outage: LeaderOutage, logs: LogAnalysis) {
  const { nameOf, reactionMs } = logs;
  const statements = [];
  const advanced = findAdvancedCampaign(cause, outage, logs);
  const alone = listCampaigns(cause, logs).findLast(
    (campaign) =>
      campaign !== advanced?.campaign &&
      campaign.timeMs + reactionMs < outage.startMs &&
      campaign.term > (outage.previous?.term ?? Infinity),
  );
  if (alone && findCutOffMembers(alone.member, alone.timeMs + reactionMs, logs).length > 0) {
    const message = `While cut off, ${nameOf(alone.member)} campaigned for term ${alone.term}.`;
    statements.push({ message, lines: [alone.event] });
  }
  if (advanced !== undefined) {
    const { campaign, start } = advanced;
    const message = `${nameOf(campaign.member)} campaigned early, because its restart had advanced its timer (the tick advance).`;
    statements.push({ message, lines: [campaign.event, start] });
  }
  return statements;
}
