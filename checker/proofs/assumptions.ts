/**
 * Checks the assumptions of the term-by-term search (see `term-search.ts`) by running the step
 * function. The checks do not read the rule flags in `RaftRules`, so they also cover any rule that
 * is added later.
 */

import { stepWithoutOutput } from "../../model/raft/inputs.ts";
import type { NodeInput, RaftStepResult } from "../../model/raft/inputs.ts";
import {
  entriesAfter,
  lastIndexOfEntries,
  lastIndex,
  lastTerm,
  termAt,
  truncateLog,
} from "../../model/raft/log.ts";
import type { Message } from "../../model/raft/message.ts";
import { quorumSize } from "../../model/raft/node.ts";
import { asLogIndex, incrementIndex, incrementTerm, noNode } from "../../model/raft/ids.ts";
import type { NodeState, PeerProgress } from "../../model/raft/node.ts";
import type { LogIndex, NodeId, Term } from "../../model/raft/ids.ts";
import {
  eraseTimersAndFlowControl,
  createAbstractFollower,
  currentTermPlaceholder,
  createDeliveryInput,
  earlierTermsPlaceholder,
  createIncomingMessage,
  isAssumedAlwaysInFlight,
  isPlainDataEqual,
  listPeerIds,
  nodeRestartInput,
  expiringTickInput,
} from "./term-model.ts";
import type { ProtocolUnderTest } from "./term-model.ts";

/** The text that the report prints for each assumption. */
export const termByTermAssumptions = {
  termOrder: "terms never decrease, and a message carries its sender's term",
  termEntry: "a member that enters a term keeps only its log and commit index",
  inertMessages:
    "stale messages, pre-votes and rejected votes have no effect other than making a member step down",
  appends: "an append carries a slice of the leader's log and its commit index",
  erasedState: "timers and flow control do not affect votes, logs or commit indexes",
  finiteState: "a member has finitely many states within a term",
} as const;

/** The name of an assumption on which the soundness of the term-by-term search depends. */
export type TermByTermAssumptionName = keyof typeof termByTermAssumptions;

/** Returns the assumption that a transition of an abstract node breaks, or null. */
export function findAssumptionBrokenByTransition(
  protocol: ProtocolUnderTest,
  before: NodeState,
  input: NodeInput,
  step: RaftStepResult,
): TermByTermAssumptionName | null {
  const { node, sent } = step;
  if (node.term < before.term || node.term > currentTermPlaceholder) return "termOrder";
  if (sent.some((message) => !isAssumedAlwaysInFlight(message) && message.term !== node.term))
    return "termOrder";
  if (node.term < currentTermPlaceholder)
    return isInert(protocol, before, step) ? null : "inertMessages";
  if (hasIrregularAppend(step)) return "appends";
  // Ticks depend on timers, so `auditTicks` checks them instead.
  if (input.kind === "tick") return null;

  const opposite = protocol.step(resetTimerAndMarkEntriesInflight(before), input);
  if (hasIrregularAppend(opposite)) return "appends";
  return isSameOutcome(protocol, opposite, step) ? null : "erasedState";
}

/**
 * Returns the node with a freshly reset timer and its whole log in flight. An abstract node has an
 * expired timer and nothing in flight, so comparing the two shows whether the erased fields affect
 * a step.
 */
export function resetTimerAndMarkEntriesInflight(node: NodeState): NodeState {
  const last = lastIndex(node.log);
  return {
    ...node,
    electionElapsed: 0,
    progress: node.progress.map((peer) => ({
      ...peer,
      state: "replicate",
      next: incrementIndex(last),
      inflights: peer.match < last ? [last] : [],
      recentActive: true,
    })),
  };
}

const listLogIndexes = ({ log }: NodeState): LogIndex[] =>
  Array.from({ length: lastIndex(log) + 1 }, (_, i) => asLogIndex(i));

/**
 * Lists copies of a leader in each flow control state (probing, paused or replicating), for each
 * value of the peers' next index.
 */
function listFlowControlStates(leader: NodeState): NodeState[] {
  return listLogIndexes(leader).flatMap((sent) => {
    const modes: Partial<PeerProgress>[] = [{}, { paused: true }, { state: "replicate" }];
    return modes.map((mode) => ({
      ...leader,
      progress: leader.progress.map((peer) => ({
        ...peer,
        ...mode,
        next: incrementIndex(sent),
        recentActive: true,
      })),
    }));
  });
}

/**
 * Ticks `concrete` once with an election timer that has just been reset, and once with a timer that
 * is about to expire. Each tick must either be inert (see {@link isInert}) or have the same outcome
 * as a tick of the abstract `node`.
 */
