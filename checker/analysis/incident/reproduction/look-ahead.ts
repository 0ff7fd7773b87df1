/**
 * Looks ahead at the lines that an execution has yet to print, which we call pending. Without that, the
 * search would notice a wrong step only many steps later. For example:
 *
 *     b2 [logterm: 7, index: 95, vote: 0] cast MsgVote for a1 [logterm: 7, index: 95] at term 8
 *
 * While this line is pending, we know that a1's request must not be lost, that a1 and b2 must be
 * connected by then, and that both their Raft logs must grow to index 95 and no further.
 *
 * These predictions only steer the search. A wrong one can make it fail, but cannot cause a false
 * match. deadlines.ts makes the predictions about timers.
 */

import type { Member } from "#model/cluster/member.ts";
import type { Message } from "#model/raft/message.ts";
import { isLeaderMessageType } from "#traces/format/election-events.ts";
import {
  toMemberIndex,
  type SegmentLine,
  type SegmentMember,
  type LineReference,
  type LogSegment,
  type MemberIndex,
} from "./segments.ts";
import { listLoggedLastEntries, type LoggedLastEntry } from "./initial-logs.ts";
import {
  indexLoggedMessages,
  isTransferAtLeader,
  type LoggedArrival,
  type LoggedMessages,
} from "./logged-messages.ts";
import type { ExecutionTime } from "./timing.ts";

/** A line that shows where a member's Raft log ends. `member` is the one that prints the line. */
export type LoggedLogEnd = LoggedLastEntry & LineReference;

export const isPending = ({ member, index }: LineReference, { cursors }: ExecutionTime): boolean =>
  index >= cursors[member]!;

/** Tests whether a message has the sender, the type and the term that a logged arrival shows. */
export function mayBeArrivalOf(arrival: LoggedArrival, message: Message): boolean {
  const { from, type, term, line } = arrival;
  if (from !== toMemberIndex(message.from)) return false;
  if (type === null ? !isLeaderMessageType(message.type) : type !== message.type) return false;

  // A lease makes a member ignore only the requests of later terms.
  if (line.kind === "leaseNotExpired") return message.term > line.fields.term;
  return term === null || term === message.term;
}

const isPreVoteResponse = (line: SegmentLine | undefined): boolean =>
  (line?.kind === "castVote" || line?.kind === "rejectedVote") && line.fields.type === "MsgPreVote";

export class LookAhead {
  readonly messages: LoggedMessages;
  readonly #members: readonly SegmentMember[];
  /** For each member, the lines that show the end of its Raft log, in causal order. */
  readonly #logEnds: readonly (readonly LoggedLogEnd[])[];

  constructor(segment: LogSegment) {
    this.messages = indexLoggedMessages(segment);
    this.#members = segment.members;
    this.#logEnds = indexLogEnds(segment, this.messages);
  }

  hasLog(member: MemberIndex): boolean {
    return this.#members[member]!.lines !== null;
  }

  /** Returns undefined if the member has no further line, or if there is no such member. */
  getNextLine(time: ExecutionTime, member: MemberIndex): SegmentLine | undefined {
    return this.#members[member]?.lines?.[time.cursors[member]!];
  }

  /**
   * Returns a copy of `time` in which a member has already printed the responses to pre-votes that are
   * its next lines.
   */
  skipPreVoteResponses(time: ExecutionTime, member: MemberIndex): ExecutionTime {
    const lines = this.#members[member]!.lines ?? [];
    let cursor = time.cursors[member]!;
    while (isPreVoteResponse(lines[cursor])) cursor += 1;
    return { ...time, cursors: time.cursors.with(member, cursor) };
  }

  /** Tests whether no pending line shows that the member's current process is running. */
  mayHaveExited(time: ExecutionTime, member: MemberIndex): boolean {
    if (!this.hasLog(member)) return this.findNextContact(time, member) === undefined;

    const next = this.getNextLine(time, member);
    if (next === undefined) return this.#members[member]!.followedBy !== "lines";
    return next.restart !== undefined;
  }

