/** What each member's log shows: whom it followed, whom it reached, what it did in elections. */

import { quorumOf } from "../ingest/members.ts";
import { interpretRaftLine, inferStateBeforeLine } from "./raft-events.ts";
import { isRaftEvent, computeCausalOrder, leaderOnlyLineKinds } from "./causal-order.ts";
import type { History, MemberHistory, RaftLine, ServerEvent } from "./history.ts";
import type { PartialMemberState, ElectionEvent, LineInterpretation } from "./raft-events.ts";
import type { HistoryEvent, CausalOrder } from "./causal-order.ts";

/** The lines of a history in one order, and what they show. */
export interface LogAnalysis {
  readonly history: History;
  readonly moments: CausalOrder;
  readonly views: readonly MemberSummary[];
  /** Of all members, in order. */
  readonly facts: readonly LoggedElectionEvent[];
  /** What each line of raft means. */
  readonly readings: LineInterpretations;
}

/** `was`: the member's state before the line. */
export type LineInterpretations = ReadonlyMap<
  HistoryEvent["line"],
  LineInterpretation & { readonly was: PartialMemberState }
>;

/** Members stand by id. */
export type LoggedElectionEvent = ElectionEvent & {
  readonly moment: HistoryEvent;
  /** The member's line of raft before it. For a deposition, it shows the message behind it. */
  readonly before: HistoryEvent | null;
};

/** The facts of one kind, in order. */
export const filterByKind = <Kind extends LoggedElectionEvent["kind"]>(
  kind: Kind,
  facts: readonly LoggedElectionEvent[],
) =>
  facts.filter((fact): fact is LoggedElectionEvent & { readonly kind: Kind } => fact.kind === kind);

/** A time without a leader, or the moment in which one leader replaced another. */
export interface LeaderlessInterval {
  readonly member: string;
  readonly from: HistoryEvent;
  /** null: it lasts until the log ends. */
  to: HistoryEvent | null;
  /** The leader before; null: unknown, or none. */
  lost: string | null;
  /** The leader after. */
  next: string | null;
  /** The member's term at the start, and at the end. */
  readonly termBefore: number;
  termAfter: number;
  /** Did it begin with a start of the member? */
  readonly isStart: boolean;
  readonly campaigns: HistoryEvent[];
  /** When the member, after a campaign, started again or reached a lost peer. */
  returns: HistoryEvent | null;
  /** Has it reached a peer since it returned? */
  isLinked: boolean;
}

/** A time in which a member did not reach a peer. */
export interface LostContact {
  readonly member: string;
  readonly peer: string;
  readonly from: HistoryEvent;
  /** When it heard from the peer again; null: not before the log ends. */
  to: HistoryEvent | null;
  /** Errors that lines name. */
  readonly errors: string[];
  readonly lines: HistoryEvent[];
}

/** A slow disk sync, a late heartbeat, or an entry that took long to apply. etcd logs it when it is over. */
export interface SlowOperation {
  readonly of: "disk" | "heartbeat" | "apply";
  readonly tookMs: number | null;
  readonly moment: HistoryEvent;
  readonly wasLeader: boolean;
}

export interface FailureEvent {
  readonly event: Extract<ServerEvent, { readonly kind: "failure" | "panic" }>;
  readonly moment: HistoryEvent;
}

export interface MemberSummary {
  readonly member: MemberHistory;
  readonly facts: readonly LoggedElectionEvent[];
  readonly gaps: readonly LeaderlessInterval[];
  readonly contacts: readonly LostContact[];
  readonly delays: readonly SlowOperation[];
  readonly failures: readonly FailureEvent[];
  /** Whom it follows when its log ends, itself included; null: nobody; undefined: no line shows it. */
  readonly lead: string | null | undefined;
  readonly term: number | null;
  /** A learner has no vote, so it counts for no quorum. */
  readonly isVoter: boolean;
  /** Has the process ended when the log ends? */
  readonly hasEnded: boolean;
  readonly last: HistoryEvent | null;
}

