/**
 * Resets an election timer in advance if a message in flight is about to reset it, which merges
 * states that differ only in that timer. It applies if every message arrives before its receiver's
 * next tick.
 *
 * Until that tick, the timer is read only to decide whether the leader lease has expired, so it is
 * left alone if it has. The step function confirms each case: the message must lead to the same
 * state with and without the early reset. Another message may be delivered first and prevent the
 * reset, but only in one of two ways:
 * - It changes the member's term or role, which also restarts the timer and draws a new timeout.
 * - It renews a follower's lease or takes its vote, so that a vote request is refused. That
 *   restarts the timer but keeps the timeout, so a follower keeps its timeout for a vote request.
 */

import { knowsLeader, nodeStateKey } from "../cluster/member.ts";
import type { Member } from "../cluster/member.ts";
import type { StepCache } from "../cluster/step-cache.ts";
import { createTimeoutWithLowerBound } from "../raft/election.ts";
import type { Message } from "../raft/message.ts";
import type { NodeState } from "../raft/node.ts";
import type { RaftRules } from "../raft/rules.ts";

/** Returns the member with the parts of its election timer reset that a delivery will reset. */
export function resetTimerEarly(member: Member, rules: RaftRules, steps: StepCache): Member {
  const { node, inbox, pendingAdvanceTicks, advancing } = member;
  const hasExpiredLease = knowsLeader(node) && node.electionElapsed >= rules.electionTick;
  const ticksAtAnyTime = pendingAdvanceTicks > 0 || advancing;
  if (inbox.length === 0 || node.role === "leader" || hasExpiredLease || ticksAtAnyTime)
    return member;

  const deliver = (receiver: NodeState, message: Message): string =>
    steps
      .outcomes(receiver, { kind: "deliver", message })
      .map(({ step }) => nodeStateKey(step.node))
      .join("|");
  const hasSameResult = (other: NodeState, message: Message): boolean =>
    deliver(other, message) === deliver(node, message);
  const messages = inbox.map(({ message }) => message);
  const restarted = { ...node, electionElapsed: 0 };
  const redrawn = { ...restarted, ...createTimeoutWithLowerBound(rules.electionTick, rules) };
  const redraws = (message: Message): boolean =>
    (node.role !== "follower" || message.type !== "MsgVote") && hasSameResult(redrawn, message);
  if (messages.some(redraws)) return { ...member, node: redrawn };
  if (messages.some((message) => hasSameResult(restarted, message)))
    return { ...member, node: restarted };
  return member;
}
