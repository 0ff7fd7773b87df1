/**
 * Splits a history into episodes: the periods from a restart or disruption until the members agree
 * on a leader again. etcd logs neither client writes nor heartbeats, so the time between two
 * episodes cannot be reconstructed, and each episode is reproduced separately.
 */

import { partition } from "es-toolkit";

import type { CausallyOrderedEvents } from "#traces/logs/history/causal-order.ts";
import type { MemberHistory } from "#traces/logs/history/history.ts";
import type { LogObservations } from "#traces/logs/history/observations.ts";
import { namesResponder } from "#traces/logs/history/versions.ts";
import {
  hoistOwnVotes,
  selectLinesToReproduce,
  type LogLineToReproduce,
} from "./expected-lines.ts";

/**
 * A member's Raft state as derived from its server log. `vote` and `lead` are hexadecimal member
 * IDs, or "0" for none.
 */
export interface LoggedMemberState {
  readonly term?: number;
  readonly vote?: string;
  readonly lead?: string;
  /** Whether `lead` is only the sender of a higher term, which etcd before 3.3 takes for a leader. */
  readonly isLeadMistaken?: boolean;
}

export type EpisodeLine = LogLineToReproduce & {
  /** The line's position in the causal order of all members' lines. */
  readonly position: number;
  /** If the member prints this line because it restarts, the "newRaft" line that follows it. */
  readonly restart?: LogLineToReproduce;
};

/** A member's log lines and known state during one episode. */
export interface EpisodeMember {
  readonly name: string;
  readonly id: string;
  /** The election lines of this episode, or null if the member's log is missing or begins later. */
  readonly lines: readonly EpisodeLine[] | null;
  readonly isVoter: boolean;
  /** The state shown by the member's earlier lines. */
  readonly stateBefore: LoggedMemberState;
  /**
   * The Raft lines that this member logged when it restarted. The list is empty unless that restart
   * begins the episode.
   */
  readonly restartLines: readonly LogLineToReproduce[];
  /** What follows the episode in this member's log: more lines, a restart, or nothing. */
  readonly followedBy: "lines" | "restart" | "nothing";
  /**
   * The offset to add to this member's timestamps to convert them to the common reference clock.
   */
  readonly clockOffset: { readonly estimateMs: number; readonly errorMs: number };
}

/**
 * A period that begins with a restart or a disruption of a stable leader. It ends when all running
 * members agree on a leader, or when a member restarts while a quorum has a leader.
 */
export interface LogEpisode {
  /** All members of the cluster, sorted by name and numbered from 1. */
  readonly members: readonly EpisodeMember[];
  /** Whether the messages to a member that is down wait for its restart. */
  readonly queuesWhileDown?: true;
}

/**
 * The kinds of line that can start a disruption: a campaign, a failed quorum check or a transfer.
 */
const triggerKinds = new Set(["startingElection", "quorumNotActive", "startedElectionForTransfer"]);

/**
 * The maximum error assumed for a clock's estimated offset, even if the message timestamps allow a
 * larger one.
 */
const maxClockErrorMs = 1000;

/**
 * If the logs are silent for longer than this, any election line can start a new episode. After a
 * shorter silence, a line such as a late vote response still belongs to the preceding episode.
 */
const quietMs = 5000;

/** How many of a member's next lines are searched for the arrival of an earlier vote request. */
const maxLinesAhead = 6;

/** A damaged line may state any quorum, and so imply any number of members. */
const maxImpliedMembers = 200;

/** Returns the episodes in chronological order. The bootstrap of a new cluster is not one. */
export const splitIntoEpisodes = (logs: LogObservations): LogEpisode[] =>
  new EpisodeSplitter(logs)
    .split()
    .filter((episode) => listEpisodeLines(episode).length > 0 && !isBootstrap(episode));

/** A position in one member's election and restart lines, and what the lines before it show. */
interface Cursor {
  readonly id: string;
  readonly name: string;
  readonly log: MemberHistory | undefined;
  readonly lines: readonly LogLineToReproduce[];
  next: number;
  state: LoggedMemberState;
  /** The member's part of the unfinished episode. */
  current: ReturnType<typeof beginEpisode>;
}

const beginEpisode = (stateBefore: LoggedMemberState, restartLines: LogLineToReproduce[] = []) => ({
  stateBefore,
  lines: [] as EpisodeLine[],
  restartLines,
});

/** Reads the lines of all members in causal order, and decides where each episode ends. */
class EpisodeSplitter {
  readonly #episodes: LogEpisode[] = [];
  readonly #order: CausallyOrderedEvents;
  readonly #cursors: readonly Cursor[];
  #latestLeader = { id: "", term: 0 };
  #previousPrecededRequest = false;

