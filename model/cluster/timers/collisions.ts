/**
 * Defines collisions, and the assumption that they do not recur forever.
 *
 * A collision is an election timeout that expires while another election is under way: a vote or
 * pre-vote message, or a new leader's first append, is in flight. If messages take time, a scheduler
 * that picks the timeouts can split every vote. Raft randomizes its timeouts to make that improbable
 * (Raft §5.2), and the assumption of fair timeouts stands in for this randomness.
 *
 * The assumption does not cover collisions that the network can force whichever timeouts the members
 * choose (see checker/core/exhaustive/progress/fairness.ts).
 */

import { isEqual, pick } from "es-toolkit";

import type { NetworkModel } from "#model/cluster/config.ts";
import { awaitsDisk } from "#model/cluster/faults/power-loss.ts";
import type { StepCache } from "#model/cluster/keys/step-cache.ts";
import type { ModelMemberTransition } from "#model/cluster/member-transition.ts";
import { canReach, type Member } from "#model/cluster/member.ts";
import { isElectionType, isMessageType } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { copyWith } from "#model/raft/update.ts";

/**
 * Tests whether liveness assumes that an execution has finitely many collisions. A synchronous
 * network needs no such assumption, because no member ticks while a message is in flight.
 */
export const assumesFairTimeouts = ({ delay, fairTimeouts }: NetworkModel): boolean =>
  typeof delay === "number" && fairTimeouts !== false;

/**
 * Tests whether a vote or pre-vote message, or a new leader's first append, is in flight to this
 * member.
 */
export const awaitsElectionMessage = ({ node, inbox }: Member): boolean =>
  inbox.some(({ message: { type, term, from } }) =>
    type === "MsgApp"
      ? term > node.term || (term === node.term && node.lead !== from)
      : isElectionType(type),
  );

/** Tests whether a module's custom message is in flight to this member. */
export const awaitsOwnMessage = ({ inbox }: Member): boolean =>
  inbox.some(({ message }) => !isMessageType(message.type));

/**
 * The most messages that we simulate, in case members keep responding forever. An election needs far
 * fewer.
 */
const maxDeliveries = 200;

/**
 * Returns the fields that an election changes. A follower does not campaign, so whatever a module keeps
 * in a follower's `votes` is ignored.
 */
const pickElectionFields = (node: NodeState): unknown =>
  pick(node, ["term", "role", "vote", node.role === "follower" ? "lead" : "votes"]);

/**
 * Tests whether a timeout would be a collision. The name of a module's custom message does not say what
 * it does. So if one is in flight, we simulate the delivery of all messages and their replies. An
 * election is under way if that changes a member's term, role, vote, count of votes or leader.
 */
export function isElectionUnderWay(members: readonly Member[], steps: StepCache): boolean {
  if (members.some(awaitsElectionMessage)) return true;
  if (!members.some(awaitsOwnMessage)) return false;

  const nodes = members.map(({ node, up }) => (up ? node : null));
  const queue = members.flatMap(({ inbox }) => inbox.map(({ message }) => message));
  for (let i = 0; i < Math.min(queue.length, maxDeliveries); i += 1) {
    const message = queue[i]!;
    const receiver = message.to;
    const before = nodes[receiver - 1];
    if (!before || awaitsDisk(before)) continue;
    const { node, sent } = steps.outcomes(before, { kind: "deliver", message })[0]!.step;
    if (!isEqual(pickElectionFields(before), pickElectionFields(node))) return true;
    nodes[receiver - 1] = node;
    queue.push(...sent.filter(({ to }) => canReach(members, receiver, to)));
  }
  return false;
}

/**
 * Marks the outcomes of one input as a _draw_: a choice that chance makes, and not the scheduler.
 * Liveness needs that distinction only under the assumption of fair timeouts.
 */
export function markAsDraw(
  outcomes: ModelMemberTransition[],
  network: NetworkModel,
): ModelMemberTransition[] {
  if (outcomes.length < 2 || !assumesFairTimeouts(network)) return outcomes;
  // No other member notices an isolated member's timeout, and a budget may refuse its campaign.
  if (outcomes[0]!.localState.isolated) return outcomes;

  const draw = { outcomeCount: outcomes.length };
  return outcomes.map((outcome) => copyWith(outcome, { draw }));
}
