/**
 * Finds out whether the members end as one cluster or as several, and follows the main one.
 *
 * A *lineage* is one history of Raft. A restored snapshot, a new bootstrap or --force-new-cluster
 * begins another (see traces/logs/history/lineages.ts). If that is done to only one of three members,
 * the logs show two leaders at once:
 *
 *     10:00:00  a: became leader at term 7
 *     10:05:00  c: forcing restart member
 *     10:05:01  c: became leader at term 8
 *
 * Read as one cluster, c replaced a. In fact a still leads b. The members that end in the same cluster
 * are a *group*. Tenures and outages are those of the main cluster, so the elections of the others are
 * set aside. A removed member that restarts and elects itself forms a group too.
 */

import { difference, maxBy, sortBy } from "es-toolkit";

import { quorumSize } from "#model/raft/quorum.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import type { LeaderSighting, MemberLogSummary } from "#traces/logs/history/member-summary.ts";
import { groupToMap } from "#traces/util/group.ts";
import { findRemoval, findSuccessor, listMembersAtEnd, type LogEvidence } from "./lifecycle.ts";
import { findLogEndMs } from "./log-extent.ts";
import { createRemovalTest, selectEvidence, type RemovalTest } from "./voters.ts";

/** The members that end in one cluster. */
interface FinalGroup {
  readonly lineage: number;
  readonly members: readonly string[];
  /** Whether they still have a leader. */
  readonly isLed: boolean;
  /** The last line that names that leader. There is none if it was elected before the logs begin. */
  readonly sighting: LeaderSighting | undefined;
  /** Whether a log lacks the lines about connections, which show that a peer has exited. */
  readonly isFiltered: boolean;
}

export interface FinalGroups {
  /** The oldest comes first. It is empty unless the members end in different clusters. */
  readonly groups: readonly FinalGroup[];
  /** The oldest lineage that still has a leader, or else that of the last line. */
  readonly mainLineage: number;
  readonly isAfterRemoval: RemovalTest;
}

/** Returns the evidence about the main cluster alone, together with the groups at the end. */
export function followMainCluster(logs: LogEvidence): LogEvidence & FinalGroups {
  const byLineage = divideByLineage(logs);
  const mainLineage = chooseMainLineage(byLineage, logs);
  const isOfMainLineage = createLineageTest(byLineage, mainLineage, logs);
  const isAfterRemoval = createRemovalTest(logs);

  const main = selectEvidence(logs, (line) => isOfMainLineage(line) && !isAfterRemoval(line));
  const groups =
    byLineage.length > 1 ? byLineage : divideByRemoval(mainLineage, isAfterRemoval, logs);
  return { ...main, groups, mainLineage, isAfterRemoval };
}

/** Groups the members by the lineage in which they end, the oldest first. */
function divideByLineage(logs: LogEvidence): FinalGroup[] {
  const ids = [...logs.summaries.keys()].filter(
    (id) =>
      !findSuccessor(id, logs) && !endsBeforeRebuild(id, logs) && !beginsAfterRebuild(id, logs),
  );
  const byLineage = sortBy(
    [...groupToMap(ids, (id) => logs.lineageOf(id))],
    [([lineage]) => findFounder(lineage, logs)?.first.timeMs ?? -Infinity],
  );
  const [latest = 0] = byLineage.at(-1) ?? [];
  const divergedMs = findFounder(latest, logs)?.sign.timeMs ?? -Infinity;
  return byLineage.map(([lineage, members]) => describeGroup(lineage, members, divergedMs, logs));
}

/** Returns the start that began a lineage. Lineage 0 has none, since the logs begin in it. */
const findFounder = (lineage: number, { periods }: LogEvidence) =>
  lineage === 0 ? undefined : periods.find((period) => period.lineage === lineage);

/**
 * Tests whether a rebuilt cluster hears from a member whose log ends before the rebuild. That member
 * may have been rebuilt too, so it must not count as a remnant of the old cluster.
 */
function endsBeforeRebuild(id: string, { periods, summaries, lineageOf }: LogEvidence): boolean {
  return periods.some(
    ({ data, lineage, first: { member, timeMs } }) =>
      (data === "restored" || data === "empty") &&
      lineage > lineageOf(id) &&
      summaries.get(id)!.lastMs < timeMs &&
      summaries.get(member.id)!.listContacts(id, timeMs).length > 0,
  );
}

/**
 * Tests whether a member's log begins after a new lineage did, and shows neither its data nor its
 * leader. It may then belong to either cluster.
 */
function beginsAfterRebuild(id: string, { periods }: LogEvidence): boolean {
  const rebuild = periods.find(({ lineage }) => lineage !== 0)?.first;
  if (rebuild === undefined) return false;
  return periods
    .filter(({ first }) => first.member.id === id)
    .every(({ first, data, contact }) => first.timeMs > rebuild.timeMs && !data && !contact);
}