export function analyzeHistory(history: History): LogAnalysis {
  const moments = computeCausalOrder(history);
  const led = new Set(
    history.members.flatMap(({ id, raft }) =>
      raft.flatMap(({ parsed }) =>
        parsed.kind === "becameLeader" ? [`${parsed.fields.term} ${id}`] : [],
      ),
    ),
  );
  const readings = new Map<
    HistoryEvent["line"],
    LineInterpretation & { readonly was: PartialMemberState }
  >();
  const views = history.members.map((member) =>
    viewOf(member, { history, moments }, led, readings),
  );
  const facts = views
    .flatMap((view) => view.facts)
    .toSorted((one, other) => one.moment.position - other.moment.position);
  return { history, moments, views, facts: eachElectionOnce(facts), readings };
}

/** A leader without a log is known from its followers' lines, each of which shows its election. */
function eachElectionOnce(facts: readonly LoggedElectionEvent[]): readonly LoggedElectionEvent[] {
  const known = new Set<string>();
  return facts.filter((fact) => {
    if (fact.kind !== "elected") return true;
    const key = `${fact.member} ${fact.term}`;
    return !known.has(key) && known.add(key);
  });
}

/** What is known about a member while its lines are read. */
interface MemberSoFar {
  readonly id: string;
  /** Its lines of raft, and how many of them are read. */
  readonly lines: readonly RaftLine["parsed"][];
  at: number;
  /** Leaders by their own logs, like "152 1a2b3c" for a term. */
  readonly led: ReadonlySet<string>;
  readonly readings: Map<
    HistoryEvent["line"],
    LineInterpretation & { readonly was: PartialMemberState }
  >;
  readonly facts: LoggedElectionEvent[];
  readonly gaps: LeaderlessInterval[];
  readonly contacts: LostContact[];
  readonly delays: SlowOperation[];
  readonly failures: FailureEvent[];
  /** When a peer's streams were last established. */
  readonly upMs: Map<string, number>;
  /** Its state, as far as lines have shown it. */
  is: PartialMemberState;
  process: number;
  isVoter: boolean;
  /** It started as no voter of hashicorp/raft, and no leader can have promoted it since. */
  isJoining: boolean;
  hasEnded: boolean;
  /** The process's last line of raft. */
  heard: HistoryEvent | null;
  /** The term with which it started. A leader of that term was elected before. */
  startTerm: number;
}

function viewOf(
  member: MemberHistory,
  { history, moments }: Pick<LogAnalysis, "history" | "moments">,
  led: MemberSoFar["led"],
  readings: MemberSoFar["readings"],
): MemberSummary {
  const own = moments.own.get(member.id) ?? [];
  const walk: MemberSoFar = {
    id: member.id,
    lines: own.filter(isRaftEvent).map(({ line }) => line.parsed),
    at: 0,
    led,
    readings,
    facts: [],
    gaps: [],
    contacts: [],
    delays: [],
    failures: [],
    upMs: new Map(),
    is: {},
    process: -1,
    isVoter: true,
    isJoining: false,
    hasEnded: false,
    heard: null,
    startTerm: -1,
  };
  for (const moment of own) {
    const { line } = moment;
    if (line.process !== walk.process) begin(walk, member, moment);
    if (line.source === "raft") {
      hear(walk, moment, line.parsed);
      walk.heard = moment;
    } else note(walk, moment, line.event);
  }
  const last = own.at(-1) ?? null;
  if (history.clusterSize !== null) countVotes(walk, history.clusterSize);
  const isSilent = last !== null && forgetSilent(walk, last);
  const { facts, gaps, contacts, delays, failures, is, hasEnded } = walk;
  const isVoter = walk.isVoter && !walk.isJoining;
  // A false lead leads nobody.
  const lead = openGap(walk) !== null && is.lead !== member.id ? null : is.lead;
  return {
    member,
    facts,
    gaps,
    contacts,
    delays,
    failures,
    isVoter,
    hasEnded,
    last,
    lead: isSilent ? undefined : lead,
    term: is.term ?? null,
  };
}

/** A log may end between the deciding vote and the line that says who has won. */
function countVotes(walk: MemberSoFar, voters: number): void {
  const {
    id,
    heard,
    is: { role, term = 0, votes = [] },
  } = walk;
  if (
    heard === null ||
    role !== "candidate" ||
    votes.filter(({ granted }) => granted).length < quorumOf(voters)
  )
    return;
  follow(walk, heard, id, term, null);
  leads(walk);
}

