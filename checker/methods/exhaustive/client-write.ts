/**
 * Extends a cluster with one client write, for `EventuallyCommitted`.
 *
 * The write is submitted once the cluster has settled: its leader is stable, and its state lies on
 * a fair cycle. Every fair execution that has a stable leader ends among such states. The write may
 * be submitted at any point of the cycle, and to any member that is connected to the leader. No
 * fault follows it. Only the leader must accept the write. Another member may drop it, as with
 * etcd's DisableProposalForwarding, provided that it eventually knows of a leader for the client to try.
 *
 * With the built-in rules, one order of deliveries is enough, for the reasons given in
 * model/reductions/stable-leader.ts: the leader appends the one entry whenever it arrives, and then
 * replicates it to each follower independently.
 */

import type { ClusterAction } from "../../../model/cluster/actions.ts";
import {
  edgeLabelFlags,
  faultOrRepairLabels,
  leaderChangeLabels,
} from "../../../model/cluster/edge-labels.ts";
import type { ClusterEnvironment, SharedEffect } from "../../../model/cluster/environment.ts";
import {
  createSharedEffect,
  type ModelMemberTransition,
} from "../../../model/cluster/member-transition.ts";
import { knowsLeader, type Member } from "../../../model/cluster/member.ts";
import type { ClusterTransitionSystem, ClusterState } from "../../../model/cluster/system.ts";
import { zeroFaultBudgets } from "../../../model/cluster/budgets.ts";
import { lastIndex } from "../../../model/raft/log.ts";
import type { EveryField } from "../../../model/raft/update.ts";
import { isLogCommittedOnAll, listMembersLinkedToLeader } from "../../properties/invariants.ts";
import { findStableStates } from "./liveness.ts";
import { flagStatesWithLeader } from "./progress-analysis.ts";
import { findSccsCached, flagStatesWithEdge, unionOfLabelsByComponent } from "./scc.ts";
import type { ClusterSearchResult } from "./incompleteness.ts";

/** Returns one settled state of each strongly connected component, in ascending order. */
export function listSettledStates(explored: ClusterSearchResult): number[] {
  const { componentOf } = findSccsCached(explored.graph!, faultOrRepairLabels);
  const first = new Map<number, number>();
  flagSettledStates(explored).forEach((isSettled, state) => {
    if (isSettled && !first.has(componentOf[state]!)) first.set(componentOf[state]!, state);
  });
  return [...first.values()];
}

/** In a partial graph, a state that can reach an unexpanded state does not count as settled. */
export function flagSettledStates(explored: ClusterSearchResult): Uint8Array {
  const graph = explored.graph!;
  const faults = faultOrRepairLabels;
  const hasLeader = flagStatesWithLeader(explored);
  const isOpen = flagStatesWithEdge(graph, faults, (_labels, target) => target >= graph.states);
  const isKnownToLead = isOpen.map((flag, state) => Number(flag === 0 && hasLeader[state] !== 0));
  const stable = findStableStates(graph, isKnownToLead, {
    destabilizing: leaderChangeLabels,
    faults,
  });
  const components = findSccsCached(graph, faults);
  const labelsWithin = unionOfLabelsByComponent(graph, components, faults);
  return stable.map((isStable, state) =>
    labelsWithin[components.componentOf[state]!]! & edgeLabelFlags.time ? isStable : 0,
  );
}

interface EnvironmentWithWrite extends ClusterEnvironment {
  /**
   * The process indexes of the members to which the write may be submitted. Afterward, only the
   * member that received it remains, and only if it was not the leader.
   */
  readonly writers: readonly number[];
  /** Whether a leader has appended an entry since the write was submitted. */
  readonly isAppended: boolean;
}

interface EffectWithWrite extends SharedEffect {
  readonly appends?: boolean;
  readonly mayDrop?: boolean;
}

