/**
 * Splits the logs into segments (see segments.ts), by reading the lines of all members in causal order.
 *
 * A trace starts with an empty network, so a segment may only begin where the cluster is at rest.
 * There are two such places, and each has its own test:
 *
 * - A *disruption*, such as a campaign, while all running members follow one leader. The test is strict,
 *   because every outage is full of campaigns.
 * - A restart while a majority has a leader. This test is lenient, because the restarted member is often
 *   the very one that had none. A restart during an outage is part of that outage's segment.
 */

import type { CausallyOrderedEvents } from "#checker/analysis/logs/history/causal-order.ts";
import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { isMemberId, noMemberId } from "#checker/analysis/logs/history/identifiers.ts";
import {
  findMemberRestartedInSegment,
  listSegmentLines,
  minTraceMembers,
  toNodeId,
  type SegmentLine,
  type SegmentMember,
  type LogSegment,
} from "./segments.ts";
import { hoistOwnVotes } from "./expected-lines.ts";
import { followedLeaderOf } from "./logged-state.ts";
import { MemberCursor, type Restart } from "./member-cursor.ts";

interface OrderedLogs {
  readonly history: LogHistory;
  readonly order: CausallyOrderedEvents;
  readonly electionMs: number;
  /** By when, and in whose logs, lines are known to be missing. */
  readonly logGaps: readonly { readonly members: readonly string[]; readonly endMs: number }[];
  /** Returns the IDs of the voters at a time, or null if no log lists them. */
  readonly listVoters: (timeMs: number) => readonly string[] | null;
}

/** Returns the segments in chronological order. The bootstrap of a new cluster is not one. */
export function splitIntoSegments(logs: OrderedLogs): LogSegment[] {
  const isBootstrap = (segment: LogSegment) =>
    findMemberRestartedInSegment(segment)?.stateBefore.term === 0;
  return new SegmentSplitter(logs)
    .split()
    .filter((segment) => listSegmentLines(segment).length > 0 && !isBootstrap(segment));
}

/** The kinds of line that begin a disruption: a campaign, a failed quorum check or a transfer. */
const disruptionKinds: ReadonlySet<SegmentLine["kind"]> = new Set([
  "startingElection",
  "quorumNotActive",
  "startedElectionForTransfer",
]);

/**
 * After a longer silence than this, and than two election timeouts, any election line is a disruption.
 * After a shorter one, a line such as a late vote response still belongs to the preceding segment.
 */
const minQuietMs = 5000;

/** How many of a member's next lines are searched for the arrival of an earlier vote request. */
const maxLinesAhead = 6;

class SegmentSplitter {
  readonly #logs: OrderedLogs;
  readonly #cursors: readonly MemberCursor[];
  readonly #segments: LogSegment[] = [];
  /** The leader of the highest term that a line has named, or null if no line has named one. */
  #latestLeader: { readonly id: string; readonly term: number } | null = null;
  /** Whether the last election line was sorted before the campaign that caused it. */
  #awaitsCampaign = false;

  constructor(logs: OrderedLogs) {
    this.#logs = logs;
    this.#cursors = createCursors(logs);
  }

