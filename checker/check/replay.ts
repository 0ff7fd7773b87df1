/**
 * Replays a trace in the model, and verifies that it demonstrates the violation or worst case that
 * it reports.
 */

import { clusterStateKey } from "../../model/cluster/cluster.ts";
import {
  edgeLabelFlags,
  faultOrRepairLabels,
  leaderChangeLabels,
} from "../../model/cluster/edge-labels.ts";
import { assumesFairTimeouts, awaitsElectionMessage } from "../../model/cluster/collisions.ts";
import { knowsLeader } from "../../model/cluster/member.ts";
import { lastIndex } from "../../model/raft/log.ts";
import type { ClusterTransitionSystem } from "../../model/cluster/system.ts";
import type { Trace, TraceClaim } from "../../traces/format/documents.ts";
import { formatCountWithNoun } from "../../traces/util/format.ts";
import { recordsAction, type ModelClusterState } from "../../traces/format/record.ts";
import {
  describeDifference,
  replayTraceSteps,
  type TraceReplayResult,
} from "../../traces/format/replay.ts";
import {
  countExtraTickIfMidRound,
  timeDeadlockViolationText,
} from "../methods/exhaustive/progress-analysis.ts";
import { canonicalizeState } from "../explore/successors.ts";
import {
  hasLeaderWithQuorum,
  listMembersLinkedToLeader,
  type ClusterInvariant,
} from "../properties/invariants.ts";
import type { ProgressProperty } from "../properties/progress-properties.ts";
import {
  dependsOnFairTimeouts,
  findProgressProperty,
  submitsWrite,
  isWorstCase,
  isGoalProperty,
} from "../properties/properties.ts";
import {
  userLivenessViolationText,
  withFullStateObservation,
  type UserLivenessProperty,
} from "../properties/user-property.ts";
import {
  createClusterForTrace,
  createUnreducedStateMachine,
  listEnabledSteps,
  findFirstViolation,
  readSetup,
} from "../methods/exhaustive/concretize.ts";
import { deriveTrapClaim, withStopOfFaults } from "../methods/recovery/trap.ts";
import { recoveryGoals, type RecoveryGoal } from "../properties/recovery.ts";
import { findMisusedName, nameVariant } from "./trace-names.ts";
import type { RaftVariant } from "../../model/cluster/variants.ts";
import { ensureVariantModuleLoaded } from "../variants/load.ts";
import { UsageError } from "../usage-error.ts";

/** The result of a replay. `reason` and `variant` say what was verified, whatever the file says. */
type Verification =
  | (Extract<TraceReplayResult, { ok: true }> & Pick<Trace, "reason" | "variant">)
  | Extract<TraceReplayResult, { ok: false }>;

/** The property of a trace, or null if it is a built-in one about progress, or is not loaded. */
export type TraceProperty = ClusterInvariant | UserLivenessProperty | null;

/** What the steps of a trace demonstrate, or why they cannot demonstrate its kind of claim. */
type Demonstration = Pick<Trace, "claim" | "reason"> | { readonly problem: string };

/**
 * Verifies that a trace's rules and steps match the model, and that the steps lead to the result
 * that the trace reports.
 *
 * @param property - The invariant that a counterexample violates. Pass null if the invariant is a
 *   user-defined property that has not been loaded, in which case the violation is not verified.
 */
export function verifyTrace(trace: Trace, property: TraceProperty): Verification {
  ensureVariantModuleLoaded({ name: trace.variant, rules: trace.rules });
  const misuse = findMisusedName(trace);
  if (misuse !== null) return { ok: false, step: -1, error: misuse };
  const { system, machine, goal } = createReplayModel(trace, property);
  const replayed = replayTraceSteps(trace, machine);
  if (!replayed.ok) return replayed;
  const found =
    goal === undefined
      ? deriveClaim(trace, system, replayed.states, property)
      : verifyTrap(trace, replayed.states, goal);
  if ("problem" in found)
    return { ok: false, step: -1, error: `all steps are valid, but ${found.problem}.` };
  const { propertyFile, ...claim } = trace.claim;
  const difference = describeDifference(claim, found.claim);
  if (difference !== null) return { ok: false, step: -1, error: `claim${difference}` };
  return { ...replayed, reason: found.reason, variant: nameVariant(trace) };
}

