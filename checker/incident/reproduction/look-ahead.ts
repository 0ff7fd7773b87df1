/**
 * Predicts from the lines that are yet to be matched what an execution must do to print them: which
 * messages must arrive, how long each Raft log must grow, and when a timer must no longer be reset.
 * The predictions only steer the search. A wrong one can make it fail, but cannot cause a false
 * match.
 */

import type { Member } from "#model/cluster/member.ts";
import type { Message } from "#model/raft/message.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { isQuorumActive } from "#model/raft/timers.ts";
import { isLeaderMessageType } from "#traces/format/election-events.ts";
import { readReceipt } from "#traces/logs/history/message-edges.ts";
import {
  beginsMidElection,
  campaignLineKinds,
  listEpisodeLines,
  type EpisodeLine,
  type LogEpisode,
} from "./episodes.ts";
import { listLoggedLastEntries, type LoggedLastEntry } from "./initial-state.ts";
import type { EpisodeTimingConstraints, ExecutionTime, LineReference } from "./timing.ts";

/** A line that shows the arrival of a message. */
interface LoggedArrival extends LineReference {
  readonly line: EpisodeLine;
  /** The index of the sender. */
  readonly from: number;
  /** The type of the message, or null if it is any message from a leader. */
  readonly type: string | null;
  /** The term of the message, or null if the line does not show it. */
  readonly term: number | null;
}

type LoggedLogEnd = LoggedLastEntry & LineReference;

/** A line that cannot be printed before a member has ticked `ticks` more times. */
interface TimerDemand {
  readonly line: LineReference;
  readonly ticks: number;
  /** The number of campaigns that the member must start in that time, if its log is missing. */
  readonly campaigns: number;
}

const isPending = ({ member, index }: LineReference, { cursors }: ExecutionTime): boolean =>
  index >= cursors[member]!;

/** A lease makes a member ignore only the requests of later terms. */
const mayHaveTerm = ({ term, line }: LoggedArrival, message: Message): boolean =>
  line.kind === "leaseNotExpired"
    ? message.term > line.fields.term
    : (term ?? message.term) === message.term;

/** The predictions for one episode. Members are given by index. */
export class LookAhead {
  private readonly members: LogEpisode["members"];
  private readonly rules: readonly RaftRules[];
  private readonly timing: EpisodeTimingConstraints;
  /** All logged arrivals, in causal order. */
  private readonly arrivals: readonly LoggedArrival[];
  /** For each member, the lines that show that it could reach a peer, in causal order. */
  private readonly contacts: readonly (readonly LineReference[])[];
  /** Maps the line that sent a vote request to the request's arrival. */
  private readonly arrivedRequests = new Map<EpisodeLine, LoggedArrival>();
  /** For each member, the lines that show the end of its Raft log, in causal order. */
  private readonly logEnds: readonly (readonly LoggedLogEnd[])[];
  /** The terms in which a leadership transfer started a campaign. */
  private readonly transferTerms = new Set<number>();
  /** The members that are known to have campaigned, by term. */
  private readonly candidates = new Map<number, Set<number>>();

  constructor(episode: LogEpisode, rules: readonly RaftRules[], timing: EpisodeTimingConstraints) {
    const { members } = episode;
    this.members = members;
    this.rules = rules;
    this.timing = timing;
    const references = new Map(
      members.flatMap(({ lines }, member) =>
        (lines ?? []).map((line, index) => [line, { member, index }] as const),
      ),
    );
    const lines = listEpisodeLines(episode);
    this.arrivals = lines.flatMap((line) => this.readArrival(line, references.get(line)!) ?? []);
    for (const arrival of this.arrivals.toReversed()) this.findRequest(arrival);
    const messages = new Map(this.arrivedRequests);
    for (const arrival of this.arrivals) messages.set(arrival.line, arrival);
    this.contacts = members.map((_, i) =>
      lines
        .filter((line) => messages.get(line)?.member === i || messages.get(line)?.from === i)
        .map((line) => references.get(line)!),
    );
    const ends = listLoggedLastEntries(episode).flatMap((end) =>
      end.line === null ? [] : [{ ...end, ...references.get(end.line)! }],
    );
    this.logEnds = members.map(({ id, lines: own }, i) =>
      ends.filter((end) => end.owner === id && (own === null || end.member === i)),
    );
    const addCandidate = (term: number, i: number): void =>
      void this.candidates.set(term, (this.candidates.get(term) ?? new Set<number>()).add(i));
    for (const [{ kind, fields }, { member }] of references) {
      if (kind === "startedElectionForTransfer") this.transferTerms.add(fields.term + 1);
      if (kind === "becameCandidate") addCandidate(fields.term, member);
    }
    for (const { type, term, from, member, index } of this.arrivals) {
      if (term !== null && (type === null || type === "MsgVote")) addCandidate(term, from);
      if (term !== null && this.isTransferAtLeader({ member, index })) this.transferTerms.add(term);
    }
  }

