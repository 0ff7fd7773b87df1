/**
 * Measures how long messages took between two members.
 *
 * If a round trip takes longer than the election timeout, a candidate gives up before its votes
 * arrive, and elections repeat. etcd does not log its latency, but it logs vote messages at both ends:
 *
 *     a.log   10:00:05.0  a1 […] sent MsgVote request to b2 at term 8
 *     b.log   11:00:05.9  b2 […] cast MsgVote for a1 […] at term 8
 *     b.log   11:00:07.0  b2 […] sent MsgVote request to a1 at term 9
 *     a.log   10:00:07.9  a1 […] cast MsgVote for b2 […] at term 9
 *
 * One message in each direction makes a round trip. Here, a's two lines are 2.9 s apart, and b's
 * are 1.1 s apart. So the two messages took 1.8 s together, whatever the offset between the clocks.
 *
 * etcd logs a message before it writes its vote to disk and sends the message. So a round trip also
 * includes any wait for a disk and any process pause. We blame the network only for the part of the
 * time in which other lines show that both members were running.
 */

import { sortBy, sumBy } from "es-toolkit";
import type { HistoryEvent } from "#checker/analysis/logs/history/causal-order.ts";
import type { LogTimestamp } from "#checker/analysis/logs/history/history.ts";
import { readReceipt } from "#checker/analysis/logs/history/message-edges.ts";
import { processOf } from "#checker/analysis/logs/history/settings.ts";
import { selectFacts, sliceByTime } from "./facts.ts";
import type { Logs } from "./logs.ts";
import { findEarliestFaultMs, listStalls, type Outage } from "./outage.ts";

export interface SlowRoundTrips {
  /** The round trips that took longer than the limit. There are at least two. */
  readonly roundTrips: readonly RoundTrip[];
  /** Whether the logs rule out that slow disks and process pauses explain them. */
  readonly isNetworkSlow: boolean;
}

interface RoundTrip {
  readonly there: Delivery;
  readonly back: Delivery;
  /** A lower bound on the sum of the two delays. */
  readonly ms: number;
}

/** The sender's and the receiver's lines for one vote request or response. */
interface Delivery {
  readonly sent: TimedEvent;
  readonly received: TimedEvent;
}

/** A log line whose timestamp can be compared with the others of its member. */
type TimedEvent = HistoryEvent & { readonly line: { readonly timestamp: LogTimestamp } };

/**
 * Finds the round trips around an outage that took longer than `limitMs`. Returns null unless that
 * happened repeatedly, because any partition or pause delays the messages that are in flight.
 */
export function findSlowRoundTrips(
  outage: Outage,
  logs: Logs,
  limitMs = outage.timeoutMs,
): SlowRoundTrips | null {
  const [startMs, endMs] = [findEarliestFaultMs(outage), outage.last.timeMs];
  const events = sliceByTime(logs.order.all, startMs, endMs).filter(isTimed);
  const roundTrips = pairDeliveries(listDeliveries(events)).filter(({ ms }) => ms > limitMs);
  if (!areRepeated(roundTrips)) return null;

  const delayedInNetwork = roundTrips.filter(
    (roundTrip) => measureTimeInNetworkMs(roundTrip, logs) > minNetworkShare * limitMs,
  );
  const hasStalls = listStalls(startMs, endMs, logs).length > 0;
  return { roundTrips, isNetworkSlow: !hasStalls && areRepeated(delayedInNetwork) };
}

/** etcd's tuning guide asks for an election timeout of ten round trips, so less than a tenth is no fault. */
const minNetworkShare = 0.1;

const isTimed = (event: HistoryEvent): event is TimedEvent => event.ms !== null;

/**
 * Matches the sending of each vote message with its receipt. A member sends at most one request and one
 * response to a peer in each term, so the term identifies the message. That is not true of pre-votes.
 */
function listDeliveries(events: readonly TimedEvent[]): Delivery[] {
  const inFlight = new Map<string, TimedEvent>();
  const deliveries: Delivery[] = [];
  for (const event of events) {
    if (event.line.source !== "raft") continue;
    const { parsed } = event.line;
    const { kind, fields } = parsed;
    const { id } = event.member;

    if (kind === "sentVoteRequest" && fields.type === "MsgVote")
      inFlight.set(`MsgVote ${id} ${fields.to} ${fields.term}`, event);
    if ((kind === "castVote" || kind === "rejectedVote") && fields.type === "MsgVote")
      inFlight.set(`MsgVoteResp ${id} ${fields.from} ${fields.term}`, event);

    const receipt = readReceipt(parsed);
    if (receipt === null) continue;
    const key = `${receipt.type} ${receipt.from} ${id} ${receipt.term}`;
    const sent = inFlight.get(key);
    if (sent !== undefined) deliveries.push({ sent, received: event });
    inFlight.delete(key);
  }
  return sortBy(deliveries, [({ sent }) => sent.timeMs]);
}