  /** Returns every segment, including the empty ones. */
  split(): LogSegment[] {
    const quietMs = Math.max(minQuietMs, 2 * this.#logs.electionMs);
    let previousMs: number | null = null;
    const logGaps = this.#logs.logGaps.toSorted((a, b) => b.endMs - a.endMs);
    for (const { line, position, ms, timeMs } of this.#logs.order.all) {
      while (logGaps.length > 0 && logGaps.at(-1)!.endMs <= timeMs) {
        const { members } = logGaps.pop()!;
        for (const cursor of this.#cursors) if (members.includes(cursor.name)) cursor.passGap();
      }

      const cursor = this.#cursors.find(({ nextLine }) => nextLine?.line === line);
      if (cursor?.nextLine === undefined) continue;

      const wasQuiet = ms !== null && previousMs !== null && ms - previousMs > quietMs;
      const restart = cursor.peekRestart();
      if (restart !== null) this.#readRestart(cursor, restart, position);
      else this.#readElectionLine(cursor, { ...cursor.nextLine, position }, ms, wasQuiet);
      previousMs = ms;
    }
    this.#finishSegment();
    return this.#segments;
  }

  #readElectionLine(cursor: MemberCursor, line: SegmentLine, ms: number | null, wasQuiet: boolean) {
    const precedesCampaign = ms !== null && this.#precedesItsCampaign(line, ms);
    const isDisruption = disruptionKinds.has(line.kind) || wasQuiet || precedesCampaign;
    // Since etcd 3.5, the target of a transfer logs two lines that begin a disruption, in one step.
    const continuesDisruption =
      this.#awaitsCampaign || cursor.part.lines.at(-1)?.kind === "startedElectionForTransfer";
    if (isDisruption && !continuesDisruption && this.#wasAtRest(wasQuiet)) this.#finishSegment();
    this.#awaitsCampaign = precedesCampaign;

    cursor.readElectionLine(line);
    if (cursor.state.isLeadMistaken !== true) this.#noteLeader(line);
  }

  /**
   * When a voter handles a pre-vote or ignores a request because of its lease, it does not log the
   * request's term. With coarse timestamps, that line can therefore be sorted before the campaign
   * that caused it. The segment must then begin at that line.
   */
  #precedesItsCampaign({ kind, fields }: SegmentLine, ms: number): boolean {
    if (fields.type !== "MsgPreVote" && kind !== "leaseNotExpired") return false;
    const campaign = this.#cursors.find(({ id }) => id === fields.from)?.nextLine;
    if (campaign?.kind !== "startingElection") return false;

    const { timestamp } = campaign.line;
    const campaignMs = this.#logs.order.clocks.toReferenceMs(campaign.fields.node, timestamp);
    return timestamp !== null && campaignMs !== null && campaignMs - ms <= timestamp.resolutionMs;
  }

  /** The strict test, before a disruption. */
  #wasAtRest(wasQuiet: boolean): boolean {
    const states = this.#cursors.map(({ state }) => state);
    const latestTerm = Math.max(
      ...states.map((state) => (followedLeaderOf(state) ? (state.term ?? 0) : 0)),
    );
    // A member whose process logs no further lines may have stopped, and need not agree.
    const running = this.#cursors
      .filter((cursor) => cursor.classifyNext() === "lines")
      // An excerpt or a gap may leave the leader unnamed, but members without one would not have been quiet.
      .filter(({ state }) => !wasQuiet || state.lead !== undefined);
    return running.every(
      ({ state }) =>
        followedLeaderOf(state) !== null &&
        state.lead === running[0]?.state.lead &&
        state.term === latestTerm &&
        state.isLeadMistaken !== true,
    );
  }

  #noteLeader({ kind, fields: { lead, term = 0 } }: SegmentLine): void {
    if (lead === undefined) return;
    // "lost leader" names the leader of an earlier term. It only serves if no other is known.
    if (kind === "lostLeader") this.#latestLeader ??= { id: lead, term: 0 };
    else if (term >= (this.#latestLeader?.term ?? 0)) this.#latestLeader = { id: lead, term };
  }

  #readRestart(cursor: MemberCursor, restart: Restart, position: number): void {
    const [first, newRaft] = restart;
    const isFirstStart = first.fields.term === 0;
    // Only "newRaft" shows the state with which the model must restart the member.
    if (newRaft !== undefined && !isFirstStart && this.#isOutageOngoing()) {
      cursor.readRestartWithinSegment(first, newRaft, position);
    } else {
      this.#finishSegment();
      cursor.readRestartThatBeginsSegment(restart);
    }
  }

  /** The lenient test, before a restart. */
  #isOutageOngoing(): boolean {
    const restarted = this.#cursors.filter(({ part }) => part.restartLines.length > 0);
    const lines = this.#cursors.flatMap(({ part }) => part.lines);
    if (restarted.length === 0 && lines.length === 0) return false;

    const isStillRejoining = restarted.some(({ state }) => state.lead === noMemberId);
    return isStillRejoining || !this.#majorityHasLeader() || this.#hasRequestInFlight(lines);
  }

  #majorityHasLeader(): boolean {
    // If no line has named a leader, it can only be a member that the logs never mention.
    const leaderId = this.#latestLeader?.id ?? null;
    const leader = this.#cursors.find(({ id }) => id === leaderId);
    if (leader === undefined) return false;

    const dissenters = this.#cursors.filter(
      ({ state: { lead } }) => lead !== undefined && lead !== leaderId,
    );
    if (dissenters.includes(leader)) return false;

    // If the leader's log ends here, one member that has timed out shows that the leader is gone. A
    // member that has only just started shows nothing.
    const mayHaveStopped = leader.log !== undefined && leader.classifyNext() !== "lines";
    const hasLostLeader = ({ previousLine }: MemberCursor) => previousLine?.kind !== "newRaft";
    if (mayHaveStopped && dissenters.some(hasLostLeader)) return false;

    return 2 * dissenters.length < this.#cursors.length;
  }

  /** Tests whether a vote request among `earlier` arrives in one of the next lines. */
  #hasRequestInFlight(earlier: readonly SegmentLine[]): boolean {
    const { senderByLine } = this.#logs.order;
    const requests = earlier.filter(({ kind }) => kind === "sentVoteRequest");
    return this.#cursors
      .flatMap((cursor) => cursor.peek(maxLinesAhead))
      .some((next) => requests.some(({ line }) => line === senderByLine.get(next.line)));
  }

  #finishSegment(): void {
    this.#segments.push(buildSegment(this.#cursors, this.#logs));
    for (const cursor of this.#cursors) cursor.beginSegment();
  }
}