function auditTicks(
  protocol: ProtocolUnderTest,
  node: NodeState,
  concrete: NodeState,
): TermByTermAssumptionName | null {
  const expected = protocol.step(node, expiringTickInput);
  for (const electionElapsed of [0, protocol.rules.electionTick - 1]) {
    for (const fires of node.role === "leader" ? [false] : [false, true]) {
      const actual = protocol.step(
        { ...concrete, electionElapsed },
        { kind: "tick", fires, draws: "open" },
      );
      if (hasIrregularAppend(actual)) return "appends";
      if (!isSameOutcome(protocol, actual, expected) && !isInert(protocol, node, actual))
        return "erasedState";
    }
  }
  return null;
}

/** Checks that flow control affects neither a leader's ticks nor its handling of any response. */
function auditLeader(
  protocol: ProtocolUnderTest,
  leader: NodeState,
): TermByTermAssumptionName | null {
  const { rules, step } = protocol;
  const sender = listPeerIds(leader, rules)[0]!;
  const unchanged = stepWithoutOutput(leader);
  const outcomes = new Map([
    [createIncomingMessage(leader, sender, "MsgHeartbeatResp"), unchanged],
  ]);
  const indexes = listLogIndexes(leader);
  for (const index of indexes) {
    const accepted = createIncomingMessage(leader, sender, "MsgAppResp", { index });
    outcomes.set(accepted, step(leader, createDeliveryInput(accepted)));
    for (const rejectHint of indexes)
      outcomes.set({ ...accepted, reject: true, rejectHint }, unchanged);
  }
  for (const concrete of listFlowControlStates(leader)) {
    for (const [response, expected] of outcomes) {
      const actual = step(concrete, createDeliveryInput(response));
      if (hasIrregularAppend(actual)) return "appends";
      if (!isSameOutcome(protocol, actual, expected)) return "erasedState";
    }
    const broken = auditTicks(protocol, leader, concrete);
    if (broken !== null) return broken;
  }
  return null;
}

/** Tests whether a step sends an append that breaks the `appends` assumption. */
function hasIrregularAppend({ node: { role, log, commit }, sent }: RaftStepResult): boolean {
  return sent.some((message) => {
    const { type, index } = message;
    if (type !== "MsgApp") return false;
    if (role !== "leader" || index > lastIndex(log)) return true;
    const entries = entriesAfter(
      truncateLog(log, lastIndexOfEntries(message.entries, index)),
      index,
    );
    return !isPlainDataEqual(message, { ...message, entries, commit, logTerm: termAt(log, index) });
  });
}

/**
 * Checks how a node in the current term handles the inputs that the search omits. These are
 * messages of earlier and later terms, pre-votes, rejections of its campaign, and a timeout that
 * starts a campaign for the next term. Ticks and responses are also checked with the timer and flow
 * control values that the abstraction erases.
 *
 * @returns The assumption that the node breaks, or null.
 */
export function findAssumptionBrokenByNode(
  protocol: ProtocolUnderTest,
  node: NodeState,
): TermByTermAssumptionName | null {
  const { rules, step } = protocol;
  const peers = listPeerIds(node, rules);
  // Prefer a sender that has not voted yet, because only a new vote could be miscounted.
  const sender = peers.find((peer) => node.votes.every(({ from }) => from !== peer)) ?? peers[0]!;

  const preVotes = listProbes(node, sender, currentTermPlaceholder).filter(
    ({ type }) => type === "MsgPreVote",
  );
  const extremes = [node, resetTimerAndMarkEntriesInflight(node)];
  for (const message of [...listProbes(node, sender, earlierTermsPlaceholder), ...preVotes]) {
    for (const concrete of extremes) {
      if (!isInert(protocol, node, step(concrete, createDeliveryInput(message))))
        return "inertMessages";
    }
  }

  if (node.role === "candidate" || node.role === "preCandidate") {
    const type = node.role === "candidate" ? "MsgVoteResp" : "MsgPreVoteResp";
    let loser = node;
    for (const peer of peers) {
      const rejected = step(
        loser,
        createDeliveryInput(createIncomingMessage(node, peer, type, { reject: true })),
      );
      if (!isInert(protocol, node, rejected)) return "inertMessages";
      loser = rejected.node;
      if (loser.role !== "candidate" || peer === peers.at(-1)) continue;
      const grant = createDeliveryInput(createIncomingMessage(node, peers.at(-1)!, type));
      if (!isSameOutcome(protocol, step(loser, grant), step(node, grant))) return "inertMessages";
    }
  }

  // When the search reaches the next term, this member starts as a follower that keeps only its log
  // and commit index. It is then either still in its old term (`blank`) or already in the new one
  // (`entered`).
  const blank = createAbstractFollower(node.id, node, currentTermPlaceholder, rules);
  const entered = createAbstractFollower(
    node.id,
    node,
    incrementTerm(currentTermPlaceholder),
    rules,
  );
  for (const message of listProbes(node, sender, incrementTerm(currentTermPlaceholder))) {
    for (const concrete of extremes) {
      const actual = step(concrete, createDeliveryInput(message));
      if (actual.node.term === currentTermPlaceholder) {
        if (!isInert(protocol, node, actual)) return "inertMessages";
      } else if (!isInert(protocol, entered, actual)) {
        const expected = step(blank, createDeliveryInput(message));
        if (!isSameOutcome(protocol, actual, expected)) return "termEntry";
      }
    }
  }

  if (node.role === "leader") return auditLeader(protocol, node);
  const campaign = forceNodeToCampaign(protocol, node);
  const isSameCampaign = isSameOutcome(protocol, campaign, forceNodeToCampaign(protocol, blank));
  if (!isSameCampaign || campaign.node.term !== entered.term) return "termEntry";
  return auditTicks(protocol, node, node);
}

