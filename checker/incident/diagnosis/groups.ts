/**
 * Divides the members into *groups*: the separate clusters that they form at the end of the logs.
 *
 * Normally there is one group. An operator can split a cluster of a, b and c in two ways:
 *
 * - By rebuilding only c: from a snapshot, with a new bootstrap, or with --force-new-cluster. That
 *   begins a new history of Raft, which we call a *lineage*. The logs begin in lineage 0, so the groups
 *   are then a and b in lineage 0, and c in lineage 1.
 * - By removing c and then starting it again, if c goes on to elect itself.
 *
 * Members are identified by ID, and only those with a log belong to a group.
 */

import { difference, sortBy } from "es-toolkit";

import type { DataPeriod } from "#traces/logs/history/lineages.ts";
import { groupToMap } from "#traces/util/group.ts";
import { findGroupLeader, type GroupLeader } from "./group-leader.ts";
import { findRemovalInLineage, findSuccessor, type LogEvidence } from "./lifecycle.ts";
import type { RemovalTest } from "./voters.ts";

export interface Group extends GroupLeader {
  readonly lineage: number;
  readonly members: readonly string[];
}

/** Returns a group for each lineage in which some member ends, the oldest lineage first. */
export function groupByLineage(logs: LogEvidence): Group[] {
  const ids = [...logs.summaries.keys()].filter((id) => isFinalLineageKnown(id, logs));
  const membersByLineage = groupToMap(ids, (id) => logs.lineageOf(id));
  const lineages = sortBy(
    [...membersByLineage].map(([lineage, members]) => ({
      lineage,
      members,
      rebuild: findFirstPeriod(lineage, logs),
    })),
    [({ rebuild }) => rebuild?.first.timeMs ?? -Infinity],
  );

  // The split dates from the line that shows the newest rebuild, such as `forcing restart member`.
  const splitMs = lineages.at(-1)?.rebuild?.sign.timeMs ?? -Infinity;
  return lineages.map(({ lineage, members }) => createGroup(lineage, members, splitMs, logs));
}

/**
 * Returns the group of the remaining members, followed by a group for each removed member that has
 * elected itself. Returns no groups unless such a member still leads at the end of the logs.
 *
 * @param lineage - The lineage that all members share.
 */
export function groupByRemoval(
  lineage: number,
  isAfterRemoval: RemovalTest,
  logs: LogEvidence,
): Group[] {
  const selfElected: Group[] = [];
  for (const [id, { sightings }] of logs.summaries) {
    const last = sightings.at(-1);
    if (last?.leader === id && isAfterRemoval(last.event))
      selfElected.push(createGroup(lineage, [id], last.event.timeMs, logs));
  }
  if (!selfElected.some(({ hasLeader }) => hasLeader)) return [];

  const removed = selfElected.flatMap(({ members }) => members);
  const remaining = difference([...logs.summaries.keys()], removed);
  if (remaining.length === 0) return [];

  const { member, position } = logs.summaries.get(removed[0]!)!.sightings.at(-1)!.event;
  const removal = findRemovalInLineage(member.id, logs.lineageOf(member.id, position), logs)!;
  return [createGroup(lineage, remaining, removal.timeMs, logs), ...selfElected];
}

function createGroup(
  lineage: number,
  members: readonly string[],
  splitMs: number,
  logs: LogEvidence,
): Group {
  const possibleMembers = [...logs.summaries.keys()].filter((id) => beginsAfterRebuild(id, logs));
  return { lineage, members, ...findGroupLeader({ members, possibleMembers, splitMs }, logs) };
}

/**
 * Returns the data period with which a rebuilt member began a lineage. A data period is a part of one
 * member's log in which its data is not replaced. Lineage 0 began before the logs, so it has none.
 */
export function findFirstPeriod(lineage: number, { periods }: LogEvidence): DataPeriod | undefined {
  return lineage === 0 ? undefined : periods.find((period) => period.lineage === lineage);
}

/**
 * Tests whether a member's log shows in which cluster the member ends. If the log misses a rebuild,
 * the member seems to have stayed in the old lineage, and we would report a split that never happened.
 */
function isFinalLineageKnown(id: string, logs: LogEvidence): boolean {
  const hasNewId = findSuccessor(id, logs) !== undefined;
  return !hasNewId && !endsBeforeRebuild(id, logs) && !beginsAfterRebuild(id, logs);
}

/**
 * Tests whether a member's log ends before a peer is rebuilt, although that peer hears from the member
 * afterwards. The member may then have been rebuilt too.
 */
function endsBeforeRebuild(id: string, { periods, summaries, lineageOf }: LogEvidence): boolean {
  const logEndMs = summaries.get(id)!.lastMs;
  const rebuilds = periods.filter(
    ({ data, lineage }) => (data === "restored" || data === "empty") && lineage > lineageOf(id),
  );
  return rebuilds.some(({ first: { member: peer, timeMs: rebuildMs } }) => {
    const contactsSince = summaries.get(peer.id)!.listContacts(id, rebuildMs);
    return logEndMs < rebuildMs && contactsSince.length > 0;
  });
}

/**
 * Tests whether a member's log begins after the first rebuild, and shows neither that its data was
 * replaced nor a contact with a leader. The member may then belong to either cluster.
 */
function beginsAfterRebuild(id: string, { periods }: LogEvidence): boolean {
  const rebuildMs = periods.find(({ lineage }) => lineage !== 0)?.first.timeMs;
  if (rebuildMs === undefined) return false;
  return periods
    .filter(({ first }) => first.member.id === id)
    .every(({ first, data, contact }) => first.timeMs > rebuildMs && !data && !contact);
}
