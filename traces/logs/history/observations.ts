/**
 * Collects and indexes the facts that the logs state directly. Downtimes, leaders and outages are
 * inferred from these observations.
 */

import type { ParsedRaftLine } from "../../format/raft-lines.ts";
import { groupToMap } from "../../util/group.ts";
import { computeCausalOrder } from "./causal-order.ts";
import type { CausallyOrderedEvents, HistoryEvent, ServerHistoryEvent } from "./causal-order.ts";
import type { LogHistory, MemberHistory, RaftLogLine, ServerLogEvent } from "./history.ts";
import { compareByStartTime } from "./intervals.ts";
import { MemberLogSummarizer } from "./member-summary.ts";
import type {
  LoggedLeaderClaim,
  MemberLeaderlessInterval,
  RaftLineInterpretations,
  LoggedElectionEvent,
  MemberLogSummary,
} from "./member-summary.ts";
import type { ElectionEvent } from "../../format/election-events.ts";

export interface LogObservations {
  readonly history: LogHistory;
  /** The election timeout in milliseconds, or etcd's default if no log states it. */
  readonly electionMs: number;
  readonly hasAllLogs: boolean;
  readonly order: CausallyOrderedEvents;
  /** The time of the last line in any log, in milliseconds. */
  readonly lastMs: number;
  /** The summary of each member that has a log, keyed by member ID. */
  readonly summaries: ReadonlyMap<string, MemberLogSummary>;
  readonly interpretations: RaftLineInterpretations;
  /**
   * The election events of all members, sorted by time. The two lists below also cover all
   * members and are sorted by time.
   */
  readonly electionEvents: readonly LoggedElectionEvent[];
  readonly leaderless: readonly MemberLeaderlessInterval[];
  readonly claims: readonly LoggedLeaderClaim[];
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

const defaultElectionMs = 1000;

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
  const electionMs =
    history.members.map(({ settings }) => settings.electionMs).find((ms) => ms !== null) ??
    defaultElectionMs;
  const lastMs = order.all.at(-1)?.timeMs ?? 0;
  const summaries = history.members.map((member) =>
    new MemberLogSummarizer(member, {
      wonTerms,
      interpretations,
      electionMs,
    }).summarize(order.byMember.get(member.id) ?? []),
  );

  return {
    history,
    hasAllLogs: history.absent.length === 0 && summaries.length >= (history.clusterSize ?? 0),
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
  };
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
