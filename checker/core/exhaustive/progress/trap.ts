/**
 * Decides by exhaustive search whether a state is a trap, and verifies traces to traps.
 *
 * The search takes every order of ticks and deliveries and every timeout on the synchronous network,
 * with the goal's request at any member and time. Whatever leaves a doubt counts as a way out: a dead
 * end that etcd has too, or a goal that is reached only briefly. The only reduction is term
 * normalization, which ignores the members that are down (see model/reductions/canonical.ts).
 */

import { omit } from "es-toolkit";

import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { findDeclaredQuorum } from "#model/cluster/variant-modules.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import type { WriteHistory, ClusterEnvironment } from "#model/cluster/environment.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ClusterStep, StepLister } from "#model/cluster/path.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { drawOpenTimeout, stopFaults, withoutFaults } from "#model/cluster/stop-faults.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import { createCanonicalizer, withWriteRenumbered } from "#model/reductions/canonical.ts";
import type { Trace } from "#traces/format/documents.ts";
import type { RecordableClusterModel } from "#traces/format/record.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { searchBreadthFirst } from "#checker/core/explore/bfs.ts";
import { Search } from "#checker/core/explore/search.ts";
import type { InvariantProperty } from "#model/system/transition-system.ts";
import { followWrite, anyWrite } from "#checker/core/properties/client-write.ts";
import {
  eventuallyRecovers,
  isExcused,
  type RecoveryGoal,
} from "#checker/core/properties/recovery.ts";
import { TermNormalizationError } from "#checker/core/variant-steps/step-call.ts";
import { createUnreducedStateMachine } from "#checker/core/exhaustive/traces/concretize.ts";
import { explainBoundsHit } from "#checker/core/exhaustive/incompleteness.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { QuorumRule } from "#model/raft/rules.ts";

/** A search gives up beyond this cost. Most traps have a few hundred states. */
const maxCost = 20_000;

/** The cost of a member's state, whose steps must be computed, relative to that of a cluster's. */
const localStateCost = 15;

export interface TrapSearchResult {
  readonly outcome: "trap" | "wayOut" | "undecided";
  readonly states: number;
  /** A measure of the time that the search took, which is the same on every machine. */
  readonly cost: number;
}

/** Searches for an execution that reaches the goal if faults stop in the state of `members`. */
export function searchWayOut(
  faulty: Pick<ModelSetup, "variant" | "scenario">,
  members: readonly Member[],
  goal: RecoveryGoal,
  termNormalization = true,
  copiesTerms = false,
): TrapSearchResult {
  const setup = withoutFaults(faulty, goal.budgets ?? {});
  const searchConfig = overrideSearchConfig(setup.searchConfig, {
    termNormalization,
    abstraction: "progress",
  });
  // The model would start a member that has applied nothing, because it takes it for a new one.
  const started = members.map((member) =>
    member.up ? member : { ...member, node: omit(member.node, ["applied"]) },
  );
  const initial = stopFaults(started, setup);
  const cluster = createUnreducedCluster({ ...setup, searchConfig, copiesTerms });
  const canonical = createCanonicalizer(members.length, {
    normalizesTerms: termNormalization,
    classes: [],
    searchConfig,
    abstracted: "nothing",
    termsMayDiverge: true,
    areCrashesPermanent: true,
    copiesTerms: cluster.copiesTerms,
    hasClients: initial.shared.clients !== undefined,
  });
  const writes = goal.request === "propose";
  const system = {
    ...(writes ? followWrite(cluster) : cluster),
    initial: [initial],
    canonical: writes ? withWriteRenumbered(canonical) : canonical,
    observe: (_: number, member: Member) => withoutTimersAndInbox(member),
    observeShared: ({ write = anyWrite }: ClusterEnvironment) => write,
  };
  try {
    const search = new Search(system, {
      properties: [
        staysTrapped(goal, findDeclaredQuorum(setup.variant.rules)),
        ...(goal.chasesLog ? [leaderIsIdle] : []),
      ],
    });
    const batches = searchBreadthFirst(search);
    let cost = 0;
    while (!batches.next().done && search.violations[0] === null && cost <= maxCost)
      cost = search.states + localStateCost * search.components.count;
    const { states, expanded, violations } = search;
    if (violations[0] !== null) return { outcome: "wayOut", states, cost };
    if (goal.chasesLog && violations[1] !== null) return { outcome: "undecided", states, cost };
    const boundHits = search.system.boundHits.read();
    const isComplete = expanded === states && explainBoundsHit({ boundHits }).length === 0;
    if (!boundHits["largeGap"]) return { outcome: isComplete ? "trap" : "undecided", states, cost };
  } catch (error) {
    if (!(error instanceof TermNormalizationError)) throw error;
    if (!cluster.copiesTerms) return searchWayOut(faulty, members, goal, true, true);
  }
  // Normalization is unsound here. The graph is finite without it, unless terms grow in the trap.
  return searchWayOut(faulty, members, goal, false);
}

