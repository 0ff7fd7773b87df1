/**
 * Reads one member's lines in order, and keeps track of its role, its term and its leader. The result
 * is a {@link MemberLogSummary}.
 *
 * What is known of the state depends on how the log begins. After a logged start, the member is a
 * follower without a leader. If it was already running, its state is inferred from later lines
 * (member-state.ts). Its leader may then stay unknown, which is not the same as having none: only a
 * member that is known to have none is leaderless (leaderless.ts).
 */

import type { ElectionEvent, PartialMemberState } from "#traces/format/election-events.ts";
import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import { isRaftHistoryEvent, type HistoryEvent, type RaftHistoryEvent } from "./causal-order.ts";
import type { LogHistory, MemberHistory, ServerLogEvent } from "./history.ts";
import { sliceByTime } from "./intervals.ts";
import { LeaderlessTracker } from "./leaderless.ts";
import type { RaftLineInterpretation } from "./line-events.ts";
import { inferStateBeforeLine } from "./line-states.ts";
import { inferInitialState, interpretLoggedLine, isStateChange } from "./member-state.ts";
import {
  findOnlyLeader,
  lacksRaftLines,
  type InterpretedLine,
  type LoggedElectionEvent,
  type LeaderSighting,
  type MemberLogSummary,
} from "./member-summary.ts";
import { leaderOnlyLineKinds } from "./message-edges.ts";
import { detectFilter, findTermJumps } from "./missing-lines.ts";
import { beginsWithDoubtfulLeader, namesDoubtfulSuccessor } from "./mistaken-leaders.ts";

interface ClusterFacts {
  readonly history: LogHistory;
  /** The elections that appear in the winner's own log, each formatted as "TERM ID". */
  readonly wonTerms: ReadonlySet<string>;
  readonly electionMs: number;
  /** The time of the last line in any log. */
  readonly lastMs: number;
}

/** @param events - All lines of the member, in order. */
export function summarizeMemberLog(
  member: MemberHistory,
  events: readonly HistoryEvent[],
  cluster: ClusterFacts,
): MemberLogSummary {
  const reader = new MemberLogReader(member, cluster);
  for (const [i, event] of events.entries()) {
    const previous = events[i - 1];
    if (previous === undefined) reader.beginLog(event);
    else if (previous.line.process !== event.line.process) reader.restart(previous, event);

    if (isRaftHistoryEvent(event)) reader.readRaftLine(event);
    else if (event.line.source === "server") reader.readServerLine(event, event.line.event);
  }

  const lastMs = events.at(-1)?.timeMs ?? -Infinity;
  return { member, events, lastMs, ...reader.finish(lastMs) };
}

/** What a line says about the member's leader. */
type LeaderChange =
  | { readonly kind: "none" }
  | { readonly kind: "lost" }
  | { readonly kind: "found"; readonly leader: string };

function readLeaderChange({ electionEvent, stateDelta }: RaftLineInterpretation): LeaderChange {
  if (stateDelta.lead === null || electionEvent?.kind === "falseLead") return { kind: "lost" };
  if (stateDelta.lead !== undefined) return { kind: "found", leader: stateDelta.lead };
  return { kind: electionEvent?.kind === "deposed" ? "lost" : "none" };
}

/** No leader has term 0, so it stands for an unknown term too. */
const readLeaderTerm = ({ term }: PartialMemberState): number | null => term || null;

class MemberLogReader {
  readonly #member: MemberHistory;
  readonly #cluster: ClusterFacts;
  readonly #lines: readonly ParsedRaftLine[];
  readonly #isFiltered: boolean;

  readonly #leaderless: LeaderlessTracker;
  readonly #interpretations = new Map<HistoryEvent["line"], InterpretedLine>();
  readonly #electionEvents: LoggedElectionEvent[] = [];
  readonly #sightings: LeaderSighting[] = [];
  readonly #contacts = new Map<string, HistoryEvent[]>();

  /** The index of the next Raft line. */
  #lineIndex = 0;
  /** A field is absent while it is unknown. `lead` is null if the member is known to have none. */
  #state: PartialMemberState = {};
  /** The term that the member loaded at its last logged start, or null if no start was logged. */
  #termAtStart: number | null = null;
  #isVoter = true;

