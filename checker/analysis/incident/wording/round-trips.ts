/**
 * Describes vote messages that took longer than the election timeout. For example:
 *
 *     Vote messages between a and b needed 1.8 s or more for a round trip (5 times), which exceeds the
 *     election timeout of 1.0 s. The members kept running meanwhile, so the network delayed the messages.
 */

import { minBy } from "es-toolkit";

import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import {
  findEarliestFaultMs,
  listStalls,
  type Outage,
} from "#checker/analysis/incident/explain/outage.ts";
import { findSlowRoundTrips } from "#checker/analysis/incident/explain/round-trips.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import { formatDuration } from "#traces/util/format.ts";
import { citeLines, formatMembers } from "./statement.ts";

/** Returns one statement, which cites the fastest of the slow round trips, or none. */
export function describeSlowRoundTrips(outage: Outage, logs: Logs): Statement[] {
  const slow = findSlowRoundTrips(outage, logs);
  if (slow === null) return [];

  const { roundTrips, isNetworkSlow } = slow;
  const { there, back, ms } = minBy(roundTrips, (roundTrip) => roundTrip.ms)!;
  const senders = roundTrips.flatMap((roundTrip) => [roundTrip.there.sent, roundTrip.back.sent]);
  const members = formatMembers(senders.map(({ member }) => ({ member: member.name })));
  const sentences = [
    `Vote messages between ${members} needed ${formatDuration(ms)} or more for a round trip (${roundTrips.length} times), which exceeds the election timeout of ${formatDuration(outage.timeoutMs)}.`,
  ];

  // A slow disk has a statement of its own, so there is no need to list suspects.
  const stalls = listStalls(findEarliestFaultMs(outage), outage.last.timeMs, logs);
  if (isNetworkSlow)
    sentences.push("The members kept running meanwhile, so the network delayed the messages.");
  else if (!stalls.some(({ isDisk }) => isDisk))
    sentences.push(
      "The logs do not show whether they waited for a disk, a paused process or the network.",
    );

  const lines = [there.sent, there.received, back.sent, back.received].map(({ line }) => line);
  return [citeLines(sentences.join(" "), lines)];
}
