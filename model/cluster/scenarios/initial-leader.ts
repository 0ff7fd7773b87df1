/**
 * Creates the node of a member that a scenario describes as a leader.
 *
 * A leader remembers how much of its log each peer has, which a scenario seldom says. That record must be
 * one that Raft could have produced. For example, a follower may hold an uncommitted entry of the leader,
 * but had the leader seen it acknowledged, it might have committed it. So this file derives each record
 * from the peer's log, and credits the peer with no more than is certain.
 */

import {
  asLogIndex,
  asTerm,
  decrementIndex,
  maxIndex,
  minIndex,
  noIndex,
  noTerm,
  type LogIndex,
  type NodeId,
} from "#model/raft/ids.ts";
import { awaitsOwnEntry } from "#model/raft/leader.ts";
import {
  createRun,
  findStartOfTerm,
  lastIndex,
  mergeEntryRuns,
  logTermAt,
} from "#model/raft/log.ts";
import { listTrackedMembers } from "#model/raft/membership.ts";
import type { Membership, NodeState, PeerProgress, RaftLog } from "#model/raft/node.ts";
import { becomeReplicate, createPeerProgress } from "#model/raft/peer-progress.ts";
import { createNode, type PersistentState } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import type { MemberSpec } from "./scenarios.ts";

/**
 * Creates the node of an initial leader. `specs` has the specs of all members, in the order of their
 * IDs.
 */
export function createLeaderNode(
  id: NodeId,
  disk: PersistentState,
  specs: readonly MemberSpec[],
  rules: RaftRules,
): NodeState {
  const node = createNode(id, { ...disk, vote: id }, rules, "open");
  const leader = specs[id - 1]!;

  const tracked = listTrackedMembers(node, rules);
  const progress = rules.members
    .filter((peer) => tracked.includes(peer))
    .map((peer) =>
      peer === id
        ? createOwnProgress(id, lastIndex(node.log), rules)
        : createInitialProgress(peer, specs[peer - 1]!, leader),
    );
  const pendingConfIndex = findPendingConfIndex(node, rules);
  return { ...node, role: "leader", lead: id, pendingConfIndex, progress };
}

/** Returns the whole log that a spec describes, before any compaction. */
export function buildLog({ log }: MemberSpec, membership?: Membership): RaftLog {
  const runs = log.map(({ term, last, change }) =>
    createRun(asTerm(term), asLogIndex(last), change),
  );
  const base = { term: noTerm, last: noIndex };
  return { base: membership ? { ...base, membership } : base, runs: mergeEntryRuns(runs) };
}

/** Returns the index that a leader must apply before it accepts a membership change, or 0. */
function findPendingConfIndex(node: NodeState, rules: RaftRules): LogIndex {
  const { term, log, commit } = node;
  const ownFirstEntry = findStartOfTerm(log, term);
  const lastInherited = decrementIndex(ownFirstEntry);

  let pending = log.runs.findLast(({ change, last }) => change && last > commit)?.last ?? noIndex;
  if (awaitsOwnEntry(node, rules) && logTermAt(log, commit) !== term)
    pending = maxIndex(pending, ownFirstEntry);
  // Except in etcd 3.1, a new leader assumes that any entry from before its term may be a change.
  const tracksMembership = node.applied !== undefined;
  if (tracksMembership && rules.newLeader !== "3.1" && lastInherited > commit)
    pending = maxIndex(pending, lastInherited);
  return pending;
}

/** Returns a leader's record of a peer: the one that its spec gives, or else one derived from the logs. */
export function createInitialProgress(
  id: NodeId,
  peer: MemberSpec,
  leader: MemberSpec,
): PeerProgress {
  const given = leader.progress?.find(({ member }) => member === id);
  if (given !== undefined) {
    const progress = createReplicatingProgress(id, asLogIndex(given.match), given.recentActive);
    return { ...progress, next: asLogIndex(given.next), state: given.state };
  }

  const [leaderLog, peerLog] = [buildLog(leader), buildLog(peer)];
  const match = findCommonPrefixEnd(leaderLog, peerLog);
  // Only an entry of the leader's term shows that the peer has heard from it. Older entries show nothing,
  // since an earlier leader may still replace them. So any other peer has the record of a new leader.
  if (logTermAt(leaderLog, match) !== leader.term) {
    const next = findStartOfTerm(leaderLog, asTerm(leader.term));
    return { ...createProbingProgress(id, noIndex), next };
  }

  const hasSameLog = match === lastIndex(leaderLog) && match === lastIndex(peerLog);
  const progress =
    hasSameLog && peer.condition === "up"
      ? createReplicatingProgress(id, match, true)
      : createProbingProgress(id, match);
  // If the leader had seen acknowledgments of its own entries, it might have committed them.
  return { ...progress, match: minIndex(match, asLogIndex(leader.commit)) };
}

/** Returns the last index of the common prefix of two logs. */
function findCommonPrefixEnd(a: RaftLog, b: RaftLog): LogIndex {
  let agreed = noIndex;
  for (const [i, run] of a.runs.entries()) {
    const other = b.runs[i];
    if (other?.term !== run.term) break;
    agreed = minIndex(run.last, other.last);
    if (run.last !== other.last) break;
  }
  return agreed;
}

const createReplicatingProgress = (
  peer: NodeId,
  match: LogIndex,
  recentActive: boolean,
): PeerProgress => becomeReplicate({ ...createPeerProgress(peer, match, match), recentActive });

/** Returns the progress of a peer that has not responded to a probe. */
const createProbingProgress = (peer: NodeId, match: LogIndex): PeerProgress => ({
  ...createReplicatingProgress(peer, match, false),
  state: "probe",
  paused: true,
});

/**
 * Returns a leader's progress for itself. In etcd 3.1 this progress stays in the probe state, which
 * is harmless because a leader sends nothing to itself.
 */
const createOwnProgress = (id: NodeId, match: LogIndex, rules: RaftRules): PeerProgress => ({
  ...createReplicatingProgress(id, match, rules.newLeader === "3.6"),
  state: rules.newLeader === "3.1" ? "probe" : "replicate",
});
