/**
 * Divides logs into lineages. A *lineage* is one history of Raft. A forced new cluster, a restored
 * snapshot or a new bootstrap begins another, with terms and entries of its own:
 *
 *     a1 became leader at term 2                 lineage 0
 *     newRaft b2 [peers: [a1,b2,c3], term: 1, …]
 *     b2 became leader at term 2                 lineage 1, and so no second leader of the same term
 *
 * etcd may keep the IDs of the members and of the cluster, so they do not tell lineages apart. Nor
 * does replaced data always begin one: a member that was wiped may rejoin its old cluster. So each data
 * period (see data-periods.ts) belongs to the lineage of the first leader that the member had in it.
 */

import { sortBy } from "es-toolkit";

import type { CausallyOrderedEvents, HistoryEvent } from "./causal-order.ts";
import {
  firstLeaderTerm,
  hadData,
  hasOtherClusterId,
  listDataPeriods,
  readLeader,
  type LoggedDataPeriod,
  type NamedLeader,
} from "./data-periods.ts";
import type { LogHistory } from "./history.ts";
import { listLoggedVoters } from "./voter-lists.ts";

export interface DataPeriod extends LoggedDataPeriod {
  readonly previous: DataPeriod | undefined;
  /** Lineages are numbered in the order in which they begin. The logs begin in lineage 0. */
  readonly lineage: number;
}

export interface Lineages {
  /** The periods of all members, in chronological order. */
  readonly periods: readonly DataPeriod[];
  /** Returns a member's lineage at a position in the causal order, by default at the end. */
  readonly lineageOf: (id: string, position?: number) => number;
}

const originalLineage = 0;

export function findLineages(history: LogHistory, order: CausallyOrderedEvents): Lineages {
  const logged = listDataPeriods(history.members, order);

  const decided = new Map<LoggedDataPeriod, number>();
  const evidence = { periods: logged, decided, order };
  let newest = originalLineage;
  for (const period of sortBy(logged, [findDecidingPosition])) {
    const choice = chooseLineage(period, evidence);
    if (choice === "new") newest += 1;
    decided.set(period, choice === "new" ? newest : choice);
  }

  const periods = new Map<LoggedDataPeriod, DataPeriod>();
  for (const period of logged) {
    const previous = period.previous && periods.get(period.previous);
    periods.set(period, { ...period, previous, lineage: decided.get(period)! });
  }
  return {
    periods: [...periods.values()],
    lineageOf: (id, position = order.all.length) => findLineageAt(id, position, evidence),
  };
}

/**
 * Periods are decided in the order of the lines that decide them. A leader's line precedes those of its
 * followers, so they find its lineage decided. Members that never had a leader come last.
 */
function findDecidingPosition({ data, first, contact }: LoggedDataPeriod): number {
  if (data === "forced") return first.position;
  return contact?.position ?? Number.MAX_SAFE_INTEGER;
}

interface Evidence {
  readonly periods: readonly LoggedDataPeriod[];
  /** The lineages of the periods that have been decided so far. */
  readonly decided: ReadonlyMap<LoggedDataPeriod, number>;
  readonly order: CausallyOrderedEvents;
}

/** The number of an existing lineage, or "new" if the period begins one. */
type Choice = number | "new";

/** How a member first heard of a leader in a period. */
type FirstContact =
  | { readonly kind: "none" }
  /** `tocommit(90) is out of range [lastIndex(3)]`: a leader expects entries that the member lacks. */
  | { readonly kind: "panicked" }
  | { readonly kind: "elected"; readonly position: number }
  | { readonly kind: "followed"; readonly position: number; readonly leader: NamedLeader };

function classifyFirstContact({ contact }: LoggedDataPeriod): FirstContact {
  if (contact === undefined) return { kind: "none" };
  const leader = readLeader(contact);
  if (leader === null) return { kind: "panicked" };

  const { position, member } = contact;
  return leader.id === member.id
    ? { kind: "elected", position }
    : { kind: "followed", position, leader };
}

function chooseLineage(period: LoggedDataPeriod, evidence: Evidence): Choice {
  if (period.data === "forced") return "new";

  // The member stays in its former lineage, unless its first leader shows otherwise.
  const listing = findLineageThatListsMember(period, evidence);
  const formerId = (period.previous ?? period).first.member.id;
  const former = listing ?? findLineageAt(formerId, period.first.position - 1, evidence);

  const contact = classifyFirstContact(period);
  switch (contact.kind) {
    case "none":
      return listing ?? chooseWithoutLeader(period, former, evidence);
    case "panicked":
      // Only a leader that knew the member's old entries expects them.
      return former;
    case "elected":
      return chooseForLeader(period, contact.position, former, evidence);
    case "followed":
      return chooseForFollower(period, contact, former, evidence);
  }
}

