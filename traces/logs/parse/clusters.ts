/**
 * Relates the members' logs to each other: which of them form one cluster, and which ID belongs to a
 * log that states none.
 *
 * One directory may hold the logs of two clusters, as when Kubernetes keeps its events in an etcd of
 * their own. Analyzed together, they would show two leaders in one term.
 */

import { difference, partition, sortBy, sumBy, uniq } from "es-toolkit";

import { isExitLine, type MemberHistory } from "#traces/logs/history/history.ts";
import type { MemberId, MemberKey } from "#traces/logs/history/identifiers.ts";
import { findPredecessor } from "#traces/logs/history/data-periods.ts";
import { hasId, inferClusterSize, listMentionedIds } from "#traces/logs/history/membership.ts";
import { hasLineOfKind } from "#traces/logs/history/missing-lines.ts";

/** Members that are linked by the IDs that they mention. */
interface LinkedGroup {
  readonly ids: ReadonlySet<MemberKey>;
  readonly members: readonly MemberHistory[];
}

/**
 * Finds the cluster with the most Raft lines. It also gets every member whose log says too little to
 * place it elsewhere. The `outsiders` belong to other clusters.
 */
export function selectMainCluster(allMembers: readonly MemberHistory[]): {
  readonly cluster: readonly MemberHistory[];
  readonly outsiders: readonly MemberHistory[];
} {
  const members = allMembers.filter(({ raft, server }) => raft.length + server.length > 0);
  const namesItselfAndPeer = (member: MemberHistory) =>
    hasId(member) && listMentionedIds(member).size > 1;
  const [linkable, unlinkable] = partition(members, namesItselfAndPeer);

  const [clusters, fragments] = partition(linkMembers(linkable, members), showsCluster);
  const countRaftLines = (group: LinkedGroup) => sumBy(group.members, ({ raft }) => raft.length);
  const [largest, ...others] = sortBy(clusters, [(group) => -countRaftLines(group)]);

  const attached = [...fragments.flatMap((group) => group.members), ...unlinkable];
  return {
    cluster: [...(largest?.members ?? []), ...attached],
    outsiders: others.flatMap((group) => group.members),
  };
}

/** Groups members that mention each other or a common peer, or of which one continues the other's log. */
function linkMembers(
  linkable: readonly MemberHistory[],
  allMembers: readonly MemberHistory[],
): LinkedGroup[] {
  let groups: LinkedGroup[] = [];
  for (const member of linkable) {
    const ids = [...listMentionedIds(member)];
    const predecessor = findPredecessor(member, allMembers);
    if (predecessor !== undefined) ids.push(predecessor.id);

    const [linked, apart] = partition(groups, (group) => ids.some((id) => group.ids.has(id)));
    const joined = {
      ids: new Set([...ids, ...linked.flatMap((group) => [...group.ids])]),
      members: [...linked.toReversed().flatMap((group) => group.members), member],
    };
    groups = [...apart, joined];
  }
  return groups;
}

/** Two members that mention only each other may be a short excerpt from the main cluster. */
function showsCluster({ ids, members }: LinkedGroup): boolean {
  const namesLeader = (member: MemberHistory) =>
    hasLineOfKind(member, "electedLeader", "changedLeader");
  return ids.size >= 3 || inferClusterSize(members) !== null || members.some(namesLeader);
}

/**
 * Finds the IDs of members whose logs state none, as after a rotation. Here, infra1 is 4bc7141c11bf71da:
 *
 *     infra1.log   10:00:05  received terminated signal, shutting down...
 *     infra2.log   10:00:05  lost the TCP streaming connection with peer 4bc7141c11bf71da
 *
 * The match must be unique: one ID fits the log, and no other log fits that ID.
 */
export function inferIdsFromExits(members: readonly MemberHistory[]): Map<MemberKey, MemberId> {
  const logs = members
    .filter((member) => !hasId(member))
    .map((member) => ({ key: member.id, candidates: listIdsLostAtExit(member, members) }));

  const inferred = new Map<MemberKey, MemberId>();
  for (const { key, candidates } of logs) {
    const [id, ...otherIds] = candidates;
    if (id === undefined || otherIds.length > 0) continue;
    if (logs.filter((log) => log.candidates.includes(id)).length === 1) inferred.set(key, id);
  }
  return inferred;
}

/** The peers see an exit at once. This allows for a shutdown, and for a small clock offset. */
const maxExitDelayMs = 2000;

/** Lists the members without a log whose connections closed when this member last exited. */
function listIdsLostAtExit(member: MemberHistory, members: readonly MemberHistory[]): MemberId[] {
  const exit = member.server.findLast(isExitLine)?.timestamp;
  if (exit == null) return [];

  const disconnected = members
    .flatMap(({ server }) => server)
    .filter(({ timestamp }) => timestamp && Math.abs(timestamp.ms - exit.ms) <= maxExitDelayMs)
    .flatMap(({ event }) => ("isAttempt" in event && !event.isAttempt ? event.peer : []));
  // A member that this log mentions is one of its peers, and not its writer.
  const ruledOut = [...members.map(({ id }) => id), ...listMentionedIds(member)];
  return difference(uniq(disconnected), ruledOut);
}