const withoutTimersAndInbox = (member: Member): Member => ({
  ...member,
  node: { ...member.node, electionElapsed: 0, timeout: 0, timeoutOpen: false },
  inbox: [],
});

/** If this is violated, members may commit every entry without ever having committed the whole log. */
const leaderIsIdle: InvariantProperty<Member, WriteHistory> = {
  ...eventuallyRecovers,
  source: "idle leader",
  checkState: null,
  checkTransition({ node: before }, { node: { term, log } }) {
    const appends =
      before.role === "leader" && term === before.term && lastIndex(log) > lastIndex(before.log);
    return appends && !log.runs.at(-1)?.change ? "a leader appends an entry of its own" : null;
  },
  relevant: () => true,
};

/** Returns the invariant that a way out violates. */
const staysTrapped = (
  goal: RecoveryGoal,
  quorum: QuorumRule | undefined,
): InvariantProperty<Member, WriteHistory> => ({
  ...eventuallyRecovers,
  source: goal.name,
  checkState: ({ localStates, shared }) =>
    goal.isMet?.(localStates, quorum, shared) === true || isExcused(localStates, quorum)
      ? goal.task
      : null,
  checkTransition: (before, after) => (goal.isServed?.(before, after) ? goal.task : null),
  relevant: () => true,
});

/**
 * Returns the claim of a trace and its wording, or null unless the search has shown a trap.
 *
 * @param step - The index of the step "stopFaults".
 */
export function describeTrap(
  { outcome, states }: TrapSearchResult,
  goal: RecoveryGoal,
  step: number,
): Pick<Trace, "claim" | "reason"> | null {
  if (outcome !== "trap") return null;
  return {
    claim: { kind: "trap", property: eventuallyRecovers.name, step, goal: goal.name },
    reason:
      `after faults stop with a majority connected, the cluster can never ${goal.task} ` +
      `(exhaustive search, ${formatCountWithNoun(states, "state")})`,
  };
}

/**
 * Extends a model with the step "stopFaults", and with the synchronous model after that step.
 *
 * @param timeouts - The members' election timeouts at that step. A trap can depend on them, because a
 *   pre-candidate does not draw a new one.
 */
export function withStopOfFaults(
  machine: RecordableClusterModel,
  faulty: Pick<ModelSetup, "variant" | "scenario">,
  goal: RecoveryGoal,
  timeouts: readonly number[],
): RecordableClusterModel {
  const setup = withoutFaults(faulty, goal.budgets ?? {});
  const synchronous = createUnreducedStateMachine(createUnreducedCluster(setup));
  const statesAfterStop = new WeakSet<ClusterState>();
  function stop(before: ClusterState): ClusterStep {
    const members = before.localStates.map((member, i) =>
      drawOpenTimeout(member, Math.trunc(timeouts[i]!) || 0, setup.scenario.electionTick),
    );
    // Every step belongs to a member, so this one is attributed to the first that is running.
    const member = (members.find(({ up }) => up) ?? members[0]!).node.id;
    const drawn = members.map(({ node }) => node.timeout);
    const action = { kind: "stopFaults", member, timeouts: drawn } as const;
    return {
      action,
      events: [],
      sent: [],
      edgeLabels: 0,
      before,
      after: stopFaults(members, setup),
    };
  }
  const successors: StepLister = (state, member) => {
    const isAfterStop = statesAfterStop.has(state);
    const steps = isAfterStop
      ? synchronous.successors(state, member)
      : [stop(state)].filter(({ action }) => member === undefined || action.member === member);
    for (const { after } of steps) statesAfterStop.add(after);
    return isAfterStop ? steps : [...steps, ...machine.successors(state, member)];
  };
  return { ...machine, successors };
}