/** A member without the cluster's entries can only be elected by others that lack them too. */
function chooseForLeader(
  period: LoggedDataPeriod,
  electedAt: number,
  former: number,
  evidence: Evidence,
): Choice {
  if (period.data === "restored" || isInOtherCluster(period, former, evidence)) return "new";
  if (period.data === null) return former;

  // Every member of a new cluster starts empty. That is a repair only if there was a cluster before.
  const showsEarlierCluster = (other: LoggedDataPeriod): boolean => {
    const wasWiped = other.data === "empty" && hadData(other);
    if (wasWiped) return other.first.position < electedAt;
    return other.contact !== undefined && other.contact.position < period.first.position;
  };
  return evidence.periods.some(showsEarlierCluster) ? "new" : former;
}

function chooseForFollower(
  period: LoggedDataPeriod,
  { leader, position }: { readonly leader: NamedLeader; readonly position: number },
  former: number,
  evidence: Evidence,
): Choice {
  const leaderLog = evidence.order.byMember.get(leader.id) ?? [];
  const isLeaderLogged = leaderLog.some((event) => event.position < position);
  if (isLeaderLogged) {
    const lineageOfLeader = findLineageAt(leader.id, position, evidence);
    if (lineageOfLeader !== former) return lineageOfLeader;
  }
  if (period.data === null) return former;

  // The leader's log is missing, or shows no repair. If it ends before this member's start, it may
  // have been cut before the leader's own repair. Terms only rise within a lineage, so a low one tells.
  const isLeaderUnrepaired = isLeaderLogged && leaderLog.at(-1)!.position > period.first.position;
  const formerTerm = Math.max(period.previous?.highestTerm ?? 0, firstLeaderTerm);
  const hasBegunAnew =
    isInOtherCluster(period, former, evidence) ||
    (period.data === "restored" && !isLeaderUnrepaired && leader.term <= formerTerm) ||
    (hadData(period) && (period.hasVotedForEmptyLog || leader.term < formerTerm));

  const sameRepair = findLineageOfSameRepair(period, former, evidence);
  if (hasBegunAnew) return sameRepair ?? "new";
  return isLeaderLogged ? former : (sameRepair ?? former);
}

function chooseWithoutLeader(period: LoggedDataPeriod, former: number, evidence: Evidence): Choice {
  if (period.data === null) return former;

  const hasBegunAnew =
    period.data === "restored" ||
    isInOtherCluster(period, former, evidence) ||
    (hadData(period) && period.hasVotedForEmptyLog);
  return findLineageOfSameRepair(period, former, evidence) ?? (hasBegunAnew ? "new" : former);
}

/** Returns the lineage of a member's last decided period at a position in the causal order. */
function findLineageAt(id: string, position: number, evidence: Evidence): number {
  const isOwn = ({ first }: LoggedDataPeriod) =>
    first.member.id === id && first.position <= position;
  return findLastDecided(evidence, isOwn) ?? originalLineage;
}

/** Returns the lineage of the last decided period that passes a test, or null if none does. */
function findLastDecided(
  { periods, decided }: Evidence,
  matches: (period: LoggedDataPeriod, lineage: number) => boolean,
): number | null {
  const found = periods.findLast((period) => {
    const lineage = decided.get(period);
    return lineage !== undefined && matches(period, lineage);
  });
  return found === undefined ? null : decided.get(found)!;
}

/** Members that were restored or wiped together form one new lineage, and not one each. */
const findLineageOfSameRepair = (period: LoggedDataPeriod, former: number, evidence: Evidence) =>
  findLastDecided(
    evidence,
    ({ data, clusterId }, lineage) =>
      lineage > former && data === period.data && clusterId === period.clusterId,
  );

/** Tests whether a period's cluster ID differs from the member's last one, or from a lineage's. */
function isInOtherCluster(period: LoggedDataPeriod, lineage: number, evidence: Evidence): boolean {
  const { clusterId } = period;
  const differs = (other: LoggedDataPeriod) =>
    evidence.decided.get(other) === lineage && hasOtherClusterId({ clusterId, previous: other });
  return hasOtherClusterId(period) || evidence.periods.some(differs);
}

/**
 * Places a member whose log begins after a repair. Without this, it would stay in the original lineage,
 * and look like a second cluster. A repaired lineage that lists it as a voter claims it in two cases:
 *
 * - It starts empty and has no leader yet, so it has just been added.
 * - It shows no change of data, and the lineage was restored, which all of its voters must have been.
 */
function findLineageThatListsMember(period: LoggedDataPeriod, evidence: Evidence): number | null {
  const { data, first, previous, contact } = period;
  const isFirstOfMember = previous?.first.member !== first.member;
  const isJoining = data === "empty" && contact === undefined;
  if (!isFirstOfMember || !(isJoining || data === null)) return null;

  return findLastDecided(
    evidence,
    (other, lineage) =>
      lineage !== originalLineage &&
      other.first.position < first.position &&
      (isJoining || other.data === "restored") &&
      listsVoterSince(other.first, first.member.id),
  );
}

/** Tests whether the process that wrote a line, or a later one, lists a member as a voter. */
const listsVoterSince = ({ member, line }: HistoryEvent, id: string): boolean =>
  [...listLoggedVoters(member)].some(
    ([{ process }, voters]) => process >= line.process && voters.includes(id),
  );
