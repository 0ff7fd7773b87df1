/**
 * Defines collisions, and the assumption that they do not recur forever.
 *
 * A collision is an election timeout that expires while another election is under way: a vote or
 * pre-vote message, or a new leader's first append, is in flight. If messages take time, a scheduler
 * that picks the timeouts can split every vote. Raft randomizes its timeouts to make that
 * improbable (Raft §5.2), and the assumption of fair timeouts stands in for this randomness. The
 * checker drops it for rules and timers that lack such randomness.
 *
 * Rules can also lose their randomness on the way, as when a backoff reaches its cap. So a cycle with
 * collisions is excused only if chance decides one of its steps, at a member that is not isolated.
 */

import { isElectionType } from "../raft/message.ts";
import type { NetworkModel } from "./config.ts";
import { edgeLabelFlags } from "./edge-labels.ts";
import type { ModelMemberTransition } from "./member-transition.ts";
import type { Member } from "./member.ts";

/**
 * Tests whether liveness assumes that an execution has finitely many collisions. A synchronous
 * network needs no such assumption, because no member ticks while a message is in flight.
 */
export const assumesFairTimeouts = ({ delay, fairTimeouts }: NetworkModel): boolean =>
  typeof delay === "number" && fairTimeouts !== false;

/** Tests whether a message of an election is in flight to this member. */
export function awaitsElectionMessage({ node, inbox }: Member): boolean {
  return inbox.some(({ message: { type, term, from } }) => {
    if (type === "MsgApp") return term > node.term || (term === node.term && node.lead !== from);
    return isElectionType(type);
  });
}

/** Labels the outcomes of one input as a matter of chance, if they differ. Nodes must be interned. */
export function labelChance(
  outcomes: ModelMemberTransition[],
  network: NetworkModel,
): ModelMemberTransition[] {
  if (outcomes.length < 2 || !assumesFairTimeouts(network)) return outcomes;
  const { node, isolated } = outcomes[0]!.localState;
  if (isolated || outcomes.every(({ localState }) => localState.node === node)) return outcomes;
  return outcomes.map((each) => ({ ...each, edgeLabels: each.edgeLabels | edgeLabelFlags.chance }));
}