/** A damaged line may state any quorum, and so imply any number of members. */
const maxImpliedMembers = 200;
const usualClusterSize = 3;

/** Returns a cursor for each member of the cluster, with or without a log, sorted by name. */
function createCursors({ history }: OrderedLogs): MemberCursor[] {
  const { members, absent, clusterSize } = history;
  // A member that is known only by its name has no Raft lines to reproduce.
  const identified = [...members, ...absent].filter(({ id }) => isMemberId(id));
  const cursors = identified.map(({ id, name }) => {
    const log = members.find((member) => member.id === id);
    return new MemberCursor(id, name ?? id, log);
  });

  const size = Math.min(clusterSize ?? usualClusterSize, maxImpliedMembers);
  while (cursors.length < size)
    cursors.push(new MemberCursor(null, "an unknown member", undefined));

  const compareIds = (a: MemberCursor, b: MemberCursor) => ((a.id ?? "") < (b.id ?? "") ? -1 : 1);
  return cursors.sort((a, b) => a.name.localeCompare(b.name, "en") || compareIds(a, b));
}

function buildSegment(cursors: readonly MemberCursor[], logs: OrderedLogs): LogSegment {
  const { order } = logs;
  const lastPosition = Math.max(...cursors.map(({ part }) => part.lines.at(-1)?.position ?? -1));
  const voters = logs.listVoters(order.all[lastPosition]?.timeMs ?? 0);

  function hasLogBegun({ log, previousLine }: MemberCursor): boolean {
    if (log === undefined) return false;
    const firstPosition = order.byMember.get(log.id)?.[0]?.position ?? 0;
    return previousLine !== undefined || firstPosition <= lastPosition;
  }

  const members = cursors.map((cursor, i): SegmentMember => {
    const { id, name, part } = cursor;
    return {
      // The trace needs an ID and a name even for a member that never appears in the logs.
      id: id ?? generateId(i, cursors),
      name: id === null ? `unknown-${toNodeId(i)}` : name,
      isVoter: voters === null || (id !== null && voters.includes(id)),
      stateBefore: part.stateBefore,
      restartLines: part.restartLines,
      lines: hasLogBegun(cursor) ? hoistOwnVotes(part.lines) : null,
      followedBy: cursor.classifyNext(),
      clockOffset: estimateClockOffset(cursor, logs),
    };
  });
  return { members: dropNonMembers(members) };
}

/** Returns an ID that no other member has, whether that one's ID is logged or generated too. */
function generateId(index: number, cursors: readonly MemberCursor[]): string {
  let number: number = toNodeId(index);
  while (cursors.some(({ id }) => id === String(number))) number += cursors.length;
  return String(number);
}

/** The maximum error assumed for a clock's estimated offset, even if the logs allow a larger one. */
const maxOffsetErrorMs = 1000;

function estimateClockOffset(
  { log }: MemberCursor,
  { order }: OrderedLogs,
): SegmentMember["clockOffset"] {
  if (log === undefined) return { estimateMs: 0, errorMs: maxOffsetErrorMs };
  const clock = order.clocks.offsets.get(log.id);
  // This is the reference clock.
  if (clock === undefined) return { estimateMs: 0, errorMs: 0 };
  // Nothing relates this clock to the reference.
  if (clock.offsetMs === null) return { estimateMs: 0, errorMs: Infinity };

  const errorMs = Math.min(2 * (clock.uncertaintyMs ?? Infinity), maxOffsetErrorMs);
  return { estimateMs: Math.round(clock.offsetMs), errorMs: Math.ceil(errorMs) };
}

/** Leaves out the members that were removed before a segment, or added after it. */
function dropNonMembers(members: readonly SegmentMember[]): readonly SegmentMember[] {
  const lines = listSegmentLines({ members });
  const mentioned = new Set(lines.flatMap(({ fields }) => Object.values<unknown>(fields)));
  const kept = members.filter(({ id, isVoter }) => isVoter || mentioned.has(id));
  return kept.length < minTraceMembers ? members : kept;
}