/** Creates the model in which the steps of a trace are taken. Only a trap has a `goal`. */
export function createReplayModel(trace: Trace, property: TraceProperty) {
  const cluster = createClusterForTrace(trace);
  const system =
    property?.kind === "user" ? withFullStateObservation(cluster, cluster.members) : cluster;
  const machine = createUnreducedStateMachine(system);
  const goal = recoveryGoals.find(({ name }) => name === trace.claim.goal);
  const timeouts = trace.steps.flatMap(({ action }) =>
    "timeouts" in action ? action.timeouts : [],
  );
  if (goal === undefined) return { system, machine };
  return { system, machine: withStopOfFaults(machine, readSetup(trace), goal, timeouts), goal };
}

/** Repeats the exhaustive search from the state in which the faults of a trace stop. */
function verifyTrap(
  trace: Trace,
  states: readonly ModelClusterState[],
  goal: RecoveryGoal,
): Demonstration {
  const step = trace.steps.findIndex(({ action }) => action.kind === "stopFaults");
  if (step === -1) return { problem: "faults never stop" };
  const problem = `the state in which faults stop is not shown to be a trap for "${goal.name}"`;
  return deriveTrapClaim(readSetup(trace), states[step + 1]!, goal, step) ?? { problem };
}

/** Derives the claim of a trace anew, from its steps and from the kind and property that it states. */
export function deriveClaim(
  trace: Trace,
  cluster: ClusterTransitionSystem,
  states: readonly ModelClusterState[],
  property: TraceProperty,
): Demonstration {
  const { kind, property: name, cycle, propertyFile } = trace.claim;
  if (kind === "walk")
    return { claim: { kind, property: name }, reason: "the execution claims no result" };
  if (property !== null && property.kind !== "eventually" && kind === "counterexample")
    return findFirstViolation(cluster, property, states) ?? { problem: `none violates ${name}` };
  const progressProperty = findProgressProperty(name);
  if (progressProperty !== null)
    return deriveProgressClaim(trace, cluster, states, progressProperty);
  if (property === null && propertyFile === undefined)
    return { problem: `"${name}" is not a property; "quorate list properties" shows them` };
  const unverified = `not verified, because the property is user-defined: ${trace.reason}`;
  if (property === null && kind === "counterexample") {
    const last = trace.steps.length === 0 ? null : trace.steps.length - 1;
    return { claim: { kind, property: name, step: last }, reason: unverified };
  }
  if (kind !== "lasso" && !(kind === "deadlock" && isHalted(states.at(-1)!)))
    return { problem: `a ${kind} cannot violate ${name}` };
  const start = cycle?.start ?? trace.steps.length;
  const stepLabels = computeEdgeLabels(trace, cluster, states);
  if (hasLabel(stepLabels.slice(start), edgeLabelFlags.collision)) return unfairCycle;
  const claim = { kind, property: name, ...(cycle && { cycle }) };
  if (property === null) return { claim, reason: unverified };
  const isRefuted =
    property.kind === "eventually" &&
    !states.slice(start).some(property.createGoal(cluster.members));
  return isRefuted
    ? { claim, reason: userLivenessViolationText }
    : { problem: `the cycle does not violate ${name}` };
}

/** No member has to restart, so a fair execution can end in such a state. */
const isHalted = ({ localStates }: ModelClusterState): boolean =>
  localStates.every(({ up }) => !up);

const unfairCycle = { problem: "the cycle contains a collision, so it is unfair" };

