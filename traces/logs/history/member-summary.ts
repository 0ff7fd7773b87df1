/**
 * Extracts election events, leaderless periods and peer contacts from one member's server log.
 */

import { memoizeByObject } from "#model/memoize.ts";
import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import {
  causalOrderTimeIncrementMs,
  isRaftHistoryEvent,
  type HistoryEvent,
  type RaftHistoryEvent,
  type ServerHistoryEvent,
} from "./causal-order.ts";
import type { MemberHistory, LogHistory } from "./history.ts";
import { isIntervalOngoing, type TimeInterval, sliceByTime } from "./intervals.ts";
import { leaderOnlyLineKinds } from "./message-edges.ts";
import {
  inferStateBeforeLine,
  interpretRaftLine,
  type ElectionEvent,
  type RaftLineInterpretation,
  type PartialMemberState,
} from "#traces/format/election-events.ts";
import {
  detectFilter,
  findTermJumps,
  findUnloggedMessages,
  hasLineOfKind,
  readOwnTerm,
} from "./missing-lines.ts";
import { beginsWithDoubtfulLeader, namesDoubtfulSuccessor } from "./mistaken-leaders.ts";

/** An election event with the line that shows it. Members are identified by ID. */
export type LoggedElectionEvent = ElectionEvent & {
  readonly event: HistoryEvent;
  readonly timeMs: number;
};

/** Maps each Raft line to its interpretation and to the member's state before that line. */
export type RaftLineInterpretations = Map<
  HistoryEvent["line"],
  RaftLineInterpretation & { readonly stateBefore: PartialMemberState }
>;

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
  readonly campaigns: HistoryEvent[];
  endMs: number;
  lostLeader: string | null;
  next: LoggedLeaderClaim | null;
  /**
   * True if the member stopped campaigning without logging a new leader, which implies that it
   * found one.
   */
  endedSilently: boolean;
}

/** A line that names a leader. The leader may be the member that wrote the line. */
export interface LoggedLeaderClaim {
  readonly leader: string;
  readonly term: number | null;
  readonly event: HistoryEvent;
  /**
   * How the line identifies the leader. `initial` means that the leader was elected before the log
   * begins.
   */
  readonly kind: "elected" | "followed" | "initial";
}

interface ClusterFacts {
  readonly history: LogHistory;
  /** The elections that appear in the winner's own log, each formatted as "TERM ID". */
  readonly wonTerms: ReadonlySet<string>;
  /** An output map, to which the summarizer adds the interpretation of each Raft line. */
  readonly interpretations: RaftLineInterpretations;
  readonly electionMs: number;
  /** The time of the last line in any log. */
  readonly lastMs: number;
}

/**
 * A voter without a leader keeps campaigning. If it logs no Raft line for this many election
 * timeouts, assume that it found a leader and that the line is missing.
 */
const maxSilentTimeouts = 30;

/** A member without a leader logs a campaign or a vote at least once in this many timeouts. */
const maxTimeoutsBetweenCampaigns = 3;

/** Raft logs its state at every start, before the member connects to any peer. */
export const lacksRaftLines = ({ raft, server, processes }: MemberHistory): boolean =>
  raft.length === 0 &&
  server.some(({ event, process }) => "peer" in event && processes[process]!.begins);

/**
 * Finds the member that led throughout logs which have no line of Raft, although their level would
 * show an election. Only a leader warns that its heartbeats are late.
 */
export const findOnlyLeader = memoizeByObject(({ members, sources }: LogHistory) => {
  const isQuiet = sources.every((own) => own.raft + own.unknownCount === 0 && own.lastInfoTimes);
  const leaders = members.filter(({ server }) =>
    server.some(({ event }) => event.kind === "stalled" && !event.isDisk),
  );
  return isQuiet && leaders.length === 1 && !members.some(lacksRaftLines) ? leaders[0]! : null;
});

/** The information in one member's log, which `summarize` extracts by reading its events in order. */
export class MemberLogSummary {
  readonly member: MemberHistory;
  /** The member's lines. Each proves that the member was running. */
  readonly events: HistoryEvent[] = [];
  readonly electionEvents: LoggedElectionEvent[] = [];
  readonly leaderless: MemberLeaderlessInterval[] = [];
  readonly claims: LoggedLeaderClaim[] = [];
  /** For each peer, the lines that show that the member heard from that peer. */
  readonly contacts = new Map<string, HistoryEvent[]>();
  /** The periods in which the member may have gained or lost a leader without a line in this log. */
  readonly gaps: TimeInterval[] = [];
  /** It is false for a learner, which never campaigns. */
  isVoter = true;

