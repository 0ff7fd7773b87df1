/**
 * Decides who leads at the last line of the logs.
 *
 * A healthy cluster logs nothing about its leader, so the last one to be elected still leads if a
 * member would have complained otherwise. There is no leader if too many members are down or say that
 * they have none. Anything else is unknown, such as logs that end with this line:
 *
 *     b received MsgVoteResp from c at term 3
 */

import { findDisconnectedMembers } from "#checker/incident/diagnosis/connections.ts";
import { leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import type { FinalLeaderStatus, LeaderTenure } from "#checker/incident/diagnosis/leadership.ts";
import { listMembersAtEnd, type LogEvidence } from "#checker/incident/diagnosis/lifecycle.ts";
import { isIntervalOngoing } from "#traces/logs/history/intervals.ts";
import { readOwnTerm } from "#traces/logs/history/missing-lines.ts";

const unknown: FinalLeaderStatus = { state: "unknown", member: null, term: null };

export function findFinalLeader(
  tenures: readonly LeaderTenure[],
  logs: LogEvidence,
): FinalLeaderStatus {
  const last = tenures.at(-1);
  if (mayHideLastElection(last, logs)) return unknown;

  const unavailable = [
    ...listMembersAtEnd(logs.downtimes),
    // A member without a leader keeps logging campaigns. If it has not for long, its log is cut.
    ...listMembersAtEnd(logs.leaderless).filter((id) => !hasStaleLog(id, logs)),
  ];
  if (last !== undefined && stillLeads(last, unavailable, logs))
    return { state: "leads", member: last.leader, term: last.term };

  if (!leavesNoQuorum(unavailable, logs) || mayEndInElection(logs) || mayHideWinners(logs))
    return unknown;
  return { state: "none", member: null, term: null };
}

/** Tests whether a member comes out of a blind spot in its log with a term of which no leader is known. */
function mayHideLastElection(last: LeaderTenure | undefined, logs: LogEvidence): boolean {
  return [...logs.summaries.values()].some(({ blindSpots, member }) => {
    const blindSpot = blindSpots.at(-1);
    if (blindSpot === undefined || logs.coverage.isFiltered(member.id)) return false;
    const terms = member.raft.flatMap(({ parsed }) => readOwnTerm(parsed) ?? []);
    if ((terms.at(-1) ?? 0) <= (last?.term ?? 0)) return false;
    // If it campaigns after the blind spot, it has no leader, whatever the blind spot hides.
    return !logs
      .raftEvents("startingElection")
      .some((line) => line.member === member && line.timeMs > blindSpot.endMs);
  });
}

const hasStaleLog = (id: string, { summaries, lastMs, staleLogMs }: LogEvidence): boolean =>
  summaries.get(id)!.lastMs <= lastMs - staleLogMs;

function stillLeads(tenure: LeaderTenure, unavailable: readonly string[], logs: LogEvidence) {
  if (!isIntervalOngoing(tenure) || hasJustLostQuorum(logs)) return false;
  return listPossibleCandidates(tenure, logs).some((id) => {
    if (unavailable.includes(id)) return false;
    // A leader that runs keeps warning of the peers that it cannot reach. So if it has to vouch for
    // itself, its log must be recent.
    return id !== tenure.leader || !hasStaleLog(id, logs);
  });
}

/** A leader that has just lost its quorum has not stepped down yet, but can no longer serve. */
function hasJustLostQuorum(logs: LogEvidence): boolean {
  const down = logs.downtimes.filter(isIntervalOngoing);
  const isRecent = down.some(({ startMs }) => startMs > logs.lastMs - logs.maxTimeoutMs);
  return isRecent && leavesNoQuorum(listMembersAtEnd(down), logs);
}

/**
 * Lists the members with a log that would campaign if the last leader were gone. A learner would not.
 * If that leader's connections closed long ago, a member that still follows it may be a learner.
 */
export function listPossibleCandidates(
  last: LeaderTenure | undefined,
  logs: LogEvidence,
): string[] {
  const longGone = findDisconnectedMembers(logs.lastMs - logs.failoverMs, logs);
  if (last !== undefined && longGone.has(last.leader)) return [];
  return [...logs.summaries].filter(([, { isVoter }]) => isVoter).map(([id]) => id);
}

/** Tests whether the logs end in the millisecond in which a candidate receives a peer's vote. */
function mayEndInElection({ raftEvents, downtimes, lastMs }: LogEvidence): boolean {
  const vote = raftEvents("receivedVote").findLast(
    ({ member, line }) => line.parsed.fields.from !== member.id,
  );
  return vote !== undefined && vote.timeMs >= lastMs - 1 && !downtimes.some(isIntervalOngoing);
}

/** A filter may have kept the votes, but not the lines such as `raft.node: b elected leader a`. */
function mayHideWinners({ coverage, sightings }: LogEvidence): boolean {
  if (coverage.filteredTopics.length === 0) return false;
  return !sightings.some(
    ({ event: { line } }) => line.source === "raft" && line.parsed.source === "node",
  );
}