/** Derives the claim of a lasso (a path that ends in a cycle), a deadlock or a worst-case witness. */
function deriveProgressClaim(
  trace: Trace,
  cluster: ClusterTransitionSystem,
  states: readonly ModelClusterState[],
  property: ProgressProperty,
): Demonstration {
  const { kind, property: name } = trace.claim;
  const claim: TraceClaim = { kind, property: name };
  const stepLabels = computeEdgeLabels(trace, cluster, states);
  const isFair = assumesFairTimeouts(trace.network) && dependsOnFairTimeouts(property);
  const canChange = (state: ModelClusterState): boolean =>
    canLeaderChange(cluster, state, isFair) === true;
  const isStable = (state: ModelClusterState): boolean =>
    hasLeaderWithQuorum(state.localStates) && !canChange(state);
  const { expectation, violation } = property;
  if (kind === "witness" && isWorstCase(property)) {
    let count =
      property.expectation === "boundedCount"
        ? stepLabels.filter((labels) => (labels & property.label) !== 0).length
        : countRecoveryTicks(stepLabels, states, isStable);
    // The count must not depend on ticks that pass under a stable leader.
    if (expectation === "boundedTime" && count === trace.claim.count)
      count = countRecoveryTicks(removeStableTime(stepLabels, states, isStable), states, isStable);
    const reason = `the execution takes ${formatCountWithNoun(count, property.unit)}`;
    return { claim: { ...claim, count, unit: property.unit }, reason };
  }
  const last = states.at(-1)!;
  if (kind === "deadlock") {
    if (!isHalted(last) && keepsTicking(createUnboundedCluster(trace), last))
      return {
        problem: "there is no deadlock: only the trace's bounds can keep time from passing",
      };
    const missesGoal =
      isHalted(last) && isGoalProperty(property) && !property.goal(last.localStates);
    const isViolated = missesGoal || expectation === "alwaysReachable";
    return { claim, reason: isViolated ? violation : timeDeadlockViolationText };
  }
  if (kind !== "lasso")
    return { problem: `a counterexample for ${name} must end in a cycle or a deadlock` };
  const { start, end } = trace.claim.cycle!;
  const [cycle, cycleStates] = [stepLabels.slice(start, end), states.slice(start, end + 1)];
  if (isFair && hasLabel(cycle, edgeLabelFlags.collision)) return unfairCycle;
  const isRefuted =
    isRefutedByCycle(property, cycle, cycleStates, canChange) ||
    (submitsWrite(property) && dropsLastWrite(trace, stepLabels, states));
  if (!isRefuted) return { problem: `the cycle does not violate ${name}` };
  return { claim: { ...claim, cycle: { start, end } }, reason: violation };
}

/** Returns the model of a trace with clocks that count time, and without the bounds that stop them. */
function createUnboundedCluster(trace: Trace): ClusterTransitionSystem {
  const { timers, skew, ...network } = trace.network;
  const { soloCampaigns, ...budgets } = trace.scenarioSettings.budgets;
  return createClusterForTrace({
    ...trace,
    scenarioSettings: { ...trace.scenarioSettings, budgets },
    network: { ...network, skew: skew === "async" ? 1 : Math.max(1, skew) },
    bounds: { ...trace.bounds, capacity: Infinity, maxCampaigns: null },
    reductions: { ...trace.reductions, abstraction: "none" },
  });
}

/**
 * Tests whether time keeps advancing from a state. The check follows only one fault-free execution
 * in which deliveries take priority over other steps.
 */
function keepsTicking(cluster: ClusterTransitionSystem, from: ModelClusterState): boolean {
  const maxSteps = 1000;
  let state = from;
  let lastTick = 0;
  for (let i = 0; i < maxSteps; i += 1) {
    const steps = listEnabledSteps(cluster, state).filter(
      ({ edgeLabels }) => (edgeLabels & edgeLabelFlags.fault) === 0,
    );
    const next = steps.find(({ step }) => step.action.kind === "deliver") ?? steps[0];
    if (next === undefined) return false;
    if ((next.edgeLabels & edgeLabelFlags.time) !== 0) lastTick = i;
    state = next.step.after;
  }
  return lastTick > maxSteps / 2;
}