  /** Returns the next line of a member, or undefined if it has none or its log is missing. */
  getNextLine = (time: ExecutionTime, i: number): EpisodeLine | undefined =>
    this.members[i]?.lines?.[time.cursors[i]!];

  /** Tests whether no remaining line shows that the member's current process is running. */
  mayHaveExited(time: ExecutionTime, i: number): boolean {
    const { lines, followedBy } = this.members[i]!;
    if (lines === null) return this.findNextContact(time, i) === undefined;
    const next = this.getNextLine(time, i);
    return next === undefined ? followedBy !== "lines" : next.restart !== undefined;
  }

  /** Tests whether a member has logged nothing since it restarted. */
  isStarting({ cursors }: ExecutionTime, i: number): boolean {
    const { lines, restartLines } = this.members[i]!;
    return cursors[i] === 0
      ? restartLines.length > 0
      : lines![cursors[i]! - 1]!.restart !== undefined;
  }

  findNextContact = (time: ExecutionTime, i: number): LineReference | undefined =>
    this.contacts[i]!.find((line) => isPending(line, time));

  /** Tests whether a vote request was sent to a member before it restarted, and arrived after. */
  hasRequestAcrossRestart(): boolean {
    return [...this.arrivedRequests].some(([sent, arrival]) =>
      this.members[arrival.member]!.lines!.slice(0, arrival.index).some(
        ({ restart, position }) => restart !== undefined && position > sent.position,
      ),
    );
  }

  /** Tests whether a line logs a vote request that is known to have arrived. */
  hasArrived = (line: EpisodeLine): boolean => this.arrivedRequests.has(line);

  /** Lists the remaining lines that may show the arrival of a message. */
  listArrivals(time: ExecutionTime, message: Message): LoggedArrival[] {
    return this.arrivals.filter(
      (arrival) =>
        arrival.member === message.to - 1 &&
        arrival.from === message.from - 1 &&
        isPending(arrival, time) &&
        (arrival.type === null
          ? isLeaderMessageType(message.type)
          : arrival.type === message.type) &&
        mayHaveTerm(arrival, message),
    );
  }

  /** Returns the remaining line that shows how member `i` voted in a term, if there is one. */
  listVotesOf = (time: ExecutionTime, i: number, term: number): LoggedArrival[] =>
    this.arrivals.filter(
      (arrival) =>
        arrival.from === i &&
        arrival.term === term &&
        arrival.type === "MsgVoteResp" &&
        isPending(arrival, time),
    );

  /** Lists the remaining lines that show where a member's Raft log will end. */
  listLogEnds(time: ExecutionTime, i: number, all: readonly Member[]): LoggedLogEnd[] {
    const isSent = ({ member, term, last, line }: LoggedLogEnd): boolean =>
      member !== i &&
      all[member]!.inbox.some(
        ({ message }) =>
          message.from === i + 1 &&
          message.type === line?.fields.type &&
          message.logTerm === term &&
          message.index === last,
      );
    return this.logEnds[i]!.filter((end) => isPending(end, time) && !isSent(end));
  }

  /** Returns the member to which a leader must transfer its leadership next, and the line for it. */
  findTransfer(time: ExecutionTime, { node }: Member): { to: number; line: LineReference } | null {
    const next = this.arrivals.find(
      (arrival) =>
        isPending(arrival, time) &&
        (arrival.type === "MsgTimeoutNow"
          ? arrival.from === node.id - 1 && arrival.term === node.term
          : arrival.member === node.id - 1 &&
            arrival.term === node.term + 1 &&
            this.members[arrival.from]!.lines === null &&
            this.isTransferAtLeader(arrival)),
    );
    if (next === undefined) return null;
    return { to: next.type === "MsgTimeoutNow" ? next.member : next.from, line: next };
  }

