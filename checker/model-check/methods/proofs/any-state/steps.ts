/**
 * Computes the steps of an abstract member in an election, for the proof of a stable leader from any
 * state (README.md). One member, the *campaigner*, times out and tallies the responses. The others only
 * reply to it.
 *
 * A step is run on every concrete representative of the member (representatives.ts), and each result is
 * made abstract again. For example, a member in the top term that may have a leader gets a pre-vote
 * request. Some representatives ignore it, some reject it and some grant it, which gives three kinds of
 * step. Every real step is like that of some representative, so none is missed. The labels F1 to F5
 * refer to the facts in README.md.
 */

import { uniqBy } from "es-toolkit";

import { noNode, type Term } from "#model/raft/ids.ts";
import type { RaftStepResult } from "#model/raft/inputs.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import { messageTraits, type Message, type MessageType } from "#model/raft/message.ts";
import type { NodeState, Role } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import type { EveryField } from "#model/raft/update.ts";
import {
  assertProved,
  deliver,
  isUnchanged,
  reachesAll,
  runInput,
  type Protocol,
} from "./checked-steps.ts";
import {
  createNodeInHigherTerm,
  listRepresentatives,
  logsAhead,
  peerOf,
  representativeTerms,
  topTerm,
  type AbstractMember,
  type RelativeTerm,
} from "./representatives.ts";

export interface AbstractMessage {
  readonly type: MessageType;
  readonly term: RelativeTerm;
  readonly reject: boolean;
}

export interface AnyStateStep {
  readonly member: AbstractMember;
  /** The campaigner's request to all others, or another member's response to it. */
  readonly sent: AbstractMessage | null;
  readonly raisesTerm: boolean;
}

/** Lists the ways in which a member can time out, and so become the campaigner. */
export const listTimeouts = (member: AbstractMember, protocol: Protocol): AnyStateStep[] =>
  listSteps(member, protocol, (node) => (node.role === "leader" ? [] : [timeOut(node, protocol)]));

/** Lists the ways in which a member can handle a request of the campaigner. */
export const listReplies = (
  member: AbstractMember,
  request: AbstractMessage,
  protocol: Protocol,
): AnyStateStep[] =>
  listSteps(member, protocol, (node) =>
    representativeTerms[request.term].map((term) =>
      handleRequest(node, request.type, term, protocol),
    ),
  );

/** Lists the ways in which the campaigner can handle a response. */
export const listTallies = (
  campaigner: AbstractMember,
  { type, term: relativeTerm, reject }: AbstractMessage,
  protocol: Protocol,
): AnyStateStep[] =>
  listSteps(campaigner, protocol, (node) =>
    representativeTerms[relativeTerm].map((term) =>
      handleResponse(node, { type, term, reject }, protocol),
    ),
  );

/**
 * Lists the distinct results of `run` on the representatives of a member. The searches do not keep the
 * responses to heartbeats and appends, which can teach a member a higher term at any time. So the member
 * may first learn any term up to the top one.
 */
function listSteps(
  member: AbstractMember,
  { rules }: Protocol,
  run: (node: NodeState) => AnyStateStep[],
): AnyStateStep[] {
  const nodes = listRepresentatives(member, rules);

  // Learning a term leaves only the ID and the log. The first node with each has the lowest term.
  const distinctNodes = uniqBy(nodes, ({ id, log }) => `${id} ${lastTerm(log)} ${lastIndex(log)}`);
  const inHigherTerms = distinctNodes.flatMap((node) =>
    [...representativeTerms.lower, topTerm]
      .filter((term) => term > node.term)
      .map((term) => createNodeInHigherTerm(node, term, rules)),
  );

  const afterLearning = inHigherTerms.flatMap(run).map((step) => ({ ...step, raisesTerm: true }));
  return uniqBy([...nodes.flatMap(run), ...afterLearning], toStepKey);
}

function timeOut(node: NodeState, protocol: Protocol): AnyStateStep {
  // Give the node a rejection from an earlier campaign, to check that the new one forgets it.
  const votes = [{ from: peerOf(node, protocol.rules), granted: false }];
  const before = { ...node, votes, electionElapsed: protocol.rules.electionTick };
  const result = runInput(before, { kind: "tick", fires: true }, protocol);

  const hasForgotten =
    result.node.lead === noNode && result.node.votes.every(({ from }) => from === node.id);
  assertProved(hasForgotten && result.sent.length > 0, "a timeout starts a new campaign (F4)");
  return toCampaignerStep(before, result, protocol.rules);
}