  constructor(readonly logs: LogObservations) {
    this.#order = logs.order;
    const { members, absent, clusterSize } = logs.history;
    // Skip members whose ID is unknown, because they have no Raft lines to reproduce.
    const known = [...members, ...absent].filter(({ id }) => /^[0-9a-f]{1,16}$/.test(id));
    const size = Math.min(clusterSize ?? 3, maxImpliedMembers);
    while (known.length < size) known.push({ id: "", name: "an unknown member" });
    this.#cursors = known
      .map(({ id, name }) => {
        const log = members.find((member) => member.id === id);
        const lines = log === undefined ? [] : selectLinesToReproduce(log);
        return { id, name: name ?? id, log, lines, next: 0, state: {}, current: beginEpisode({}) };
      })
      .sort((a, b) => a.name.localeCompare(b.name, "en") || (a.id < b.id ? -1 : 1));
  }

  /** Returns every episode, including the empty ones. */
  split(): LogEpisode[] {
    let previousMs: number | null = null;
    for (const { line, position, ms } of this.#order.all) {
      const cursor = this.#cursors.find(({ lines, next }) => lines[next]?.line === line);
      if (cursor === undefined) continue;
      const expected = { ...cursor.lines[cursor.next]!, position };
      if (this.#classifyNextLine(cursor) === "restart") {
        this.#readRestart(cursor, position);
      } else {
        const wasQuiet =
          ms !== null &&
          previousMs !== null &&
          ms - previousMs > Math.max(quietMs, 2 * this.logs.electionMs);
        this.#finishIfDisrupted(cursor, wasQuiet, this.#precedesItsRequest(expected, ms));
        this.#readElectionLine(cursor, expected);
      }
      previousMs = ms;
    }
    this.#finishEpisode();
    return this.#episodes;
  }