/** Converts a settled state to an initial state of {@link withClientWrite}. */
export function prepareForWrite({ localStates, shared }: ClusterState): ClusterState {
  const environment: EnvironmentWithWrite = {
    ...shared,
    // States that differ only in unspent faults have the same future.
    remainingBudget: {
      ...shared.remainingBudget,
      ...zeroFaultBudgets,
      losses: 0,
      dups: 0,
      proposals: 1,
    },
    writers: listMembersLinkedToLeader(localStates).map(({ node }) => node.id - 1),
    isAppended: false,
  };
  return {
    localStates: localStates.map(({ isInStableCluster, ...member }) => member),
    shared: environment,
  };
}

/** Tests whether the write is unsubmitted, can be retried, or is committed on every connected member. */
export function isNoWritePending({ localStates, shared }: ClusterState): boolean {
  const { remainingBudget, isAppended, writers } = shared as EnvironmentWithWrite;
  if (remainingBudget.proposals > 0) return true;
  if (isAppended) return isLogCommittedOnAll(localStates);
  return writers.some((i) => knowsLeader(localStates[i]!.node));
}

/** The steps that occur without a fault or a request. */
export const ordinaryActionKinds: readonly ClusterAction["kind"][] = [
  "tick",
  "deliver",
  "reportSnapshot",
  "peersConnect",
  "advance",
];

/**
 * Restricts a cluster to its ordinary steps and one write, and tracks whether the write is
 * appended. The scenario must allow a write, and initial states must come from
 * {@link prepareForWrite}.
 *
 * @param ordersDeliveries - Whether to deliver messages in only one order, before any other step.
 */
export function withClientWrite(
  cluster: ClusterTransitionSystem,
  ordersDeliveries: boolean,
): ClusterTransitionSystem {
  return {
    ...cluster,
    sharedKey: (shared) => {
      type Field = keyof typeof shared | "writers" | "isAppended";
      const { writers, isAppended } = shared as EveryField<EnvironmentWithWrite, Field>;
      return `${cluster.sharedKey(shared)} ${writers.join()} ${isAppended}`;
    },
    transitions: (processIndex, member) => {
      const { transitions, ample, refused } = cluster.transitions(processIndex, member);
      const isAllowed = ({ kind }: ModelMemberTransition): boolean =>
        ordinaryActionKinds.includes(kind) || member.paused !== undefined || kind === "propose";
      const allowed = transitions.filter(isAllowed);
      const first = allowed.findIndex((transition) =>
        ordersDeliveries ? transition.kind === "deliver" : transition === transitions[ample ?? -1],
      );
      return {
        transitions: allowed.map((transition) => trackWrite(member, transition)),
        ample: first === -1 ? null : first,
        refused,
      };
    },
    guard: (shared, effect: EffectWithWrite) => {
      const { writers, isAppended } = shared as EnvironmentWithWrite;
      if (effect.spends === "proposals" && !writers.includes(effect.processIndex))
        return { shared: null, refusedBy: "proposals" };
      const result = cluster.guard(shared, effect);
      if (result.shared === null) return result;
      const isSubmitted = result.shared.remainingBudget.proposals === 0;
      const waiting = effect.mayDrop === true ? [effect.processIndex] : [];
      const after: EnvironmentWithWrite = {
        ...result.shared,
        writers: effect.spends === "proposals" ? waiting : writers,
        isAppended: isAppended || (isSubmitted && effect.appends === true),
      };
      return { ...result, shared: after };
    },
  };
}

function trackWrite({ node }: Member, transition: ModelMemberTransition): ModelMemberTransition {
  const after = transition.localState.node;
  const staysLeader = node.role === "leader" && after.role === "leader";
  const appends = staysLeader && lastIndex(after.log) > lastIndex(node.log);
  if (!appends && transition.kind !== "propose") return transition;
  const effect = transition.sharedEffect ?? createSharedEffect(transition.localState);
  const sharedEffect: EffectWithWrite = { ...effect, appends, mayDrop: node.role !== "leader" };
  return { ...transition, sharedEffect };
}
