/**
 * Collects and indexes the facts that the logs state directly. Downtimes, leaders and outages are
 * inferred from these observations.
 */

import { memoize, uniqBy } from "es-toolkit";

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import { groupToMap } from "#traces/util/group.ts";
import {
  computeCausalOrder,
  type CausallyOrderedEvents,
  type HistoryEvent,
  type ServerHistoryEvent,
} from "./causal-order.ts";
import type { LogHistory, MemberHistory, RaftLogLine, ServerLogEvent } from "./history.ts";
import { compareByStartTime } from "./intervals.ts";
import { findLineages, type Lineages } from "./lineages.ts";
import type {
  LoggedElectionEvent,
  LeaderSighting,
  MemberLeaderlessInterval,
  MemberLogSummary,
  RaftLineInterpretations,
} from "./member-summary.ts";
import { createVoterLookup } from "./membership.ts";
import { listRemovals, type LoggedRemoval } from "./removals.ts";
import { summarizeMemberLog } from "./summarize-member.ts";
import { inferElectionMs } from "./timers.ts";
import type { ElectionEvent } from "#traces/format/election-events.ts";
import { hasCutRaftLines, measureCoverage, type LogCoverage } from "./coverage.ts";

export interface LogObservations extends Lineages {
  readonly history: LogHistory;
  /** The IDs of all members, with or without a log. */
  readonly memberIds: readonly string[];
  /** The election timeout in milliseconds. It is a guess if no log states it. */
  readonly electionMs: number;
  /** Returns the IDs of the voters at a time, or null if no log lists them. */
  readonly listVoters: (timeMs: number) => readonly string[] | null;
  readonly removals: readonly LoggedRemoval[];
  /** Tests whether every member that votes at the given time has a log. */
  readonly hasAllLogs: (timeMs: number) => boolean;
  readonly coverage: LogCoverage;
  readonly order: CausallyOrderedEvents;
  /** The time of the last line in any log, in milliseconds. */
  readonly lastMs: number;
  /** The summary of each member that has a log, keyed by member ID. */
  readonly summaries: ReadonlyMap<string, MemberLogSummary>;
  /** Returns the lines, sorted by time, in which any member heard from this one. */
  readonly listSignsOf: (member: string) => readonly HistoryEvent[];
  readonly interpretations: RaftLineInterpretations;
  /**
   * The election events of all members, sorted by time. The two lists below also cover all
   * members and are sorted by time.
   */
  readonly electionEvents: readonly LoggedElectionEvent[];
  readonly leaderless: readonly MemberLeaderlessInterval[];
  /** The lines that name a leader. */
  readonly sightings: readonly LeaderSighting[];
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
export function collectLogObservations(
  history: LogHistory,
  electionMs = inferElectionMs(history.members),
  order = computeCausalOrder(history),
): LogObservations {
  const index = groupToMap(order.all, ({ line }) =>
    line.source === "raft" ? `raft ${line.parsed.kind}` : line.event.kind,
  );
  const serverEvents = ((kind) => index.get(kind) ?? []) as LogObservations["serverEvents"];
  const raftEvents = ((kind) => index.get(`raft ${kind}`) ?? []) as LogObservations["raftEvents"];
  const wonTerms = new Set(
    raftEvents("becameLeader").map(({ member, line }) => `${line.parsed.fields.term} ${member.id}`),
  );

  const memberIds = [...history.members, ...history.absent].map(({ id }) => id);
  const lineages = findLineages(history, order);
  const listVoters = createCheckedVoterLookup(history, order, lineages, memberIds, {
    serverEvents,
    raftEvents,
  });

  const lastMs = order.all.at(-1)?.timeMs ?? 0;
  const facts = { history, wonTerms, electionMs, lastMs };
  const summaries = history.members.map((member) =>
    summarizeMemberLog(member, order.byMember.get(member.id)!, facts),
  );
  const listSignsOf = memoize((member: string) =>
    summaries.flatMap((own) => own.listContacts(member)).sort((a, b) => a.timeMs - b.timeMs),
  );

  return {
    history,
    memberIds,
    listSignsOf,
    ...lineages,
    removals: listRemovals(order.all, lineages),
    listVoters,
    hasAllLogs: (timeMs) =>
      listVoters(timeMs)?.every((id) => order.byMember.has(id)) ??
      (history.absent.length === 0 && summaries.length >= (history.clusterSize ?? 0)),
    coverage: measureCoverage(history, summaries, electionMs),
    order,
    interpretations: new Map(summaries.flatMap(({ interpretations }) => [...interpretations])),
    serverEvents,
    raftEvents,
    electionMs,
    lastMs,
    summaries: new Map(summaries.map((summary) => [summary.member.id, summary])),
    // If the winner's log is missing, each follower's log shows the same election.
    electionEvents: uniqBy(
      summaries.flatMap(({ electionEvents }) => electionEvents).sort((a, b) => a.timeMs - b.timeMs),
      (event) => (event.kind === "elected" ? `${event.member} ${event.term}` : event),
    ),
    leaderless: summaries.flatMap(({ leaderless }) => leaderless).sort(compareByStartTime),
    sightings: summaries
      .flatMap(({ sightings }) => sightings)
      .sort((a, b) => a.event.timeMs - b.event.timeMs),
  };
}

type EventIndex = Pick<LogObservations, "serverEvents" | "raftEvents">;

/** Looks up the voters in the logged lists, unless a cut or a filter has damaged those lists. */
function createCheckedVoterLookup(
  history: LogHistory,
  order: CausallyOrderedEvents,
  lineages: Lineages,
  memberIds: readonly string[],
  index: EventIndex,
): LogObservations["listVoters"] {
  const listVoters = createVoterLookup(history.members, order.all, lineages);
  const areListsDamaged = history.sources.some(hasCutRaftLines) || omitsLeader(listVoters, index);
  if (!areListsDamaged) return listVoters;

  // Every member that is mentioned then counts as a voter. Fewer than three are probably not all.
  return () => (memberIds.length > 2 ? memberIds : null);
}

/**
 * A leader is a voter. If the lists omit one, and the server's lines that would report a change of
 * membership are missing too, a filter has kept only part of those lists.
 */
function omitsLeader(
  listVoters: LogObservations["listVoters"],
  { serverEvents, raftEvents }: EventIndex,
): boolean {
  if (serverEvents("started").length + serverEvents("removed").length > 0) return false;
  return raftEvents("electedLeader").some(
    ({ line, timeMs }) => listVoters(timeMs)?.includes(line.parsed.fields.lead) === false,
  );
}

export const filterElectionEventsByKind = <Kind extends ElectionEvent["kind"]>(
  kind: Kind,
  events: readonly LoggedElectionEvent[],
) =>
  events.filter(
    (event): event is LoggedElectionEvent & { readonly kind: Kind } => event.kind === kind,
  );

export const isTransferEvent = (event: LoggedElectionEvent): boolean =>
  event.kind === "transferRequested" || (event.kind === "campaign" && event.by === "transfer");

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
