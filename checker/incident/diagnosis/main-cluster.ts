/**
 * Chooses the cluster that the diagnosis is about, if the members have split into several.
 *
 * Here an operator restarts c with --force-new-cluster, while a and b keep running:
 *
 *     10:00:00  a: became leader at term 7
 *     10:05:00  c: forcing restart member
 *     10:05:01  c: became leader at term 8
 *
 * Read as one cluster, these lines say that c replaced a. In fact a still leads b, and c has begun a
 * new *lineage*: a separate history of Raft. So we follow one cluster, here that of a and b, and hide
 * the elections of the others from the code that finds leaders and outages.
 */

import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { findFirstPeriod, groupByLineage, groupByRemoval, type Group } from "./groups.ts";
import type { LogEvidence } from "./lifecycle.ts";
import { createRemovalTest, selectEvidence, type RemovalTest } from "./voters.ts";

/** Evidence whose leaders, elections and voters are those of the main cluster alone. */
export interface MainClusterEvidence extends LogEvidence {
  readonly mainLineage: number;
  /** The clusters at the end of the logs, the oldest first. The list is empty if there is only one. */
  readonly groups: readonly Group[];
  readonly isAfterRemoval: RemovalTest;
}

export function followMainCluster(logs: LogEvidence): MainClusterEvidence {
  const isAfterRemoval = createRemovalTest(logs);
  const groups = groupByLineage(logs);
  if (groups.length > 1) {
    const mainLineage = chooseMainLineage(groups, logs);
    const isInMainCluster = createLineageTest(mainLineage, groups, logs);
    const evidence = selectEvidence(logs, (line) => isInMainCluster(line) && !isAfterRemoval(line));
    return { ...evidence, mainLineage, groups, isAfterRemoval };
  }

  // All members end in one lineage, so only a removed member can have split off.
  const mainLineage = groups[0]?.lineage ?? 0;
  return {
    ...selectEvidence(logs, (line) => !isAfterRemoval(line)),
    mainLineage,
    groups: groupByRemoval(mainLineage, isAfterRemoval, logs),
    isAfterRemoval,
  };
}

/** Chooses the oldest lineage that still has a leader, or else that of the member that logged last. */
function chooseMainLineage(groups: readonly Group[], logs: LogEvidence): number {
  const oldestWithLeader = groups.find(({ hasLeader }) => hasLeader);
  return oldestWithLeader?.lineage ?? logs.lineageOf(logs.order.all.at(-1)!.member.id);
}

/** Returns a test that accepts the lines of the main lineage, and all lines from before it began. */
function createLineageTest(
  mainLineage: number,
  groups: readonly Group[],
  logs: LogEvidence,
): (line: HistoryEvent) => boolean {
  if (haveCommonLeader(mainLineage, groups, logs)) return () => true;

  const startMs = findFirstPeriod(mainLineage, logs)?.first.timeMs ?? -Infinity;
  return ({ member, position, timeMs }) =>
    timeMs < startMs || logs.lineageOf(member.id, position) === mainLineage;
}

/**
 * Tests whether a member of another lineage follows the leader of the main lineage. That can happen if
 * the members have kept their IDs. They then act as one cluster, so no election may be hidden.
 */
function haveCommonLeader(
  mainLineage: number,
  groups: readonly Group[],
  logs: LogEvidence,
): boolean {
  const mainLeader = groups.find(({ lineage }) => lineage === mainLineage)?.sighting?.leader;
  if (mainLeader === undefined) return false;
  return groups
    .filter(({ lineage }) => lineage !== mainLineage)
    .flatMap(({ members }) => members)
    .some((id) => {
      const last = logs.summaries.get(id)!.sightings.at(-1);
      // Whom a member followed before its restore says nothing about its new lineage.
      return (
        last?.leader === mainLeader &&
        logs.lineageOf(id, last.event.position) === logs.lineageOf(id)
      );
    });
}
