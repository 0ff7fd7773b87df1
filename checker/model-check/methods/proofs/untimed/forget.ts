/**
 * Erases from an untimed state (model.ts) what no later step will read, so that more states are equal.
 *
 * For example, member 1 wins an election with the votes of 2 and 3, or with those of 4 and 5. Once
 * the network is empty, nothing depends on which it was, but the two states differ in `vote`.
 *
 * ## Soundness
 *
 * **Responses.** Terms never decrease, a later campaign has a higher term, and only a tick starts a
 * pre-vote. So a response that belongs to an earlier term or a finished campaign is ignored now, and
 * stays ignored until the network is empty. It is dropped at once.
 *
 * **Tallies.** Once the network is empty, a candidate gets no more responses, and its next campaign
 * starts a new tally. It then acts as a follower without a leader does, and is replaced by one.
 *
 * **Votes.** Once the network is empty, every later request is for a term above its sender's present
 * one. If the member that got a vote has reached the voter's term, it never asks for that vote
 * again, so it matters only that the voter has voted. In the lowest term of the cluster not even
 * that matters, because nobody can ask for a vote in it. Both are recorded as a vote for oneself.
 *
 * No single step can show that a user's module behaves like this, so it keeps all three.
 */

import { noNode, type NodeId } from "#model/raft/ids.ts";
import { isResponseType } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { ProofFailure } from "#checker/core/findings/method.ts";
import type { UntimedMessage, UntimedNode } from "./interner.ts";
import { hasRunningLeader, listHandlingSteps, type UntimedCluster } from "./silence.ts";
import { copyUntimedMember, memberWithId, type UntimedMember, type UntimedState } from "./state.ts";

/**
 * Drops obsolete responses, tallies and votes. It also forgets the timer of each member that has no
 * running leader, and expired leases once the network is empty (silence.ts).
 */
export function forgetPast(cluster: UntimedCluster, state: UntimedState): UntimedState {
  const messages: UntimedMessage[] = [];
  for (const message of state.messages) {
    if (!isObsolete(cluster, message, state.members[message.to]!)) messages.push(message);
  }

  const members = state.members.slice();
  for (let i = 0; i < members.length; i += 1) {
    const member = members[i]!;
    const ticksSinceReset = hasRunningLeader(member, state.members)
      ? member.ticksSinceReset
      : cluster.tickLimit;
    if (messages.length === 0) {
      const node = forgetElection(cluster, member.node, state.members);
      members[i] = copyUntimedMember(member, { node, ticksSinceReset, isLeaseExpired: false });
    } else if (ticksSinceReset !== member.ticksSinceReset) {
      members[i] = copyUntimedMember(member, { ticksSinceReset });
    }
  }
  return { members, messages, budget: state.budget };
}

function forgetElection(
  cluster: UntimedCluster,
  node: UntimedNode,
  members: readonly UntimedMember[],
): UntimedNode {
  if (cluster.steps.isModule) return node;
  const { id, vote } = node.state;
  return endElection(cluster, node, mayVoteBeRead(node, members) ? vote : id);
}

/** Returns a node without its campaign, and with its vote replaced by `vote`. */
export function endElection(
  { memberRules, steps }: Pick<UntimedCluster, "memberRules" | "steps">,
  node: UntimedNode,
  vote: NodeId,
): UntimedNode {
  const known = node.afterElection[vote];
  if (known !== undefined) return known;

  // A pre-candidate of etcd 3.1 carries its tally into its next campaign, so that must be kept.
  const { preVote, preCandidateKeeps } = memberRules[node.state.id - 1]!;
  const keepsRole = node.isLeader || (preVote && preCandidateKeeps !== "neither");
  const ended: Partial<NodeState> = keepsRole ? { vote } : { vote, role: "follower", votes: [] };
  return (node.afterElection[vote] = steps.interner.internNode({ ...node.state, ...ended }));
}

/** Tests whether a later request can depend on whom a node has voted for, or on its having no vote. */
function mayVoteBeRead({ term, state }: UntimedNode, members: readonly UntimedMember[]): boolean {
  if (state.vote === noNode) return members.some((other) => other.node.term < term);
  // A candidate that has lost its disk is in a lower term, and may ask for the same vote again.
  return memberWithId(members, state.vote).node.term < term;
}

/**
 * Tests whether a message is a response that is ignored now and until the network is empty.
 *
 * @throws ProofFailure if the receiver acts on a response that it should ignore.
 */
export function isObsolete(
  cluster: UntimedCluster,
  message: UntimedMessage,
  receiver: UntimedMember,
): boolean {
  if (cluster.steps.isModule || !isResponseType(message.type)) return false;
  if (raisesTerm(message, receiver.node.term) || isAwaited(message, receiver)) return false;

  const isIgnored = listHandlingSteps(cluster, receiver, message).every(
    ({ node, sent, resetsTimer }) => node === receiver.node && sent.length === 0 && !resetsTimer,
  );
  if (!isIgnored)
    throw new ProofFailure(
      "it does not cover a member that acts on a response to an earlier campaign or term",
    );
  return true;
}

function isAwaited(response: UntimedMessage, { node, advance }: UntimedMember): boolean {
  // After a restart, etcd advances the timer. If that is "late" (state.ts), it can start a pre-vote
  // before the response arrives.
  if (response.type === "MsgPreVoteResp") return node.role === "preCandidate" || advance === "late";
  if (response.term !== node.term) return false;
  return response.type !== "MsgVoteResp" || node.role === "candidate";
}

/** Tests whether a response moves its receiver to a higher term. A granted pre-vote never does. */
export const raisesTerm = (response: UntimedMessage, receiverTerm: number): boolean =>
  response.term > receiverTerm && (response.type !== "MsgPreVoteResp" || response.message.reject);
