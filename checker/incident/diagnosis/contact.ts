/** Finds which members heard each other, and whether they were a quorum. */

import { quorumSize } from "#model/raft/quorum.ts";
import { sliceByTime, type TimeInterval } from "#traces/logs/history/intervals.ts";
import { findStall, listMembers, type LogEvidence } from "./lifecycle.ts";
import type { TimedObservations } from "./thresholds.ts";

/** Tests whether the voters other than `unavailable` are too few to elect a leader at a time. */
export function leavesNoQuorum(
  unavailable: readonly string[],
  { history, listVoters }: TimedObservations,
  timeMs = Infinity,
): boolean {
  const voters = listVoters(timeMs);
  const size = voters?.length ?? history.clusterSize;
  const lost = new Set(unavailable.filter((id) => voters?.includes(id) ?? true));
  return size !== null && size - lost.size < quorumSize(size);
}

/**
 * Returns a member and all that the lines of a period link to it, directly or through others.
 * Returns none if they may be a quorum. Heartbeats are not logged, so the period needs a campaign.
 */
export function findMinority(member: string, period: TimeInterval, logs: TimedObservations) {
  const { summaries, memberIds: all } = logs;
  const hears = (id: string, peer: string): boolean =>
    summaries.get(id)?.listContacts(peer, period.startMs, period.endMs)[0] !== undefined;
  const group = new Set([member]);
  for (const id of group)
    for (const peer of all) if (hears(id, peer) || hears(peer, id)) group.add(peer);
  const others = all.filter((id) => !group.has(id));
  if ([...group].some(logs.coverage.hidesMessages)) return [];
  const isMinority = group.size === 1 || leavesNoQuorum(others, logs, period.startMs);
  return isMinority ? all.filter((id) => group.has(id)) : [];
}

/**
 * Returns a member and those that were cut off with it, or none if it was not. Since it last lost
 * its leader before `timeMs`, one of them must have campaigned unheard by the rest, without a stall,
 * and while a quorum was running.
 */
export function findCutOffMembers(member: string, timeMs: number, logs: LogEvidence) {
  const { leaderless, roundTripMs, reactionMs, heartbeatGapMs } = logs;
  const loss = leaderless.findLast((own) => own.member === member && own.startMs <= timeMs);
  if (loss === undefined) return [];
  const endMs = Math.min(loss.endMs, timeMs - reactionMs);
  const campaigns = leaderless.flatMap(({ campaigns }) =>
    sliceByTime(campaigns, loss.startMs - roundTripMs, endMs),
  );
  for (const { member: candidate, timeMs: startMs } of campaigns) {
    if (leavesNoQuorum(listMembers(logs.downtimes, startMs), logs, startMs)) continue;
    const group = findMinority(candidate.id, { startMs, endMs: startMs + reactionMs }, logs);
    if (group.includes(member) && !findStall(candidate.id, startMs - heartbeatGapMs, logs))
      return group;
  }
  return [];
}