  /**
   * Returns the most urgent demand on a member's timer, and the number of ticks that the member has
   * to spare for it. A negative number means that the line can no longer be printed in time.
   */
  findTimerDemand(
    time: ExecutionTime,
    member: Member,
    all: readonly Member[],
  ): (TimerDemand & { readonly spareTicks: number }) | null {
    const i = member.node.id - 1;
    const demands =
      this.members[i]!.lines === null
        ? this.listDemandsOfPeers(time, member, all)
        : this.listOwnDemands(time, member);
    let urgent = null;
    for (const demand of demands) {
      const spareTicks = this.timing.countTicksUntil(time, i, demand.line).most - demand.ticks;
      if (urgent === null || spareTicks < urgent.spareTicks) urgent = { spareTicks, ...demand };
    }
    return urgent;
  }

  /** Tests whether the lines of its peers show a later campaign of a member without a log. */
  hasToCampaign(time: ExecutionTime, member: Member, all: readonly Member[]): boolean {
    return this.listDemandsOfPeers(time, member, all).some(({ campaigns }) => campaigns > 0);
  }

  /** Tests whether a follower can print its next line in time if its leader falls silent now. */
  canLoseLeader(time: ExecutionTime, { node }: Member): boolean {
    const i = node.id - 1;
    const line = this.getNextLine(time, i);
    if (line === undefined || line.restart !== undefined)
      return this.members[i]!.lines === null || this.mayHaveExited(time, i);
    const { electionTick } = this.rules[node.id - 1]!;
    const limit =
      line.kind === "leaseNotExpired"
        ? electionTick - line.fields.remaining
        : this.timing.boundTimeout(time, i).max;
    const { fewest } = this.timing.countTicksUntil(time, i);
    return fewest <= limit - node.electionElapsed;
  }

  private listOwnDemands(time: ExecutionTime, member: Member): TimerDemand[] {
    const i = member.node.id - 1;
    const next = this.getNextLine(time, i);
    if (next === undefined) return [];
    const needed = this.countTicksBefore(time, next, member);
    const ticks = Math.max(0, needed - member.pendingAdvanceTicks);
    return [{ line: { member: i, index: time.cursors[i]! }, ticks, campaigns: 0 }];
  }

  /** Returns how often a member must tick before it can print a line. */
  private countTicksBefore(time: ExecutionTime, line: EpisodeLine, { node }: Member): number {
    const { electionTick, checkQuorum } = this.rules[node.id - 1]!;
    const { kind, fields } = line;
    const untilLeaseEnds = electionTick - node.electionElapsed;
    const isLeader = node.role === "leader";
    const hasCampaigned =
      node.role === "follower" && beginsMidElection(line) && campaignLineKinds.test(kind);
    if (hasCampaigned || kind === "startingElection") {
      const { min } = this.timing.boundTimeout(time, node.id - 1);
      const timeout = node.timeoutOpen ? Math.max(node.timeout, min) : node.timeout;
      return Math.max(1, timeout - node.electionElapsed);
    }
    if (kind === "quorumNotActive")
      return untilLeaseEnds + (isQuorumActive(node, this.rules[node.id - 1]!) ? electionTick : 0);
    if (kind === "leaseNotExpired") {
      const ticks = untilLeaseEnds - fields.remaining;
      return isLeader && ticks < 0 ? ticks + electionTick : ticks;
    }
    const needsExpiredLease =
      kind === "higherTerm"
        ? fields.type === "MsgVote" && !this.transferTerms.has(fields.messageTerm)
        : kind === "castVote" && fields.type === "MsgPreVote";
    return needsExpiredLease && checkQuorum && node.lead !== 0 && !isLeader ? untilLeaseEnds : 0;
  }

  /** Derives the demands on a member without a log from the messages that its peers log. */
  private listDemandsOfPeers(time: ExecutionTime, member: Member, all: readonly Member[]) {
    const demands: TimerDemand[] = [];
    for (const line of this.arrivals) {
      if (line.from !== member.node.id - 1 || !isPending(line, time)) continue;
      const campaigns = this.countCampaignsBefore(line, member, all[line.member]!);
      demands.push({ line, ticks: this.countTicksToSend(line, campaigns, member), campaigns });
      if (demands.length === maxDemands) break;
    }
    return demands;
  }