/**
 * Tests whether the last write was submitted to a member that was connected to the leader, no fault
 * followed, and that leader never appended it.
 */
function dropsLastWrite(
  { steps, members }: Trace,
  stepLabels: readonly number[],
  states: readonly ModelClusterState[],
): boolean {
  const write = steps.findLastIndex(({ action }) => action.kind === "propose");
  if (write === -1 || hasLabel(stepLabels.slice(write), faultOrRepairLabels)) return false;
  const linked = listMembersLinkedToLeader(states[write]!.localStates).map(({ node }) => node);
  const leader = linked.find(({ role }) => role === "leader");
  const writer = linked.find(({ id }) => members[id - 1]!.name === steps[write]!.member);
  if (leader === undefined || writer === undefined) return false;
  return states.slice(write).every(({ localStates }) => {
    // The client would try the leader, once the member knows of one.
    if (writer !== leader && knowsLeader(localStates[writer.id - 1]!.node)) return false;
    const { role, term, log } = localStates[leader.id - 1]!.node;
    return role !== "leader" || term !== leader.term || lastIndex(log) <= lastIndex(leader.log);
  });
}

/**
 * Clears the time label of every step that starts in a stable state, so that those ticks are not
 * counted.
 */
const removeStableTime = (
  stepLabels: readonly number[],
  states: readonly ModelClusterState[],
  isStable: (state: ModelClusterState) => boolean,
): readonly number[] =>
  stepLabels.map((labels, i) => (isStable(states[i]!) ? labels & ~edgeLabelFlags.time : labels));

/** Returns the edge labels of each step. Collisions are labeled if timeouts are fair. */
function computeEdgeLabels(
  { steps, network, members }: Trace,
  cluster: ClusterTransitionSystem,
  states: readonly ModelClusterState[],
): readonly number[] {
  const { hashOf } = createUnreducedStateMachine(cluster);
  return steps.map((recorded, i) => {
    const { edgeLabels } = listEnabledSteps(cluster, states[i]!).find(
      ({ step }) =>
        recordsAction(recorded, step.action, members) && hashOf(step.after) === recorded.hash,
    )!;
    const collides = assumesFairTimeouts(network) && isCollision(states[i]!, edgeLabels);
    return edgeLabels | (collides ? edgeLabelFlags.collision : 0);
  });
}

const isCollision = ({ localStates }: ModelClusterState, edgeLabels: number): boolean =>
  (edgeLabels & edgeLabelFlags.timeout) !== 0 && localStates.some(awaitsElectionMessage);

const hasLabel = (stepLabels: readonly number[], label: number): boolean =>
  stepLabels.some((labels) => (labels & label) !== 0);

/** The maximum number of states that a search from a state of a trace explores. */
const maxStates = 20_000;

/**
 * Tests whether the leader can change or lose its quorum without a fault, restart or heal, and, if
 * timeouts are fair, without a collision. This runs a search, so it is expensive.
 *
 * @returns null if the search is too large.
 */
function canLeaderChange(
  cluster: ClusterTransitionSystem,
  from: ModelClusterState,
  hasFairTimeouts: boolean,
): boolean | null {
  const visited = new Set<string>();
  const queue = [canonicalizeState(cluster, from)];
  for (let i = 0; i < queue.length && i < maxStates; i += 1) {
    for (const { step, edgeLabels: stepLabels } of listEnabledSteps(cluster, queue[i] ?? from)) {
      if ((stepLabels & faultOrRepairLabels) !== 0) continue;
      if (hasFairTimeouts && isCollision(queue[i]!, stepLabels)) continue;
      if ((stepLabels & leaderChangeLabels) !== 0) return true;
      if (!hasLeaderWithQuorum(step.after.localStates)) return true;
      const next = canonicalizeState(cluster, step.after);
      const key = clusterStateKey(next);
      if (!visited.has(key)) queue.push(next);
      visited.add(key);
    }
  }
  return queue.length > maxStates ? null : false;
}

