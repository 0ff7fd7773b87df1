/**
 * Finds a stall that cost more than the outage that is explained. If all disks hang together, nobody ticks, so
 * there is no election and no outage. But the cluster serves nobody, and that is what its clients have noticed.
 */

import { uniqBy } from "es-toolkit";

import { overlaps, sliceByTime, type FactOf } from "./facts.ts";
import { leaveNoQuorum, type Logs } from "./logs.ts";
import { findEarliestFaultMs, measureOutage, outageEndTimeouts, type Outage } from "./outage.ts";

type Stall = FactOf<"stalled">;

/**
 * Returns one stall for each member that took part in the longest such trouble. It is empty unless they stopped
 * the leader or left it no quorum, at a time without an outage.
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