/**
 * A member without a leader campaigns again after each timeout, and each start has lines of raft. Where the
 * log has none, it does not show whom the member follows.
 */
function forgetSilent(walk: MemberSoFar, now: HistoryEvent): boolean {
  const gap = openGap(walk);
  if (gap === null || !walk.isVoter || walk.hasEnded) return false;
  const { heard } = walk;
  const silentMs = Math.max(silentMinMs, silentTimeouts * (now.member.settings.electionMs ?? 0));
  if (heard === null) walk.gaps.pop();
  else if (heard.ms !== null && now.ms !== null && now.ms - heard.ms > silentMs) gap.to = heard;
  else return false;
  return true;
}
const silentMinMs = 30_000;

function begin(walk: MemberSoFar, member: MemberHistory, moment: HistoryEvent): void {
  const isFirst = walk.process === -1;
  const begins = member.processes[moment.line.process]?.begins === true;
  const { process } = moment.line;
  Object.assign(walk, { process, hasEnded: false, heard: null, startTerm: -1 });
  if (isFirst && !begins) {
    walk.is = stateAtStart(walk);
    return;
  }
  for (const contact of walk.contacts) contact.to ??= moment;
  if (openGap(walk) === null) lose(walk, moment, null, true);
  else comeBack(walk, moment, false);
  walk.is = { ...walk.is, up: true, role: "follower", lead: null };
}

/** The state of a member that has run before its log begins, as far as its first lines show it. */
function stateAtStart({ lines, id }: MemberSoFar): PartialMemberState {
  const change = lines.findIndex(
    ({ source, kind }) => source === "node" || /^became|^newRaft$/.test(kind),
  );
  const first = change === -1 ? lines : lines.slice(0, change);
  // raft.node may tell later whom it followed.
  const told = lines.find(
    ({ source, kind }) => source === "node" || kind === "newRaft" || kind === "becameLeader",
  );
  return [...first, ...(told === undefined ? [] : [told])].reduceRight<PartialMemberState>(
    (known, line) => ({ ...known, ...inferStateBeforeLine(line, id) }),
    {},
  );
}

/** The links that come up after the first are one return with it: peers read a dead connection for 5 s. */
const linksMs = 5500;
/** So are a start and its first link, unless the member starts while it is cut off. */
const startMs = 1000;

function comeBack(walk: MemberSoFar, moment: HistoryEvent, isLink: boolean): void {
  const gap = openGap(walk);
  if (gap === null) return;
  const { returns, campaigns, isLinked } = gap;
  const hasCampaigned = (campaigns.at(-1)?.position ?? -1) > (returns?.position ?? -1);
  const isSoon =
    returns !== null && (moment.ms ?? 0) - (returns.ms ?? 0) <= (isLinked ? linksMs : startMs);
  if (hasCampaigned && !isSoon) Object.assign(gap, { returns: moment, isLinked: isLink });
  else gap.isLinked ||= isLink;
}

const openGap = ({ gaps }: MemberSoFar): LeaderlessInterval | null => {
  const last = gaps.at(-1);
  return last?.to === null ? last : null;
};

/** From here on it follows nobody. `whom`: the lost leader, if the line names one. */
function lose(walk: MemberSoFar, moment: HistoryEvent, whom: string | null, isStart = false): void {
  const open = openGap(walk);
  if (open !== null) {
    open.lost ??= whom;
    return;
  }
  const { lead, term = 0 } = walk.is;
  walk.gaps.push({
    member: walk.id,
    from: moment,
    to: null,
    lost: whom ?? lead ?? null,
    next: null,
    isStart,
    termBefore: term,
    termAfter: term,
    campaigns: [],
    returns: null,
    isLinked: false,
  });
}

/** `before`: the leader that it replaces, if the line names one. */
function follow(
  walk: MemberSoFar,
  moment: HistoryEvent,
  lead: string,
  term: number,
  before: string | null,
): void {
  const open = openGap(walk);
  const last = walk.gaps.at(-1);
  const old = before ?? walk.is.lead ?? lead;
  if (open !== null) {
    open.lost ??= before;
    Object.assign(open, { to: moment, next: lead, termAfter: term });
  } else if (walk.is.lead === lead && last?.next === lead) {
    last.lost ??= before;
    // raft.node tells what the line of raft before has shown.
    if (last.to === walk.heard) last.to = moment;
  } else if (old !== lead) {
    lose(walk, moment, old);
    follow(walk, moment, lead, term, null);
  }
  walk.isJoining = false;
  hearOf(walk, moment, lead);
}