/** Tests whether any execution leads from a state to a stable leader. Returns null if undecided. */
export function canStabilize(trace: Trace, from: ModelClusterState): boolean | null {
  const reductions = { ...trace.reductions, abstraction: "progress" } as const;
  const cluster = createClusterForTrace({ ...trace, reductions });
  const isFair = assumesFairTimeouts(trace.network);
  const queue = new Map([["", canonicalizeState(cluster, from)]]);
  for (const state of queue.values()) {
    const isUnstable =
      !hasLeaderWithQuorum(state.localStates) || canLeaderChange(cluster, state, isFair);
    if (isUnstable === false) return true;
    if (isUnstable === null || queue.size > maxStates) return null;
    for (const { step } of listEnabledSteps(cluster, state)) {
      const next = canonicalizeState(cluster, step.after);
      queue.set(clusterStateKey(next), next);
    }
  }
  return false;
}

/** Tests whether repeating a cycle forever refutes a property. */
function isRefutedByCycle(
  property: ProgressProperty,
  cycle: readonly number[],
  states: readonly ModelClusterState[],
  canChange: (state: ModelClusterState) => boolean,
): boolean {
  const isUnstable = (goal: typeof hasLeaderWithQuorum): boolean =>
    hasLabel(cycle, leaderChangeLabels) || states.some(({ localStates }) => !goal(localStates));
  switch (property.expectation) {
    case "boundedCount":
      return hasLabel(cycle, property.label);
    case "alwaysEventually":
      return !states.some(({ localStates }) => property.goal(localStates));
    case "eventuallyAlways":
      return isUnstable(property.goal);
    case "boundedTime":
    case "alwaysReachable":
      // Even if the leader never changes on the cycle, it is not stable if it can still be deposed
      // after any number of iterations. For reachability, this is necessary but not sufficient:
      // only a search could show that no execution from the cycle reaches a stable leader.
      return isUnstable(hasLeaderWithQuorum) || canChange(states[0]!);
  }
}

/** Counts the ticks from the last fault, restart or heal of an execution to its last election. */
function countRecoveryTicks(
  stepLabels: readonly number[],
  states: readonly ModelClusterState[],
  isStable: (state: ModelClusterState) => boolean,
): number {
  const last = stepLabels.findLastIndex((labels) => (labels & edgeLabelFlags.election) !== 0);
  if (last === -1) return 0;
  const first = 1 + stepLabels.findLastIndex((labels) => (labels & faultOrRepairLabels) !== 0);
  const ticks = stepLabels
    .slice(first, 1 + last)
    .filter((labels) => (labels & edgeLabelFlags.time) !== 0).length;
  if (first > 0 || isStable(states[0]!)) return ticks;
  return ticks + countExtraTickIfMidRound(states[last]!.shared, stepLabels[last]!);
}

/** Throws `UsageError` unless `variant` is the module with which the trace was recorded. */
export function assertTraceUsesVariantModule(trace: Trace, { name, rules }: RaftVariant): void {
  const expected = trace.rules.module;
  if (expected === undefined) {
    throw new UsageError(
      `--variant ${name}: the trace contains its rules and does not need a module. Remove --variant.`,
    );
  }
  if (rules.module === expected) return;
  const actual = rules.module === undefined ? "is not a module" : `has hash ${rules.module}`;
  throw new UsageError(
    `--variant: ${name} ${actual}. Specify the module that recorded the trace (${trace.variant}, hash ${expected}).`,
  );
}