/** Pairs each delivery with the next one in the opposite direction. No delivery is used twice. */
function pairDeliveries(deliveries: readonly Delivery[]): RoundTrip[] {
  const unpairedByDirection = new Map<string, Delivery>();
  const roundTrips: RoundTrip[] = [];
  for (const back of deliveries) {
    const [from, to] = [back.sent.member.id, back.received.member.id];
    const there = unpairedByDirection.get(`${to} ${from}`);
    if (there === undefined) {
      unpairedByDirection.set(`${from} ${to}`, back);
      continue;
    }

    unpairedByDirection.delete(`${to} ${from}`);
    const ms = minElapsedMs(there.sent, back.received) - maxElapsedMs(there.received, back.sent);
    roundTrips.push({ there, back, ms });
  }
  return roundTrips;
}

/** Tests whether one round trip began after another had ended. One pause or clock jump cannot delay both. */
function areRepeated(roundTrips: readonly RoundTrip[]): boolean {
  const endsMs = roundTrips.map(({ there, back }) =>
    Math.max(there.received.timeMs, back.received.timeMs),
  );
  const firstEndMs = Math.min(...endsMs);
  return roundTrips.some(({ there }) => there.sent.timeMs > firstEndMs);
}

/** Returns the part of a round trip that neither a disk nor a pause can account for. It may be negative. */
function measureTimeInNetworkMs({ there, back, ms }: RoundTrip, logs: Logs): number {
  const maxTimeInMembersMs = sumBy(
    [there, back],
    ({ sent, received }) => maxSenderDelayMs(sent, logs) + maxReceiverDelayMs(received, logs),
  );
  return ms - maxTimeInMembersMs;
}

/**
 * Returns an upper bound on the time for which the sender held a message back.
 *
 * A member does not tick while it is paused or waits for its disk. If it times out again 1.2 s later,
 * and a timeout takes 0.8 s of ticks or more, it cannot have stalled for more than 0.4 s.
 */
function maxSenderDelayMs(sent: TimedEvent, logs: Logs): number {
  const { electionMs, heartbeatMs } = processOf(sent).settings;
  if (electionMs === null || heartbeatMs === null) return Infinity;

  const later = sliceByTime(logs.listFactsOf(sent.member.name), sent.timeMs);
  const nextTimeout = selectFacts(later, "campaign", "preCampaign").find(
    ({ by }) => by === "timeout",
  )?.source;
  if (nextTimeout === undefined || !isTimed(nextTimeout)) return Infinity;
  if (nextTimeout.line.process !== sent.line.process) return Infinity;

  // Rejecting a candidate does not reset the timer, which may then expire at once. After a reset, one
  // tick may already be queued, and the next may be due.
  const isRejection = sent.line.source === "raft" && sent.line.parsed.kind === "rejectedVote";
  const minTickingMs = isRejection ? 0 : electionMs - 2 * heartbeatMs;
  return Math.max(0, maxElapsedMs(sent, nextTimeout) - minTickingMs);
}

/** After a pause, a member reads all waiting messages within this time. */
const maxCatchUpMs = 100;

/** Returns an upper bound on a pause of the receiver: the time since its last line before the message arrived. */
function maxReceiverDelayMs(received: TimedEvent, logs: Logs): number {
  const earlier = sliceByTime(logs.order.byMember.get(received.member.id)!, 0, received.timeMs);
  const lastSignOfLife = earlier
    .filter(isTimed)
    .findLast((event) => minElapsedMs(event, received) > maxCatchUpMs);
  return lastSignOfLife === undefined ? Infinity : maxElapsedMs(lastSignOfLife, received);
}

/** Timestamps are rounded down, so the time between two lines of one member is known only within bounds. */
const minElapsedMs = ({ line: from }: TimedEvent, { line: to }: TimedEvent): number =>
  to.timestamp.ms - from.timestamp.ms - from.timestamp.resolutionMs;

const maxElapsedMs = (from: TimedEvent, to: TimedEvent): number => -minElapsedMs(to, from);
