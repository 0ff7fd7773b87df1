/**
 * Defines the abstract nodes and messages of the search that verifies safety one term at a time.
 * `term-search.ts` explains why this abstraction is sound.
 *
 * An abstract node is an ordinary `NodeState`, so the real step function runs on it. For example, a follower
 * in term 8 with entries of terms 3, 5 and 8 becomes a follower in term 1000 with entries of terms 1, 2 and
 * 1000, whose timer has expired.
 */

import { guaranteesOf } from "#model/cluster/variants/guarantees.ts";
import {
  asLogIndex,
  maxIndex,
  noIndex,
  noNode,
  noTerm,
  asNodeId,
  asTerm,
  type NodeId,
  type Term,
} from "#model/raft/ids.ts";
import type { InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import {
  runsAfter,
  lastIndex,
  lastIndexOfEntries,
  logTermAt,
  truncateAfter,
} from "#model/raft/log.ts";
import {
  buildSnapshotMessageFields,
  createMessage,
  type Message,
  type MessageType,
} from "#model/raft/message.ts";
import type { LogEntryRun, RaftLog, NodeState } from "#model/raft/node.ts";
import { createPeerProgress } from "#model/raft/peer-progress.ts";
import { createNode } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { clearField, copyNode } from "#model/raft/update.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { Cuts } from "./cuts.ts";

/** The state that a member carries from one term into the next. */
export type LogAndCommitIndex = Pick<NodeState, "log" | "commit">;

/**
 * The number that represents the term being searched. The earlier terms that appear in log entries
 * are renumbered 1, 2, … in ascending order.
 */
export const currentTermPlaceholder = asTerm(1000);

/** The term number that represents every term before the current one. */
export const earlierTermsPlaceholder = asTerm(currentTermPlaceholder - 1);

/** The only member that becomes leader in the search (step 4 in `term-search.ts`). */
export const onlyElectableNodeId = asNodeId(1);

export const tickInput: InputWithoutTimeoutDraws = { kind: "tick", fires: false };
export const createDeliveryInput = (message: Message): InputWithoutTimeoutDraws => ({
  kind: "deliver",
  message,
});

export const listPeerIds = ({ id }: NodeState, { members }: RaftRules): readonly NodeId[] =>
  members.filter((member) => member !== id);

/** Builds a message addressed to `node`. Its term defaults to the node's term. */
export function createIncomingMessage(
  node: NodeState,
  from: NodeId,
  type: MessageType,
  fields: Partial<Message> = {},
): Message {
  return createMessage(node.id, type, node, { from, ...fields });
}

/**
 * Erases timers, flow control, pre-votes, rejected votes and a module's custom state. A non-leader ends
 * up with an expired election timer and an expired lease.
 */
export function eraseHiddenState(node: NodeState, rules: RaftRules): NodeState {
  const copy = copyNode(node);
  copy.timeout = rules.electionTick;
  copy.electionElapsed = node.role === "leader" ? 0 : rules.electionTick;
  copy.heartbeatElapsed = 0;
  copy.pendingConfIndex = noIndex;
  copy.votes = node.role === "candidate" ? node.votes.filter(({ granted }) => granted) : [];
  // Keep `next` above the snapshot. A leader that probed a compacted entry would send no append, so a
  // module's changes to appends would go untested.
  copy.progress = node.progress.map(({ id, match }) =>
    createPeerProgress(id, match, maxIndex(match, node.log.base.last)),
  );
  clearField(copy, "own");
  return copyNode(copy);
}

/** Builds an abstract follower that has not voted and has no leader. */
export function createAbstractFollower(
  id: NodeId,
  { log, commit }: LogAndCommitIndex,
  inTerm: Term,
  rules: RaftRules,
): NodeState {
  return eraseHiddenState(
    createNode(id, { term: inTerm, vote: noNode, log, commit }, rules, rules.electionTick),
    rules,
  );
}

/**
 * Returns a node as a follower of the current term that knows no leader. The search allows this
 * step at any time. It stands for a crash, a lost election, a failed quorum check, and entering the
 * term on a message that has no other effect.
 */
export function asLeaderlessFollower(node: NodeState, rules: RaftRules): NodeState {
  const follower = createAbstractFollower(node.id, node, currentTermPlaceholder, rules);
  return node.term === currentTermPlaceholder
    ? Object.assign(follower, { vote: node.vote })
    : follower;
}

/** Builds the MsgApp that carries the leader's entries from `after` (exclusive) to `last`. */
function createAppend(
  leader: NodeState,
  to: NodeId,
  after: number,
  last: number,
  commit: number,
): Message {
  const index = asLogIndex(after);
  return createMessage(to, "MsgApp", leader, {
    index,
    logTerm: logTermAt(leader.log, index),
    commit: asLogIndex(commit),
    entries: runsAfter(truncateAfter(leader.log, asLogIndex(last)), index),
  });
}

const createSnapshot = (leader: NodeState, to: NodeId): Message =>
  createMessage(to, "MsgSnap", leader, buildSnapshotMessageFields(leader.log.base));

/**
 * Lists every MsgApp that the leader could send under any flow control: one for each peer, each
 * slice of its log and each commit index up to its own. If its log is compacted, it can also send its snapshot.
 */
export function listPossibleAppends(leader: NodeState, rules: RaftRules, cuts: Cuts): Message[] {
  const compacted = leader.log.base.last;
  const selectUpTo = (indexes: readonly number[], limit: number): number[] =>
    indexes.filter((index) => index >= compacted && index <= limit);

  const appends: Message[] = [];
  for (const peer of listPeerIds(leader, rules)) {
    if (compacted > noIndex) appends.push(createSnapshot(leader, peer));
    for (const last of selectUpTo(cuts.ends, lastIndex(leader.log))) {
      for (const after of selectUpTo(cuts.starts, last)) {
        for (const commit of selectUpTo(cuts.ends, leader.commit))
          appends.push(createAppend(leader, peer, after, last, commit));
      }
    }
  }
  return appends;
}

/** Tests whether {@link listPossibleAppends} would list a message of this node, if every index were a cut. */
export function isPossibleAppend(sender: NodeState, message: Message): boolean {
  const { type, to, index, entries, commit } = message;
  if (sender.role !== "leader" || to === sender.id) return false;
  const compacted = sender.log.base.last;
  if (type === "MsgSnap")
    return compacted > noIndex && isJsonEqual(message, createSnapshot(sender, to));
  if (type !== "MsgApp" || index < compacted || commit < compacted) return false;
  const last = lastIndexOfEntries(entries, index);
  if (last > lastIndex(sender.log) || commit > sender.commit) return false;
  return isJsonEqual(message, createAppend(sender, to, index, last, commit));
}

/**
 * Tests whether the search assumes that a message is always in flight, and therefore does not
 * record that it was sent. Such a message grants no vote and acknowledges no entry.
 */
export function isAssumedAlwaysInFlight(message: Message): boolean {
  switch (message.type) {
    case "MsgProp":
    case "MsgPreVote":
    case "MsgPreVoteResp":
    case "MsgHeartbeatResp":
      return true;
    case "MsgVoteResp":
      return message.reject;
    case "MsgAppResp":
      return message.reject || message.index === noIndex;
    default:
      return false;
  }
}

/**
 * Lists the inputs that the search applies to a node whatever the other members have sent. The
 * messages that are assumed to be always in flight must have no effect beyond these inputs and
 * {@link asLeaderlessFollower}.
 */
export function listSpontaneousInputs(
  node: NodeState,
  rules: RaftRules,
): InputWithoutTimeoutDraws[] {
  if (node.term === currentTermPlaceholder) {
    // Stepping down keeps all that is on disk, and is always possible. So if a restart reads only the
    // disk, it is enough to restart the nodes that have stepped down.
    const hasSteppedDown = node.role === "follower" && node.lead === noNode;
    const mayRestart = hasSteppedDown || !guaranteesOf(rules).restartsFromDisk;
    const inputs: InputWithoutTimeoutDraws[] = [tickInput, { kind: "propose" }];
    return mayRestart ? [...inputs, { kind: "restart", advance: 0 }] : inputs;
  }
  // In etcd 3.1, a member that learns of a term from a response records its sender as the leader.
  const responses = listPeerIds(node, rules).map((peer) =>
    createIncomingMessage(node, peer, "MsgAppResp", { term: currentTermPlaceholder }),
  );
  return [tickInput, ...responses.map(createDeliveryInput)];
}

/**
 * Tests whether a message belongs to the campaign of a member other than {@link
 * onlyElectableNodeId}.
 */
export const isCompetingCampaignMessage = ({ type, from, to }: Message): boolean =>
  (type === "MsgVote" && from !== onlyElectableNodeId) ||
  (type === "MsgVoteResp" && to !== onlyElectableNodeId);

/** Lists the vote requests with the most and the least up-to-date log possible. */
export function listCompetingVoteRequests(node: NodeState, from: NodeId): Message[] {
  const term = currentTermPlaceholder;
  const newestLog = { logTerm: term, index: lastIndex(node.log) };
  return [
    createIncomingMessage(node, from, "MsgVote", { term, ...newestLog }),
    createIncomingMessage(node, from, "MsgVote", { term }),
  ];
}

/**
 * Lists the vote requests and granted votes that a node can receive from campaigns of members other
 * than {@link onlyElectableNodeId}.
 */
export function listCompetingCampaignMessages(node: NodeState, rules: RaftRules): Message[] {
  return listPeerIds(node, rules)
    .flatMap((peer) => [
      ...listCompetingVoteRequests(node, peer),
      createIncomingMessage(node, peer, "MsgVoteResp", { term: currentTermPlaceholder }),
    ])
    .filter(isCompetingCampaignMessage);
}

/**
 * Returns a function that replaces each term in a log with its rank among the terms in the logs of
 * `replicas`. Any other term becomes the current term, and so does `currentTerm`.
 */
export function createLogTermRanker(
  replicas: readonly LogAndCommitIndex[],
  currentTerm = Infinity,
): (log: RaftLog) => RaftLog {
  const runs = replicas.flatMap(({ log }) => listRunsWithSnapshot(log));
  const terms = [...new Set(runs.map((run) => run.term))].filter((term) => term < currentTerm);
  const ranks = new Map(terms.sort((a, b) => a - b).map((value, i) => [value, asTerm(i + 1)]));
  const rank = ({ term, last }: LogEntryRun) => ({
    term: term === noTerm ? term : (ranks.get(term) ?? currentTermPlaceholder),
    last,
  });
  return (log) => ({ base: rank(log.base), runs: log.runs.map(rank) });
}

/** Lists the runs of a log. The entries that it has compacted count as one. */
export const listRunsWithSnapshot = ({ base, runs }: RaftLog): readonly LogEntryRun[] =>
  base.last === noIndex ? runs : [base, ...runs];

/** Returns a key for a log that has no membership change. */
export function logEntriesKey(log: RaftLog): string {
  const key = listRunsWithSnapshot(log)
    .map(({ term, last }) => `${term}.${last}`)
    .join();
  return log.base.last === noIndex ? key : `compacted ${key}`;
}
