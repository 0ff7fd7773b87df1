/**
 * Predicts how often a member must tick before it can cause a pending line. Suppose that a1 has an
 * election timeout of 10 ticks of 100 ms, and that its next line is:
 *
 *     10:00:05.000  a1 is starting a new election at term 7
 *
 * That line sets a *deadline*: a1 needs 10 ticks without a reset of its timer. At 10:00:03.700, it has 3
 * ticks to spare. A heartbeat that reached it after 10:00:04.000 would leave it too few, so the search
 * does not deliver one, and looks for a fault that explains the silence.
 *
 * As in look-ahead.ts, a wrong prediction can make the search fail, but cannot cause a false match.
 */

import { minBy } from "es-toolkit";

import type { Member } from "#model/cluster/member.ts";
import { noNode } from "#model/raft/ids.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { isQuorumActive } from "#model/raft/timers.ts";
import {
  beginsMidElection,
  campaignLineKinds,
  toMemberIndex,
  type SegmentLine,
  type LineReference,
} from "./segments.ts";
import type { LoggedArrival } from "./logged-messages.ts";
import { isPending, mayBeArrivalOf, type LookAhead } from "./look-ahead.ts";
import type { SegmentTimingConstraints, ExecutionTime } from "./timing.ts";

export interface Deadline {
  readonly line: LineReference;
  /** How many more times the member must tick before the line can be printed. */
  readonly neededTicks: number;
  /** How many more ticks than that fit before the line's time. If it is negative, it is too late. */
  readonly spareTicks: number;
  /** The number of campaigns that the member must start in those ticks, if its log is missing. */
  readonly campaigns: number;
}

/** How many of the next messages from a member without a log are considered. */
const maxMessagesAhead = 12;

/** More unlogged campaigns than this cannot fit into a trace. */
const maxCampaigns = 1000;

export class Deadlines {
  readonly #rules: readonly RaftRules[];
  readonly #timing: SegmentTimingConstraints;
  readonly #lookAhead: LookAhead;
  /** The lines that reject a pre-vote for a later term. A lease does not stop one for the voter's own. */
  readonly #rejectionsOfLaterTerms: ReadonlySet<SegmentLine>;

  /** @param rules - Those of each member. */
  constructor(rules: readonly RaftRules[], timing: SegmentTimingConstraints, lookAhead: LookAhead) {
    this.#rules = rules;
    this.#timing = timing;
    this.#lookAhead = lookAhead;

    // A pre-candidate logs its own term, but asks for the next.
    const rejections = [...lookAhead.messages.arrivalsByRequest].filter(
      ([request, { line, type }]) =>
        type === "MsgPreVote" &&
        line.kind === "rejectedVote" &&
        request.fields.term! >= line.fields.term,
    );
    this.#rejectionsOfLaterTerms = new Set(rejections.map(([, { line }]) => line));
  }

  /** Returns a member's deadline with the fewest spare ticks, or null if it has none. */
  findMostUrgent(time: ExecutionTime, member: Member, cluster: readonly Member[]): Deadline | null {
    if (this.#lookAhead.hasLog(toMemberIndex(member.node.id))) return this.#findOwn(time, member);
    return (
      minBy(this.#listFromPeers(time, member, cluster), ({ spareTicks }) => spareTicks) ?? null
    );
  }

  /** Tests whether the lines of its peers show a later campaign of a member without a log. */
  hasToCampaign(time: ExecutionTime, member: Member, cluster: readonly Member[]): boolean {
    return this.#listFromPeers(time, member, cluster).some(({ campaigns }) => campaigns > 0);
  }

  /** Tests whether a follower's log would agree if its leader fell silent now. It must not time out early. */
  canLoseLeader(time: ExecutionTime, { node }: Member): boolean {
    const follower = toMemberIndex(node.id);
    const line = this.#lookAhead.getNextLine(time, follower);
    if (line === undefined || line.restart !== undefined)
      return !this.#lookAhead.hasLog(follower) || this.#lookAhead.mayHaveExited(time, follower);

    // A line about a lease shows exactly how long the timer has run.
    const maxElapsed =
      line.kind === "leaseNotExpired"
        ? this.#rules[follower]!.electionTick - line.fields.remaining
        : this.#timing.boundTimeout(time, follower).max;
    return node.electionElapsed + this.#timing.countTicksUntil(time, follower).fewest <= maxElapsed;
  }

  // A member with a log has one deadline, which is its next line.

  #findOwn(time: ExecutionTime, member: Member): Deadline | null {
    const index = toMemberIndex(member.node.id);
    const next = this.#lookAhead.getNextLine(time, index);
    if (next === undefined) return null;

    // The tick advance after a restart takes no time.
    const ticks = this.#countTicksToPrint(time, next, member) - member.pendingAdvanceTicks;
    const line = { member: index, index: time.cursors[index]! };
    return this.#create(time, member, line, Math.max(0, ticks), 0);
  }

  #countTicksToPrint(time: ExecutionTime, line: SegmentLine, { node }: Member): number {
    const member = toMemberIndex(node.id);
    const rules = this.#rules[member]!;
    const untilLeaseEnds = rules.electionTick - node.electionElapsed;

    const isCutCampaign =
      node.role === "follower" && beginsMidElection(line) && campaignLineKinds.has(line.kind);
    if (line.kind === "startingElection" || isCutCampaign) {
      const { min } = this.#timing.boundTimeout(time, member);
      const timeout = node.timeoutOpen ? Math.max(node.timeout, min) : node.timeout;
      return Math.max(1, timeout - node.electionElapsed);
    }

    // A leader's timer wraps around at each check of its quorum. If the next check will pass, or if the
    // lease is already shorter than the line says, the line needs another round.
    if (line.kind === "quorumNotActive")
      return untilLeaseEnds + (isQuorumActive(node, rules) ? rules.electionTick : 0);
    if (line.kind === "leaseNotExpired") {
      const ticks = untilLeaseEnds - line.fields.remaining;
      return node.role === "leader" && ticks < 0 ? ticks + rules.electionTick : ticks;
    }

    const hasLease = rules.checkQuorum && node.lead !== noNode && node.role !== "leader";
    return hasLease && this.#showsExpiredLease(line) ? untilLeaseEnds : 0;
  }

