/**
 * Models the *rolling restart* by which an operator upgrades a cluster. The operator waits until the
 * cluster is healthy, stops one old member, starts it again with the new version after any time, and
 * waits again. Nothing else fails.
 *
 * A transition can read only its own member, but health depends on all of them. So the operator's
 * transitions get a label, and the cluster excludes that label in the states in which the operator
 * would wait.
 */

import type { ClusterAction } from "#model/cluster/actions.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { extendEffect } from "#model/cluster/member-transition.ts";
import { knowsLeader, type Member } from "#model/cluster/member.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import {
  mapTransitions,
  type ClusterState,
  type ClusterTransitionSystem,
} from "#model/cluster/system.ts";
import { versionOf } from "#model/cluster/variants/upgrades.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";

const { byOperator, stopsLeader, earlyTimeout, resignation, stepDown, tickOfPair } = edgeLabelFlags;

/**
 * Lets a cluster's crashes and transfers occur only when a rolling restart would cause them.
 *
 * A scenario with a transfer tests the healthy mixed-version cluster between two restarts. The transfer
 * is then the operator's last action, and only later step-downs count. To keep the search small, we
 * restrict the steps that lead there: only the first restart may be the leader's, and timeouts are as
 * long as possible while a leader runs.
 */
export function withRollingRestart(
  cluster: ClusterTransitionSystem,
  { upgrades, budgets, members: size }: Scenario,
): ClusterTransitionSystem {
  const isPair = size === 2;

  function findExcludedLabels({ localStates: members, shared }: ClusterState): number {
    // A pair has no quorum while one member is down, so it is searched only with restarts that take no time.
    if (isPair && members.some(({ up }) => !up)) return byOperator | tickOfPair;

    // The transfer is the operator's last action.
    const awaitsTransfer = Boolean(shared.remainingBudget.transfers);
    if (budgets.transfers && !awaitsTransfer) return byOperator;

    // The operator waits for a healthy cluster.
    const leader = members.find(({ up, node }) => up && node.role === "leader");
    if (leader === undefined) return byOperator;
    const timeouts = awaitsTransfer ? earlyTimeout : 0;
    if (!isHealthy(members, leader)) return timeouts | byOperator;

    // It may now stop a member. In a scenario with a transfer, the leader can only be the first, and with
    // "leaderLast" only the last.
    const old = members.filter(({ node }) => versionOf(node) === "old");
    const sparesLeader = awaitsTransfer
      ? old.length < members.length
      : upgrades === "leaderLast" && old.some((each) => each !== leader);
    return sparesLeader ? timeouts | stopsLeader : timeouts;
  }

  function labelAction(action: ClusterAction, member: Member): number {
    const { id, role } = member.node;
    if (action.kind === "transfer") return byOperator;
    if (action.kind === "crash") return byOperator | (role === "leader" ? stopsLeader : 0);
    if (!("fires" in action && action.fires)) return 0;
    // The longest timeout must still expire, or time would stop.
    const { transitions } = cluster.transitions(id - 1, member);
    const mayWait = transitions.some((other) => "fires" in other.action && !other.action.fires);
    return mayWait ? earlyTimeout : 0;
  }

  const labeled = mapTransitions(cluster, (transition, member) => {
    const ofPair = isPair && transition.kind === "tick" ? tickOfPair : 0;
    const edgeLabels = transition.edgeLabels | labelAction(transition.action, member) | ofPair;
    // All members of a healthy mixed-version cluster are running, so a failed quorum check counts as a
    // step-down too.
    if (budgets.transfers && edgeLabels & resignation)
      return { ...extendEffect(transition, { stepDowns: 1 }), edgeLabels: edgeLabels | stepDown };
    return { ...transition, edgeLabels };
  });
  const guard: typeof cluster.guard = (shared, effect) =>
    cluster.guard(shared, shared.remainingBudget.transfers ? { ...effect, stepDowns: 0 } : effect);
  return { ...labeled, findExcludedLabels, guard };
}

/** What the user is told to wait for. It must say what {@link isHealthy} tests. */
export const healthyCondition = "all members have the leader's log and have just heard from it";

function isHealthy(members: readonly Member[], { node: leader }: Member): boolean {
  return members.every((member) => {
    const { lead, term, log } = member.node;
    const follows = member.up && lead === leader.id && term === leader.term;
    if (!follows || member.node === leader) return follows;
    return (
      hasJustHeard(member) &&
      lastIndex(log) === lastIndex(leader.log) &&
      lastTerm(log) === lastTerm(leader.log)
    );
  });
}

/**
 * etcd fast-forwards its election timer after a restart. Until a heartbeat has reset that timer, stopping the
 * next member can cause an election. So it is not enough that all members run and have the leader's log.
 */
const hasJustHeard = ({ pendingAdvanceTicks, node }: Member): boolean =>
  pendingAdvanceTicks === 0 && node.electionElapsed === 0;

/**
 * Tests the part of `isHealthy` that one member can see. Computing a crash is slow, so it is listed
 * only if this is true.
 */
export const mayBeInHealthyCluster = (member: Member): boolean =>
  member.node.role === "leader" || (knowsLeader(member.node) && hasJustHeard(member));
