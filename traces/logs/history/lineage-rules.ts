/**
 * Decides to which Raft history, or *lineage*, a member belongs in one period of its log. A *period*
 * begins with the log, or with a start on replaced data. lineages.ts explains why this matters.
 *
 * Suppose that a1 followed b2 in term 7, and then starts with an empty data directory. The first line
 * after that which shows a leader tells us what the operator did:
 *
 *     a1 elected leader b2 at term 7      a1 has rejoined, and stays in its *former* lineage
 *     tocommit(90) is out of range        the same, but a1 panics because b2 expects its old entries
 *     a1 became leader at term 2          a1 has founded a new lineage
 *     a1 elected leader c3 at term 2      a1 has joined a new lineage, which c3 founded
 *
 * Both mistakes are costly. If we miss a new lineage, a repair looks like a violation of Raft. If we
 * invent one, a healthy cluster looks like a split brain.
 */

import type { HistoryEvent } from "./causal-order.ts";
import {
  firstLeaderTerm,
  hadData,
  hasOtherClusterId,
  readLeader,
  type LoggedDataPeriod,
  type NamedLeader,
} from "./data-periods.ts";
import { listLoggedVoters } from "./voter-lists.ts";

/** Lineages are numbered in the order in which they begin. */
type Lineage = number;

/** The lineage in which the logs begin. */
const originalLineage: Lineage = 0;

export interface AssignedPeriod extends LoggedDataPeriod {
  readonly lineage: Lineage;
}

interface Logs {
  readonly linesByMember: ReadonlyMap<string, readonly HistoryEvent[]>;
  readonly allPeriods: readonly LoggedDataPeriod[];
  /** The periods that already have a lineage, oldest first. Leaders get theirs before followers. */
  readonly assigned: readonly AssignedPeriod[];
}

/** Returns the lineage of a period. If the period begins a lineage, that is the next unused number. */
export function chooseLineage(period: LoggedDataPeriod, logs: Logs): Lineage {
  if (period.data === "forced") return nextLineage(logs);

  const former = findFormerLineage(period, logs);
  const contact = classifyFirstContact(period);
  switch (contact.kind) {
    case "elected":
      return isFounder(period, contact.position, former, logs) ? nextLineage(logs) : former;
    case "followed":
      return chooseForFollower(period, contact, former, logs);
    case "panicked":
      return former;
    case "none":
      return chooseWithoutLeader(period, former, logs);
  }
}

/** Returns a member's lineage at a position in the merged order of all lines. */
export function findLineageAt(id: string, position: number, assigned: Logs["assigned"]): Lineage {
  const period = assigned.findLast(
    ({ first }) => first.member.id === id && first.position <= position,
  );
  return period?.lineage ?? originalLineage;
}

const nextLineage = ({ assigned }: Logs): Lineage =>
  Math.max(originalLineage, ...assigned.map(({ lineage }) => lineage)) + 1;

/** This is false only for a period that begins with the member's log. */
const showsReplacedData = ({ data }: LoggedDataPeriod): boolean => data !== null;

/** Returns the lineage in which the member was just before the period. */
function findFormerLineage(period: LoggedDataPeriod, logs: Logs): Lineage {
  // The log may begin after the member's restore. All voters of a restored cluster were restored too.
  if (!showsReplacedData(period)) {
    const restored = listRepairsWithVoter(period, logs).findLast(({ data }) => data === "restored");
    if (restored !== undefined) return restored.lineage;
  }

  // The member's ID may have changed with its data.
  const formerId = (period.previous ?? period).first.member.id;
  return findLineageAt(formerId, period.first.position - 1, logs.assigned);
}

/** How a member first heard of a leader in a period. `position` is that of the line that says so. */
type FirstContact =
  | { readonly kind: "elected"; readonly position: number }
  | { readonly kind: "followed"; readonly position: number; readonly leader: NamedLeader }
  | { readonly kind: "panicked" }
  | { readonly kind: "none" };

function classifyFirstContact({ contact }: LoggedDataPeriod): FirstContact {
  if (contact === undefined) return { kind: "none" };

  // "tocommit(90) is out of range" is the only contact that does not name the leader.
  const leader = readLeader(contact);
  if (leader === null) return { kind: "panicked" };

  const { position, member } = contact;
  if (leader.id === member.id) return { kind: "elected", position };
  return { kind: "followed", position, leader };
}

/**
 * Tests whether a member's election begins a lineage. If its data was replaced, it lacks the old
 * cluster's entries, and only members that lack them too can have voted for it (Raft §5.4.1).
 */
function isFounder(
  period: LoggedDataPeriod,
  electionPosition: number,
  former: Lineage,
  logs: Logs,
): boolean {
  if (period.data === "restored" || hasNewClusterId(period, former, logs)) return true;
  if (!showsReplacedData(period)) return false;

  // The member started empty. So does every member at the very first bootstrap, which is no repair.
  const hadEarlierLeader = logs.allPeriods.some(
    ({ contact }) => contact !== undefined && contact.position < period.first.position,
  );
  const wasAnyMemberWiped = logs.allPeriods.some(
    (other) => other.data === "empty" && hadData(other) && other.first.position < electionPosition,
  );
  return hadEarlierLeader || wasAnyMemberWiped;
}