  /** Adds a restart to the current episode if it continues an outage, or begins an episode with it. */
  #readRestart(cursor: Cursor, position: number): void {
    const [first, newRaft] = [cursor.lines[cursor.next]!, cursor.lines[cursor.next + 1]];
    const hasBothLines = first.kind === "becameFollower" && newRaft?.kind === "newRaft";
    const isFirstStart = first.fields.term === 0;
    const state = { ...applyLine(cursor.state, first), lead: "0" };
    if (hasBothLines && !isFirstStart && this.#isOutageOngoing()) {
      cursor.current.lines.push({ ...first, position, restart: newRaft });
    } else {
      this.#finishEpisode();
      cursor.current = beginEpisode(state, hasBothLines ? [first, newRaft] : [first]);
    }
    cursor.state = state;
    cursor.next += hasBothLines ? 2 : 1;
  }

  /** Ends the current episode if the cursor's next line disrupts a leader that all members follow. */
  #finishIfDisrupted(cursor: Cursor, wasQuiet: boolean, precedesRequest: boolean): void {
    const isTrigger =
      triggerKinds.has(cursor.lines[cursor.next]!.kind) || wasQuiet || precedesRequest;
    // Since etcd 3.5, the target of a leadership transfer logs two lines in one step, and the
    // kinds of both lines are in `triggerKinds`. Keep them in the same episode.
    const hasBegun =
      this.#previousPrecededRequest ||
      cursor.current.lines.at(-1)?.kind === "startedElectionForTransfer";
    // An excerpt need not name the leader, but members without one would not have been quiet.
    const wasCalm = wasQuiet && this.#cursors.every(({ state }) => state.lead === undefined);
    if (isTrigger && !hasBegun && (wasCalm || this.#membersAgreeOnLeader())) this.#finishEpisode();
    this.#previousPrecededRequest = precedesRequest;
  }

  #readElectionLine(cursor: Cursor, line: EpisodeLine): void {
    cursor.current.lines.push(line);
    cursor.state = applyLine(cursor.state, line);
    if ("lead" in line.fields) {
      const cause = cursor.lines[cursor.next - 2]?.line.parsed;
      cursor.state = { ...cursor.state, isLeadMistaken: namesResponder(line.line.parsed, cause) };
    }
    cursor.next += 1;
    const { lead: id = "", term = 0 } = line.fields;
    const isLoss = line.kind === "lostLeader";
    const isNewer = isLoss ? this.#latestLeader.id === "" : term >= this.#latestLeader.term;
    if (id !== "" && isNewer && cursor.state.isLeadMistaken !== true)
      this.#latestLeader = { id, term: isLoss ? 0 : term };
  }

  #finishEpisode(): void {
    const cursors = this.#cursors;
    const last = Math.max(...cursors.map(({ current }) => current.lines.at(-1)?.position ?? -1));
    const voters = this.logs.listVoters(this.#order.all[last]?.timeMs ?? 0);
    const members = cursors.map((cursor, i): EpisodeMember => {
      const { id, name, log, current, next } = cursor;
      const beginsLater = next === 0 && (this.#order.byMember.get(id)?.[0]?.position ?? 0) > last;
      return {
        ...current,
        // The trace needs an ID and a name even for a member that never appears in the logs.
        ...(id === "" ? { id: String(i + 1), name: `unknown-${i + 1}` } : { id, name }),
        isVoter: voters?.includes(id) ?? true,
        lines: log === undefined || beginsLater ? null : hoistOwnVotes(current.lines),
        followedBy: this.#classifyNextLine(cursor),
        clockOffset: this.#estimateClockOffset(cursor),
      };
    });
    this.#episodes.push({ members: dropNonMembers(members) });
    for (const cursor of cursors) cursor.current = beginEpisode(cursor.state);
  }

  #estimateClockOffset({ id, log }: Cursor): EpisodeMember["clockOffset"] {
    const clock = this.#order.clocks.offsets.find(({ member }) => member === id);
    const isReference = clock === undefined && log !== undefined;
    if (isReference) return { estimateMs: 0, errorMs: 0 };
    if (clock?.offsetMs === null) return { estimateMs: 0, errorMs: Infinity };
    const errorMs = Math.min(2 * (clock?.uncertaintyMs ?? Infinity), maxClockErrorMs);
    return { estimateMs: Math.round(clock?.offsetMs ?? 0), errorMs: Math.ceil(errorMs) };
  }

  /**
   * The Raft library prints "became follower" and then "newRaft" when it starts, but an excerpt may
   * omit the second line.
   */
  #classifyNextLine({ log, lines, next }: Cursor): EpisodeMember["followedBy"] {
    if (next === lines.length) return "nothing";
    const { kind, line, beginsProcess } = lines[next]!;
    const isStarting =
      lines[next + 1]?.kind === "newRaft" ||
      (beginsProcess && log!.processes[line.process]!.begins);
    return kind === "newRaft" || (kind === "becameFollower" && isStarting) ? "restart" : "lines";
  }

  #membersAgreeOnLeader(): boolean {
    const latestTerm = Math.max(
      ...this.#cursors.map(({ state: { term = 0, lead = "0" } }) => (lead === "0" ? 0 : term)),
    );
    // Ignore members whose process logs no further lines, because they may have stopped.
    const states = this.#cursors
      .filter((cursor) => this.#classifyNextLine(cursor) === "lines")
      .map(({ state }) => state);
    return states.every(
      ({ term, lead = "0", isLeadMistaken }) =>
        lead !== "0" && lead === states[0]?.lead && term === latestTerm && isLeadMistaken !== true,
    );
  }

  #hasLeader(): boolean {
    const leader = this.#cursors.find(({ id }) => id === this.#latestLeader.id);
    if (leader === undefined) return false;
    const dissenters = this.#cursors.filter(
      ({ state: { lead } }) => lead !== undefined && lead !== leader.id,
    );
    if (dissenters.includes(leader)) return false;
    const mayHaveStopped = leader.log !== undefined && this.#classifyNextLine(leader) !== "lines";
    const hasLostLeader = ({ lines, next }: Cursor): boolean => lines[next - 1]?.kind !== "newRaft";
    if (mayHaveStopped && dissenters.some(hasLostLeader)) return false;
    return 2 * dissenters.length < this.#cursors.length;
  }

  #isOutageOngoing(): boolean {
    const restarted = this.#cursors.filter(({ current }) => current.restartLines.length > 0);
    const lines = this.#cursors.flatMap(({ current }) => current.lines);
    if (restarted.length + lines.length === 0) return false;
    const isRejoining = restarted.some(({ state }) => state.lead === "0");
    return isRejoining || !this.#hasLeader() || this.#hasRequestInFlight(lines);
  }

  /** Tests whether a vote request among `earlier` arrives in one of the next lines. */
  #hasRequestInFlight(earlier: readonly EpisodeLine[]): boolean {
    return this.#cursors
      .flatMap(({ lines, next }) => lines.slice(next, next + maxLinesAhead))
      .map(({ line }) => this.#order.senderByLine.get(line))
      .some((sent) =>
        earlier.some(({ line, kind }) => line === sent && kind === "sentVoteRequest"),
      );
  }

  /**
   * When a voter handles a pre-vote or ignores a request because of its lease, it does not log the
   * request's term. With coarse timestamps, that line can therefore be sorted before the campaign
   * that caused it. The episode must then begin at that line.
   */
  #precedesItsRequest({ kind, fields }: LogLineToReproduce, ms: number | null): boolean {
    if (ms === null || (fields.type !== "MsgPreVote" && kind !== "leaseNotExpired")) return false;
    const sender = this.#cursors.find(({ id }) => id === fields.from);
    const request = sender?.lines[sender.next];
    if (sender === undefined || request?.kind !== "startingElection") return false;
    const { timestamp } = request.line;
    const requestMs = this.#order.clocks.toReferenceMs(sender.id, timestamp) ?? Infinity;
    return requestMs - ms <= (timestamp?.resolutionMs ?? 0);
  }
}

