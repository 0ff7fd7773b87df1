/**
 * Partial-order reduction for the untimed model (model.ts): explores one order of steps in place of
 * many that lead to the same state.
 *
 * For example, a leader sends heartbeats to four followers. They can arrive in 24 orders, and so can
 * the responses, but every order ends in the same state. The search needs only one of them.
 *
 * ## Soundness
 *
 * The reduction applies only while all traffic goes through one *central member*: it sent every request
 * in flight, and will receive every other message. Usually it is the leader or a candidate. No clock
 * ticks while a message is in flight, and a member that gets a request only responds to the sender
 * (step-assumptions.ts checks this). So the other members cannot affect each other.
 *
 * There are three cases. The argument for each stands above the function that implements it.
 * 1. A request is in flight: explore only the steps of its receiver.
 * 2. Only responses are in flight: explore only the steps of the central member.
 * 3. Only responses are in flight, and they commute: deliver only the oldest.
 *
 * `state.budget` counts the faults, repairs and writes that may still happen. Members are given by
 * their indexes in `state.members`.
 */

import { noNode } from "#model/raft/ids.ts";
import { lastIndex } from "#model/raft/log.ts";
import { isResponseType } from "#model/raft/message.ts";
import { endElection, raisesTerm } from "./forget.ts";
import type { UntimedNode, UntimedStep } from "./interner.ts";
import { listHandlingSteps, type UntimedCluster } from "./silence.ts";
import {
  allMembers,
  findCentralMember,
  hasMember,
  noMembers,
  onlyMember,
  type MemberSet,
  type UntimedEdge,
  type UntimedState,
} from "./state.ts";
import { listOldestDeliveries, listStepsOf } from "./transitions.ts";
import { mayPropose } from "./writes.ts";

type Reduction =
  | { readonly kind: "none" }
  | { readonly kind: "receiverFirst"; readonly receiver: number }
  | { readonly kind: "centralFirst"; readonly central: number }
  | { readonly kind: "oldestResponseFirst" };

/** Lists the edges from a state that the search must explore. */
export function listNecessaryEdges(cluster: UntimedCluster, state: UntimedState): UntimedEdge[] {
  const reduction = chooseReduction(cluster, state);
  switch (reduction.kind) {
    case "none":
      return listStepsOf(cluster, state, allMembers);
    case "receiverFirst":
      return listStepsOf(cluster, state, onlyMember(reduction.receiver));
    case "centralFirst":
      return listStepsOf(
        cluster,
        state,
        selectCentralAndItsReceivers(cluster, state, reduction.central),
      );
    case "oldestResponseFirst":
      return listOldestDeliveries(cluster, state);
  }
}

/**
 * Returns the same edges as {@link listNecessaryEdges} if all that can happen next is the delivery of
 * one message. Otherwise returns null, without the cost of listing them. model.ts uses this to skip
 * over states that leave no choice, so returning null is always safe.
 */
export function listForcedDeliveries(
  cluster: UntimedCluster,
  state: UntimedState,
): UntimedEdge[] | null {
  const { members, budget } = state;
  if (budget.losses > 0) return null;
  const reduction = chooseReduction(cluster, state);
  if (reduction.kind === "oldestResponseFirst") return listOldestDeliveries(cluster, state);
  if (reduction.kind !== "receiverFirst") return null;

  const { receiver } = reduction;
  const mayFail = members[receiver]!.isTarget && budget.crashes + budget.partitions > 0;
  if (mayFail || mayPropose(cluster, state, receiver)) return null;
  return listStepsOf(cluster, state, onlyMember(receiver));
}

function chooseReduction(cluster: UntimedCluster, state: UntimedState): Reduction {
  const central = findCentralMember(state.messages);
  if (
    central === null ||
    mayStartOtherExchange(cluster, state, central) ||
    mayCentralReconnect(state, central)
  )
    return { kind: "none" };

  if (state.messages.some(({ isRequest, type }) => isRequest || !isResponseType(type))) {
    const receiver = findFirstReceiver(cluster, state, central);
    return receiver === null ? { kind: "none" } : { kind: "receiverFirst", receiver };
  }

  // Cases 2 and 3 assume that only the central member can get a write. They also rely on how the
  // built-in rules handle a whole series of responses, which the tests of single steps cannot show for
  // a user's module.
  const mayOthersGetWrite = state.budget.proposals > 0 && !cluster.omitsForwarding;
  if (mayOthersGetWrite || cluster.steps.isModule) return { kind: "none" };
  if (mayOldestResponseGoFirst(cluster, state, central)) return { kind: "oldestResponseFirst" };
  return { kind: "centralFirst", central };
}

/** Tests whether another member may start an exchange of its own before the network is empty. */
function mayStartOtherExchange(
  cluster: UntimedCluster,
  state: UntimedState,
  central: number,
): boolean {
  const { members, messages, budget } = state;
  // etcd fast-forwards the election timer after a restart. If that is "late", it can start a campaign.
  if (members.some(({ advance }) => advance === "late")) return true;

  const mayWrite = budget.proposals > 0 || messages.some(({ type }) => type === "MsgProp");
  if (!mayWrite) return false;
  // Only the central member gets votes, so no other member becomes a leader before the network is empty.
  if (cluster.omitsForwarding)
    return members.some((_, i) => i !== central && mayPropose(cluster, state, i));
  // In a module, any member may act on a write. The built-in rules pass the write to the member's leader.
  if (cluster.steps.isModule) return true;
  const centralId = members[central]!.node.state.id;
  return members.some(({ node }) => node.lead !== noNode && node.lead !== centralId);
}