function handleRequest(
  before: NodeState,
  type: MessageType,
  term: Term,
  protocol: Protocol,
): AnyStateStep {
  const { node, sent } = deliver(before, { type, term }, protocol);
  const onlyResponds =
    sent.length <= 1 && sent.every((message) => message.type === messageTraits[type].response);
  assertProved(onlyResponds && node.term <= topTerm, "the others only answer");
  assertProved(
    type !== "MsgPreVote" || isUnchanged(before, node),
    "a pre-vote changes nothing (F5)",
  );

  const [response] = sent;
  const hasNoLeader = isLeaderless(node, protocol.rules);
  // We remember the order of the logs only between a granted pre-vote and the vote. Forgetting it
  // otherwise is always sound.
  const grantsPreVote = response?.type === "MsgPreVoteResp" && !response.reject;
  // Drop a MsgAppResp. Its only effect on an election is to spread a term, which `listSteps` allows at
  // any time.
  const isKept = response !== undefined && response.type !== "MsgAppResp";
  return {
    member: {
      term: toRelativeTerm(node.term),
      isLeaderless: hasNoLeader,
      isNotAhead: grantsPreVote && hasNoLeader && !logsAhead.includes(node.log),
    },
    sent: isKept ? toAbstractMessage(response) : null,
    raisesTerm: node.term > before.term,
  };
}

/** The roles of a campaigner, in the order in which it can take them. */
const campaignRoles: readonly Role[] = ["preCandidate", "candidate", "leader", "follower"];

function handleResponse(
  before: NodeState,
  response: Pick<Message, "type" | "term" | "reject">,
  protocol: Protocol,
): AnyStateStep {
  const result = deliver(before, response, protocol);
  const { role, votes } = result.node;

  // Check that only a change to a later role sends new requests. That ensures that an election ends,
  // and that each member responds only once to each tally.
  const progress = campaignRoles.indexOf(role) - campaignRoles.indexOf(before.role);
  const movesForward = result.sent.length > 0 ? progress > 0 : progress >= 0;
  assertProved(movesForward, "a campaign only moves forward");
  const isAwaited =
    before.role === (response.type === "MsgVoteResp" ? "candidate" : "preCandidate");
  assertProved(isAwaited || votes.length <= before.votes.length, "only awaited responses count");
  return toCampaignerStep(before, result, protocol.rules);
}

function toCampaignerStep(
  before: NodeState,
  result: RaftStepResult,
  rules: RaftRules,
): AnyStateStep {
  const { node, sent } = result;
  const [request] = sent;
  if (request !== undefined) {
    // One abstract message stands for all of them, and `deliver` fills in the campaigner's log.
    const isAlike = (message: Message): boolean =>
      message.type === request.type &&
      message.term === request.term &&
      message.logTerm === lastTerm(before.log) &&
      message.index === lastIndex(before.log) &&
      message.context === "";
    assertProved(reachesAll(sent, node, rules) && sent.every(isAlike), "all get the same request");
  }
  const isElected = node.role === "leader" && before.role !== "leader";
  assertProved(!isElected || request?.type === "MsgApp", "a new leader sends an append (F1)");

  const responses = node.votes.filter(({ from }) => from !== node.id);
  const granted = responses.filter((vote) => vote.granted).length;
  return {
    member: {
      term: toRelativeTerm(node.term),
      isLeaderless: isLeaderless(node, rules),
      isNotAhead: false,
      campaign: { role: node.role, granted, rejected: responses.length - granted },
    },
    sent: request === undefined ? null : toAbstractMessage(request),
    raisesTerm: node.term > before.term,
  };
}

const isLeaderless = (node: NodeState, { electionTick }: RaftRules): boolean =>
  node.lead === noNode || node.electionElapsed >= electionTick;

function toRelativeTerm(term: Term): RelativeTerm {
  if (term < topTerm) return "lower";
  assertProved(term <= topTerm + 1, "a campaign skips no term");
  return term === topTerm ? "top" : "next";
}

const toAbstractMessage = ({ type, term, reject }: Message): AbstractMessage => ({
  type,
  term: toRelativeTerm(term),
  reject,
});

/** `EveryField` makes it a compile error to add a field that this key omits. */
function toStepKey(step: EveryField<AnyStateStep, "member" | "sent" | "raisesTerm">): string {
  const member: EveryField<AbstractMember, "term" | "isLeaderless" | "isNotAhead" | "campaign"> =
    step.member;
  const sent: EveryField<AbstractMessage, "type" | "term" | "reject"> | null = step.sent;
  const { term, isLeaderless, isNotAhead, campaign } = member;
  const votes = campaign && `${campaign.role} ${campaign.granted} ${campaign.rejected}`;
  const message = sent && `${sent.type} ${sent.term} ${sent.reject}`;
  return `${term} ${isLeaderless} ${isNotAhead} ${votes} ${message} ${step.raisesTerm}`;
}