  readonly #lines: readonly ParsedRaftLine[];
  readonly #context: ClusterFacts;
  /** Whether the line in which the member found a leader may be missing. In whole logs, silence is a pause. */
  readonly #mayHideLeaders: boolean;
  readonly #isFiltered: boolean;
  #lineIndex = 0;
  #state: PartialMemberState = {};
  #process = -1;
  #startTerm = -1;
  #lastRaftEvent: HistoryEvent | null = null;

  constructor(member: MemberHistory, context: ClusterFacts) {
    this.member = member;
    this.#lines = member.raft.map(({ parsed }) => parsed);
    this.#context = context;
    const { members, sources } = context.history;
    const { topics, filtered } = detectFilter(members);
    this.#isFiltered = filtered.includes(member);
    const keepsLeaders =
      this.#lines.some(({ source }) => source === "node") &&
      members.some((any) => hasLineOfKind(any, "electedLeader"));
    const isCut =
      sources.some(({ cutLines }) => cutLines > 1) ||
      findUnloggedMessages(members).size > 0 ||
      members.some((any) => findTermJumps(any).size > 0);
    // A step-down for want of a quorum is a warning, but the next leader is named only in info lines.
    const hasOnlyWarnings =
      hasLineOfKind(member, "quorumNotActive") && !hasLineOfKind(member, "becameFollower");
    this.#mayHideLeaders = topics.length > 0 ? !keepsLeaders : isCut || hasOnlyWarnings;
  }

