/**
 * Builds the model that tracks one client write for `EventuallyCommitted`, and its initial states. For
 * example, a follower gets the write and forwards it, the leader appends it, and every member commits
 * it.
 *
 * It is the scenario's cluster with three changes. The shared state records what has become of the
 * write. No fault and no other request can occur. And an execution ends as soon as nothing more is
 * required for the client, so that the graph does not go on to repeat all of the cluster's heartbeats.
 *
 * With the built-in rules, one order of deliveries is enough, for the reasons given in
 * model/reductions/stable-leader.ts: the leader appends the one entry whenever it arrives, and then
 * replicates it to each follower independently.
 */

import { memoize, omit } from "es-toolkit";

import {
  appendsUnasked,
  followWrite,
  isOrdinaryAction,
  listUnsubmittedWrites,
} from "#checker/core/properties/client-write.ts";
import { mustEndJoint } from "#checker/core/properties/joint-consensus.ts";
import type { ClusterEnvironment, SharedEffect, WriteHistory } from "#model/cluster/environment.ts";
import type { Member } from "#model/cluster/member.ts";
import { listEnabledSteps, type ClusterStep } from "#model/cluster/path.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import { memoizeByInterned, memoizeByObject } from "#model/memoize.ts";
import type { Message } from "#model/raft/message.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import { withWriteRenumbered } from "#model/reductions/canonical.ts";

/** How long a write is tracked. Raft may legally lose a write when its leader is replaced. */
export type WriteExtent = "whileLeaderLasts" | "acrossLeaders";

/** Returns the history of the write, which every state of this model has. */
export const getWrite = ({ shared }: Pick<ClusterState, "shared">): WriteHistory => shared.write!;

/**
 * Restricts a cluster to its ordinary steps and one write. The scenario must allow that write.
 *
 * @param options.ordersDeliveries - Whether to deliver messages in only one order, before any other step.
 */
export function withClientWrite(
  plain: ClusterTransitionSystem,
  { ordersDeliveries, extent }: { ordersDeliveries: boolean; extent: WriteExtent },
): ClusterTransitionSystem {
  const cluster = followWrite(plain);
  return {
    ...cluster,
    canonical: withWriteRenumbered(cluster.canonical),

    transitions(processIndex, member) {
      const { transitions, ample, refused } = cluster.transitions(processIndex, member);
      const allowed = transitions.filter(
        ({ action }) => isOrdinaryAction(action, member) || action.kind === "propose",
      );
      // `ample` is the position of a transition that the search may take alone.
      const position = ordersDeliveries
        ? allowed.findIndex(({ kind }) => kind === "deliver")
        : allowed.findIndex((transition) => ample !== null && transition === transitions[ample]);
      return { transitions: allowed, ample: position === -1 ? null : position, refused };
    },

    guard(shared, effect) {
      const write = getWrite({ shared });
      // A refused step must name the bound that refused it. The first two cases are outside what the
      // property asks, so they count as the budget for writes. The third hides real steps, so it names
      // a bound that makes the search incomplete.
      if (followsEnd(write, effect, extent)) return { shared: null, refusedBy: "proposals" };
      if (submitsToOutsider(write, effect)) return { shared: null, refusedBy: "proposals" };
      if (appendsUnasked(write, effect)) return { shared: null, refusedBy: "ownEntries" };
      return cluster.guard(shared, effect);
    },
  };
}

/** Tests whether an effect comes after we have stopped tracking the write. */
function followsEnd(write: WriteHistory, effect: SharedEffect, extent: WriteExtent): boolean {
  // The last step must still be able to send its messages, and each of those has an effect of its own.
  if (effect.inFlight > 0) return false;
  if (write.isLeaderLost && extent === "whileLeaderLasts") return true;
  return !write.endsJoint && write.connected.every((id) => write.committedBy.includes(id));
}

/**
 * Tests whether the write goes to a member that is partitioned from the leader, which need not commit
 * it.
 */
const submitsToOutsider = ({ connected }: WriteHistory, effect: SharedEffect): boolean =>
  effect.spends === "proposals" && connected.every((id) => id !== effect.processIndex + 1);

/**
 * Converts a settled state to initial states in which the write is yet to come, one for each leader.
 * write-origins.ts defines "settled" and "early" states.
 */
export const prepareSettledWrites = (setup: ModelSetup, state: ClusterState): ClusterState[] =>
  prepareWrites(state, mustEndJoint(setup, state), setup.variant.rules);

/**
 * Returns a function that lists the steps in which the leader of an early state appends the write.
 *
 * @param cluster - The result of {@link withClientWrite}.
 */
export function createEarlyWriter(
  cluster: ClusterTransitionSystem,
): (state: ClusterState) => ClusterStep[] {
  const submitting = restrictToSubmissions(cluster);
  return (state) =>
    prepareWrites(state, false, cluster.rules)
      .flatMap((start) => listEnabledSteps(submitting, start, getWrite(start).leader!))
      .filter(({ after }) => getWrite(after).entry !== null);
}

/**
 * Returns a cluster whose only step is the write. There may be millions of early states, but they consist
 * of few distinct members and environments. Each part of a step is cached, so their successors share those too.
 */
function restrictToSubmissions(cluster: ClusterTransitionSystem): ClusterTransitionSystem {
  const listSubmissions = memoizeByInterned((member: Member) => {
    const enabled = cluster.transitions(member.node.id - 1, member);
    const transitions = enabled.transitions.filter(({ kind }) => kind === "propose");
    return { ...enabled, transitions };
  });
  const receive = memoizeByTwoObjects((member: Member, message: Message) =>
    cluster.receive(member.node.id - 1, member, message),
  );
  return {
    ...cluster,
    transitions: (_processIndex, member) => listSubmissions(member),
    receive: (_processIndex, member, message) => receive(member, message),
    guard: memoizeByTwoObjects((shared, effect) => cluster.guard(shared, effect)),
  };
}

function memoizeByTwoObjects<First extends object, Second extends object, Value>(
  compute: (first: First, second: Second) => Value,
): (first: First, second: Second) => Value {
  const getCache = memoizeByInterned((first: First) =>
    memoizeByInterned((second: Second) => compute(first, second)),
  );
  return (first, second) => getCache(first)(second);
}

/** @param endsJoint - Whether the leader's joint consensus must end after the write. */
function prepareWrites(
  { localStates, shared }: ClusterState,
  endsJoint: boolean,
  rules: VersionRules,
): ClusterState[] {
  return listUnsubmittedWrites(localStates, findDeclaredQuorum(rules)).map((write) => ({
    localStates: localStates.map((member) =>
      member.isInStableCluster ? withoutStableMark(member) : member,
    ),
    shared: getEnvironmentBuilder(shared)({ ...write, endsJoint }),
  }));
}

/** Removes the mark of the stable-leader reduction, which assumed that no further write would come. */
const withoutStableMark = memoizeByObject((member: Member): Member =>
  omit(member, ["isInStableCluster"]),
);

/**
 * Returns a function that adds a write to an environment, and takes away all other budgets. States that
 * differ only in unspent faults thereby become equal. The results are cached, so that states share them.
 */
const getEnvironmentBuilder = memoizeByObject((shared: ClusterEnvironment) => {
  const onlyOneWrite = { ...zeroFaultBudgets, losses: 0, dups: 0, proposals: 1 };
  const remainingBudget = { ...shared.remainingBudget, ...onlyOneWrite };
  return memoize((write: WriteHistory) => ({ ...shared, remainingBudget, write }), {
    getCacheKey: (write) => JSON.stringify(write),
  });
});