/**
 * Tests whether a partition of the central member may heal. The order of steps then matters, because a
 * response that is sent before the heal is lost, while the same response arrives if it is sent
 * afterwards.
 */
const mayCentralReconnect = ({ members, budget }: UntimedState, central: number): boolean =>
  budget.heals > 0 && (budget.partitions > 0 || members[central]!.isolated);

/**
 * Case 1: finds a member that has a request waiting, and whose steps can precede all others.
 *
 * Only the central member sends to that member, and links are FIFO, so no other message can overtake
 * the request. Any execution can therefore be reordered to start with the receiver's step, and every
 * member still takes the same steps.
 *
 * The reordering skips the states in which other members have moved and the receiver has not. If such a
 * state violates an invariant, the violation must still be visible after the receiver's step. So the step
 * must be *monotonic*: a leader stays unchanged, and any other member keeps its entries and its commits.
 *
 * A monotonic step may raise the receiver's term, which can hide a violation of LeaderCompleteness. But
 * only a leader other than the central member can be at fault then, and that leader already has its
 * role and its log in the present state.
 */
function findFirstReceiver(
  cluster: UntimedCluster,
  state: UntimedState,
  central: number,
): number | null {
  const { members, messages, budget } = state;
  // If the central member crashes and restarts, an early response is lost, while a late response
  // arrives. Both orders are equivalent only if the restarted central member ignores the response. The
  // built-in rules do so unless the response has a higher term. Of a module, we cannot know.
  const mayCentralRestart = budget.restarts > 0 && (budget.crashes > 0 || !members[central]!.up);
  if (mayCentralRestart && cluster.steps.isModule) return null;
  const centralTerm = members[central]!.node.term;
  const mayGoFirst = ({ isMonotonic, sent }: UntimedStep): boolean => {
    const mattersAfterRestart =
      mayCentralRestart && sent.some((response) => raisesTerm(response, centralTerm));
    return isMonotonic && !mattersAfterRestart;
  };

  // Only the oldest request for each member can arrive next.
  let examined = noMembers;
  for (const message of messages) {
    const receiver = message.to;
    if (receiver === central || hasMember(examined, receiver)) continue;
    examined |= onlyMember(receiver);
    if (listHandlingSteps(cluster, members[receiver]!, message).every(mayGoFirst)) return receiver;
  }
  return null;
}

/**
 * Case 2: returns the members whose steps are explored while only responses are in flight.
 *
 * Until the central member takes a step, the other members can only fail or be repaired. Postponing
 * those events until after the central member's step changes nothing, with one exception. A member that
 * restarts or reconnects first receives what the central member sends in that step, and would otherwise
 * miss it. The step may also be a write, which the central member sends to everyone.
 */
function selectCentralAndItsReceivers(
  cluster: UntimedCluster,
  state: UntimedState,
  central: number,
): MemberSet {
  const { members, messages, budget } = state;
  let selected = onlyMember(central);
  const mayRepair = budget.restarts + budget.heals > 0;
  if (!mayRepair) return selected;
  if (mayPropose(cluster, state, central)) return allMembers;

  for (const response of messages) {
    for (const { sent } of listHandlingSteps(cluster, members[central]!, response)) {
      for (const { to } of sent) selected |= onlyMember(to);
    }
  }
  return selected;
}

/** Case 3: tests whether every execution can be reordered to start with the oldest response. */
function mayOldestResponseGoFirst(
  cluster: UntimedCluster,
  state: UntimedState,
  central: number,
): boolean {
  const { members, messages, budget } = state;
  const { node } = members[central]!;
  // A higher term makes the central member step down, so it matters which responses it has handled by then.
  if (messages.some((response) => raisesTerm(response, node.term))) return false;

  // What a leader sends for a write depends on the responses that it has handled. A candidate can get a
  // write only once it has won, and it then ignores the remaining votes.
  if (mayPropose(cluster, state, central)) return false;

  const oldest = messages[0]!;
  const reactions = listHandlingSteps(cluster, members[central]!, oldest);
  const mayFaultIntervene = budget.crashes + budget.restarts + budget.partitions + budget.heals > 0;

  if (node.isLeader) {
    // A leader that stays leader, and has nothing left to commit, has an independent exchange with
    // each follower. Steps of different exchanges commute.
    const staysLeader =
      !mayFaultIntervene && members.every((other) => other.node.term <= node.term);
    const hasCommittedLog = node.state.commit === lastIndex(node.state.log);
    const repliesOnlyToSender = ({ sent }: UntimedStep) =>
      sent.every(({ to }) => to === oldest.from);
    return staysLeader && hasCommittedLog && reactions.every(repliesOnlyToSender);
  }

  // No set of votes both wins and loses, so a campaign has the same result in any order.
  if (!mayFaultIntervene) return true;
  // A fault may come before or after the campaign is decided, and both orders must be explored. Counting
  // a vote that decides nothing keeps both possible, because the deciding vote can still be delayed.
  return reactions.every((step) => onlyCountsVote(cluster, node, step));
}

/** Tests whether a step changes only the part of a node that is erased when its election ends. */
function onlyCountsVote(cluster: UntimedCluster, before: UntimedNode, step: UntimedStep): boolean {
  const { id } = before.state;
  return (
    !step.resetsTimer && endElection(cluster, step.node, id) === endElection(cluster, before, id)
  );
}
