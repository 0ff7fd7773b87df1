/**
 * Deliveries that may come first: a partial-order reduction. A delivery is *ample* if it sends nothing, no
 * property can see it, and it commutes with everything that may happen before it. The explorer then takes
 * it at once: what an execution does before the delivery, it can do after it, with the same campaigns,
 * elections and step-downs at the same ticks. This ends, as each ample delivery leaves one message less.
 *
 *  1. An ignored message of a lower term. Terms never decrease, so it stays ignored whatever comes first. A
 *     loss in its place only leaves less to lose later.
 *  2. With fifo channels, delay 0, and nobody who proposes or transfers: a response of the member's own term
 *     that changes nothing but `recentActive` of its sender. Only ticks read `recentActive`, and the member
 *     cannot tick before the delivery. Another message that comes first may
 *      - raise the term or end the leadership: the response is then ignored, and `recentActive` is gone in
 *        either order;
 *      - advance another member's progress, which the response does not touch;
 *      - elect the member, where responses to a decided campaign do not count. Only the sender's own messages
 *        change its progress, and they come later. If the response may be lost, alone or with the member's
 *        links, it must change nothing at all: a loss leaves `recentActive` as it was.
 *  3. With delay 0: a granted pre-vote at a member that is not asking for pre-votes. It carries a higher
 *     term but raises none. Only a tick could make the member ask, and that cannot come first. If another
 *     message raises the term, this one is ignored.
 *
 * While a restarted member has a tick advance pending, the delay does not hold them back: only messages of the
 * first kind are ample then.
 */

import { produce } from "immer";

import { maxDelayTicks } from "../cluster/config.ts";
import type { RaftStepResult } from "../raft/inputs.ts";
import type { Message, MessageType } from "../raft/message.ts";
import type { MemberTransition } from "../cluster/member-transition.ts";
import { nodeStateKey } from "../cluster/member.ts";
import type { Member } from "../cluster/member.ts";
import type { TransitionContext } from "../cluster/transitions.ts";
import type { NodeState } from "../raft/node.ts";

const answers: readonly MessageType[] = [
  "MsgAppResp",
  "MsgHeartbeatResp",
  "MsgVoteResp",
  "MsgPreVoteResp",
];

/** The preconditions of cases 2 and 3 above. */
export interface AmpleConditions {
  readonly areResponsesIndependent: boolean;
  readonly deliversBeforeTick: boolean;
  readonly mayLose: boolean;
}

/** Returns the index of the first ample transition, or null. */
export function findAmpleTransition(
  processIndex: number,
  member: Member,
  transitions: readonly MemberTransition[],
  { searchConfig, hasBudget, isTarget, steps, changes, faultConfig }: TransitionContext,
): number | null {
  // Nothing else can happen to a member during its tick advance, so a tick without effect is ample.
  if (member.advancing) {
    const isQuiet = transitions.every(
      ({ sent, sharedEffect }) => sent.length === 0 && sharedEffect === null,
    );
    return transitions.length === 1 && isQuiet ? 0 : null;
  }
  // A pause disables the member's deliveries, so it commutes with none of them.
  const mayPause = faultConfig.pauseTicks !== undefined && hasBudget("partitions");
  if (mayPause && isTarget(processIndex)) return null;
  const mayChangeMembers = changes.length > 0 && searchConfig.network.delay !== "sync";
  // A response to a heartbeat may confirm a read that comes later (etcd#20418).
  const mayBeAsked =
    hasBudget("proposals") || hasBudget("transfers") || hasBudget("reads") || mayChangeMembers;
  const deliversBeforeTick =
    maxDelayTicks(searchConfig.network) === 0 && member.pendingAdvanceTicks === 0;
  const mayLose = hasBudget("losses") || (isTarget(processIndex) && hasBudget("partitions"));
  const areResponsesIndependent =
    searchConfig.network.order === "fifo" && deliversBeforeTick && !mayBeAsked;
  const found = transitions.findIndex(({ action }) => {
    if (action.kind !== "deliver") return false;
    const [outcome, ...others] = steps.outcomes(member.node, {
      kind: "deliver",
      message: action.message,
    });
    if (outcome === undefined || others.length > 0) return false;
    return isAmpleDelivery(member.node, action.message, outcome.step, {
      areResponsesIndependent,
      deliversBeforeTick,
      mayLose,
    });
  });
  return found === -1 ? null : found;
}

export function isAmpleDelivery(
  node: NodeState,
  message: Message,
  step: RaftStepResult,
  { areResponsesIndependent, deliversBeforeTick, mayLose }: AmpleConditions,
): boolean {
  if (step.sent.length > 0 || step.panic !== null) return false;
  const isLocal = message.term === 0;
  if (!isLocal && message.term < node.term) return nodeStateKey(step.node) === nodeStateKey(node);
  const isGrantedPreVote = message.type === "MsgPreVoteResp" && !message.reject;
  if (message.term > node.term && isGrantedPreVote && node.role !== "preCandidate") {
    return deliversBeforeTick && nodeStateKey(step.node) === nodeStateKey(node);
  }
  const isOwnAnswer = message.term === node.term && answers.includes(message.type);
  const after = mayLose ? node : heardFrom(node, message);
  return isOwnAnswer && areResponsesIndependent && nodeStateKey(step.node) === nodeStateKey(after);
}

/** Returns the node with the message's sender marked as recently active. */
const heardFrom = (node: NodeState, { from, type }: Message): NodeState =>
  produce(node, (draft) => {
    const isCounted = type === "MsgAppResp" || type === "MsgHeartbeatResp";
    const progress = draft.progress.find(({ id }) => id === from);
    if (isCounted && progress !== undefined) progress.recentActive = true;
  });