/** Leaves out the members that were removed before an episode, or added after it. */
function dropNonMembers(members: readonly EpisodeMember[]): readonly EpisodeMember[] {
  const lines = listEpisodeLines({ members });
  const mentioned = new Set(lines.flatMap(({ fields }) => Object.values<unknown>(fields)));
  const kept = members.filter(({ id, isVoter }) => isVoter || mentioned.has(id));
  return kept.length < minTraceMembers ? members : kept;
}

/** Returns the part of an episode that precedes a position in the causal order. */
export function truncateEpisode(episode: LogEpisode, end: number): LogEpisode {
  const members = episode.members.map((member): EpisodeMember => {
    const next = member.lines?.find(({ position }) => position >= end);
    if (next === undefined) return member;
    const lines = member.lines!.slice(0, member.lines!.indexOf(next));
    return { ...member, lines, followedBy: next.restart === undefined ? "lines" : "restart" };
  });
  return { members };
}

/** Returns the part of an episode that begins at a position in the causal order. */
export function dropEpisodeStart(episode: LogEpisode, start: number): LogEpisode {
  const members = episode.members.map((member): EpisodeMember => {
    const [earlier, lines] = partition(member.lines ?? [], ({ position }) => position < start);
    const last = earlier.at(-1);
    if (last === undefined) return member;
    const stateBefore = earlier.reduce(applyLine, member.stateBefore);
    const restartLines = last.restart ? [last, last.restart] : [];
    return { ...member, lines, stateBefore, restartLines };
  });
  return { members };
}

/**
 * Lets an episode that begins with a restart begin just before it, or returns null for any other.
 * etcd delivers the messages that it queued as soon as a peer connects. The reply can then depose a leader
 * before its next heartbeat, which no execution can match if it starts with an empty network.
 */
export function beginBeforeRestart(episode: LogEpisode): LogEpisode | null {
  const restarted = findMemberRestartedInEpisode(episode);
  const [first, restart] = restarted?.restartLines ?? [];
  if (first === undefined || restart === undefined) return null;
  const lines = [{ ...first, restart, position: -1 }, ...restarted!.lines!];
  const members = episode.members.map((member) =>
    member === restarted ? { ...member, lines, restartLines: [] } : member,
  );
  return { members, queuesWhileDown: true };
}

/** The kinds of line that a member prints only in a campaign of its own, after its first line. */
export const campaignLineKinds = /^(?:became(?:\w*Candidate|Leader)|sentVote|receivedVote|tally)/;

/** Tests whether a log begins with this line, although the same election printed earlier ones. */
export const beginsMidElection = (first: EpisodeLine | undefined): boolean =>
  first?.line.order === 0 &&
  first.restart === undefined &&
  (campaignLineKinds.test(first.kind) ||
    /^(?:becameFollower|lostLeader)$/.test(first.kind) ||
    // A vote follows a change of term, but a pre-vote is the only line of its step.
    (first.kind === "castVote" && first.fields.type === "MsgVote"));

/** The smallest cluster that a trace can describe. */
export const minTraceMembers = 2;

/** Returns the lines of all members in causal order. */
export const listEpisodeLines = ({ members }: LogEpisode): EpisodeLine[] =>
  members.flatMap(({ lines }) => lines ?? []).sort((a, b) => a.position - b.position);

/** Returns the member whose restart begins the episode, if any. */
export const findMemberRestartedInEpisode = ({ members }: LogEpisode): EpisodeMember | undefined =>
  members.find(({ restartLines }) => restartLines.length > 0);

const isBootstrap = (episode: LogEpisode): boolean =>
  findMemberRestartedInEpisode(episode)?.stateBefore.term === 0;

/** Returns a member's state after it has printed a line. */
function applyLine(
  state: LoggedMemberState,
  { kind, fields }: LogLineToReproduce,
): LoggedMemberState {
  const { term = 0 } = fields;
  switch (kind) {
    case "newRaft":
    case "becameFollower":
      if (state.term === undefined || state.term === term) return { ...state, term };
      return { ...state, term, vote: "0" };
    case "becameCandidate":
      return { term, vote: fields.node, lead: "0" };
    case "becameLeader":
      return { term, vote: fields.node, lead: fields.node };
    case "castVote":
      return fields.type === "MsgVote" ? { ...state, term, vote: fields.from } : state;
    case "electedLeader":
    case "changedLeader":
      return { ...state, term, lead: fields.lead };
    case "lostLeader":
      return { ...state, term, lead: "0" };
    default:
      return state;
  }
}
