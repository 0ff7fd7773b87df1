/**
 * Defines the abstract nodes and messages of the search that verifies safety one term at a time.
 * `term-search.ts` explains why this abstraction is sound.
 */

import type { NodeInput, RaftStepResult } from "../../model/raft/inputs.ts";
import { entriesAfter, lastIndex, termAt, truncateLog } from "../../model/raft/log.ts";
import { createMessage } from "../../model/raft/message.ts";
import type { Message, MessageType } from "../../model/raft/message.ts";
import { asLogIndex, noIndex, noNode, asNodeId, noTerm, asTerm } from "../../model/raft/ids.ts";
import type { RaftLog, NodeState } from "../../model/raft/node.ts";
import type { NodeId, Term } from "../../model/raft/ids.ts";
import { createPeerProgress } from "../../model/raft/progress.ts";
import { createNode } from "../../model/raft/restart.ts";
import type { RaftRules } from "../../model/raft/rules.ts";

/** The protocol under test. All members are voters and run the same rules. */
export interface ProtocolUnderTest {
  readonly rules: RaftRules;
  /**
   * Whether the step function is the built-in one. For a variant module, the search looks for
   * violations, but does not check its assumptions and cannot prove safety.
   */
  readonly isBuiltIn: boolean;
  readonly step: (node: NodeState, input: NodeInput) => RaftStepResult;
}

/** The state that a member carries from one term into the next. */
export type LogAndCommitIndex = Pick<NodeState, "log" | "commit">;

/**
 * The number that represents the term being searched. The earlier terms that appear in log entries
 * are renumbered 1, 2, … in ascending order.
 */
export const currentTermPlaceholder = asTerm(1000);

/** The term number that represents every term before the current one. */
export const earlierTermsPlaceholder = asTerm(currentTermPlaceholder - 1);

/** The only member that becomes leader in a single-leader search (step 4 in `term-search.ts`). */
export const onlyElectableNodeId = asNodeId(1);

