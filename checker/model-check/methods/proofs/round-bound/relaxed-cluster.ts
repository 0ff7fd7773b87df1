/**
 * A cluster with more executions than the exact one, and far fewer states. It bounds the election rounds
 * when messages take time. For example, the exact model tells apart three followers of a crashed leader by
 * their timers. Here, once their leases have ended, any of them may simply time out next.
 *
 * A follower's *lease* is the `electionTick` ticks after it last heard from its leader. A *collision* is a
 * timeout that expires during another election. Every exact execution without a collision has a counterpart
 * here with as many campaigns and step-downs, because each of the four differences preserves those counts:
 *
 * 1. A timer is forgotten once the lease has ended ({@link createTimerRelaxer}).
 * 2. A response is delivered at once if its time of arrival changes nothing ({@link canDeliverAtOnce}).
 * 3. Members are interchangeable, because a count does not depend on who campaigns or steps down.
 * 4. An execution ends once its leader is sure to last ({@link hasLastingLeader}).
 */

import { memoize } from "es-toolkit";

import { findCollisionLabels } from "#checker/core/exhaustive/progress/fairness.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import type { StepCache } from "#model/cluster/keys/step-cache.ts";
import { knowsLeader, type Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import {
  type ClusterState,
  type ClusterTransitionSystem,
  mapTransitions,
} from "#model/cluster/system.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { createTimeoutWithLowerBound } from "#model/raft/election.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { copyNode } from "#model/raft/update.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { isAmpleDelivery } from "#model/reductions/partial-order.ts";
import {
  arrivesBeforeDeadline,
  type Assumptions,
  checkAssumptions,
  isLeaseRenewalDue,
} from "./assumptions.ts";
import { hasLastingLeader } from "./lasting-leader.ts";

/** @throws ProofFailure if the argument above does not cover the model. */
export function createRelaxedCluster(setup: ModelSetup) {
  const assumptions = checkAssumptions(setup);
  const reductions = { symmetry: true, abstraction: "none" } as const;
  const searchConfig = overrideSearchConfig(setup.searchConfig, reductions);
  const exact = createReducedCluster({ ...setup, searchConfig });
  const relax = createMemberRelaxer(exact, assumptions);

  // A member is relaxed after every change: when it takes a step, and when a message enters its inbox.
  const relaxed: ClusterTransitionSystem = {
    ...mapTransitions(exact, (step) => ({ ...step, localState: relax(step.localState) })),
    receive(processIndex, member, message) {
      const { outcomes, refusedBy } = exact.receive(processIndex, member, message);
      const arrivals = outcomes.map((each) => ({ ...each, localState: relax(each.localState) }));
      return { outcomes: arrivals, refusedBy };
    },
  };
  return {
    ...relaxed,
    ...(assumptions.mayWrite && { findAmpleProcess: createAmpleLeaderFinder(exact, assumptions) }),
    findExcludedLabels: (state: ClusterState) => findCollisionLabels(state, exact),
    isTerminal: (state: ClusterState) => hasLastingLeader(state, assumptions),
  };
}

/** Returns a function that relaxes a member's timer, and takes all of its steps that need not wait. */
function createMemberRelaxer(cluster: ClusterTransitionSystem, assumptions: Assumptions) {
  const relaxTimer = createTimerRelaxer(assumptions);

  function findImmediateTransition(member: Member) {
    const { ample, transitions } = cluster.transitions(member.node.id - 1, member);
    return transitions.find(({ action }, index) => {
      // The exact search also takes this transition before all others (partial-order reduction).
      if (index === ample) return true;
      if (action.kind !== "deliver") return false;
      return canDeliverAtOnce(member, action.message, cluster.steps, assumptions);
    });
  }

  const relax: (member: Member) => Member = memoize(
    (exact: Member) => {
      const member = relaxTimer(exact);
      const immediate = findImmediateTransition(member);
      return immediate === undefined ? member : relax(immediate.localState);
    },
    { getCacheKey: cluster.localStateKey },
  );
  return relax;
}

/**
 * Applies difference 2 once no more writes can come, which takes the whole state to tell. If a leader
 * then has a response that could be delivered at once, only that leader's steps are explored (an *ample
 * set*, in partial-order reduction). They include that delivery, with which any execution can be made
 * to begin.
 *
 * The returned function gives that leader's index, or -1 if there is none.
 */
function createAmpleLeaderFinder(cluster: ClusterTransitionSystem, assumptions: Assumptions) {
  const withoutWrites = { ...assumptions, mayWrite: false };
  const awaitsWrite = memoizeByObject(({ inbox }: Member) =>
    inbox.some(({ message }) => message.type === "MsgProp"),
  );
  const hasImmediateDelivery = memoizeByObject(
    (member: Member) =>
      member.node.role === "leader" &&
      cluster
        .transitions(member.node.id - 1, member)
        .transitions.some(
          ({ action }) =>
            action.kind === "deliver" &&
            canDeliverAtOnce(member, action.message, cluster.steps, withoutWrites),
        ),
  );

  return ({ localStates, shared }: ClusterState): number => {
    const mayWrite = shared.remainingBudget.proposals > 0 || localStates.some(awaitsWrite);
    return mayWrite ? -1 : localStates.findIndex(hasImmediateDelivery);
  };
}

/**
 * Returns a function that keeps a member's election timer only while its lease lasts.
 *
 * A member that does not lead reads its timer for two purposes: to test its lease, and to time out. Without
 * a lease, we hold the timer at `electionTick` and leave the random timeout undecided, so that each tick may
 * or may not cause a timeout. The true value is never needed again, because a new lease resets the timer.
 */
function createTimerRelaxer(assumptions: Assumptions) {
  const { rules, mayLose } = assumptions;
  const { electionTick } = rules;
  const undecidedTimeout = createTimeoutWithLowerBound(electionTick, rules);
  const forgetTimer = memoizeByObject((node: NodeState) => {
    const hasLease = knowsLeader(node) && node.electionElapsed < electionTick;
    const electionElapsed = hasLease ? node.electionElapsed : electionTick;
    return copyNode(node, { ...undecidedTimeout, electionElapsed });
  });
  const resetTimer = memoizeByObject((node: NodeState) => copyNode(node, { electionElapsed: 0 }));

  return (member: Member): Member => {
    if (!member.up || member.node.role === "leader") return member;
    const node = forgetTimer(member.node);

    // After a restart, etcd fast-forwards the timer by too few ticks for two timeouts. Without a lease,
    // a single tick has the same outcomes as all the remaining ones: one timeout, or none.
    if (member.advancing && !knowsLeader(node)) return { ...member, node, pendingAdvanceTicks: 1 };

    // If the lease is sure to be renewed before it ends, all values of the timer behave alike.
    const isRenewalCertain = !mayLose && isLeaseRenewalDue(member, assumptions);
    return { ...member, node: isRenewalCertain ? resetTimer(node) : node };
  };
}

/**
 * Tests whether a message in the member's inbox has the same effect whenever it is delivered. An early
 * delivery then loses no execution: with fewer messages in flight, fewer timeouts count as collisions.
 */
function canDeliverAtOnce(
  member: Member,
  message: Message,
  steps: StepCache,
  assumptions: Assumptions,
): boolean {
  const { node, inbox } = member;
  if (isObsoleteResponse(node, message)) return true;
  // A client's write could come first, and change how the leader reacts to a response.
  if (node.role !== "leader" || assumptions.mayWrite) return false;

  // `isAmpleDelivery` accepts a response that only marks its sender as active, provided that the leader's
  // ticks are independent of it. They are, unless a tick checks the quorum or makes a snapshot's report due.
  const { age } = inbox.find((queued) => queued.message === message)!;
  const precedesQuorumCheck = arrivesBeforeDeadline(member, age, assumptions);
  const sendsSnapshot = node.progress.some(({ state }) => state === "snapshot");
  const { step } = steps.outcomes(node, { kind: "deliver", message })[0]!;
  return isAmpleDelivery(node, message, step, {
    areResponsesIndependent: precedesQuorumCheck && !sendsSnapshot,
    deliversBeforeTick: false,
    mayLose: assumptions.mayLose,
  });
}

/** Tests whether a response is meant for a role that its receiver has left, and cannot regain in time. */
function isObsoleteResponse({ term, role }: NodeState, message: Message): boolean {
  // In any role, the receiver adopts a higher term, except that of a granted pre-vote.
  const isGrantedPreVote = message.type === "MsgPreVoteResp" && !message.reject;
  if (message.term > term && !isGrantedPreVote) return false;

  switch (message.type) {
    case "MsgPreVoteResp":
      // A new pre-vote needs a timeout, which would be a collision while this response is in flight.
      return role !== "preCandidate";
    case "MsgVoteResp":
      // A new campaign has a higher term, in which this response is stale.
      return role !== "candidate";
    case "MsgAppResp":
    case "MsgHeartbeatResp":
      // Only a candidate can become the leader without a new term.
      return role !== "leader" && role !== "candidate";
    default:
      return false;
  }
}
