/**
 * Puts all members' lines into one order, which fits every message and each member's own order. For that it
 * finds the line that sent each message, and how far the members' clocks are apart.
 */

import type {
  History,
  MemberHistory,
  RaftLine,
  ServerLine,
  Timestamp,
  TimestampBasis,
} from "./history.ts";

export interface HistoryEvent {
  readonly member: MemberHistory;
  readonly line: RaftLine | ServerLine;
  /** On the reference's clock; null: no timestamp shows it. */
  readonly ms: number | null;
  /** Its position in the order. */
  readonly position: number;
}

export interface RaftHistoryEvent extends HistoryEvent {
  readonly line: RaftLine;
}

export const isRaftEvent = (moment: HistoryEvent): moment is RaftHistoryEvent =>
  moment.line.source === "raft";

export interface CausalOrder {
  readonly all: readonly HistoryEvent[];
  /** Each member's own lines, in the same order. */
  readonly own: ReadonlyMap<string, readonly HistoryEvent[]>;
  readonly clocks: ClockSkewEstimate;
  /** For a line that received a message: the line that sent it. */
  readonly sentBy: ReadonlyMap<HistoryEvent["line"], RaftLine>;
}

/**
 * Where messages leave the order open, the earlier timestamp comes first; without timestamps, lines of one file
 * keep their order. Stamps never overrule a message.
 */
export function computeCausalOrder(history: History): CausalOrder {
  const causes = findMessageEdges(history);
  const clocks = estimateClockSkew(history, causes);
  const sentBy = new Map(causes.flatMap((cause) => senderOf(cause, clocks)));
  const all = merged(
    history.members.map((member) => queueOf(member, clocks)),
    sentBy,
  );
  const own = new Map<string, HistoryEvent[]>(history.members.map(({ id }) => [id, []]));
  for (const moment of all) own.get(moment.member.id)?.push(moment);
  return { all, own, clocks, sentBy };
}

/** The latest line that may have sent a message and is not clearly later than its receipt. */
function senderOf(
  { from, to, sent, received }: MessageEdge,
  clocks: ClockSkewEstimate,
): readonly (readonly [RaftLine, RaftLine])[] {
  const arrivedMs = clocks.msOf(to, received.timestamp) ?? Number.NaN;
  const halfOf = ({ timestamp }: RaftLine): number => (timestamp?.resolutionMs ?? 0) / 2;
  const isInTime = (line: RaftLine): boolean =>
    (clocks.msOf(from, line.timestamp) ?? Number.NaN) <=
    arrivedMs + halfOf(line) + halfOf(received);
  const line = sent.findLast(isInTime) ?? sent[0];
  return line === undefined ? [] : [[received, line]];
}

interface Queued extends Omit<HistoryEvent, "position"> {
  /** Its own time, or the last one known before it. */
  readonly rank: number;
}

function queueOf(member: MemberHistory, clocks: ClockSkewEstimate): readonly Queued[] {
  const lines: readonly HistoryEvent["line"][] = [...member.raft, ...member.server].toSorted(
    (one, other) => one.order - other.order,
  );
  let rank = -Infinity;
  return lines.map((line) => {
    const ms = clocks.msOf(member.id, line.timestamp);
    rank = ms === null ? rank : Math.max(rank, ms);
    return { member, line, ms, rank };
  });
}

/** Merges queues. If the head of one waits for a line in another queue, that queue goes first. */
function merged(
  queues: readonly (readonly Queued[])[],
  sentBy: CausalOrder["sentBy"],
): readonly HistoryEvent[] {
  const heads = queues.map(() => 0);
  const done = new Set<HistoryEvent["line"]>();
  const all: HistoryEvent[] = [];
  for (;;) {
    let best: (Candidate & { readonly queue: number }) | null = null;
    for (const [queue, items] of queues.entries()) {
      const head = items[heads[queue] ?? 0];
      if (head === undefined) continue;
      const sender = sentBy.get(head.line);
      const candidate = { queue, head, isFree: sender === undefined || done.has(sender) };
      if (best === null || isBefore(candidate, best)) best = candidate;
    }
    if (best === null) return all;
    const {
      queue,
      head: { member, line, ms },
    } = best;
    heads[queue] = (heads[queue] ?? 0) + 1;
    done.add(line);
    all.push({ member, line, ms, position: all.length });
  }
}

interface Candidate {
  readonly head: Queued;
  readonly isFree: boolean;
}

/** A head that must wait is taken only if all must: their lines contradict each other. */
function isBefore(one: Candidate, other: Candidate): boolean {
  if (one.isFree !== other.isFree) return one.isFree;
  if (one.head.rank !== other.head.rank) return one.head.rank < other.head.rank;
  const [first, second] = [one.head.line.place, other.head.line.place];
  return first.file === second.file && first.line < second.line;
}

/* Messages: the line of one member that sent what a line of another received. */

