/**
 * Collects and indexes the facts that the logs state directly. Timelines, outages and causes are
 * inferred from these observations.
 */

import type { ParsedRaftLine } from "../etcd/raft-lines.ts";
import { groupToMap } from "../../util/group.ts";
import { productProfiles } from "../products.ts";
import type { ProductProfile } from "../products.ts";
import { computeCausalOrder } from "./causal-order.ts";
import type { CausallyOrderedEvents, HistoryEvent, ServerHistoryEvent } from "./causal-order.ts";
import type { LogHistory, MemberHistory, RaftLogLine, ServerLogEvent } from "./history.ts";
import { compareByStartTime, findFirstAfterTime, findLastUpToTime } from "./intervals.ts";
import { MemberLogSummarizer } from "./member-summary.ts";
import type {
  LoggedLeaderClaim,
  MemberLeaderlessInterval,
  RaftLineInterpretations,
  LoggedElectionEvent,
  MemberLogSummary,
  UnreachablePeerReport,
} from "./member-summary.ts";
import type { ElectionEvent } from "./raft-events.ts";

export interface LogObservations {
  readonly history: LogHistory;
  readonly profile: ProductProfile;
  /** The election timeout in milliseconds, or the product's default if no log states it. */
  readonly electionMs: number;
  readonly order: CausallyOrderedEvents;
  /** The time of the last line in any log, in milliseconds. */
  readonly lastMs: number;
  /** The summary of each member that has a log, keyed by member ID. */
  readonly summaries: ReadonlyMap<string, MemberLogSummary>;
  readonly interpretations: RaftLineInterpretations;
  /**
   * The election events of all members, sorted by time. The three lists below also cover all
   * members and are sorted by time.
   */
  readonly electionEvents: readonly LoggedElectionEvent[];
  readonly leaderless: readonly MemberLeaderlessInterval[];
  readonly claims: readonly LoggedLeaderClaim[];
  readonly reports: readonly UnreachablePeerReport[];
  readonly serverEvents: <Kind extends ServerLogEvent["kind"]>(
    kind: Kind,
  ) => readonly ServerHistoryEvent<Kind>[];
  readonly raftEvents: <Kind extends ParsedRaftLine["kind"]>(
    kind: Kind,
  ) => readonly RaftEventOfKind<Kind>[];
}

type RaftEventOfKind<Kind> = HistoryEvent & {
  readonly line: RaftLogLine & { readonly parsed: { readonly kind: Kind } };
};

/** Orders the lines of all members, summarizes each member's log, and indexes the results. */
export function collectLogObservations(history: LogHistory): LogObservations {
  const order = computeCausalOrder(history);
  const index = groupToMap(order.all, ({ line }) =>
    line.source === "raft" ? `raft ${line.parsed.kind}` : line.event.kind,
  );
  const serverEvents = ((kind) => index.get(kind) ?? []) as LogObservations["serverEvents"];
  const raftEvents = ((kind) => index.get(`raft ${kind}`) ?? []) as LogObservations["raftEvents"];
  const wonTerms = new Set(
    raftEvents("becameLeader").map(({ member, line }) => `${line.parsed.fields.term} ${member.id}`),
  );
  const interpretations: RaftLineInterpretations = new Map();
  const profile = productProfiles.etcd;
  const electionMs =
    history.members.map(({ settings }) => settings.electionMs).find((ms) => ms !== null) ??
    profile.defaultElectionMs;
  const lastMs = order.all.at(-1)?.timeMs ?? 0;
  const summaries = history.members.map((member) =>
    new MemberLogSummarizer(member, {
      wonTerms,
      interpretations,
      profile,
      electionMs,
      lastMs,
    }).summarize(order.byMember.get(member.id) ?? []),
  );

  for (const summary of summaries) setReportContactTimes(summary, summaries, profile);
  return {
    history,
    profile,
    order,
    interpretations,
    serverEvents,
    raftEvents,
    electionMs,
    lastMs,
    summaries: new Map(summaries.map((summary) => [summary.member.id, summary])),
    electionEvents: dropRepeatedElections(
      summaries.flatMap(({ electionEvents }) => electionEvents).sort((a, b) => a.timeMs - b.timeMs),
    ),
    leaderless: summaries.flatMap(({ leaderless }) => leaderless).sort(compareByStartTime),
    claims: summaries
      .flatMap(({ claims }) => claims)
      .sort((a, b) => a.event.timeMs - b.event.timeMs),
    reports: summaries.flatMap(({ reports }) => reports).sort((a, b) => a.timeMs - b.timeMs),
  };
}

/**
 * Sets `lastContactMs` and `recoveredMs` on each of a member's {@link UnreachablePeerReport}s.
 * These are the times of the member's last contact with the peer before the report and of its first
 * contact after the report.
 */
function setReportContactTimes(
  { member, reports, contacts }: MemberLogSummary,
  summaries: readonly MemberLogSummary[],
  profile: ProductProfile,
): void {
  for (const [peer, peerReports] of groupToMap(reports, (report) => report.peer)) {
    // In hashicorp/raft, only the leader logs that a connection works, so also use the contacts in
    // the peer's log.
    const reverse =
      profile.library === "hashicorp"
        ? summaries.find((summary) => summary.member.id === peer)?.contacts.get(member.id)
        : [];
    const all = [
      ...(contacts.get(peer) ?? []),
      ...(reverse ?? []).filter(({ line }) => line.source === "server"),
    ].sort((a, b) => a.timeMs - b.timeMs);
    for (const report of peerReports) {
      report.lastContactMs = findLastUpToTime(all, report.timeMs)?.timeMs ?? -Infinity;
      report.recoveredMs = findFirstAfterTime(all, report.timeMs)?.timeMs ?? Infinity;
    }
  }
}

/**
 * Keeps only the first event for each election. Duplicates occur if the leader's log is missing,
 * because the same election is then inferred from each follower's log.
 */
function dropRepeatedElections(events: readonly LoggedElectionEvent[]): LoggedElectionEvent[] {
  const seen = new Set<string>();
  return events.filter((event) => {
    if (event.kind !== "elected") return true;
    const key = `${event.member} ${event.term}`;
    return !seen.has(key) && seen.add(key);
  });
}

export const filterElectionEventsByKind = <Kind extends ElectionEvent["kind"]>(
  kind: Kind,
  events: readonly LoggedElectionEvent[],
) =>
  events.filter(
    (event): event is LoggedElectionEvent & { readonly kind: Kind } => event.kind === kind,
  );

/** Returns the lines that a member wrote. The list is empty if its log is missing. */
export const listEventsLoggedBy = (
  { summaries }: LogObservations,
  member: string,
): readonly HistoryEvent[] => summaries.get(member)?.events ?? [];

/** Tests whether the member's log begins with its first startup, when it had no Raft state yet. */
export function beginsWithFirstStart({ raft, server }: MemberHistory): boolean {
  const start = raft.find(
    ({ parsed, process }) => process === raft[0]?.process && parsed.kind === "newRaft",
  )?.parsed;
  if (start?.kind === "newRaft" && start.fields.term === 0 && start.fields.lastIndex === 0)
    return true;
  return server.some(
    ({ event, process }) => process === 0 && event.kind === "started" && event.mode === "new",
  );
}
