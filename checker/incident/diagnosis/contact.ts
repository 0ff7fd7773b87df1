/**
 * Finds which members heard each other, and whether they were a quorum.
 *
 * Raft logs no heartbeats, so a partition is visible only during a campaign. Here b answers a, and the
 * other three members log nothing, so a and b are cut off together:
 *
 *     a: a sent MsgPreVote request to b, c, d and e
 *     b: b cast MsgPreVote for a
 */

import { intersection, partition } from "es-toolkit";

import { quorumSize } from "#model/raft/quorum.ts";
import { sliceByTime, type TimeInterval } from "#traces/logs/history/intervals.ts";
import { findStall, listMembers, type LogEvidence } from "./lifecycle.ts";
import type { TimedObservations } from "./thresholds.ts";

/**
 * Tests whether the voters other than `unavailable` are too few to elect a leader. It is false if the
 * size of the cluster is unknown.
 *
 * @param timeMs - When to count the voters. The default is the end of the logs.
 */
export function leavesNoQuorum(
  unavailable: readonly string[],
  { history, listVoters }: TimedObservations,
  timeMs = Infinity,
): boolean {
  const voters = listVoters(timeMs);
  const size = voters?.length ?? history.clusterSize;
  const lost = new Set(voters === null ? unavailable : intersection(unavailable, voters));
  return size !== null && size - lost.size < quorumSize(size);
}

/**
 * Returns a member and all that the lines of a period link to it, directly or through others.
 * Returns none if they may be a quorum. The result means something only if the period has a campaign.
 */
export function findMinority(
  member: string,
  period: TimeInterval,
  logs: TimedObservations,
): string[] {
  const hears = (id: string, peer: string): boolean =>
    logs.summaries.get(id)?.listContacts(peer, period.startMs, period.endMs)[0] !== undefined;
  const reached = new Set([member]);
  // The loop also visits the members that it adds.
  for (const id of reached)
    for (const peer of logs.memberIds) if (hears(id, peer) || hears(peer, id)) reached.add(peer);
  if ([...reached].some(logs.coverage.hidesMessages)) return [];

  const [side, others] = partition(logs.memberIds, (id) => reached.has(id));
  const isMinority = reached.size === 1 || leavesNoQuorum(others, logs, period.startMs);
  return isMinority ? side : [];
}

/**
 * Returns a member and those that were cut off with it, or none if it was not. Since it last lost its
 * leader before `timeMs`, one of them must have campaigned without the rest hearing of it.
 */
export function findCutOffMembers(member: string, timeMs: number, logs: LogEvidence): string[] {
  const { leaderless, roundTripMs, reactionMs, normalPauseMs } = logs;
  const loss = leaderless.findLast((own) => own.member === member && own.startMs <= timeMs);
  if (loss === undefined) return [];

  // The others must have had the time to react to the campaign.
  const untilMs = Math.min(loss.endMs, timeMs - reactionMs);
  const campaigns = leaderless.flatMap((own) =>
    sliceByTime(own.campaigns, loss.startMs - roundTripMs, untilMs),
  );
  for (const { member: candidate, timeMs: startMs } of campaigns) {
    // A campaign also goes unheard if the others are down, or if the candidate stalls before it sends.
    if (leavesNoQuorum(listMembers(logs.downtimes, startMs), logs, startMs)) continue;
    const side = findMinority(candidate.id, { startMs, endMs: startMs + reactionMs }, logs);
    if (side.includes(member) && !findStall(candidate.id, startMs - normalPauseMs, logs))
      return side;
  }
  return [];
}
