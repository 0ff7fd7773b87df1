/**
 * Finds what vote messages show about the way between two members. Only they are logged at both ends:
 *
 *     a.log   10:00:05.0  a1 […] sent MsgVote request to b2 at term 8
 *     b.log   11:00:05.9  b2 […] cast MsgVote for a1 […] at term 8
 *     b.log   11:00:07.0  b2 […] sent MsgVote request to a1 at term 9
 *     a.log   10:00:07.9  a1 […] cast MsgVote for b2 […] at term 9
 *
 * One message each way makes a *round trip*, here of 1.8 s, in which the offset of the clocks cancels out. A line
 * is written before the message is persisted and sent, so a round trip includes any pause, and any wait for a disk.
 */

import { sortBy, takeWhile, uniqBy } from "es-toolkit";

import type { HistoryEvent } from "#checker/analysis/logs/history/causal-order.ts";
import type { RaftLogLine } from "#checker/analysis/logs/history/history.ts";
import { readReceipt } from "#checker/analysis/logs/history/message-edges.ts";
import { processOf } from "#checker/analysis/logs/history/settings.ts";
import { sliceByTime } from "./facts.ts";
import type { Logs } from "./logs.ts";

type Line = HistoryEvent & { readonly line: RaftLogLine };

const listRaftLines = ({ order }: Logs, startMs: number, endMs: number): Line[] =>
  sliceByTime(order.all, startMs, endMs).filter(
    (event): event is Line => event.line.source === "raft" && event.ms !== null,
  );

/** Returns the least time from one line to another. Between two clocks, it includes their offset. */
const measureMs = ({ line: from }: Line, { line: to }: Line): number =>
  to.timestamp!.ms - from.timestamp!.ms - from.timestamp!.resolutionMs;

interface Trip {
  readonly sent: Line;
  readonly received: Line;
}

/** A member asks for a vote, and answers, once in each term. Pre-votes repeat, so they make no trips. */
function listTrips(lines: readonly Line[]): Trip[] {
  const sends = new Map<string, Line>();
  return lines.flatMap((event) => {
    const { kind, fields } = event.line.parsed;
    const { id } = event.member;
    if (kind === "sentVoteRequest" && fields.type === "MsgVote")
      sends.set(`MsgVote ${id} ${fields.to} ${fields.term}`, event);
    if ((kind === "castVote" || kind === "rejectedVote") && fields.type === "MsgVote")
      sends.set(`MsgVoteResp ${id} ${fields.from} ${fields.term}`, event);

    const receipt = readReceipt(event.line.parsed);
    const key = `${receipt?.type} ${receipt?.from} ${id} ${receipt?.term}`;
    const sent = sends.get(key);
    sends.delete(key);
    return sent === undefined ? [] : { sent, received: event };
  });
}

export interface RoundTrip {
  readonly there: Trip;
  readonly back: Trip;
  /** A lower bound. */
  readonly ms: number;
}

/** One pause, one cut, or one jump of a clock, cannot slow down two round trips that follow each other. */
export const areRepeated = (trips: readonly RoundTrip[]): boolean =>
  trips.some(({ there, back }) =>
    trips.some(
      (later) => later.there.sent.timeMs > Math.max(there.received.timeMs, back.received.timeMs),
    ),
  );

/** Lists the round trips that took longer than `timeoutMs`. No message counts twice. */
export function findSlowRoundTrips(
  startMs: number,
  endMs: number,
  timeoutMs: number,
  logs: Logs,
): RoundTrip[] {
  const open = new Map<string, Trip>();
  const trips = sortBy(listTrips(listRaftLines(logs, startMs, endMs)), [({ sent }) => sent.timeMs]);
  return trips.flatMap((back) => {
    const [from, to] = [back.sent.member.id, back.received.member.id];
    const there = open.get(`${to} ${from}`);
    if (there === undefined) {
      open.set(`${from} ${to}`, back);
      return [];
    }
    open.delete(`${to} ${from}`);
    // Each difference is on one clock.
    const ms = measureMs(there.sent, back.received) + measureMs(back.sent, there.received);
    return ms > timeoutMs ? { there, back, ms } : [];
  });
}

/**
 * Returns for how long a candidate can at most have held its request back. It does not tick while it is paused or
 * waits for its disk, and it has ticked for a whole timeout when it next times out.
 */
function boundStallOfSender({ sent }: Trip, logs: Logs): number {
  const { electionMs, heartbeatMs } = processOf(sent).settings;
  const next = sliceByTime(logs.listFactsOf(sent.member.name), sent.timeMs).find(
    (fact) => "by" in fact && fact.by === "timeout",
  );
  if (next?.source.line.process !== sent.line.process || next.source.ms === null) return Infinity;
  if (electionMs === null || heartbeatMs === null) return Infinity;
  // A refusal does not reset the timer.
  const tickedMs = sent.line.parsed.kind === "rejectedVote" ? 0 : electionMs - 2 * heartbeatMs;
  return Math.max(0, -measureMs(next.source as Line, sent) - tickedMs);
}