  /** Tests whether a member has logged nothing since it restarted. */
  isStarting({ cursors }: ExecutionTime, member: MemberIndex): boolean {
    const { lines, restartLines } = this.#members[member]!;
    const previous = lines?.[cursors[member]! - 1];
    return previous === undefined ? restartLines.length > 0 : previous.restart !== undefined;
  }

  /** Returns the next line that shows that a member was connected to a peer. */
  findNextContact(time: ExecutionTime, member: MemberIndex): LineReference | undefined {
    return this.messages.contacts[member]!.find((line) => isPending(line, time));
  }

  /** Tests whether a vote request was sent to a member before it restarted, and arrived after. */
  hasRequestAcrossRestart(): boolean {
    return [...this.messages.arrivalsByRequest].some(([sent, { member, index }]) => {
      const beforeArrival = this.#members[member]!.lines?.slice(0, index) ?? [];
      return beforeArrival.some(
        (line) => line.restart !== undefined && line.position > sent.position,
      );
    });
  }

  /** Tests whether a line sends a vote request that is known to have arrived. */
  hasArrived(line: SegmentLine): boolean {
    return this.messages.arrivalsByRequest.has(line);
  }

  /** Lists the pending lines that may show the arrival of a message. */
  listArrivals(time: ExecutionTime, message: Message): LoggedArrival[] {
    const receiver = toMemberIndex(message.to);
    return this.messages.arrivals.filter(
      (arrival) =>
        arrival.member === receiver && isPending(arrival, time) && mayBeArrivalOf(arrival, message),
    );
  }

  /** Lists the pending lines in which a candidate receives `voter`'s response for a term. */
  listVotesOf(time: ExecutionTime, voter: MemberIndex, term: number): LoggedArrival[] {
    return this.messages.arrivals.filter(
      (arrival) =>
        arrival.from === voter &&
        arrival.term === term &&
        arrival.type === "MsgVoteResp" &&
        isPending(arrival, time),
    );
  }

  /**
   * Lists the pending lines that show where a member's Raft log will end. A line about a request that is
   * already on its way shows the past, and is left out.
   */
  listLogEnds(time: ExecutionTime, owner: MemberIndex, cluster: readonly Member[]): LoggedLogEnd[] {
    const isOnItsWay = ({ member, term, last, line }: LoggedLogEnd): boolean =>
      member !== owner &&
      cluster[member]!.inbox.some(
        ({ message }) =>
          toMemberIndex(message.from) === owner &&
          message.type === line?.fields.type &&
          message.logTerm === term &&
          message.index === last,
      );
    return this.#logEnds[owner]!.filter((end) => isPending(end, time) && !isOnItsWay(end));
  }

  /** Returns the member to which a leader must transfer its leadership next, and the line for it. */
  findTransfer(
    time: ExecutionTime,
    { node }: Member,
  ): { to: MemberIndex; line: LineReference } | null {
    const leader = toMemberIndex(node.id);
    for (const arrival of this.messages.arrivals) {
      if (!isPending(arrival, time)) continue;
      const { type, term, from, member } = arrival;

      // The target logs the leader's order. If its log is missing, the leader logs the target's campaign.
      if (type === "MsgTimeoutNow" && from === leader && term === node.term)
        return { to: member, line: arrival };
      const isFromUnloggedTarget =
        member === leader && term === node.term + 1 && !this.hasLog(from);
      if (isFromUnloggedTarget && isTransferAtLeader(arrival, this.#members))
        return { to: from, line: arrival };
    }
    return null;
  }
}

/** A member's own lines count if it has a log. Those of its peers lag, as they show its earlier requests. */
function indexLogEnds(segment: LogSegment, { references }: LoggedMessages): LoggedLogEnd[][] {
  const ends = listLoggedLastEntries(segment).flatMap((end) =>
    end.line === null ? [] : [{ ...end, ...references.get(end.line)! }],
  );
  return segment.members.map(({ id, lines }, member) =>
    ends.filter((end) => end.owner === id && (lines === null || end.member === member)),
  );
}
