/**
 * Models the TCP connections between members: how long a message takes, and what a partition does to it.
 *
 * A short partition loses no message, because TCP retransmits. But the link stays silent until the first
 * retransmission after the partition, and the waits between retransmissions double. On a fast link they
 * come after 0.2, 0.4, 0.8, 1.6 and 3.2 s, so a partition of 0.9 s silences the link for 1.6 s. Only a
 * partition that outlasts etcd's read timeout closes the connection, and loses the messages.
 *
 * Times are in ticks, as in timed-run.ts, unless a name ends in "Ms".
 */

import type { NodeId } from "#model/raft/ids.ts";

/** etcd closes a connection on which it has read nothing for this long (`ConnReadTimeout` in rafthttp). */
export const readTimeoutMs = 5000;
/** Linux retransmits a packet after one round trip plus this time (`TCP_RTO_MIN`). */
const minRetransmissionMs = 200;
/** A message takes half of the round trip, give or take this fraction. */
const jitter = 0.1;

/** One direction of a connection. */
export class Link {
  /** The number of long partitions that currently cut the link. */
  cuts = 0;
  /** The round trips of the current `slow` faults. The one that began last applies. */
  readonly slowRoundTripsMs: number[] = [];
  /** The time until which a short partition, or the wait for a retransmission, silences the link. */
  silentUntil = 0;
  /** Whether a message waits for a retransmission at `silentUntil`. Later messages queue behind it. */
  isRetransmitting = false;

  constructor(
    readonly from: NodeId,
    readonly to: NodeId,
    readonly normalRoundTripMs: number,
  ) {}

  get roundTripMs(): number {
    return this.slowRoundTripsMs.at(-1) ?? this.normalRoundTripMs;
  }

  /** Begins a short partition. */
  silence(until: number): void {
    if (until <= this.silentUntil) return;
    this.silentUntil = until;
    this.isRetransmitting = false;
  }
}

export class TimelineNetwork {
  /** The links between all distinct members. */
  readonly links: readonly Link[];
  /** The time by which all messages that a fault has delayed will have arrived. */
  #backlogUntil = 0;
  readonly #linksBySender: readonly (readonly Link[])[];

  constructor(
    roundTripsMs: readonly (readonly number[])[],
    private readonly tickMs: number,
    private readonly drawFraction: () => number,
  ) {
    this.#linksBySender = roundTripsMs.map((row, from) =>
      row.map((ms, to) => new Link((from + 1) as NodeId, (to + 1) as NodeId, ms)),
    );
    this.links = this.#linksBySender.flat().filter(({ from, to }) => from !== to);
  }

  getLink(from: NodeId, to: NodeId): Link {
    return this.#linksBySender[from - 1]![to - 1]!;
  }

  /** Returns an upper bound on the current round trip of any link, including the jitter. */
  findLongestRoundTripMs(): number {
    return (1 + jitter) * Math.max(...this.links.map(({ roundTripMs }) => roundTripMs));
  }

  /** Tests whether a link is silent, or some message will take longer than the current round trips explain. */
  hasBacklog(now: number): boolean {
    const longestTravelTime = this.findLongestRoundTripMs() / 2 / this.tickMs;
    return (
      this.#backlogUntil > now + longestTravelTime ||
      this.links.some(({ silentUntil }) => now < silentUntil)
    );
  }

  /** Returns how long a message takes that is sent at the time `now`. */
  drawLatency(from: NodeId, to: NodeId, now: number): number {
    const link = this.getLink(from, to);
    const variation = 1 + jitter * (2 * this.drawFraction() - 1);
    const travelTime = (variation * link.roundTripMs) / 2 / this.tickMs;
    if (now >= link.silentUntil && link.slowRoundTripsMs.length === 0) return travelTime;

    if (now < link.silentUntil && !link.isRetransmitting) {
      const remainingMs = (link.silentUntil - now) * this.tickMs;
      link.silentUntil = now + findRetransmissionMs(remainingMs, link.roundTripMs) / this.tickMs;
      link.isRetransmitting = true;
    }
    const arrival = Math.max(now, link.silentUntil) + travelTime;
    this.#backlogUntil = Math.max(this.#backlogUntil, arrival);
    return arrival - now;
  }
}

/** Returns when TCP first retransmits a packet successfully, if the partition lasts `remainingMs` longer. */
function findRetransmissionMs(remainingMs: number, roundTripMs: number): number {
  let elapsedMs = roundTripMs + minRetransmissionMs;
  while (elapsedMs < remainingMs) elapsedMs *= 2;
  // By the read timeout, etcd opens a new connection instead.
  return Math.min(elapsedMs, readTimeoutMs);
}