/** A member that resumes reads all that has arrived within this time. */
const maxCatchUpMs = 100;

/** Returns for how long a message can at most have waited for a receiver that was paused. */
function boundPauseOfReceiver({ received }: Trip, logs: Logs): number {
  const own = logs.order.byMember.get(received.member.id)!;
  const sign = sliceByTime(own, 0, received.timeMs).findLast(
    (event) => event.ms !== null && measureMs(event as Line, received) > maxCatchUpMs,
  );
  return sign === undefined ? Infinity : -measureMs(received, sign as Line);
}

/** Returns the part of a round trip that neither a disk nor a pause can account for. */
export const measureInNetworkMs = ({ there, back, ms }: RoundTrip, logs: Logs): number =>
  [there, back].reduce(
    (rest, trip) => rest - boundStallOfSender(trip, logs) - boundPauseOfReceiver(trip, logs),
    ms,
  );

/** Requests that `peer` has read one by one, while `member` heard nothing from it. */
export interface OneWayLink {
  readonly member: string;
  readonly peer: string;
  /** The peer's lines. */
  readonly arrivals: readonly Line[];
  /** The line that rules out that the peer's disk hung, so that it logged answers which it never sent. */
  readonly proof: HistoryEvent | undefined;
}

/** A peer that resumes, or a link that heals, delivers old requests at once. These came over several timeouts. */
const minArrivals = 3;

/** A connection times out after five silent seconds. The last of them allows for an error of the clocks. */
const silenceMs = 4000;

/** Finds the links on which a member's first request in a period began a wait in vain. */
export function findOneWayLinks(
  startMs: number,
  endMs: number,
  timeoutMs: number,
  logs: Logs,
): OneWayLink[] {
  const lines = listRaftLines(logs, startMs, Infinity);
  const firsts = sliceByTime(lines, startMs, endMs).filter((line) => askedOf(line) !== null);
  return uniqBy(firsts, (line) => `${line.member.id} ${askedOf(line)}`).flatMap((first) => {
    const [{ id, name: member }, peerId] = [first.member, askedOf(first)!];
    const later = sliceByTime(lines, first.timeMs);
    // A follower or a leader drops answers without a line.
    const wait = takeWhile(
      later.filter((line) => line.member.id === id),
      ({ line: { parsed } }) =>
        !["becameFollower", "becameLeader"].includes(parsed.kind) &&
        readReceipt(parsed)?.from !== peerId,
    );
    // The last request may be the one that was answered.
    const last = wait.findLast((line) => askedOf(line) === peerId)!;

    const arrivals: Line[] = [];
    for (const event of sliceByTime(later, first.timeMs, last.timeMs)) {
      const receipt = readReceipt(event.line.parsed);
      if (event.member.id !== peerId || receipt?.from !== id) continue;
      const isApart = event.timeMs - (arrivals.at(-1)?.timeMs ?? -Infinity) > timeoutMs / 2;
      if (isApart && (receipt.type === "MsgVote" || receipt.type === "MsgPreVote"))
        arrivals.push(event);
    }
    if (arrivals.length < minArrivals) return [];

    // A peer keeps its connections alive even if its disk hangs.
    const peer = logs.nameOf(peerId);
    const timeout = sliceByTime(logs.listFacts("disconnected"), first.timeMs, last.timeMs).find(
      (fact) =>
        fact.member === member &&
        fact.peer === peer &&
        !fact.isProbe &&
        fact.error?.includes("i/o timeout") &&
        sliceByTime(arrivals, fact.timeMs - silenceMs, fact.timeMs).length > 0,
    );
    if (timeout !== undefined) return { member, peer, arrivals, proof: timeout.source };

    // A peer that still trusts its leader does not answer.
    const answers = arrivals.filter(({ line }) => line.parsed.kind !== "leaseNotExpired");
    if (answers.length < minArrivals) return [];
    // A request of the peer that reached a third member has left its host.
    const around = sliceByTime(lines, answers[0]!.timeMs - timeoutMs, last.timeMs - timeoutMs);
    const delivered = listTrips(around).find(
      ({ sent, received }) =>
        sent.member.id === peerId && askedOf(sent) !== null && received.member.id !== id,
    );
    const wasReceived = around.some(
      ({ member: reader, line }) => reader.id === id && readReceipt(line.parsed)?.from === peerId,
    );
    return {
      member,
      peer,
      arrivals: answers,
      proof: wasReceived ? undefined : delivered?.received,
    };
  });
}

const askedOf = ({ line: { parsed } }: Line): string | null =>
  parsed.kind === "sentVoteRequest" ? parsed.fields.to : null;