function chooseMainLineage(groups: readonly FinalGroup[], logs: LogEvidence): number {
  if (groups.length < 2) return groups[0]?.lineage ?? 0;
  const oldestLed = groups.find(({ isLed }) => isLed);
  return oldestLed?.lineage ?? logs.lineageOf(logs.order.all.at(-1)!.member.id);
}

/** Returns a test for the lines of the main lineage, and for all those from before it began. */
function createLineageTest(
  groups: readonly FinalGroup[],
  mainLineage: number,
  logs: LogEvidence,
): (line: HistoryEvent) => boolean {
  // With the same IDs, the members of two lineages can elect a common leader. They are then one cluster.
  const leader = groups.find(({ isLed }) => isLed)?.sighting?.leader;
  const outsiders = groups.flatMap(({ lineage, members }) =>
    lineage === mainLineage ? [] : members,
  );
  const haveCommonLeader =
    leader !== undefined &&
    outsiders.some((id) => logs.summaries.get(id)!.sightings.at(-1)?.leader === leader);
  if (groups.length < 2 || haveCommonLeader) return () => true;

  const startMs = findFounder(mainLineage, logs)?.first.timeMs ?? -Infinity;
  return ({ member, position, timeMs }) =>
    timeMs < startMs || logs.lineageOf(member.id, position) === mainLineage;
}

/** Returns the cluster and each removed member that leads itself, or nothing if there is no such one. */
function divideByRemoval(
  lineage: number,
  isAfterRemoval: RemovalTest,
  logs: LogEvidence,
): FinalGroup[] {
  const loners: FinalGroup[] = [];
  const others: string[] = [];
  for (const [id, { sightings }] of logs.summaries) {
    const last = sightings.at(-1);
    if (last?.leader === id && isAfterRemoval(last.event))
      loners.push(describeGroup(lineage, [id], last.event.timeMs, logs));
    else others.push(id);
  }
  if (others.length === 0 || !loners.some(({ isLed }) => isLed)) return [];
  const removal = findRemoval(loners[0]!.members[0]!, logs)!;
  return [describeGroup(lineage, others, removal.timeMs, logs), ...loners];
}

/**
 * Decides whether a group still has a leader. A server that is killed logs nothing, so the old cluster
 * looks the same whether it runs on or was shut down for a restore. What differs is that a running
 * member keeps logging, since it reports the peer that has left.
 *
 * @param divergedMs - When the clusters parted.
 */
function describeGroup(
  lineage: number,
  members: readonly string[],
  divergedMs: number,
  logs: LogEvidence,
): FinalGroup {
  const unavailable = listMembersAtEnd([...logs.leaderless, ...logs.downtimes]);
  const served = difference(members, unavailable).map((id) => logs.summaries.get(id)!);
  const sighting = maxBy(
    served.flatMap(({ sightings }) => sightings.slice(-1)),
    ({ event }) => event.position,
  );
  const mayServeGroup = (id: string): boolean => {
    if (!logs.summaries.has(id)) return true;
    return !unavailable.includes(id) && (members.includes(id) || beginsAfterRebuild(id, logs));
  };

  const isLogging = served.some(
    ({ member, lastMs }) =>
      lastMs >= divergedMs || findLogEndMs(member.id, logs, { countsWarnings: true }) >= divergedMs,
  );
  // If a filter has removed those reports, silence means nothing. A leader then counts until it is missed.
  const isFiltered = served.some(lacksConnectionLines);
  const mayBeHidden =
    isFiltered && sighting !== undefined && isUnchallenged(sighting, members, mayServeGroup, logs);

  const isLed =
    (isLogging || mayBeHidden) && (sighting === undefined || mayServeGroup(sighting.leader));
  return { lineage, members, isLed, isFiltered, sighting: isLed ? sighting : undefined };
}

/** Every start is followed by connections to the peers, so a log without any has been filtered. */
const lacksConnectionLines = ({ member }: MemberLogSummary): boolean =>
  member.processes.at(-1)!.begins && !member.server.some(({ event }) => "peer" in event);

/** Tests whether a leader may still have a quorum, and no member has lost it since the sighting. */
function isUnchallenged(
  { leader, event }: LeaderSighting,
  members: readonly string[],
  mayServeGroup: (id: string) => boolean,
  logs: LogEvidence,
): boolean {
  const voters = logs.listVoters(event.timeMs) ?? members;
  const wasLost = logs.leaderless.some(
    ({ lostLeader, startMs, isStart }) =>
      !isStart && lostLeader === leader && startMs > event.timeMs,
  );
  return !wasLost && voters.filter(mayServeGroup).length >= quorumSize(voters.length);
}