  summarize(events: readonly HistoryEvent[]): MemberLogSummary {
    for (const event of events) {
      if (event.line.process !== this.#process) this.#beginProcess(event);
      this.events.push(event);
      if (isRaftHistoryEvent(event)) this.#readRaftLine(event);
      else this.#readServerLine(event as ServerHistoryEvent);
    }
    const hasOnlyVoted = this.#isFiltered && this.#openInterval?.campaigns.length === 0;
    if (this.#isSilentUntil(hasOnlyVoted ? Infinity : this.#context.lastMs))
      this.#skipGap(Infinity);
    this.#closeIfSilent(this.lastMs);
    return this;
  }

  /** The time of the member's last line. */
  get lastMs(): number {
    return this.events.at(-1)?.timeMs ?? -Infinity;
  }

  /** Returns the lines in which the member heard from a peer, with both times inclusive. */
  listContacts(peer: string, fromMs = -Infinity, toMs = Infinity): HistoryEvent[] {
    return sliceByTime(this.contacts.get(peer) ?? [], fromMs, toMs);
  }

  get #openInterval(): MemberLeaderlessInterval | null {
    const last = this.leaderless.at(-1);
    return last !== undefined && isIntervalOngoing(last) ? last : null;
  }

  #beginProcess(event: HistoryEvent): void {
    const wasRunning = this.#process === -1 && !this.member.processes[event.line.process]?.begins;
    if (this.#isSilentUntil(event.timeMs)) this.#skipGap(event.timeMs);
    this.#process = event.line.process;
    this.#lastRaftEvent = null;
    if (wasRunning) {
      // Without the lines that report a change, a later line says nothing about the beginning.
      if (this.#isFiltered && !this.#lines.some(isChange)) return;
      this.#state = inferInitialState(this.#lines, this.member.id);
      const { lead, term } = this.#state;
      const { members } = this.#context.history;
      if (lead != null && beginsWithDoubtfulLeader(this.member, { lead, term }, members))
        this.#state = { ...this.#state, lead: null };
      else if (lead != null)
        this.claims.push({ leader: lead, term: term || null, event, kind: "initial" });
      return;
    }
    if (this.#openInterval !== null)
      this.#openInterval.endMs = (this.events.at(-1) ?? event).timeMs;
    if (!lacksRaftLines(this.member)) this.#loseLeader(event, null, true);
    this.#state = { ...this.#state, up: true, role: "follower", lead: null };
  }

  #readRaftLine(event: RaftHistoryEvent): void {
    const { parsed, followsGap } = event.line;
    const { id } = this.member;
    if ("from" in parsed.fields && parsed.kind !== "changedLeader")
      this.#hearFrom(String(parsed.fields.from), event);
    const hasJumped = !this.#isFiltered && findTermJumps(this.member).has(event.line);
    if (hasJumped || this.#isSilentUntil(event.timeMs)) this.#skipGap(event.timeMs);
    if (leaderOnlyLineKinds.has(parsed.kind)) this.#actAsLeader(event);
    if (parsed.kind === "startingElection") this.isVoter = true;
    if (parsed.kind === "startingElection" && !followsGap) this.#closeIfSilent(event.timeMs);

    const stateBefore = this.#state;
    const isDoubtful = namesDoubtfulSuccessor(this.member, this.#lineIndex, this.#context);
    const interpretation = this.#interpret(this.#lineIndex++, isDoubtful);
    this.#context.interpretations.set(event.line, { ...interpretation, stateBefore });
    const { electionEvent, stateDelta } = interpretation;
    if (electionEvent !== null) this.#record(electionEvent, event);
    const previous = inferStateBeforeLine(parsed, id).lead ?? null;
    if (
      stateDelta.lead === null ||
      isDoubtful ||
      electionEvent?.kind === "falseLead" ||
      (electionEvent?.kind === "deposed" && stateDelta.lead === undefined)
    ) {
      this.#loseLeader(event, previous, parsed.kind === "newRaft");
    } else if (stateDelta.lead !== undefined) {
      const kind = electionEvent?.kind === "elected" ? "elected" : "followed";
      this.#follow(
        { leader: stateDelta.lead, term: stateDelta.term || null, event, kind },
        previous,
      );
    }
    this.#state = { ...stateBefore, ...stateDelta };

    const isCandidate = parsed.kind === "becameCandidate" || parsed.kind === "becamePreCandidate";
    if (parsed.kind === "startingElection" || (isCandidate && this.#lastRaftEvent === null)) {
      this.#openInterval?.campaigns.push(event);
    }
    if (parsed.kind === "newRaft") this.#startTerm = parsed.fields.term;
    if (parsed.kind === "switchedConfiguration") this.isVoter = parsed.fields.voters.includes(id);
    this.#lastRaftEvent = event;
  }

  /** Interprets a line, and infers a step-down from its cause or result if the line that reports it is missing. */
  #interpret(lineIndex: number, isDoubtful: boolean): RaftLineInterpretation {
    const [member, lines, stateBefore] = [this.member.id, this.#lines, this.#state];
    const { wonTerms } = this.#context;
    const interpretation = interpretRaftLine({ member, lines, lineIndex, stateBefore, wonTerms });
    const line = lines[lineIndex]!;
    const isUnreported = (lines[lineIndex + 1]?.kind ?? "becameFollower") !== "becameFollower";
    const cause = line.kind === "higherTerm" && isUnreported ? line.fields : null;
    const newTerm = cause?.messageTerm ?? readOwnTerm(line);
    const isStepDown =
      cause !== null ||
      line.kind === "lostLeader" ||
      (line.kind === "becameFollower" &&
        newTerm === stateBefore.term &&
        lines[lineIndex + 1]?.kind === "lostLeader");
    if (newTerm === undefined || !(isDoubtful || (isStepDown && stateBefore.role === "leader")))
      return interpretation;
    const stateDelta = {
      lead: null,
      ...interpretation.stateDelta,
      term: newTerm,
      role: "follower",
    } as const;
    if (stateBefore.role !== "leader") return { electionEvent: null, stateDelta };
    // Only CheckQuorum makes a leader step down within its term.
    if (newTerm === stateBefore.term)
      return { electionEvent: { kind: "lostQuorum", member, term: newTerm }, stateDelta };
    const { term = newTerm } = stateBefore;
    const by = cause && { from: cause.from, type: cause.type };
    return { electionEvent: { kind: "deposed", member, term, newTerm, by }, stateDelta };
  }

  /** Tests whether the member has stopped campaigning, so that it may have found a leader unseen. */
  #isSilentUntil(timeMs: number): boolean {
    if (!this.#mayHideLeaders || this.#openInterval === null) return false;
    const lastMs = this.#lastRaftEvent?.timeMs ?? this.#openInterval.startMs;
    return timeMs - lastMs > maxTimeoutsBetweenCampaigns * this.#context.electionMs;
  }

  #skipGap(timeMs: number): void {
    const lastMs = this.#lastRaftEvent?.timeMs ?? this.#openInterval?.startMs ?? timeMs;
    const marginMs = causalOrderTimeIncrementMs / 2;
    this.gaps.push({ startMs: lastMs + marginMs, endMs: timeMs - marginMs });
    // No leader can have become stable in a shorter gap.
    if (this.#openInterval !== null && timeMs - lastMs > 2 * this.#context.electionMs)
      this.#openInterval.endMs = lastMs;
  }

  #readServerLine(event: ServerHistoryEvent): void {
    const logged = event.line.event;
    if (logged.kind === "peerActive" || logged.kind === "streamUp")
      this.#hearFrom(logged.peer, event);
    const { history, electionMs } = this.#context;
    const isLongStall =
      logged.kind === "stalled" && !logged.isDisk && logged.durationMs >= electionMs;
    if (isLongStall && findOnlyLeader(history) === this.member) this.#actAsLeader(event);
  }

  #record(electionEvent: ElectionEvent, event: HistoryEvent): void {
    this.electionEvents.push({ ...electionEvent, event, timeMs: event.timeMs });
    if (electionEvent.kind !== "follows" || electionEvent.lead === null) return;
    // If the leader's own log does not show its election, infer the election from this follower.
    const { lead, term } = electionEvent;
    if (term > this.#startTerm && !this.#context.wonTerms.has(`${term} ${lead}`))
      this.#record({ kind: "elected", member: lead, term, voters: null }, event);
  }

  #loseLeader(event: HistoryEvent, leader: string | null, isStart = false): void {
    if (this.#openInterval !== null) {
      this.#openInterval.lostLeader ??= leader;
      return;
    }
    this.leaderless.push({
      member: this.member.id,
      first: event,
      startMs: event.timeMs,
      endMs: Infinity,
      isStart,
      lostLeader: leader ?? this.#state.lead ?? null,
      next: null,
      endedSilently: false,
      campaigns: [],
    });
  }

  #follow(claim: LoggedLeaderClaim, previous: string | null): void {
    const { leader, event } = claim;
    if ((this.#state.lead ?? leader) !== leader) this.#loseLeader(event, previous);
    const interval = this.#openInterval;
    if (interval !== null) {
      interval.lostLeader ??= previous;
      interval.next = claim;
      interval.endMs = event.timeMs;
    }
    this.claims.push(claim);
    this.#hearFrom(leader, event);
  }

  /**
   * Handles a line that only leaders write. If no earlier line has identified the leader, the
   * member must have been elected before its log begins.
   */
  #actAsLeader(event: HistoryEvent): void {
    if (this.#state.lead !== undefined) return;
    const leader = this.member.id;
    this.claims.push({ leader, term: this.#state.term || null, event, kind: "initial" });
    this.#state = { ...this.#state, role: "leader", lead: leader };
  }

  #closeIfSilent(nowMs: number): void {
    const interval = this.#openInterval;
    if (interval === null || !this.isVoter) return;
    const lastMs = this.#lastRaftEvent?.timeMs ?? interval.startMs;
    if (nowMs - lastMs <= maxSilentTimeouts * this.#context.electionMs) return;
    interval.endMs = lastMs;
    interval.endedSilently = true;
  }

  #hearFrom(peer: string, event: HistoryEvent): void {
    const contacts = this.contacts.get(peer) ?? [];
    contacts.push(event);
    this.contacts.set(peer, contacts);
  }
}

const isChange = ({ source, kind }: ParsedRaftLine): boolean =>
  source === "node" || kind === "newRaft" || kind.startsWith("became");

/** Infers the state of a member that was already running when its log begins. */
function inferInitialState(lines: readonly ParsedRaftLine[], id: string): PartialMemberState {
  const firstChange = lines.findIndex(isChange);
  const unchanged = firstChange === -1 ? [...lines] : lines.slice(0, firstChange);
  const namesPredecessor = (line?: ParsedRaftLine) =>
    line?.kind === "changedLeader" && line.fields.lead === id;
  // The first "lost leader" or "changed leader" line names the initial leader.
  const leaderChange = lines.find(
    ({ source, kind }, i) =>
      source === "node" ||
      kind === "newRaft" ||
      (kind === "becameLeader" && !namesPredecessor(lines[i + 1])),
  );
  if (leaderChange !== undefined) unchanged.push(leaderChange);
  return unchanged.reduceRight<PartialMemberState>(
    (state, line) => ({ ...state, ...inferStateBeforeLine(line, id) }),
    {},
  );
}
