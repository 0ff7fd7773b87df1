/**
 * Decides whether a cluster's joint consensus must end after a client's write.
 *
 * Under EventuallyCommitted, a cluster that stays in joint consensus forever may be a bug or may be
 * correct. A change of several voters at once first enters *joint consensus*, in which both the old and
 * the new voters must agree. If it was requested with `autoLeave`, the leader leaves that state by
 * itself. Without it, the change is *manual*, and the cluster rightly stays joint until someone asks it
 * to leave.
 *
 * With the built-in rules, the entry in the log says which it is. But a module may lose `autoLeave` on
 * the way from the request to the log, which is just the bug that we want to find. So for a module, we
 * also look at what was requested.
 */

import type { ClusterAction } from "#model/cluster/actions.ts";
import type { ClusterEnvironment, SharedEffect } from "#model/cluster/environment.ts";
import { extendEffect } from "#model/cluster/member-transition.ts";
import type { Member } from "#model/cluster/member.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import {
  type ClusterState,
  type ClusterTransitionSystem,
  mapTransitions,
} from "#model/cluster/system.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import type { ConfChange } from "#model/raft/node.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import { listLeadersWithQuorum } from "./leaders.ts";
import { awaitsAutoLeave, viewMembershipAt } from "./membership.ts";

/** Tests whether a leader is in a joint consensus that should end by itself. */
export function mustEndJoint(
  { variant, scenario }: ModelSetup,
  { localStates, shared }: ClusterState,
): boolean {
  const leaders = listJointLeaders(localStates, findDeclaredQuorum(variant.rules));
  if (leaders.length === 0) return false;
  if (leaders.some(({ node }) => awaitsAutoLeave(node.log, node.applied))) return true;

  // The entry says that the change is manual. For a module, we trust that only if a manual change was
  // requested.
  return variant.rules.module !== undefined && !mayHaveBeenManual(scenario, shared);
}

/** Lists the leaders with a quorum that have applied a joint change, and not yet its end. */
export const listJointLeaders = (members: readonly Member[], quorum?: QuorumRule): Member[] =>
  listLeadersWithQuorum(members, quorum).filter(
    ({ node }) => viewMembershipAt(node.log, node.applied ?? 0)?.voterSets.length === 2,
  );

/** Tests whether the present joint consensus may come from a manual change. It has three possible sources. */
function mayHaveBeenManual(
  { steps = [], cluster = [] }: Scenario,
  shared: ClusterEnvironment,
): boolean {
  // The scenario allows arbitrary changes, and a manual one has been requested.
  if (shared.hasManualJoint) return true;

  // The scenario plans its changes. They come one after the other, so only the last joint one counts.
  const requested = steps.slice(0, shared.requestedChanges ?? 0);
  const planned = requested
    .filter((step) => typeof step !== "string")
    .findLast(({ kind }) => kind === "enterJoint");
  if (planned !== undefined) return isManualJoint(planned);

  // The change was already in an initial log.
  return cluster.some(({ log }) => log.some(({ change }) => isManualJoint(change)));
}

const isManualJoint = (change: ConfChange | undefined): boolean =>
  change?.kind === "enterJoint" && !change.autoLeave;

export const requestsManualJoint = (action: ClusterAction): boolean =>
  action.kind === "change" && isManualJoint(action.change);

interface EffectOfRequest extends SharedEffect {
  readonly isManualJoint?: true;
}

/**
 * Makes a cluster remember, as `hasManualJoint`, whether a manual change has been requested. That adds
 * states, so it is done only where it is read: if a module can be asked for arbitrary changes.
 */
export function followJointRequests(
  { variant, scenario }: ModelSetup,
  cluster: ClusterTransitionSystem,
): ClusterTransitionSystem {
  if (variant.rules.module === undefined || !scenario.budgets.reconfigurations) return cluster;

  const marked = mapTransitions(cluster, (transition) =>
    requestsManualJoint(transition.action)
      ? extendEffect<EffectOfRequest>(transition, { isManualJoint: true })
      : transition,
  );
  return {
    ...marked,
    guard(shared, effect: EffectOfRequest) {
      const result = cluster.guard(shared, effect);
      const hasManualJoint = shared.hasManualJoint ?? effect.isManualJoint;
      if (result.shared === null || !hasManualJoint) return result;
      return { ...result, shared: { ...result.shared, hasManualJoint } };
    },
  };
}