export const expiringTickInput: NodeInput = { kind: "tick", fires: true, draws: "open" };
export const nodeRestartInput: NodeInput = { kind: "restart", advance: 0, draws: "open" };
export const clientProposalInput: NodeInput = { kind: "propose", draws: "open" };
export const createDeliveryInput = (message: Message): NodeInput => ({
  kind: "deliver",
  message,
  draws: "open",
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
 * Erases timers, flow control, pre-votes and rejected votes. A non-leader ends up with an expired
 * election timer and an expired lease.
 */
export function eraseTimersAndFlowControl(node: NodeState, rules: RaftRules): NodeState {
  // This function is on the hot path. Copy the node first and assign its fields afterward, because
  // in V8 a plain object spread is faster than a spread that overrides fields.
  const copy = { ...node };
  copy.timeout = rules.electionTick;
  copy.timeoutOpen = true;
  copy.electionElapsed = node.role === "leader" ? 0 : rules.electionTick;
  copy.heartbeatElapsed = 0;
  copy.pendingConfIndex = noIndex;
  copy.votes = node.role === "candidate" ? node.votes.filter(({ granted }) => granted) : [];
  copy.progress = node.progress.map(({ id, match }) => createPeerProgress(id, match, match));
  return copy;
}

/** Builds an abstract follower that has not voted and has no leader. */
export function createAbstractFollower(
  id: NodeId,
  { log, commit }: LogAndCommitIndex,
  inTerm: Term,
  rules: RaftRules,
): NodeState {
  return eraseTimersAndFlowControl(
    createNode(id, { term: inTerm, vote: noNode, log, commit }, rules, "open"),
    rules,
  );
}

/**
 * Lists every MsgApp that the leader could send under any flow control: one for each slice of its
 * log and each peer.
 */
export function listPossibleAppends(leader: NodeState, rules: RaftRules): Message[] {
  const { log, commit } = leader;
  const appends: Message[] = [];
  for (let start = 0; start <= lastIndex(log); start += 1) {
    for (let end = start; end <= lastIndex(log); end += 1) {
      const entries = entriesAfter(truncateLog(log, asLogIndex(end)), asLogIndex(start));
      const fields = {
        index: asLogIndex(start),
        logTerm: termAt(log, asLogIndex(start)),
        commit,
        entries,
      };
      for (const peer of listPeerIds(leader, rules))
        appends.push(createMessage(peer, "MsgApp", leader, fields));
    }
  }
  return appends;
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
 * Lists the messages that are assumed to be always in flight (see {@link isAssumedAlwaysInFlight})
 * and that a node can receive in the current term. Pre-vote requests are omitted, because
 * `assumptions.ts` checks them separately.
 */
export function listMessagesAssumedInFlight(node: NodeState, rules: RaftRules): Message[] {
  const rejection = { term: currentTermPlaceholder, reject: true };
  const peers = listPeerIds(node, rules);
  const sender = peers[0]!;
  return [
    // Try every peer as the sender, because in etcd 3.1 a member that learns of a new term from a
    // message records its sender as the leader.
    ...peers.map((peer) =>
      createIncomingMessage(node, peer, "MsgAppResp", { term: currentTermPlaceholder }),
    ),
    createIncomingMessage(node, sender, "MsgProp", { term: noTerm }),
    createIncomingMessage(node, sender, "MsgHeartbeatResp", { term: currentTermPlaceholder }),
    createIncomingMessage(node, sender, "MsgAppResp", { ...rejection, index: lastIndex(node.log) }),
    createIncomingMessage(node, sender, "MsgVoteResp", rejection),
    createIncomingMessage(node, sender, "MsgPreVoteResp", rejection),
    // A granted pre-vote may arrive after its receiver has entered the term.
    createIncomingMessage(node, sender, "MsgPreVoteResp", { term: currentTermPlaceholder }),
  ];
}

/**
 * Tests whether a message belongs to the campaign of a member other than {@link
 * onlyElectableNodeId}.
 */
export const isRivalCampaignMessage = ({ type, from, to }: Message): boolean =>
  (type === "MsgVote" && from !== onlyElectableNodeId) ||
  (type === "MsgVoteResp" && to !== onlyElectableNodeId);

/**
 * Lists the messages that a node can receive from campaigns of members other than {@link
 * onlyElectableNodeId}: vote requests with the least and the most up-to-date log possible, and
 * granted votes.
 */
export function listRivalCampaignMessages(node: NodeState, rules: RaftRules): Message[] {
  const newestLog = { logTerm: currentTermPlaceholder, index: lastIndex(node.log) };
  return listPeerIds(node, rules)
    .flatMap((peer) => [
      createIncomingMessage(node, peer, "MsgVote", { term: currentTermPlaceholder }),
      createIncomingMessage(node, peer, "MsgVote", { term: currentTermPlaceholder, ...newestLog }),
      createIncomingMessage(node, peer, "MsgVoteResp", { term: currentTermPlaceholder }),
    ])
    .filter(isRivalCampaignMessage);
}

/**
 * Returns a function that replaces each term in a log with its rank among the terms in the logs of
 * `replicas`. Any other term becomes the current term.
 */
export function createLogTermRanker(
  replicas: readonly LogAndCommitIndex[],
): (log: RaftLog) => RaftLog {
  const terms = [...new Set(replicas.flatMap(({ log }) => log.runs.map((run) => run.term)))];
  const ranks = new Map(terms.sort((a, b) => a - b).map((value, i) => [value, asTerm(i + 1)]));
  return ({ base, runs }) => ({
    base,
    runs: runs.map((run) => ({
      term: ranks.get(run.term) ?? currentTermPlaceholder,
      last: run.last,
    })),
  });
}

/** Returns a key for a log that has no snapshot and no membership change. */
export const logEntriesKey = ({ runs }: RaftLog): string =>
  runs.map((run) => `${run.term}.${run.last}`).join();

/**
 * Tests whether two JSON-like values are deeply equal. When most of their fields refer to the same
 * objects, this is much faster than serializing both values and comparing the strings.
 */
export function isPlainDataEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (Array.isArray(a))
    return (
      Array.isArray(b) &&
      a.length === b.length &&
      a.every((item, i) => isPlainDataEqual(item, b[i]))
    );
  const [left, right] = [a as Record<string, unknown>, b as Record<string, unknown>];
  let fields = 0;
  for (const field in left) {
    if (!isPlainDataEqual(left[field], right[field])) return false;
    fields += 1;
  }
  return fields === Object.keys(right).length;
}