  /** A follower with a lease ignores every request for its vote, unless it is for a transfer. */
  #showsExpiredLease(line: SegmentLine): boolean {
    const { kind, fields } = line;
    if (kind === "rejectedVote") return this.#rejectionsOfLaterTerms.has(line);
    if (kind === "castVote") return fields.type === "MsgPreVote";
    return (
      kind === "higherTerm" && fields.type === "MsgVote" && !this.#isTransfer(fields.messageTerm)
    );
  }

  // A member without a log has a deadline for each of its messages that a peer logs.

  #listFromPeers(time: ExecutionTime, sender: Member, cluster: readonly Member[]): Deadline[] {
    const deadlines: Deadline[] = [];
    for (const arrival of this.#lookAhead.messages.arrivals) {
      if (arrival.from !== toMemberIndex(sender.node.id) || !isPending(arrival, time)) continue;

      const campaigns = this.#countCampaignsBefore(arrival, sender, cluster[arrival.member]!);
      const ticks = this.#countTicksToSend(arrival, campaigns, sender);
      deadlines.push(this.#create(time, sender, arrival, ticks, campaigns));
      if (deadlines.length === maxMessagesAhead) break;
    }
    return deadlines;
  }

  /** Returns how often a member must campaign before it can have sent a message. */
  #countCampaignsBefore(arrival: LoggedArrival, sender: Member, receiver: Member): number {
    const { type, term, line } = arrival;
    if (term !== null) return this.#countCampaignsToTerm(term, sender);

    // A request whose term is not shown needs a campaign, unless one is already on its way.
    if (type !== "MsgVote" && type !== "MsgPreVote") return 0;
    if (receiver.inbox.some(({ message }) => mayBeArrivalOf(arrival, message))) return 0;
    if (type === "MsgPreVote") return 1;

    // A vote request that a lease stopped was for some later term than the receiver's.
    const receiverTerm = line.fields.term!;
    return Math.max(1, this.#countCampaignsToTerm(receiverTerm + 1, sender));
  }

  /** Counts the terms up to `term` that a member cannot learn from another candidate. */
  #countCampaignsToTerm(term: number, { node, isolated }: Member): number {
    if (this.#isTransfer(term)) return 0;

    let campaigns = 0;
    for (let reached = term; reached > node.term && campaigns < maxCampaigns; reached -= 1) {
      const candidates = this.#lookAhead.messages.candidatesByTerm.get(reached);
      const isOfOthers = candidates !== undefined && !candidates.has(toMemberIndex(node.id));
      if (isOfOthers && !isolated) break;
      campaigns += 1;
    }
    return campaigns;
  }

  /** Returns how often a member must tick for its campaigns, or until its lease lets it vote. */
  #countTicksToSend({ type, term }: LoggedArrival, campaigns: number, { node }: Member): number {
    if (node.role === "leader") return 0;
    const { electionTick } = this.#rules[toMemberIndex(node.id)]!;
    if (campaigns > 0)
      return Math.max(1, node.timeout - node.electionElapsed) + (campaigns - 1) * electionTick;

    const isVoteInLaterTerm = type === "MsgVoteResp" && term !== null && term > node.term;
    const needsExpiredLease =
      (type === "MsgPreVoteResp" || isVoteInLaterTerm) && !this.#isTransfer(term);
    const hasLease = node.lead !== noNode;
    return needsExpiredLease && hasLease ? Math.max(0, electionTick - node.electionElapsed) : 0;
  }

  #isTransfer(term: number | null): boolean {
    return term !== null && this.#lookAhead.messages.transferTerms.has(term);
  }

  #create(
    time: ExecutionTime,
    { node }: Member,
    line: LineReference,
    neededTicks: number,
    campaigns: number,
  ): Deadline {
    const { most } = this.#timing.countTicksUntil(time, toMemberIndex(node.id), line);
    return { line, neededTicks, spareTicks: most - neededTicks, campaigns };
  }
}