function hear(walk: MemberSoFar, moment: HistoryEvent, parsed: RaftLine["parsed"]): void {
  const { id, lines, led } = walk;
  const fields = parsed.fields as Readonly<Record<string, unknown>>;
  const from = fields["from"];
  if (typeof from === "string" && parsed.kind !== "changedLeader") hearOf(walk, moment, from);
  if (leaderOnlyLineKinds.has(parsed.kind)) leads(walk);
  if (parsed.kind === "startingElection" && walk.heard !== null) forgetSilent(walk, moment);
  const was = walk.is;
  const reading = interpretRaftLine({ member: id, lines, at: walk.at++, was, led });
  walk.readings.set(moment.line, { ...reading, was });
  const { fact, stateDelta } = reading;
  if (fact !== null) record(walk, moment, fact);
  const lost = inferStateBeforeLine(parsed, id).lead ?? null;
  if (stateDelta.lead === null || fact?.kind === "falseLead")
    lose(walk, moment, lost, parsed.kind === "newRaft");
  else if (stateDelta.lead !== undefined)
    follow(walk, moment, stateDelta.lead, stateDelta.term ?? was.term ?? 0, lost);
  walk.is = { ...was, ...stateDelta };
  switch (parsed.kind) {
    case "startingElection":
      walk.isJoining = false;
      openGap(walk)?.campaigns.push(moment);
      break;
    case "becamePreCandidate":
    case "becameCandidate":
      if (walk.heard === null) openGap(walk)?.campaigns.push(moment);
      break;
    case "newRaft":
      walk.startTerm = parsed.fields.term;
      break;
    case "switchedConfiguration":
      configure(walk, moment, parsed.fields);
      break;
    case "snapshotFailed":
      miss(walk, moment, parsed.fields.peer, null);
      break;
    case "commitOutOfRange":
      walk.failures.push({
        moment,
        event: { kind: "panic", of: "logLost", why: moment.line.text },
      });
      walk.hasEnded = true;
      break;
    default:
  }
}

/** Only leaders write such a line. */
function leads(walk: MemberSoFar): void {
  if (walk.is.lead == null) walk.is = { ...walk.is, role: "leader", lead: walk.id };
}

/** A leader without a log is known from those that follow it. */
function record(walk: MemberSoFar, moment: HistoryEvent, fact: ElectionEvent): void {
  const about = { moment, before: walk.heard };
  walk.facts.push({ ...fact, ...about });
  if (fact.kind !== "follows" || fact.lead === null) return;
  const { lead, term } = fact;
  if (term > walk.startTerm && !walk.led.has(`${term} ${lead}`))
    walk.facts.push({ kind: "elected", member: lead, term, voters: null, ...about });
}

type Configuration = Extract<
  RaftLine["parsed"],
  { readonly kind: "switchedConfiguration" }
>["fields"];

/** A removed member no longer counts as unreachable. */
function configure(
  walk: MemberSoFar,
  moment: HistoryEvent,
  { voters, learners }: Configuration,
): void {
  walk.isVoter = voters.includes(walk.id);
  const members = [...voters, ...learners];
  for (const contact of walk.contacts) if (!members.includes(contact.peer)) contact.to ??= moment;
}

