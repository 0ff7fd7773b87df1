/** Estimates a cluster's heartbeat interval and election timeout from its members' behavior. */

import { mean } from "es-toolkit";

import { listLoggedRemainingLeaseTicks } from "./versions.ts";
import type { LogHistory } from "./history.ts";
import { collectLogObservations, filterElectionEventsByKind } from "./observations.ts";

const minSamples = 3;
/**
 * The estimated heartbeat interval is rounded to a multiple of this value, because operators tend
 * to configure round values.
 */
const heartbeatStepMs = 50;

/**
 * Estimates the timers from the members' behavior, or returns null if there are too few samples.
 *
 * The estimate of electionTick is the largest "remaining ticks" value in any "lease is not expired"
 * log line. A candidate that is not elected campaigns again after electionTick to 2 * electionTick
 * - 1 ticks, so the mean interval between its campaigns gives the length of a tick.
 */
export function estimateTimers(
  history: LogHistory,
): { heartbeatMs: number; electionTick: number } | null {
  const { electionEvents } = collectLogObservations(history);
  const leases = listLoggedRemainingLeaseTicks(history.members);
  const electionTick = leases.reduce((max, ticks) => Math.max(max, ticks), 0);
  const campaigns = filterElectionEventsByKind("campaign", electionEvents).filter(
    ({ by }) => by === "timeout",
  );
  const byTerm = new Map(campaigns.map(({ member, term, event }) => [`${member} ${term}`, event]));
  const intervals = campaigns.flatMap(({ member, term, event }) => {
    const next = byTerm.get(`${member} ${term + 1}`);
    return next?.ms == null || event.ms === null || next.line.process !== event.line.process
      ? []
      : [next.ms - event.ms];
  });
  if (electionTick < 2 || Math.min(leases.length, intervals.length) < minSamples) return null;
  const tickMs = mean(intervals) / ((3 * electionTick - 1) / 2);
  const heartbeatMs = Math.max(1, Math.round(tickMs / heartbeatStepMs)) * heartbeatStepMs;
  return { electionTick, heartbeatMs };
}
