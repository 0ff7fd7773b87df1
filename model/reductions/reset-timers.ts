/**
 * Resets an election timer in advance if a message in flight is about to reset it, which merges states
 * that differ only in that timer. For example, a follower with a heartbeat in its inbox behaves the
 * same whether its timer is at 1 or at 3. It applies if every message arrives before its receiver's
 * next tick.
 *
 * Until that tick, the timer is read only to decide whether the leader lease has expired, so it is left
 * alone if it has. The step function confirms each case: the message must lead to the same state with
 * and without the early reset. Another message may be delivered first and prevent the reset, but only
 * in one of two ways:
 * - It changes the member's term or role, which also restarts the timer and chooses a new timeout.
 * - It renews a follower's lease or takes its vote, so that a vote request is refused. That restarts
 *   the timer but keeps the timeout, so a follower keeps its timeout for a vote request.
 */

import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import type { StepCache } from "#model/cluster/keys/step-cache.ts";
import { knowsLeader, type Member } from "#model/cluster/member.ts";
import { memoizeByInterned } from "#model/memoize.ts";
import { createTimeoutWithLowerBound } from "#model/raft/election.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";

/** Returns a function that resets the parts of a member's timer that a delivery will reset. */
export function createEarlyTimerReset(
  rules: RaftRules,
  steps: StepCache,
): (member: Member) => Member {
  const deliver = (node: NodeState, message: Message): string =>
    steps
      .outcomes(node, { kind: "deliver", message })
      .map(({ step }) => nodeStateKey(step.node))
      .join("|");

  const prepareResets = memoizeByInterned((node: NodeState) => {
    const restarted = { ...node, electionElapsed: 0 };
    const redrawn = { ...restarted, ...createTimeoutWithLowerBound(rules.electionTick, rules) };
    const findReset = memoizeByInterned((message: Message): NodeState => {
      const mayRedraw = node.role !== "follower" || message.type !== "MsgVote";
      const candidates = mayRedraw ? [redrawn, restarted] : [restarted];
      return candidates.find((reset) => deliver(reset, message) === deliver(node, message)) ?? node;
    });
    return { restarted, redrawn, findReset };
  });

  return (member) => {
    const { node, inbox, pendingAdvanceTicks, advancing } = member;
    const hasExpiredLease = knowsLeader(node) && node.electionElapsed >= rules.electionTick;
    const ticksAtAnyTime = pendingAdvanceTicks > 0 || advancing;
    if (inbox.length === 0 || node.role === "leader" || hasExpiredLease || ticksAtAnyTime)
      return member;
    const { restarted, redrawn, findReset } = prepareResets(node);
    const resets = inbox.map(({ message }) => findReset(message));
    if (resets.includes(redrawn)) return { ...member, node: redrawn };
    return resets.includes(restarted) ? { ...member, node: restarted } : member;
  };
}

/**
 * Forgets how long a member has waited beyond the shortest election timeout, so that its timer may
 * expire on any later tick, or never. This only adds executions, so it is sound for invariants,
 * which read no timer. A violation is reported only if a concrete execution follows its path.
 */
export function relaxTimeout(member: Member, rules: RaftRules): Member {
  const { node, up } = member;
  const { electionTick } = rules;
  if (!up || node.role === "leader" || node.timeout <= electionTick) return member;
  const timer = createTimeoutWithLowerBound(electionTick, rules);
  const electionElapsed = Math.min(node.electionElapsed, electionTick);
  return { ...member, node: { ...node, ...timer, electionElapsed } };
}
