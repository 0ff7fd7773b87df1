/**
 * The state machine with which a leader tracks the replication progress of a peer. It follows
 * etcd's progress.go, and the comments name the corresponding Go methods in parentheses.
 */

import {
  asLogIndex,
  maxIndex,
  minIndex,
  incrementIndex,
  noIndex,
  decrementIndex,
  type LogIndex,
  type NodeId,
} from "./ids.ts";
import type { RaftLog, NodeState, PeerProgress } from "./node.ts";
import type { RaftRules, ClusterSettings } from "./rules.ts";
import { copyProgress } from "./update.ts";

/**
 * Creates the initial progress of a peer, for a leader whose log ends at `last` (raft.go `reset`).
 */
export const createPeerProgress = (id: NodeId, match: LogIndex, last: LogIndex): PeerProgress => ({
  id,
  match,
  next: incrementIndex(last),
  state: "probe",
  paused: false,
  recentActive: false,
  inflights: [],
});

export const findPeerProgress = (node: NodeState, id: NodeId): PeerProgress | undefined =>
  node.progress.find((peer) => peer.id === id);

/** Replaces the progress of one member. */
export function setPeerProgress(
  node: { progress: NodeState["progress"] },
  changed: PeerProgress,
): void {
  node.progress = node.progress.map((peer) => (peer.id === changed.id ? changed : peer));
}

export const isInflightWindowFull = (
  { inflights }: PeerProgress,
  { maxInflight }: ClusterSettings,
): boolean => inflights.length >= maxInflight;

/**
 * Tests whether appends are paused (`IsPaused`). From 3.6 on, a full in-flight window sets
 * `paused`, so the window itself is not checked.
 */
export function isReplicationPaused(peer: PeerProgress, rules: RaftRules): boolean {
  if (peer.state === "snapshot") return true;
  const usesPausedFlag = peer.state === "probe" || rules.fullWindow === "emptyAppend";
  return usesPausedFlag ? peer.paused : isInflightWindowFull(peer, rules);
}

/** Enters the replicate state, in which appends are pipelined (`BecomeReplicate`). */
export function becomeReplicate({
  id,
  match,
  recentActive,
  sentCommit,
}: PeerProgress): PeerProgress {
  const peer = copyProgress(createPeerProgress(id, match, match), {
    state: "replicate",
    recentActive,
  });
  if (sentCommit !== undefined) peer.sentCommit = sentCommit;
  return peer;
}

/**
 * Enters the probe state, in which one append is sent at a time (`BecomeProbe`). Probing starts
 * after the match index or the pending snapshot, whichever is higher.
 */
export function becomeProbe(peer: PeerProgress): PeerProgress {
  const { match, pendingSnapshot = noIndex } = peer;
  const next = incrementIndex(maxIndex(match, pendingSnapshot));
  return withCappedCommit(copyProgress(becomeReplicate(peer), { next, state: "probe" }));
}

/** Enters the snapshot state, in which no appends are sent (`BecomeSnapshot`). */
export const becomeSnapshot = (
  peer: PeerProgress,
  index: LogIndex,
  { snapshotEnds }: RaftRules,
): PeerProgress =>
  copyProgress(peer, {
    state: "snapshot",
    paused: false,
    inflights: [],
    pendingSnapshot: index,
    ...(snapshotEnds === "onceLogConnects"
      ? { next: incrementIndex(index), sentCommit: index }
      : {}),
  });

/** Raises the match index. A lower index has no effect (`MaybeUpdate`). */
export const updateMatchIndex = (peer: PeerProgress, index: LogIndex): PeerProgress =>
  copyProgress(peer, {
    match: maxIndex(peer.match, index),
    next: maxIndex(peer.next, incrementIndex(index)),
    paused: peer.paused && index <= peer.match,
  });

/**
 * Updates the progress after an accepted append. The peer enters the replicate state if it can.
 * Otherwise, the acknowledged appends are removed from its in-flight window. Up to etcd 3.3, a peer that
 * has confirmed its snapshot is probed first.
 */
