/**
 * Decides which members of the untimed model (model.ts) are offered a client's write, and when.
 *
 * For example, a leader of five has sent its heartbeats. A write could now go to any member, before or
 * after each heartbeat, and would then race the responses to the leader. Every one of those executions
 * ends like one in which the leader got the write from its own client, so we explore only these.
 *
 * ## Soundness
 *
 * Two arguments rewrite an execution, one after the other. partial-order.ts then reorders the result.
 *
 * | Argument above      | After it                                             |
 * | ------------------- | ---------------------------------------------------- |
 * | `mayOmitForwarding` | Only leaders get writes                              |
 * | `isPreVoteFailing`  | No write comes during a pre-vote that is sure to fail |
 *
 * Both rely on the built-in rules and on a consistent initial state, so they apply together or not at all.
 */

import { mayReceiveWrite } from "#model/cluster/apply-action.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { noNode } from "#model/raft/ids.ts";
import { lastTerm } from "#model/raft/log.ts";
import { isReductionApplicable } from "#model/reductions/applicability.ts";
import type { UntimedMessage, UntimedNode } from "./interner.ts";
import { listHandlingSteps, type UntimedCluster } from "./silence.ts";
import { findCentralMember, type UntimedMember, type UntimedState } from "./state.ts";

/** Tests whether member `i` is offered a write. */
export function mayPropose(cluster: UntimedCluster, state: UntimedState, i: number): boolean {
  if (state.budget.proposals === 0) return false;
  const { node } = state.members[i]!;
  if (!cluster.omitsForwarding) return mayReceiveWrite(node.state, cluster.memberRules[i]!);
  return node.isLeader && !isPreVoteFailing(cluster, state, node);
}

/**
 * Tests whether it suffices to give writes to leaders.
 *
 * A member that does not lead forwards or drops a write, and is not changed by that. A leader treats a
 * forwarded write like one from its own client. So take any execution of the exact model, remove the
 * forwarding, and give each write to the leader at the moment when it arrived there. Omit a write that
 * never arrived. The result is an execution too, because a message in flight can only hold up other steps.
 * Every member passes through the same states in it. More writes and losses may be left in its budget,
 * but nothing forces them to happen, so it is as fair as the original.
 *
 * This would hide a write that is forwarded in a circle forever, so that time stops. But there is no such
 * circle. A member forwards to one whose term is at least its own. If the terms are equal, that is the
 * term's leader, which never forwards in its term. In etcd 3.1 it may also be the member from which it
 * learned of the term, and which therefore entered the term earlier. The steps preserve all this, but a
 * scenario can name any member as a leader, so we test the initial state.
 */
export function mayOmitForwarding(setup: ModelSetup, exact: ClusterTransitionSystem): boolean {
  if (!isReductionApplicable("leaderWrites", setup)) return false;
  const nodes = exact.initial[0].localStates.map(({ node }) => node);
  return nodes.every(({ id, role, term, lead }) => {
    if (lead === noNode || role === "leader") return true;
    return lead !== id && nodes[lead - 1]!.term >= term;
  });
}

/**
 * Tests whether a write to `leader` can wait until the network is empty, because all that is in flight
 * belongs to a pre-vote that is sure to fail. For example, a restarted member times out before it has heard
 * from the leader, and the others ignore it.
 *
 * Take an execution in which the write comes now, up to its next empty network. No fault, repair or timeout
 * can occur in it, and no term can rise above the leader's. So it has only two kinds of steps: those of the
 * pre-vote, and those by which the leader accepts and replicates writes. Move all steps of the first kind
 * to the front, and keep the order within each kind. Every member then ends in the same state:
 *
 * - **A voter** is not changed by the request, so it takes the same steps for the writes. It also gives the
 *   same reply, as `refuses` explains.
 * - **The pre-candidate** gets only refusals. They cannot elect it, because it would have acted on a quorum of
 *   grants at once, so it sends nothing in return. They can end its campaign and raise its term as far as the
 *   leader's, but they change neither its log nor its commit index. If the leader sends it nothing, its steps
 *   are the same as before. Otherwise the first append or snapshot makes it the leader's follower with a reset
 *   timer, however many refusals it has had, and it ignores the rest of them.
 * - **Any other member** has no part in the pre-vote.
 *
 * The same members have their timers reset, so both orders are equally fair, and neither has a campaign or a
 * step-down. In between, the others pass through the same combinations of states. The pre-candidate may differ
 * in anything but its log and its commit index. But it leads in neither order, and casts no vote. Its term stays
 * at or below that of the only leader, so LeaderCompleteness compares the same logs. No violation is hidden.
 *
 * The steps of the pre-vote keep this condition true until the network is empty. partial-order.ts relies on
 * that when it concludes that the leader will not start an exchange of its own.
 */
function isPreVoteFailing(
  cluster: UntimedCluster,
  { members, messages, budget }: UntimedState,
  leader: UntimedNode,
): boolean {
  // A restart counts too. A pre-candidate that is down may miss the append, and yet get a refusal.
  const { losses, crashes, restarts, partitions, heals } = budget;
  if (losses + crashes + restarts + partitions + heals > 0) return false;
  // With two pre-votes, a voter could lose its own, forget its leader, and then grant the other.
  if (findCentralMember(messages) === null) return false;

  const isPartOfFailure = (message: UntimedMessage): boolean =>
    message.type === "MsgPreVote"
      ? refuses(cluster, members[message.to]!, message, leader)
      : isRefusal(message);
  const cannotChallengeLeader = ({ node, advance }: UntimedMember): boolean =>
    node === leader || (!node.isLeader && node.term <= leader.term && advance !== "late");
  return messages.every(isPartOfFailure) && members.every(cannotChallengeLeader);
}

/**
 * Tests whether a voter ignores or rejects a pre-vote, and will do the same after any appends of the leader.
 *
 * Its reply depends on its term, its vote, its leader, its log and its lease. If it follows the leader and
 * has an entry of the leader's term, appends leave the first three alone, and only extend its log. A request
 * whose log is too old stays so. But an append also renews the lease, so a voter that rejects now might
 * ignore then. Its reply must therefore be the one that it gives during a lease.
 *
 * All this also holds for a snapshot, and if the voter is the leader itself, or a pre-candidate of etcd 3.1
 * that has kept its leader. The reply does not depend on the voter's role.
 */
function refuses(
  cluster: UntimedCluster,
  voter: UntimedMember,
  request: UntimedMessage,
  leader: UntimedNode,
): boolean {
  const { node } = voter;
  if (node.lead !== leader.state.id || lastTerm(node.state.log) !== leader.term) return false;
  const reactions = listHandlingSteps(cluster, voter, request);
  if (reactions.length !== 1) return false;

  const { isPossibleInLease, resetsTimer, node: after, sent } = reactions[0]!;
  return isPossibleInLease && !resetsTimer && after === node && sent.every(isRefusal);
}

const isRefusal = ({ type, message }: UntimedMessage): boolean =>
  type === "MsgPreVoteResp" && message.reject;