  /** Returns how often a member must campaign before it can have sent a message. */
  private countCampaignsBefore(arrival: LoggedArrival, sender: Member, { inbox }: Member): number {
    const { type, term, from, line } = arrival;
    if (term !== null) return this.countCampaignsToTerm(term, sender);
    if (type !== "MsgVote" && type !== "MsgPreVote") return 0;
    const isOnItsWay = inbox.some(
      ({ message }) =>
        message.from === from + 1 && message.type === type && mayHaveTerm(arrival, message),
    );
    if (isOnItsWay) return 0;
    if (type === "MsgPreVote") return 1;
    return Math.max(1, this.countCampaignsToTerm(line.fields.term! + 1, sender));
  }

  /** Counts the terms up to `term` that a member cannot learn from another candidate. */
  private countCampaignsToTerm(term: number, { node, isolated }: Member): number {
    if (this.transferTerms.has(term)) return 0;
    const isOwn = (next: number) =>
      isolated || (this.candidates.get(next)?.has(node.id - 1) ?? true);
    let count = 0;
    while (term - count > node.term && count < maxCampaigns && isOwn(term - count)) count += 1;
    return count;
  }

  /** Returns how often a member must tick for its campaigns, or until its lease lets it vote. */
  private countTicksToSend({ type, term }: LoggedArrival, campaigns: number, { node }: Member) {
    const { electionTick } = this.rules[node.id - 1]!;
    if (node.role === "leader") return 0;
    if (campaigns > 0)
      return Math.max(1, node.timeout - node.electionElapsed) + (campaigns - 1) * electionTick;
    const isNewVote = type === "MsgPreVoteResp" || (type === "MsgVoteResp" && term! > node.term);
    const needsExpiredLease = isNewVote && node.lead !== 0 && !this.transferTerms.has(term ?? 0);
    return needsExpiredLease ? Math.max(0, electionTick - node.electionElapsed) : 0;
  }

  /** Tests whether a leader accepts a vote request in this line, which it does only in a transfer. */
  private isTransferAtLeader({ member, index }: LineReference): boolean {
    const [line, ...step] = this.members[member]!.lines!.slice(index, index + 4);
    return (
      line?.kind === "higherTerm" &&
      line.fields.type === "MsgVote" &&
      step.some(({ kind, fields }) => kind === "lostLeader" && fields.lead === fields.node)
    );
  }

  private readArrival(line: EpisodeLine, reference: LineReference): LoggedArrival | null {
    const receipt = readReceipt(line.line.parsed);
    const from = this.members.findIndex(({ id }) => id === receipt?.from);
    if (receipt === null || from === -1 || from === reference.member) return null;
    const { type, term } = receipt;
    const arrival = { ...reference, line, from, type, term };
    if (term === null || "messageTerm" in line.fields || !type?.startsWith("MsgVote"))
      return arrival;
    // A vote request that raised the term was counted at the line that reports the higher term.
    const termChange = this.members[reference.member]!.lines![reference.index - 2];
    const isCounted = termChange?.kind === "higherTerm" && termChange.fields.type === type;
    return isCounted ? null : arrival;
  }

  /** Pairs the arrival of a vote request with the latest unpaired line that may have sent it. */
  private findRequest(arrival: LoggedArrival): void {
    const { from, member, type, term, line } = arrival;
    const lines = this.members[from]!.lines ?? [];
    const shiftMs =
      this.members[member]!.clockOffset.estimateMs - this.members[from]!.clockOffset.estimateMs;
    const { ms = Infinity, resolutionMs = 0 } = line.line.timestamp ?? {};
    const request = lines.findLast(
      (sent) =>
        sent.kind === "sentVoteRequest" &&
        sent.fields.type === type &&
        sent.fields.to === this.members[member]!.id &&
        !this.arrivedRequests.has(sent) &&
        (term === null
          ? (sent.line.timestamp?.ms ?? 0) <= ms + shiftMs + Math.max(resolutionMs / 2, 25)
          : sent.fields.term === term - (type === "MsgPreVote" ? 1 : 0)),
    );
    if (request !== undefined) this.arrivedRequests.set(request, arrival);
  }
}

/** How many of the next messages from a member without a log are considered. */
const maxDemands = 12;

/** More unlogged campaigns than this cannot fit into a trace. */
const maxCampaigns = 1000;