export function updateProgressOnAppendAck(
  peer: PeerProgress,
  index: LogIndex,
  stillNeedsPendingSnapshot: boolean,
  { appendsAfterAccept }: RaftRules,
): PeerProgress {
  const endsSnapshot = peer.state === "snapshot" && !stillNeedsPendingSnapshot;
  if (endsSnapshot && appendsAfterAccept === "once") return becomeProbe(peer);
  return peer.state === "probe" || endsSnapshot
    ? becomeReplicate(peer)
    : copyProgress(peer, { inflights: peer.inflights.filter((last) => last > index) });
}

/** Tests whether the peer still needs its pending snapshot (`RaftRules.snapshotEnds`). */
export function stillNeedsPendingSnapshot(
  { state, pendingSnapshot = noIndex, match }: PeerProgress,
  { base }: RaftLog,
  { snapshotEnds }: RaftRules,
): boolean {
  return (
    state === "snapshot" &&
    match < (snapshotEnds === "onceLogConnects" ? base.last : pendingSnapshot)
  );
}

/** Lowers `next` after a rejection. Returns null if the rejection is stale (`MaybeDecrTo`). */
export function maybeDecreaseNext(
  peer: PeerProgress,
  rejected: LogIndex,
  hint: LogIndex,
  { staleRejection }: RaftRules,
): PeerProgress | null {
  if (peer.state === "replicate") {
    const isStale = rejected <= peer.match;
    return isStale
      ? null
      : withCappedCommit(copyProgress(peer, { next: incrementIndex(peer.match) }));
  }
  const isStale = decrementIndex(peer.next) !== rejected;
  if (isStale) return null;
  const minNext = staleRejection === "aboveMatch" ? incrementIndex(peer.match) : asLogIndex(1);
  const next = maxIndex(minNext, minIndex(rejected, incrementIndex(hint)));
  return withCappedCommit(copyProgress(peer, { next, paused: false }));
}

/**
 * Records that an append was sent (`SentEntries`). `last` is the index of its last entry, or null
 * if it has no entries.
 */
export function recordSentEntries(
  peer: PeerProgress,
  last: LogIndex | null,
  rules: RaftRules,
): PeerProgress {
  const isReplicating = peer.state === "replicate";
  if (!isReplicating) return last === null ? peer : copyProgress(peer, { paused: true });
  const after =
    last === null
      ? peer
      : copyProgress(peer, { next: incrementIndex(last), inflights: [...peer.inflights, last] });
  // From 3.6 on, an append that fills the window also pauses the peer.
  const usesPausedFlag = rules.fullWindow === "emptyAppend";
  return usesPausedFlag
    ? copyProgress(after, { paused: isInflightWindowFull(after, rules) })
    : after;
}

/** Allows one more append after a heartbeat response (`FreeFirstOne`). */
export function updateProgressOnHeartbeatAck(peer: PeerProgress, rules: RaftRules): PeerProgress {
  const isFull = peer.state === "replicate" && isInflightWindowFull(peer, rules);
  const freesOne = isFull && rules.fullWindow !== "emptyAppend";
  const inflights = freesOne ? peer.inflights.slice(1) : peer.inflights;
  return copyProgress(peer, { recentActive: true, paused: false, inflights });
}

/**
 * Records the commit index that was sent to the peer (`SentCommit`). etcd does not track this index
 * before 3.6.
 */
export const withSentCommit = (
  peer: PeerProgress,
  commit: LogIndex,
  { commitUpdate }: RaftRules,
): PeerProgress =>
  commitUpdate === "ifCommitAdvances" ? copyProgress(peer, { sentCommit: commit }) : peer;

/** Tests whether a message could advance the peer's commit index (3.6, `CanBumpCommit`). */
export const canBumpCommit = (
  { sentCommit = noIndex, next }: PeerProgress,
  commit: LogIndex,
): boolean => commit > sentCommit && sentCommit < decrementIndex(next);

/** Keeps `sentCommit` below `next`, because a peer cannot commit entries that it lacks (3.6). */
const withCappedCommit = (peer: PeerProgress): PeerProgress =>
  peer.sentCommit === undefined
    ? peer
    : copyProgress(peer, { sentCommit: minIndex(peer.sentCommit, decrementIndex(peer.next)) });
