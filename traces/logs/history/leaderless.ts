/**
 * Tracks the intervals in which one member had no leader.
 *
 * An interval normally ends with the line that names the next leader. If that line is missing, the
 * outage seems to last until the log ends. But a voter without a leader keeps campaigning, so a member
 * that falls silent has probably found one:
 *
 *     10:00:00  a1 is starting a new election at term 7
 *     10:00:01  a1 is starting a new election at term 8
 *     10:05:00  a1 is starting a new election at term 9      a new outage, and not the same one
 *
 * How soon we conclude that depends on the logs. If they are visibly filtered or cut, a short silence
 * is a *blind spot*, in which anything may have happened. In whole logs, a short silence is a paused process
 * that still has no leader, and only a long one ends the interval.
 */

import { causalOrderTimeIncrementMs, type HistoryEvent } from "./causal-order.ts";
import type { MemberHistory, LogHistory } from "./history.ts";
import type { TimeInterval } from "./intervals.ts";
import type { LeaderSighting, MemberLeaderlessInterval } from "./member-summary.ts";
import {
  detectFilter,
  findTermJumps,
  findUnloggedMessages,
  hasLineOfKind,
} from "./missing-lines.ts";

/** A member without a leader logs a campaign or a vote at least once in this many election timeouts. */
const shortSilenceTimeouts = 3;
/** After this many, we assume even in whole logs that the line about the next leader is missing. */
const longSilenceTimeouts = 30;
/** No leader can have become stable in a blind spot of at most this many timeouts. */
const maxHarmlessBlindSpotTimeouts = 2;

interface OpenInterval {
  readonly first: HistoryEvent;
  readonly isStart: boolean;
  readonly campaigns: HistoryEvent[];
  lostLeader: string | null;
}

export class LeaderlessTracker {
  readonly #electionMs: number;
  readonly #mayHideLeaders: boolean;
  readonly #closed: MemberLeaderlessInterval[] = [];
  readonly #blindSpots: TimeInterval[] = [];
  #open: OpenInterval | null = null;
  /** The time of the current process's last Raft line, or null if it has none yet. */
  #lastRaftMs: number | null = null;

  constructor(member: MemberHistory, history: LogHistory, electionMs: number) {
    this.#electionMs = electionMs;
    this.#mayHideLeaders = mayHideLeaders(member, history);
  }

  get isLeaderless(): boolean {
    return this.#open !== null;
  }

  /** Whether the member is without a leader, but has not campaigned since it lost the last one. */
  get isWaiting(): boolean {
    return this.#open?.campaigns.length === 0;
  }

  get hasProcessLoggedRaftLine(): boolean {
    return this.#lastRaftMs !== null;
  }

  noteRaftLine({ timeMs }: HistoryEvent): void {
    this.#lastRaftMs = timeMs;
  }

  noteNewProcess(): void {
    this.#lastRaftMs = null;
  }

  noteCampaign(event: HistoryEvent): void {
    this.#open?.campaigns.push(event);
  }

  /** A line within an interval may be the first to name the leader that was lost. */
  noteLostLeader(leader: string | null): void {
    if (this.#open !== null) this.#open.lostLeader ??= leader;
  }

  begin(
    first: HistoryEvent,
    lostLeader: string | null,
    { isStart }: { readonly isStart: boolean },
  ) {
    this.#open = { first, isStart, campaigns: [], lostLeader };
  }

  /** Ends the open interval, if there is one. */
  end(endMs: number, how: { next?: LeaderSighting; endedSilently?: true } = {}): void {
    if (this.#open === null) return;
    const { first, isStart, campaigns, lostLeader } = this.#open;
    const { next = null, endedSilently = false } = how;
    this.#closed.push({
      member: first.member.id,
      first,
      startMs: first.timeMs,
      endMs,
      isStart,
      lostLeader,
      next,
      endedSilently,
      campaigns,
    });
    this.#open = null;
  }

  /** Tests whether damaged logs have a short silence up to a time, while the member has no leader. */
  isBlindSpotUntil(timeMs: number): boolean {
    if (!this.#mayHideLeaders || !this.isLeaderless) return false;
    return timeMs - this.#findSilenceStartMs(timeMs) > shortSilenceTimeouts * this.#electionMs;
  }

  /** Records that lines are missing before a time. An interval is not assumed to last through that. */
  addBlindSpotUntil(timeMs: number): void {
    const startMs = this.#findSilenceStartMs(timeMs);
    // The margin keeps the lines on either side out of the blind spot.
    const marginMs = causalOrderTimeIncrementMs / 2;
    this.#blindSpots.push({ startMs: startMs + marginMs, endMs: timeMs - marginMs });
    if (timeMs - startMs > maxHarmlessBlindSpotTimeouts * this.#electionMs) this.end(startMs);
  }

  /** Ends the open interval where a long silence began. Only a voter's silence means anything. */
  endIfLongSilent(nowMs: number): void {
    const startMs = this.#findSilenceStartMs(nowMs);
    if (nowMs - startMs > longSilenceTimeouts * this.#electionMs)
      this.end(startMs, { endedSilently: true });
  }

  /** Returns the results. An interval that is still open is ongoing. */
  finish() {
    this.end(Infinity);
    return { leaderless: this.#closed, blindSpots: this.#blindSpots };
  }

  #findSilenceStartMs(nowMs: number): number {
    return this.#lastRaftMs ?? this.#open?.first.timeMs ?? nowMs;
  }
}

/** Tests for signs that the line in which a member found a leader may be missing from its log. */
function mayHideLeaders(member: MemberHistory, { members, sources }: LogHistory): boolean {
  if (detectFilter(members).topics.length > 0) {
    // A filter such as `grep leader` removes other kinds of line, but keeps those.
    const keepsLeaders =
      member.raft.some(({ parsed }) => parsed.source === "node") &&
      members.some((any) => hasLineOfKind(any, "electedLeader"));
    return !keepsLeaders;
  }

  const isCut =
    sources.some(({ cutLines }) => cutLines > 1) ||
    findUnloggedMessages(members).size > 0 ||
    members.some((any) => findTermJumps(any).size > 0);
  // A step-down for want of a quorum is a warning, but the next leader is named only in info lines.
  const hasOnlyWarnings =
    hasLineOfKind(member, "quorumNotActive") && !hasLineOfKind(member, "becameFollower");
  return isCut || hasOnlyWarnings;
}