function note(walk: MemberSoFar, moment: HistoryEvent, event: ServerEvent): void {
  switch (event.kind) {
    case "peerActive":
    case "streamUp":
      walk.upMs.set(event.peer, moment.ms ?? -Infinity);
      hearOf(walk, moment, event.peer);
      comeBack(walk, moment, true);
      break;
    case "peerRemoved":
      if (event.peer === walk.id && /^removed member/.test(moment.line.text))
        noteOwn(walk, moment, {
          kind: "failure",
          of: "removed",
          why: moment.line.text,
          member: null,
        });
      for (const contact of walk.contacts) if (contact.peer === event.peer) contact.to ??= moment;
      break;
    case "peerInactive":
    case "streamLost":
      miss(walk, moment, event.peer, isEndOfStream(event.error) ? null : event.error);
      break;
    case "peerUnhealthy":
      if (!isOldNews(walk, moment, event.peer)) miss(walk, moment, event.peer, event.error);
      break;
    case "connectionRejected":
      refuse(walk, moment, event.from, event.error);
      break;
    case "messageDropped":
      miss(walk, moment, event.peer, "the sending buffer is full");
      break;
    default:
      noteOwn(walk, moment, event);
  }
}

/** Events of the member itself. */
function noteOwn(walk: MemberSoFar, moment: HistoryEvent, event: ServerEvent): void {
  switch (event.kind) {
    case "diskSlow":
      walk.delays.push({
        of: "disk",
        tookMs: event.tookMs,
        moment,
        wasLeader: walk.is.lead === walk.id,
      });
      break;
    case "applySlow":
      if (event.isOwn && (event.tookMs ?? 0) >= slowApplyMs)
        walk.delays.push({
          of: "apply",
          tookMs: event.tookMs,
          moment,
          wasLeader: walk.is.lead === walk.id,
        });
      break;
    case "heartbeatLate":
      // Only a leader sends heartbeats.
      walk.delays.push({ of: "heartbeat", tookMs: event.byMs, moment, wasLeader: true });
      leads(walk);
      break;
    case "configured":
      walk.isJoining =
        event.servers.length > 0 &&
        !event.servers.some(({ id, isVoter }) => isVoter && id === walk.id);
      break;
    case "leading":
      if (walk.is.lead === undefined) leads(walk);
      break;
    case "stopping":
    case "rebooted":
    case "outOfMemory":
      walk.hasEnded = true;
      break;
    case "failure":
    case "panic":
      // While it applies old changes of membership again, it does not find itself.
      if (event.kind === "failure" && event.of === "unknownPeer" && event.member === walk.id) break;
      walk.failures.push({ event, moment });
      if (event.kind === "panic" || (event.of === "removed" && event.member === null))
        walk.hasEnded = true;
      break;
    default:
  }
}

/** etcd warns much earlier, when nobody has to care. */
const slowApplyMs = 1000;

/** When a process is killed, its open connections are reset. That says nothing about the next connection. */
const isEndOfStream = (error: string | null): boolean =>
  /EOF|reset by peer|broken pipe|connection aborted/.test(error ?? "");

/** A candidate campaigns again after each of these timeouts. */
export const silentTimeouts = 10;

/** A probe that failed before the streams were established is reported a few seconds later. */
const isOldNews = (walk: MemberSoFar, { ms }: HistoryEvent, peer: string): boolean =>
  openContact(walk, peer) === undefined &&
  (ms ?? Infinity) - (walk.upMs.get(peer) ?? -Infinity) <= probeMs;
const probeMs = 5000;

const openContact = ({ contacts }: MemberSoFar, peer: string): LostContact | undefined =>
  contacts.findLast((one) => one.peer === peer && one.to === null);

function miss(walk: MemberSoFar, moment: HistoryEvent, peer: string, error: string | null): void {
  // A process that stops closes its own connections.
  if (walk.hasEnded) return;
  let contact = openContact(walk, peer);
  if (contact === undefined) {
    contact = { member: walk.id, peer, from: moment, to: null, errors: [], lines: [] };
    walk.contacts.push(contact);
  }
  if (error !== null) contact.errors.push(error);
  contact.lines.push(moment);
}

/** An unreachable peer that connects itself is up: what it is refused for keeps the two apart. */
function refuse(
  { contacts }: MemberSoFar,
  moment: HistoryEvent,
  from: string,
  error: string,
): void {
  const contact = contacts.find(
    (one) => one.to === null && one.errors.at(-1)?.includes(` ${from}:`),
  );
  contact?.errors.push(error);
  contact?.lines.push(moment);
}

function hearOf(walk: MemberSoFar, moment: HistoryEvent, peer: string): void {
  const open = openContact(walk, peer);
  if (open === undefined) return;
  open.to = moment;
  comeBack(walk, moment, true);
}
