/**
 * Extends a cluster with the write of `EventuallyCommitted` (see properties/client-write.ts).
 *
 * A state is *settled* if it lies on a cycle on which time passes under one leader, and nothing happens that
 * need not. Every fair execution that has a stable leader ends among such states. From one of them on, any
 * connected member may get the write at any time. A state is *early* if its leader can last until the cluster
 * settles. There, only a write that the leader appends is owed anything, so it goes straight to the leader.
 *
 * With the built-in rules, one order of deliveries is enough, for the reasons given in
 * model/reductions/stable-leader.ts: the leader appends the one entry whenever it arrives, and then
 * replicates it to each follower independently.
 */

import { memoize, omit } from "es-toolkit";

import { zeroFaultBudgets } from "#model/cluster/budgets.ts";
import {
  edgeLabelFlags,
  faultOrRepairLabels,
  leaderChangeLabels,
} from "#model/cluster/edge-labels.ts";
import type { ClusterEnvironment, SharedEffect, WriteHistory } from "#model/cluster/environment.ts";
import type { Member } from "#model/cluster/member.ts";
import { listEnabledSteps, type ClusterStep } from "#model/cluster/path.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import {
  type ClusterTransitionSystem,
  type ClusterState,
  mapTransitions,
} from "#model/cluster/system.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { withWriteRenumbered } from "#model/reductions/canonical.ts";
import {
  appendsUnasked,
  followWrite,
  isManualJoint,
  isOrdinaryAction,
  isRunningLeader,
  listUnsubmittedWrites,
  mustEndJoint,
} from "#checker/core/properties/client-write.ts";
import type { ClusterSearchResult } from "#checker/core/exhaustive/incompleteness.ts";
import { findStableStates } from "#checker/core/graph/liveness.ts";
import { flagStatesWithLeader } from "./progress-analysis.ts";
import {
  findSccsCached,
  flagStatesWithEdge,
  propagateFlagsToPredecessors,
  unionOfLabelsByComponent,
} from "#checker/core/graph/scc.ts";
import type { QuorumRule, VersionRules } from "#model/raft/rules.ts";
import { findDeclaredQuorum } from "#model/cluster/variant-modules.ts";
import { extendEffect } from "#model/cluster/member-transition.ts";

/** The labels of the steps that need not happen. Even a link that may flap forever may stay as it is. */
export const optionalLabels = faultOrRepairLabels | edgeLabelFlags.request | edgeLabelFlags.flap;

const unsettlingLabels = optionalLabels | leaderChangeLabels;

/** Flags the states that have a leader, with or without a majority. */
const flagStatesWithAnyLeader = (explored: ClusterSearchResult): Uint8Array =>
  explored.flagStates((_processIndex, member) => isRunningLeader(member));

export function flagSettledStates(explored: ClusterSearchResult): Uint8Array {
  const components = findSccsCached(explored.graph!, unsettlingLabels);
  const labelsWithin = unionOfLabelsByComponent(explored.graph!, components, unsettlingLabels);
  const hasLeader = flagStatesWithAnyLeader(explored);
  return Uint8Array.from(components.componentOf, (component, state) =>
    labelsWithin[component]! & edgeLabelFlags.time ? hasLeader[state]! : 0,
  );
}

/**
 * Flags the settled states whose leader only a step with one of the labels in `faults` can depose. In a
 * partial graph, a state that can reach an unexpanded state is not among them.
 */
export function flagStableSettledStates(
  explored: ClusterSearchResult,
  hasLeader = flagStatesWithAnyLeader(explored),
  faults = optionalLabels,
): Uint8Array {
  const graph = explored.graph!;
  const isOpen = flagStatesWithEdge(graph, faults, (_labels, target) => target >= graph.states);
  const isKnownToLead = isOpen.map((flag, state) => Number(flag === 0 && hasLeader[state] !== 0));
  const stable = findStableStates(graph, isKnownToLead, {
    destabilizing: leaderChangeLabels,
    faults,
  });
  return flagSettledStates(explored).map((isSettled, state) => isSettled & stable[state]!);
}

/** Lists the early states, one settled state of each cycle, and those of the latter that are stable. */
export function listWriteStates(
  explored: ClusterSearchResult,
  quorum?: QuorumRule,
): Record<"early" | "settled" | "stable", number[]> {
  const components = findSccsCached(explored.graph!, unsettlingLabels);
  const isSettled = flagSettledStates(explored);
  const canSettle = isSettled.slice();
  propagateFlagsToPredecessors(explored.graph!, unsettlingLabels, canSettle);
  const hasQuorum = flagStatesWithLeader(explored, quorum);
  const first = new Map<number, number>();
  const early: number[] = [];
  components.componentOf.forEach((component, state) => {
    if (isSettled[state] && !first.has(component)) first.set(component, state);
    if (!isSettled[state] && canSettle[state] && hasQuorum[state]) early.push(state);
  });
  const [settled, isStable] = [[...first.values()], flagStableSettledStates(explored)];
  return { early, settled, stable: settled.filter((state) => isStable[state]) };
}

const unmark = memoizeByObject((member: Member): Member => omit(member, ["isInStableCluster"]));

