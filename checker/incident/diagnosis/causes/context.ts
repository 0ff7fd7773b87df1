/** Collects the events around an outage, from which its cause and its phases are read. */

import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import { findClosedConnection } from "#checker/incident/diagnosis/connections.ts";
import type { LeaderOutage } from "#checker/incident/diagnosis/leadership.ts";
import { listDowntimeLines, type MemberDowntime } from "#checker/incident/diagnosis/lifecycle.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { intervalsOverlap, sliceByTime } from "#traces/logs/history/intervals.ts";
import type { LoggedElectionEvent } from "#traces/logs/history/member-summary.ts";
import { filterElectionEventsByKind, isTransferEvent } from "#traces/logs/history/observations.ts";

/** An outage with the events that belong to it. */
export interface OutageContext {
  readonly logs: LogAnalysis;
  readonly outage: LeaderOutage;
  /** The election events of the outage, beginning with the transfer that led to it, if any. */
  readonly events: readonly LoggedElectionEvent[];
  /** The downtimes that overlap the outage, or end just before it. */
  readonly downtimes: readonly MemberDowntime[];
}

export function createOutageContext(outage: LeaderOutage, logs: LogAnalysis): OutageContext {
  const { startMs, endMs, previous } = outage;
  // A transfer begins while the old leader still leads.
  const justBefore = sliceByTime(logs.electionEvents, startMs - logs.electionMs, startMs);
  const transfer = justBefore.find(
    (event) => isTransferEvent(event) && previous !== null && event.timeMs > previous.startMs,
  );
  const events = sliceByTime(logs.electionEvents, transfer?.timeMs ?? startMs, endMs);

  const extended = { startMs: startMs - logs.failoverMs, endMs };
  const downtimes = logs.downtimes.filter((downtime) => intervalsOverlap(downtime, extended));
  return { logs, outage, events, downtimes };
}

/** Returns the line in which a peer saw a member's connection close as the outage began. */
export function findDisconnection(
  member: string,
  { outage, logs }: OutageContext,
): HistoryEvent | undefined {
  const aroundStart = {
    startMs: outage.startMs - logs.failoverMs,
    endMs: Math.min(outage.endMs, outage.startMs + logs.failoverMs),
  };
  return findClosedConnection(member, aroundStart, logs);
}

export const linesOf = (events: readonly LoggedElectionEvent[]): HistoryEvent[] =>
  events.map(({ event }) => event);

/** Returns the line that shows an exit or, if there is none, the restart. */
export const firstLineOf = (downtime: MemberDowntime): HistoryEvent =>
  listDowntimeLines(downtime)[0]!;

export type LoggedCampaign = LoggedElectionEvent & { readonly kind: "campaign" | "preCampaign" };

/** Selects the campaigns for votes and for pre-votes. */
export const listCampaigns = (events: readonly LoggedElectionEvent[]): LoggedCampaign[] =>
  events.filter(
    (event): event is LoggedCampaign => event.kind === "campaign" || event.kind === "preCampaign",
  );

/** Returns a test for whether a member was elected, or was deposed, in a term. */
export function createTermTest(
  kind: "elected" | "deposed",
  events: readonly LoggedElectionEvent[],
) {
  const keys = new Set(
    filterElectionEventsByKind(kind, events).map(({ member, term }) => `${member} ${term}`),
  );
  return (member: string, term: number | null | undefined) => keys.has(`${member} ${term}`);
}
