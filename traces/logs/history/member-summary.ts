/**
 * The types for what one member's log says about its leaders. summarize-member.ts computes them.
 *
 *     10:00:00  raft.node: a1 lost leader b2 at term 7       a *leaderless interval* begins
 *     10:00:00  a1 is starting a new election at term 7      a campaign within it
 *     10:00:02  raft.node: a1 elected leader c3 at term 9    a *sighting* of c3 as leader, which ends it
 *
 * These are one member's beliefs. Who really led, and whether there was an outage, is decided later
 * from the summaries of all members.
 */

import { memoizeByObject } from "#model/memoize.ts";
import type { ElectionEvent, PartialMemberState } from "#traces/format/election-events.ts";
import type { HistoryEvent } from "./causal-order.ts";
import type { LogHistory, MemberHistory } from "./history.ts";
import type { TimeInterval } from "./intervals.ts";
import type { RaftLineInterpretation } from "./line-events.ts";

export interface MemberLogSummary {
  readonly member: MemberHistory;
  /** The member's lines. Each proves that the member was running. */
  readonly events: readonly HistoryEvent[];
  /** The time of the member's last line. */
  readonly lastMs: number;
  readonly interpretations: RaftLineInterpretations;
  readonly electionEvents: readonly LoggedElectionEvent[];
  readonly leaderless: readonly MemberLeaderlessInterval[];
  readonly sightings: readonly LeaderSighting[];
  /** The periods in which the member may have gained or lost a leader without a line in this log. */
  readonly blindSpots: readonly TimeInterval[];
  /** It is false for a learner, which never campaigns. */
  readonly isVoter: boolean;
  /** For each peer, the lines that show that the member heard from it. */
  readonly contacts: ReadonlyMap<string, readonly HistoryEvent[]>;
  /** Returns the lines in which the member heard from a peer, with both times inclusive. */
  readonly listContacts: (peer: string, fromMs?: number, toMs?: number) => HistoryEvent[];
}

/** An election event with the line that shows it. Members are identified by ID. */
export type LoggedElectionEvent = ElectionEvent & {
  readonly event: HistoryEvent;
  readonly timeMs: number;
};

export type InterpretedLine = RaftLineInterpretation & { readonly stateBefore: PartialMemberState };

/** Maps each Raft line to its interpretation and to the member's state before that line. */
export type RaftLineInterpretations = ReadonlyMap<HistoryEvent["line"], InterpretedLine>;

/**
 * A period in which one process had no known leader. It has zero length if one leader directly
 * replaced another.
 */
export interface MemberLeaderlessInterval extends TimeInterval {
  readonly member: string;
  readonly first: HistoryEvent;
  /** True if the interval began with a process start, not with the loss of a leader. */
  readonly isStart: boolean;
  /** The lines that show the member's election timer expiring. */
  readonly campaigns: readonly HistoryEvent[];
  /** The leader before the interval, or null if it is unknown. */
  readonly lostLeader: string | null;
  /** The sighting that ended the interval, or null if none did. */
  readonly next: LeaderSighting | null;
  /** True if the member stopped campaigning without logging a new leader, so that it must have one. */
  readonly endedSilently: boolean;
}

/** A line that names a leader. The leader may be the member that wrote the line. */
export interface LeaderSighting {
  readonly leader: string;
  readonly term: number | null;
  readonly event: HistoryEvent;
  /**
   * "elected" is the leader's own line, and "followed" a follower's. "initial" means that the leader
   * was elected before the log begins.
   */
  readonly kind: "elected" | "followed" | "initial";
}

/** Tests for a filter that has removed all of Raft's lines: a start logs some before any peer connects. */
export const lacksRaftLines = ({ raft, server, processes }: MemberHistory): boolean =>
  raft.length === 0 &&
  server.some(({ event, process }) => "peer" in event && processes[process]!.begins);

/**
 * Finds the member that led throughout logs which have no line of Raft, although their level would
 * show an election. Only a leader warns that its heartbeats are late.
 */
export const findOnlyLeader = memoizeByObject(({ members, sources }: LogHistory) => {
  const showsNoElection = sources.every(
    ({ raft, unknownCount, lastInfoTimes }) => raft + unknownCount === 0 && lastInfoTimes !== null,
  );
  if (!showsNoElection || members.some(lacksRaftLines)) return null;

  const leaders = members.filter(({ server }) =>
    server.some(({ event }) => event.kind === "stalled" && !event.isDisk),
  );
  return leaders.length === 1 ? leaders[0]! : null;
});