/** States that differ only in unspent faults have the same future. */
const allowOnlyWrite = memoizeByObject((shared: ClusterEnvironment) => {
  const unspent = { ...zeroFaultBudgets, losses: 0, dups: 0, proposals: 1 };
  const remainingBudget = { ...shared.remainingBudget, ...unspent };
  return memoize((write: WriteHistory) => ({ ...shared, remainingBudget, write }), {
    getCacheKey: (write) => JSON.stringify(write),
  });
});

const prepareWrites = (
  { localStates, shared }: ClusterState,
  endsJoint: boolean,
  rules: VersionRules,
): ClusterState[] =>
  listUnsubmittedWrites(localStates, findDeclaredQuorum(rules)).map((write) => ({
    localStates: localStates.map(unmark),
    shared: allowOnlyWrite(shared)({ ...write, endsJoint }),
  }));

/** Converts a settled state to initial states of {@link withClientWrite}, one for each leader. */
export const prepareSettledWrites = (setup: ModelSetup, state: ClusterState): ClusterState[] =>
  prepareWrites(state, mustEndJoint(setup, state), setup.variant.rules);

/**
 * Returns a function that lists the steps in which the leader of an early state appends the write. There
 * may be millions of such states, so their successors share their parts.
 *
 * @param cluster - The result of {@link withClientWrite}.
 */
export function createEarlyWriter(
  cluster: ClusterTransitionSystem,
): (state: ClusterState) => ClusterStep[] {
  const propose = memoizeByObject((member: Member) => {
    const enabled = cluster.transitions(member.node.id - 1, member);
    return {
      ...enabled,
      transitions: enabled.transitions.filter(({ kind }) => kind === "propose"),
    };
  });
  const receive = memoizeByObject((member: Member) =>
    memoizeByObject(cluster.receive.bind(null, member.node.id - 1, member)),
  );
  const guard = memoizeByObject((shared: ClusterEnvironment) =>
    memoizeByObject(cluster.guard.bind(null, shared)),
  );
  const writer: ClusterTransitionSystem = {
    ...cluster,
    transitions: (_processIndex, member) => propose(member),
    receive: (_processIndex, member, message) => receive(member)(message),
    guard: (shared, effect) => guard(shared)(effect),
  };
  return (state) =>
    prepareWrites(state, false, cluster.rules)
      .flatMap((start) => listEnabledSteps(writer, start, start.shared.write!.leader!))
      .filter(({ after }) => after.shared.write!.entry !== null);
}

/**
 * Restricts a cluster to its ordinary steps and one write, and follows that write until every member
 * has committed it. The scenario must allow a write.
 *
 * @param options.ordersDeliveries - Whether to deliver messages in only one order, before any other step.
 * @param options.outlivesLeader - Whether to go on after a change of leader.
 */
export function withClientWrite(
  plain: ClusterTransitionSystem,
  { ordersDeliveries, outlivesLeader }: Record<"ordersDeliveries" | "outlivesLeader", boolean>,
): ClusterTransitionSystem {
  const cluster = followWrite(plain);
  return {
    ...cluster,
    canonical: withWriteRenumbered(cluster.canonical),
    transitions: (processIndex, member) => {
      const { transitions, ample, refused } = cluster.transitions(processIndex, member);
      const allowed = transitions.filter(
        ({ action }) => isOrdinaryAction(action, member) || action.kind === "propose",
      );
      const first = allowed.findIndex((transition) =>
        ordersDeliveries ? transition.kind === "deliver" : transition === transitions[ample ?? -1],
      );
      return { transitions: allowed, ample: first === -1 ? null : first, refused };
    },
    guard: (shared, effect) => {
      const { connected, committedBy, endsJoint, isLeaderLost } = shared.write!;
      const isDone = !endsJoint && connected.every((id) => committedBy.includes(id));
      // The last step must still be able to send its messages.
      const isOver = effect.inFlight <= 0 && (isDone || (isLeaderLost && !outlivesLeader));
      const isOutsider = connected.every((id) => id !== effect.processIndex + 1);
      if (isOver || (effect.spends === "proposals" && isOutsider))
        return { shared: null, refusedBy: "proposals" };
      if (appendsUnasked(shared.write!, effect)) return { shared: null, refusedBy: "ownEntries" };
      return cluster.guard(shared, effect);
    },
  };
}

/** Makes a cluster record `hasManualJoint`, if arbitrary changes are requested of a module. */
export function followJointRequests(
  { variant, scenario }: ModelSetup,
  cluster: ClusterTransitionSystem,
): ClusterTransitionSystem {
  if (variant.rules.module === undefined || !scenario.budgets.reconfigurations) return cluster;
  return {
    ...mapTransitions(cluster, (each) =>
      each.action.kind === "change" && isManualJoint(each.action.change)
        ? extendEffect<SharedEffect & { isManualJoint: true }>(each, { isManualJoint: true })
        : each,
    ),
    guard(shared, effect: SharedEffect) {
      const result = cluster.guard(shared, effect);
      if (result.shared === null || !(shared.hasManualJoint || "isManualJoint" in effect))
        return result;
      return { ...result, shared: { ...result.shared, hasManualJoint: true } };
    },
  };
}