/** A message from one member's line to another's. */
export interface MessageEdge {
  readonly from: string;
  /** Lines that may have sent it, in order: a member may send the same again. */
  readonly sent: readonly RaftLine[];
  readonly to: string;
  readonly received: RaftLine;
  /** The line has the message's term, so the message was sent after the first of these lines. */
  readonly isCertain: boolean;
}

export function findMessageEdges({ members }: History): readonly MessageEdge[] {
  const sendings = new Map(members.map((member) => [member.id, sendingsOf(member)]));
  return members.flatMap((member) =>
    member.raft.flatMap((received): readonly MessageEdge[] => {
      const receipt = receiptOf(member.id, received);
      const sent = receipt === null ? undefined : sendings.get(receipt.from)?.get(receipt.key);
      if (receipt === null || sent === undefined || receipt.from === member.id) return [];
      const isCertain = received.parsed.kind !== "leaseNotExpired";
      return [{ from: receipt.from, sent, to: member.id, received, isCertain }];
    }),
  );
}

/** What a member has sent, or is, as its lines show, by keys that receipts also have. */
function sendingsOf({ raft }: MemberHistory): ReadonlyMap<string, readonly RaftLine[]> {
  const found = new Map<string, RaftLine[]>();
  const add = (line: RaftLine, ...keys: readonly string[]): void => {
    for (const key of keys) {
      const known = found.get(key) ?? [];
      // A process's messages are gone soon after its end. The next process has the same term, and logs
      // that.
      if (known.at(-1)?.process !== line.process || key.startsWith("ask")) known.push(line);
      found.set(key, known);
    }
  };
  for (const line of raft) {
    const { parsed } = line;
    switch (parsed.kind) {
      case "sentVoteRequest": {
        const { type, to, term, logTerm, index } = parsed.fields;
        add(line, `ask ${type} ${to} ${term}`, `ask ${type} ${to} ${logTerm}/${index}`);
        break;
      }
      case "castVote":
      case "rejectedVote":
        add(line, `answer ${parsed.fields.type} ${parsed.fields.from} ${parsed.fields.term}`);
        break;
      case "becameLeader":
        add(line, `lead ${parsed.fields.term}`, `term ${parsed.fields.term}`);
        break;
      case "becameCandidate":
      case "becameFollower":
      case "newRaft":
        add(line, `term ${parsed.fields.term}`);
        break;
      default:
    }
  }
  return found;
}

interface Receipt {
  readonly from: string;
  readonly key: string;
}

/** The message that a line is about: its sender and key; null: none. */
function receiptOf(own: string, { parsed }: RaftLine): Receipt | null {
  switch (parsed.kind) {
    case "higherTerm":
    case "lowerTerm": {
      const { type, from, messageTerm: term } = parsed.fields;
      if (type === "MsgVote") return { from, key: `ask MsgVote ${own} ${term}` };
      if (type === "MsgPreVote") return { from, key: `ask MsgPreVote ${own} ${term - 1}` };
      return { from, key: `${isLeaderMessageType(type) ? "lead" : "term"} ${term}` };
    }
    case "leaseNotExpired": {
      // A member that ignores a request prints its own term, not the request's.
      const { type, from, messageLogTerm, messageIndex } = parsed.fields;
      return { from, key: `ask ${type} ${own} ${messageLogTerm}/${messageIndex}` };
    }
    case "castVote":
    case "rejectedVote": {
      // A pre-vote is answered at the voter's own term, whatever the request's.
      const { type, from, term } = parsed.fields;
      return type === "MsgVote" ? { from, key: `ask MsgVote ${own} ${term}` } : null;
    }
    case "receivedVote":
    case "receivedVoteRejection": {
      const { type, from, term } = parsed.fields;
      return type === "MsgVoteResp" ? { from, key: `answer MsgVote ${own} ${term}` } : null;
    }
    case "electedLeader":
    case "changedLeader":
      return { from: parsed.fields.lead, key: `lead ${parsed.fields.term}` };
    default:
      return null;
  }
}

/** Only a leader sends these messages; any other only shows that its sender had the term. */
export const isLeaderMessageType = (type: string): boolean =>
  type === "MsgApp" || type === "MsgHeartbeat" || type === "MsgSnap" || type === "MsgTimeoutNow";

/** Lines about what a peer has of the leader's log, and about a transfer. */
export const leaderOnlyLineKinds: ReadonlySet<RaftLine["parsed"]["kind"]> = new Set([
  "transferStarted",
  "sentSnapshot",
  "snapshotFailed",
  "snapshotSucceeded",
  "pausedForSnapshot",
  "recoveredFromSnapshot",
  "decreasedProgress",
  "receivedAppendRejection",
]);

/* Clocks: the bounds that messages prove for their differences, and the best guess within them. */

/** A member's clock, compared with the reference's. */
export interface ClockOffset {
  readonly member: string;
  readonly reference: string;
  /** To be added to the member's timestamps; null: unknown, and the timestamps are of two kinds. */
  readonly aheadMs: number | null;
  /** Half the width of the possible range; null: unbounded. */
  readonly uncertaintyMs: number | null;
  /** Does no single difference fit all messages? Then a clock was set, or timestamps are wrong. */
  readonly isContradictory: boolean;
  /** Do messages rule out a difference of 0? */
  readonly shown: "apart" | "none shown" | "unknown";
}