/**
 * Lists append, heartbeat, vote and pre-vote requests and responses. Each message is built so that
 * accepting it would change the node's state.
 */
function listProbes(node: NodeState, from: NodeId, term: Term): Message[] {
  const last = lastIndex(node.log);
  const end = { term, index: last, logTerm: lastTerm(node.log) };
  const entries = [{ term, last: incrementIndex(last) }];
  return [
    createIncomingMessage(node, from, "MsgApp", { ...end, entries, commit: last }),
    createIncomingMessage(node, from, "MsgAppResp", { term, index: last }),
    createIncomingMessage(node, from, "MsgHeartbeat", { term, commit: last }),
    createIncomingMessage(node, from, "MsgHeartbeatResp", { term }),
    createIncomingMessage(node, from, "MsgVote", end),
    createIncomingMessage(node, from, "MsgVote", { term }),
    createIncomingMessage(node, from, "MsgVoteResp", { term }),
    createIncomingMessage(node, from, "MsgVoteResp", { term, reject: true }),
    createIncomingMessage(node, from, "MsgPreVote", end),
    createIncomingMessage(node, from, "MsgPreVoteResp", { term }),
    createIncomingMessage(node, from, "MsgPreVoteResp", { term, reject: true }),
  ];
}

/**
 * Expires a node's election timer, grants every pre-vote that it requests, and returns the last
 * step.
 */
export function forceNodeToCampaign(
  { rules, step }: ProtocolUnderTest,
  node: NodeState,
): RaftStepResult {
  let last = step(node, expiringTickInput);
  for (const peer of listPeerIds(node, rules)) {
    if (last.node.term !== node.term) break;
    const grant = createIncomingMessage(node, peer, "MsgPreVoteResp", {
      term: incrementTerm(node.term),
    });
    last = step(last.node, createDeliveryInput(grant));
  }
  return last;
}

/**
 * Tests whether the search may ignore a step: it sends only messages that are assumed to be in
 * flight anyway, and either leaves `node` unchanged or has the effect of a restart.
 */
function isInert(protocol: ProtocolUnderTest, node: NodeState, step: RaftStepResult): boolean {
  if (step.panic !== null || !step.sent.every(isAssumedAlwaysInFlight)) return false;
  const after = eraseTimersAndFlowControl(step.node, protocol.rules);
  return (
    isPlainDataEqual(after, node) ||
    isPlainDataEqual(
      after,
      eraseTimersAndFlowControl(protocol.step(node, nodeRestartInput).node, protocol.rules),
    )
  );
}

/**
 * Tests whether two steps agree on everything that the search retains. Appends are ignored, because
 * `listPossibleAppends` already generates all of them.
 */
function isSameOutcome(
  { rules }: ProtocolUnderTest,
  a: RaftStepResult,
  b: RaftStepResult,
): boolean {
  return (
    a.panic === b.panic &&
    isPlainDataEqual(
      eraseTimersAndFlowControl(a.node, rules),
      eraseTimersAndFlowControl(b.node, rules),
    ) &&
    isPlainDataEqual(a.sent.filter(isCompared), b.sent.filter(isCompared))
  );
}

const isCompared = (message: Message): boolean =>
  !isAssumedAlwaysInFlight(message) && message.type !== "MsgApp";

/**
 * Checks one transition against the three conditions that together imply at most one leader per
 * term: a vote never changes, only the recorded vote is granted, and a leader has counted a
 * majority.
 */
export function obeysVotingRules(
  { rules }: ProtocolUnderTest,
  before: NodeState,
  input: NodeInput,
  { node, sent }: RaftStepResult,
): boolean {
  if (node.term < before.term) return false;
  if (node.term === before.term && before.vote !== noNode && node.vote !== before.vote)
    return false;
  if (sent.some(({ type, reject, to }) => type === "MsgVoteResp" && !reject && to !== node.vote))
    return false;

  const supporters = new Set(before.votes.map(({ from }) => from));
  if (node.vote === node.id) supporters.add(node.id);
  if (input.kind === "deliver" && input.message.type === "MsgVoteResp" && !input.message.reject) {
    supporters.add(input.message.from);
  }
  if (node.role === "candidate")
    return node.votes.every(({ from, granted }) => !granted || supporters.has(from));
  const isElected = node.role === "leader" && before.role !== "leader";
  return !isElected || supporters.size >= quorumSize(rules.members.length);
}