function chooseForFollower(
  period: LoggedDataPeriod,
  { leader, position }: Extract<FirstContact, { kind: "followed" }>,
  former: Lineage,
  logs: Logs,
): Lineage {
  // If the leader's own log puts it in another lineage, the follower has joined that lineage.
  const leaderLines = logs.linesByMember.get(leader.id) ?? [];
  const hasLeaderLog = leaderLines.some((line) => line.position < position);
  if (hasLeaderLog) {
    const leaderLineage = findLineageAt(leader.id, position, logs.assigned);
    if (leaderLineage !== former) return leaderLineage;
  }
  if (!showsReplacedData(period)) return former;

  // The leader may still have been repaired, if its log is missing or was cut before the repair.
  const hasLeaderKeptData =
    hasLeaderLog && leaderLines.some((line) => line.position > period.first.position);
  const hasLeftFormer =
    showsNewCluster(period, former, logs) || haveTermsRestarted(period, leader, hasLeaderKeptData);
  if (hasLeftFormer) return findLineageOfSameRepair(period, former, logs) ?? nextLineage(logs);

  // The member's own lines show nothing. Its leader's log is then better evidence than its peers' logs.
  if (hasLeaderLog) return former;
  return findLineageOfSameRepair(period, former, logs) ?? former;
}

/** Terms only rise within a lineage, so a leader with a low term must belong to a new lineage. */
function haveTermsRestarted(
  period: LoggedDataPeriod,
  leader: NamedLeader,
  hasLeaderKeptData: boolean,
): boolean {
  const formerTerm = Math.max(period.previous?.highestTerm ?? 0, firstLeaderTerm);

  // After a restore, an equal term counts too: the old and the new cluster may both be in term 2.
  if (period.data === "restored" && !hasLeaderKeptData) return leader.term <= formerTerm;
  return hadData(period) && leader.term < formerTerm;
}

function chooseWithoutLeader(period: LoggedDataPeriod, former: Lineage, logs: Logs): Lineage {
  if (!showsReplacedData(period)) return former;

  // A member with a new ID and no data belongs to the repaired cluster that has added it.
  const isNewMember = period.previous?.first.member !== period.first.member;
  if (isNewMember && period.data === "empty") {
    const addedBy = listRepairsWithVoter(period, logs).at(-1);
    if (addedBy !== undefined) return addedBy.lineage;
  }

  const sameRepair = findLineageOfSameRepair(period, former, logs);
  if (sameRepair !== undefined) return sameRepair;

  // A restore always creates a cluster, whereas a wiped member may be waiting for its old leader.
  const hasLeftFormer = period.data === "restored" || showsNewCluster(period, former, logs);
  return hasLeftFormer ? nextLineage(logs) : former;
}

/** Tests for the signs of a new cluster that a member logs even without a leader. */
function showsNewCluster(period: LoggedDataPeriod, former: Lineage, logs: Logs): boolean {
  // If the member has lost its entries and votes for a candidate that has none, both are starting over.
  const isInSecondBootstrap = hadData(period) && period.hasVotedForEmptyLog;
  return isInSecondBootstrap || hasNewClusterId(period, former, logs);
}

/** Tests whether the cluster ID differs from the member's previous one, or from its former peers'. */
function hasNewClusterId(period: LoggedDataPeriod, former: Lineage, { assigned }: Logs): boolean {
  if (period.clusterId === undefined) return false;

  const idsOfFormerPeers = assigned
    .filter(({ lineage }) => lineage === former)
    .flatMap(({ clusterId }) => clusterId ?? []);
  return hasOtherClusterId(period) || idsOfFormerPeers.some((id) => id !== period.clusterId);
}

/**
 * Finds a lineage, newer than `former`, in which a peer started with the same kind of data and the same
 * cluster ID. Without this, three members that are restored together would form three lineages.
 */
function findLineageOfSameRepair(
  period: LoggedDataPeriod,
  former: Lineage,
  { assigned }: Logs,
): Lineage | undefined {
  const peer = assigned.findLast(
    ({ lineage, data, clusterId }) =>
      lineage > former && data === period.data && clusterId === period.clusterId,
  );
  return peer?.lineage;
}

/** Lists the earlier periods of repaired clusters whose logs name this period's member as a voter. */
function listRepairsWithVoter({ first }: LoggedDataPeriod, { assigned }: Logs): AssignedPeriod[] {
  return assigned
    .filter((peer) => peer.lineage !== originalLineage && peer.first.position < first.position)
    .filter((peer) => namesVoterSince(peer.first, first.member.id));
}

/** Tests whether a log names a voter, in the server process that wrote `start` or in a later process. */
function namesVoterSince(start: HistoryEvent, voter: string): boolean {
  return [...listLoggedVoters(start.member)].some(
    ([line, voters]) => line.process >= start.line.process && voters.includes(voter),
  );
}