export interface ClockSkewEstimate {
  readonly differences: readonly ClockOffset[];
  /** When a timestamp was written, on the reference's clock: the middle of its uncertainty. */
  readonly msOf: (member: string, timestamp: Timestamp | null) => number | null;
}

export function estimateClockSkew(
  history: History,
  causes: readonly MessageEdge[] = findMessageEdges(history),
): ClockSkewEstimate {
  const { members } = history;
  const longest = members.toSorted((one, other) => other.raft.length - one.raft.length)[0];
  const reference = longest?.id ?? "";
  const bases = new Map(members.map((member) => [member.id, basisOf(member)]));
  const delays = causes.flatMap((cause) => delayOf(cause, bases));
  const atMost = boundsOf(reference, delays);
  const atLeast = boundsOf(
    reference,
    delays.map(({ from, to, ms }) => ({ from: to, to: from, ms })),
  );
  const differences = members
    .filter(({ id }) => id !== reference)
    .map(({ id: member }): ClockOffset => {
      const basis = bases.get(member) ?? null;
      const isSameKind = basis !== null && basis === bases.get(reference);
      const bounds = [-(atLeast.get(member) ?? Infinity), atMost.get(member) ?? Infinity] as const;
      return { member, reference, ...differenceWithin(bounds, isSameKind) };
    });
  const ahead = new Map(differences.map(({ member, aheadMs }) => [member, aheadMs]));
  return {
    differences,
    msOf: (member, timestamp) => {
      if (timestamp === null || timestamp.basis !== bases.get(member)) return null;
      const middle = timestamp.ms + timestamp.resolutionMs / 2;
      const ms = member === reference ? 0 : (ahead.get(member) ?? null);
      return ms === null ? null : middle + ms;
    },
  };
}

/** The kind of timestamp that most of a member's raft lines have; others cannot be compared with it. */
function basisOf({ raft, server }: MemberHistory): TimestampBasis | null {
  const counts = new Map<TimestampBasis, number>();
  for (const { timestamp } of raft.length > 0 ? raft : server) {
    if (timestamp !== null) counts.set(timestamp.basis, (counts.get(timestamp.basis) ?? 0) + 1);
  }
  return [...counts].toSorted(([, one], [, other]) => other - one)[0]?.[0] ?? null;
}

/** By its timestamps a message took less than this; in truth it took some time. */
interface Delay {
  readonly from: string;
  readonly to: string;
  readonly ms: number;
}

function delayOf(
  { from, to, sent: [first], received, isCertain }: MessageEdge,
  bases: ReadonlyMap<string, TimestampBasis | null>,
): readonly Delay[] {
  const [sent, arrived] = [first?.timestamp ?? null, received.timestamp];
  if (!isCertain || sent === null || arrived === null) return [];
  if (sent.basis !== bases.get(from) || arrived.basis !== bases.get(to)) return [];
  return [{ from, to, ms: arrived.ms + arrived.resolutionMs - sent.ms }];
}

/** How far each member's clock can be behind the reference's at most, over any chain of messages. */
function boundsOf(reference: string, delays: readonly Delay[]): ReadonlyMap<string, number> {
  const shortest = new Map<string, Delay>();
  for (const delay of delays) {
    const pair = `${delay.from} ${delay.to}`;
    if (delay.ms < (shortest.get(pair)?.ms ?? Infinity)) shortest.set(pair, delay);
  }
  const bounds = new Map([[reference, 0]]);
  // A shortest chain has no member twice, unless clocks contradict each other.
  for (let rounds = new Set(delays.map(({ from }) => from)).size; rounds > 0; rounds -= 1) {
    for (const { from, to, ms } of shortest.values()) {
      const bound = (bounds.get(to) ?? Infinity) + ms;
      if (from !== reference && bound < (bounds.get(from) ?? Infinity)) bounds.set(from, bound);
    }
  }
  return bounds;
}

function differenceWithin(
  [atLeast, atMost]: readonly [atLeast: number, atMost: number],
  isSameKind: boolean,
): Omit<ClockOffset, "member" | "reference"> {
  // A timestamp is before its end, and a message takes time, so the bounds themselves are impossible.
  const mayBeZero = atLeast < 0 && atMost > 0;
  const isBounded = Number.isFinite(atLeast) && Number.isFinite(atMost);
  const middle = isBounded ? (atLeast + atMost) / 2 : Number.isFinite(atMost) ? atMost : atLeast;
  const isKnown = Number.isFinite(middle);
  return {
    aheadMs: isSameKind && (mayBeZero || !isKnown) ? 0 : isKnown ? middle : null,
    uncertaintyMs: isBounded ? Math.abs(atMost - atLeast) / 2 : null,
    isContradictory: atLeast > atMost,
    shown: !isKnown ? "unknown" : mayBeZero ? "none shown" : "apart",
  };
}