  constructor(member: MemberHistory, cluster: ClusterFacts) {
    this.#member = member;
    this.#cluster = cluster;
    this.#lines = member.raft.map(({ parsed }) => parsed);
    this.#isFiltered = detectFilter(cluster.history.members).filtered.includes(member);
    this.#leaderless = new LeaderlessTracker(member, cluster.history, cluster.electionMs);
  }

  beginLog(first: HistoryEvent): void {
    if (this.#member.processes[first.line.process]?.begins) {
      this.#start(first);
      return;
    }
    // Without the lines that report a change, a later line says nothing about the beginning.
    if (this.#isFiltered && !this.#lines.some(isStateChange)) return;

    this.#state = inferInitialState(this.#lines, this.#member.id);
    const { lead, term } = this.#state;
    if (lead == null) return;
    if (beginsWithDoubtfulLeader(this.#member, { lead, term }, this.#cluster.history.members))
      this.#state = { ...this.#state, lead: null };
    else this.#noteInitialLeader(lead, first);
  }

  restart(lastOfOld: HistoryEvent, firstOfNew: HistoryEvent): void {
    const leaderless = this.#leaderless;
    if (leaderless.isBlindSpotUntil(firstOfNew.timeMs))
      leaderless.addBlindSpotUntil(firstOfNew.timeMs);
    leaderless.end(lastOfOld.timeMs);
    leaderless.noteNewProcess();
    this.#start(firstOfNew);
  }

  readRaftLine(event: RaftHistoryEvent): void {
    const { parsed } = event.line;
    // In "changed leader from b2 to c3", the member did not hear from b2.
    if ("from" in parsed.fields && parsed.kind !== "changedLeader")
      this.#hearFrom(String(parsed.fields.from), event);

    this.#accountForMissingLines(event);
    if (leaderOnlyLineKinds.has(parsed.kind)) this.#actAsLeader(event);
    this.#applyLine(event);
    if (this.#beginsCampaign(parsed)) this.#leaderless.noteCampaign(event);
    this.#leaderless.noteRaftLine(event);

    if (parsed.kind === "newRaft") this.#termAtStart = parsed.fields.term;
    if (parsed.kind === "startingElection") this.#isVoter = true;
    if (parsed.kind === "switchedConfiguration")
      this.#isVoter = parsed.fields.voters.includes(this.#member.id);
  }

  readServerLine(event: HistoryEvent, logged: ServerLogEvent): void {
    if (logged.kind === "peerActive" || logged.kind === "streamUp")
      this.#hearFrom(logged.peer, event);

    const { history, electionMs } = this.#cluster;
    const isLongStall =
      logged.kind === "stalled" && !logged.isDisk && logged.durationMs >= electionMs;
    if (isLongStall && findOnlyLeader(history) === this.#member) this.#actAsLeader(event);
  }

  /** @param lastMs - The time of the member's last line. */
  finish(lastMs: number): Omit<MemberLogSummary, "member" | "events" | "lastMs"> {
    const leaderless = this.#leaderless;
    // A filtered log that ends with a vote may lack the election's result, however soon the others end.
    const observedUntilMs =
      this.#isFiltered && leaderless.isWaiting ? Infinity : this.#cluster.lastMs;
    if (leaderless.isBlindSpotUntil(observedUntilMs)) leaderless.addBlindSpotUntil(Infinity);
    if (this.#isVoter) leaderless.endIfLongSilent(lastMs);

    const contacts = this.#contacts;
    return {
      ...leaderless.finish(),
      interpretations: this.#interpretations,
      electionEvents: this.#electionEvents,
      sightings: this.#sightings,
      isVoter: this.#isVoter,
      contacts,
      listContacts: (peer, fromMs = -Infinity, toMs = Infinity) =>
        sliceByTime(contacts.get(peer) ?? [], fromMs, toMs),
    };
  }

  #start(first: HistoryEvent): void {
    // Without Raft's lines, nothing would ever end the interval.
    if (!lacksRaftLines(this.#member)) this.#loseLeader(first, null, { isStart: true });
    this.#state = { ...this.#state, up: true, role: "follower", lead: null };
  }

  /** Looks for signs that lines are missing just before this one. */
  #accountForMissingLines({ line, timeMs }: RaftHistoryEvent): void {
    const leaderless = this.#leaderless;
    // In a filtered log, terms jump because of the filter, and not because of a blind spot.
    const hasTermJumped = !this.#isFiltered && findTermJumps(this.#member).has(line);
    if (hasTermJumped || leaderless.isBlindSpotUntil(timeMs)) leaderless.addBlindSpotUntil(timeMs);

    // If we dropped repeated campaigns to save memory, the member was not silent.
    if (line.parsed.kind === "startingElection" && !line.followsDroppedLines)
      leaderless.endIfLongSilent(timeMs);
  }

  /** Interprets the next Raft line, and records its event and its change of leader. */
  #applyLine(event: RaftHistoryEvent): void {
    const [member, lineIndex, stateBefore] = [this.#member, this.#lineIndex++, this.#state];
    const { wonTerms } = this.#cluster;
    const isDoubtful = namesDoubtfulSuccessor(member, lineIndex, this.#cluster);
    const context = { member: member.id, lines: this.#lines, lineIndex, stateBefore, wonTerms };
    const interpretation = interpretLoggedLine(context, isDoubtful);
    const { electionEvent, stateDelta } = interpretation;
    this.#interpretations.set(event.line, { electionEvent, stateDelta, stateBefore });
    if (electionEvent !== null) this.#record(electionEvent, event);

    const { parsed } = event.line;
    const formerLeader = inferStateBeforeLine(parsed, member.id).lead ?? null;
    const change = readLeaderChange(interpretation);
    if (isDoubtful || change.kind === "lost") {
      this.#loseLeader(event, formerLeader, { isStart: parsed.kind === "newRaft" });
    } else if (change.kind === "found") {
      const kind = electionEvent?.kind === "elected" ? "elected" : "followed";
      const term = readLeaderTerm(stateDelta);
      this.#follow({ leader: change.leader, term, event, kind }, formerLeader);
    }
    this.#state = { ...stateBefore, ...stateDelta };
  }

  /** A log that begins with "became candidate" was cut just after the line that starts the campaign. */
  #beginsCampaign({ kind }: ParsedRaftLine): boolean {
    const isCandidate = kind === "becameCandidate" || kind === "becamePreCandidate";
    return (
      kind === "startingElection" || (isCandidate && !this.#leaderless.hasProcessLoggedRaftLine)
    );
  }

  #record(electionEvent: ElectionEvent, event: HistoryEvent): void {
    this.#electionEvents.push({ ...electionEvent, event, timeMs: event.timeMs });
    if (electionEvent.kind !== "follows" || electionEvent.lead === null) return;

    // If the leader's own log does not show its election, infer the election from this follower. One
    // that has just restarted finds a leader that may have been elected long ago.
    const { lead, term } = electionEvent;
    const isNewTerm = this.#termAtStart === null || term > this.#termAtStart;
    if (isNewTerm && !this.#cluster.wonTerms.has(`${term} ${lead}`))
      this.#record({ kind: "elected", member: lead, term, voters: null }, event);
  }

  /** @param namedLeader - The former leader, if the line names it. */
  #loseLeader(
    event: HistoryEvent,
    namedLeader: string | null,
    cause: { readonly isStart: boolean },
  ) {
    if (this.#leaderless.isLeaderless) this.#leaderless.noteLostLeader(namedLeader);
    else this.#leaderless.begin(event, namedLeader ?? this.#state.lead ?? null, cause);
  }

  #follow(sighting: LeaderSighting, formerLeader: string | null): void {
    const { leader, event } = sighting;
    // One leader that directly replaces another leaves an interval of no length.
    const replacesLeader = this.#state.lead != null && this.#state.lead !== leader;
    if (replacesLeader) this.#loseLeader(event, formerLeader, { isStart: false });

    this.#leaderless.noteLostLeader(formerLeader);
    this.#leaderless.end(event.timeMs, { next: sighting });
    this.#sightings.push(sighting);
    this.#hearFrom(leader, event);
  }

  /** Handles a line that only leaders write. If no line has said who leads, this one is the first. */
  #actAsLeader(event: HistoryEvent): void {
    const isLeaderUnknown = this.#state.lead === undefined;
    if (!isLeaderUnknown) return;
    this.#noteInitialLeader(this.#member.id, event);
    this.#state = { ...this.#state, role: "leader", lead: this.#member.id };
  }

  #noteInitialLeader(leader: string, event: HistoryEvent): void {
    this.#sightings.push({ leader, term: readLeaderTerm(this.#state), event, kind: "initial" });
  }

  #hearFrom(peer: string, event: HistoryEvent): void {
    const contacts = this.#contacts.get(peer);
    if (contacts === undefined) this.#contacts.set(peer, [event]);
    else contacts.push(event);
  }
}
