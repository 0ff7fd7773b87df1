/**
 * Finds a stall that stopped the cluster for longer than the outage that we explain.
 *
 * If all disks stall for 10 s, no member ticks, so there is no election and we see no outage. But
 * clients noticed those 10 s, and a report about only a 1 s election at some other time would mislead.
 */

import { uniqBy } from "es-toolkit";

import { overlaps, sliceByTime, type FactOf } from "./facts.ts";
import { leaveNoQuorum, type Logs } from "./logs.ts";
import { findEarliestFaultMs, measureOutage, outageEndTimeouts, type Outage } from "./outage.ts";

type Stall = FactOf<"stalled">;

/**
 * Returns the longest group of simultaneous stalls, one for each member, that stopped the leader or a
 * quorum without causing an outage. Returns an empty list if there is none.
 */
export function findLongerStalls(explained: Outage, all: readonly Outage[], logs: Logs): Stall[] {
  const length = measureOutage(explained, logs);
  if (length === null || explained.isOngoing) return [];

  // The outage may have lasted this much longer than its lines show.
  const minMs = length.ms + outageEndTimeouts * explained.timeoutMs;
  const stalls = logs.listFacts("stalled").filter(({ durationMs }) => durationMs > minMs);
  const hasOutage = (stall: Stall) =>
    all.some((outage) => overlaps(stall, findEarliestFaultMs(outage), outage.last.timeMs));

  for (const stall of stalls.toSorted((a, b) => b.durationMs - a.durationMs)) {
    const together = listSimultaneous(stall, stalls, minMs);
    if (stopCluster(together, logs) && !together.some(hasOutage)) return together;
  }
  return [];
}

/** Lists one stall of each member that shares at least `minMs` with a given one. */
function listSimultaneous(stall: Stall, all: readonly Stall[], minMs: number): Stall[] {
  const startMs = stall.timeMs - stall.durationMs;
  const sharing = sliceByTime(all, startMs + minMs, stall.timeMs + stall.durationMs).filter(
    (other) => other.timeMs - other.durationMs <= stall.timeMs - minMs,
  );
  // A leader that waits for its disk also reports its late heartbeats.
  const ofDisks = sharing.filter(({ isDisk }) => isDisk);
  return uniqBy(ofDisks.length > 0 ? ofDisks : sharing, ({ member }) => member);
}

function stopCluster(stalls: readonly Stall[], logs: Logs): boolean {
  const { timeMs } = stalls[0]!;
  const members = stalls.map(({ member }) => member);
  // Only a leader reports late heartbeats.
  const stopsLeader = sliceByTime(
    logs.listFacts("stalled"),
    timeMs,
    timeMs + logs.timeoutMsOf(stalls[0]!),
  ).some(({ member, isDisk }) => !isDisk && members.includes(member));
  return stopsLeader || leaveNoQuorum(members, timeMs, logs);
}
