/**
 * Decides whether one side of a split cluster still has a leader at the end of the logs.
 *
 *     10:00:00  a: became leader at term 7
 *     10:05:00  c: forcing restart member                  c splits off from a and b
 *     10:05:03  a: prober detected unhealthy status
 *
 * Does a still lead b, or did the operator kill both before rebuilding c? A killed server logs nothing,
 * and a healthy one logs nothing about Raft. But a running member keeps reporting the peer that has
 * left, as in the last line. So a group counts as running if one of its logs goes on after the split.
 */

import { difference, maxBy } from "es-toolkit";

import { quorumSize } from "#model/raft/quorum.ts";
import type { LeaderSighting, MemberLogSummary } from "#traces/logs/history/member-summary.ts";
import { listMembersAtEnd, type LogEvidence } from "./lifecycle.ts";
import { findLogEndMs } from "./log-extent.ts";

/** One side of a split. Members are identified by ID. */
interface Side {
  readonly members: readonly string[];
  /** The members whose logs do not show which side they are on. */
  readonly possibleMembers: readonly string[];
  readonly splitMs: number;
}

export interface GroupLeader {
  readonly hasLeader: boolean;
  /** The last line that names the leader. A leader from before the logs may have no such line. */
  readonly sighting: LeaderSighting | undefined;
  /** Whether a log lacks the lines about connections, so that the group may have stopped unnoticed. */
  readonly isFiltered: boolean;
}

export function findGroupLeader(side: Side, logs: LogEvidence): GroupLeader {
  const available = difference(side.members, listUnavailable(logs));
  const memberLogs = available.map((id) => logs.summaries.get(id)!);
  const lastSightings = memberLogs.flatMap(({ sightings }) => sightings.at(-1) ?? []);
  const sighting = maxBy(lastSightings, ({ event }) => event.position);
  const isFiltered = memberLogs.some(lacksConnectionLines);

  const withLeader = { hasLeader: true, sighting, isFiltered };
  const withoutLeader = { hasLeader: false, sighting: undefined, isFiltered };
  if (sighting && !mayBeAvailable(sighting.leader, side, logs)) return withoutLeader;
  if (memberLogs.some((log) => continuesUntil(side.splitMs, log, logs))) return withLeader;

  // A filter may have removed the reports about the lost peer, so silence proves nothing then.
  if (isFiltered && sighting && mayStillLead(sighting, side, logs)) return withLeader;
  return withoutLeader;
}

/** Lists the members that are down or have no leader at the end of the logs. */
const listUnavailable = ({ leaderless, downtimes }: LogEvidence): string[] =>
  listMembersAtEnd([...leaderless, ...downtimes]);

/** Tests whether a member may be serving on this side. Nothing rules that out if it has no log. */
function mayBeAvailable(id: string, side: Side, logs: LogEvidence): boolean {
  if (!logs.summaries.has(id)) return true;
  const mayBeOnSide = side.members.includes(id) || side.possibleMembers.includes(id);
  return mayBeOnSide && !listUnavailable(logs).includes(id);
}

/** Tests whether a log has a line at or after a time, even one that the parser makes no event of. */
function continuesUntil(timeMs: number, log: MemberLogSummary, logs: LogEvidence): boolean {
  if (log.lastMs >= timeMs) return true;
  return findLogEndMs(log.member.id, logs, { countsWarnings: true }) >= timeMs;
}

/** A server connects to its peers after every start, so a log with only the start has been filtered. */
function lacksConnectionLines({ member }: MemberLogSummary): boolean {
  const showsStart = member.processes.at(-1)!.begins;
  return showsStart && !member.server.some(({ event }) => "peer" in event);
}

/** Tests whether no member has lost a leader since its sighting, and it may still have a quorum. */
function mayStillLead({ leader, event }: LeaderSighting, side: Side, logs: LogEvidence): boolean {
  const wasLost = logs.leaderless.some(
    (loss) => !loss.isStart && loss.lostLeader === leader && loss.startMs > event.timeMs,
  );
  const voters = logs.listVoters(event.timeMs) ?? side.members;
  const available = voters.filter((id) => mayBeAvailable(id, side, logs));
  return !wasLost && available.length >= quorumSize(voters.length);
}
