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
import type { Trace } from "../../traces/format/documents.ts";
import { isJsonEqual } from "../../traces/util/json-diff.ts";
import { replayTraceSteps } from "../../traces/format/replay.ts";
import type { ModelClusterState } from "../../traces/format/record.ts";
import type { TraceReplayResult } from "../../traces/format/replay.ts";
import { countExtraTickIfMidRound, timeDeadlockViolationText } from "../analysis/progress.ts";
import { canonicalizeState } from "../explore/successors.ts";
import { hasLeaderWithQuorum, listMembersLinkedToLeader } from "../properties/invariants.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import type { ProgressProperty } from "../properties/progress.ts";
import {
  dependsOnFairTimeouts,
  findProgressProperty,
  submitsWrite,
} from "../properties/properties.ts";
import {
  userLivenessViolationText,
  withFullStateObservation,
} from "../properties/user-property.ts";
import type { UserLivenessProperty } from "../properties/user-property.ts";
import {
  createClusterForTrace,
  substituteMemberNames,
  createUnreducedStateMachine,
  listEnabledSteps,
  describeStepViolation,
} from "../analysis/concretize.ts";
import { variantsAndMutants } from "../options/setup.ts";
import type { RaftVariant } from "../../model/cluster/variants.ts";
import { ensureVariantModuleLoaded } from "../variants/load.ts";
import { UsageError } from "../usage-error.ts";

/**
 * Verifies that a trace's rules and steps match the model, and that the steps lead to the result
 * that the trace reports.
 *
 * @param property - The invariant that a counterexample violates. Pass null if the invariant is a
 *   user-defined property that has not been loaded, in which case the violation is not verified.
 */
export function verifyTrace(
  trace: Trace,
  property: ClusterInvariant | UserLivenessProperty | null,
): TraceReplayResult {
  ensureVariantModuleLoaded({ name: trace.variant, rules: trace.rules });
  const builtIn = variantsAndMutants.find(({ name }) => name === trace.variant);
  if (
    builtIn !== undefined &&
    trace.rules.module === undefined &&
    !isJsonEqual(builtIn.rules, trace.rules)
  ) {
    const problem = `the trace's rules do not match the variant ${trace.variant}; correct either "rules" or "variant".`;
    return { ok: false, step: -1, error: problem };
  }
  const cluster = createClusterForTrace(trace);
  const system =
    property?.kind === "user" ? withFullStateObservation(cluster, trace.members) : cluster;
  const replayed = replayTraceSteps(trace, createUnreducedStateMachine(system));
  if (!replayed.ok) return replayed;
  // A trace of kind "walk" is a plain execution that reports no result, so there is nothing more to
  // verify.
  if (trace.kind === "walk") return replayed;
  const name = trace.property;
  if (trace.kind !== "counterexample") {
    const isUserDefined = trace.propertyFile !== undefined && findProgressProperty(name) === null;
    const problem = isUserDefined
      ? findUserLassoMismatch(trace, system, replayed.states, property)
      : findResultMismatch(trace, system, replayed.states);
    return problem === null
      ? replayed
      : { ok: false, step: -1, error: `all steps are valid, but ${problem}.` };
  }
  if (property?.kind === "eventually")
    return { ok: false, step: -1, error: `a counterexample for ${name} must end in a cycle.` };
  if (property === null) {
    if (trace.propertyFile !== undefined && findProgressProperty(name) === null) return replayed;
    return {
      ok: false,
      step: -1,
      error: `unknown property "${name}". Run "quorate list properties" to see the built-in properties.`,
    };
  }
  const { states } = replayed;
  const reasons = states.map((after, i) =>
    describeStepViolation(system, property, states[i - 1] ?? after, after),
  );
  const first = reasons.findIndex((reason) => reason !== null);
  const reject = (problem: string): TraceReplayResult => ({
    ok: false,
    step: Math.max(-1, first - 1),
    error: problem,
  });
  if (first === -1) return reject(`all steps are valid, but none violates ${name}.`);
  const { violatedAt = trace.steps.length - 1 } = trace;
  if (first - 1 !== violatedAt) {
    return reject(
      `all steps are valid, but ${name} is first violated by steps[${first - 1}], not by steps[${violatedAt}].`,
    );
  }
  const reason = substituteMemberNames(reasons[first] ?? "", trace.members);
  return reason === trace.reason
    ? replayed
    : reject(`the recorded reason differs from the reason that the model reports: ${reason}.`);
}

/* Verification of lassos and worst-case witnesses. */

/** Checks that a lasso violates a user's `eventually` property, unless `property` is null. */
function findUserLassoMismatch(
  trace: Trace,
  cluster: ClusterTransitionSystem,
  states: readonly ModelClusterState[],
  property: ClusterInvariant | UserLivenessProperty | null,
): string | null {
  if (trace.kind !== "lasso" || trace.reason !== userLivenessViolationText)
    return `expected a lasso with the reason "${userLivenessViolationText}"`;
  const stepLabels = computeEdgeLabels(trace, cluster, states);
  if (hasLabel(edgeLabelFlags.collision)(stepLabels.slice(trace.loop))) return unfairCycleText;
  if (property === null) return null;
  const isRefuted =
    property.kind === "eventually" &&
    !states.slice(trace.loop).some(property.createGoal(trace.members));
  return isRefuted ? null : `the cycle does not violate ${property.name}`;
}

const unfairCycleText = "the cycle contains a collision, so it is unfair";

/**
 * Checks that a lasso (a path that ends in a cycle) or a worst-case witness demonstrates the result
 * that it reports. Returns a description of the discrepancy, or null if there is none.
 */
function findResultMismatch(
  trace: Trace,
  cluster: ClusterTransitionSystem,
  states: readonly ModelClusterState[],
): string | null {
  const { property: name, kind, loop = 0, loopIterations = 1, steps, reason } = trace;
  const property = findProgressProperty(name);
  if (property === null) return `"${name}" is not a known progress property`;
  const stepLabels = computeEdgeLabels(trace, cluster, states);
  const isFair = assumesFairTimeouts(trace.network) && dependsOnFairTimeouts(property);
  const canChange = (state: ModelClusterState): boolean => canLeaderChange(cluster, state, isFair);
  const isStable = (state: ModelClusterState): boolean =>
    hasLeaderWithQuorum(state.localStates) && !canChange(state);
  if (trace.violatedAt !== undefined)
    return `a ${kind} must not have a "violatedAt" field, because it does not have a single violating step`;
  const { expectation, violation } = property;
  if (kind === "witness") {
    if (expectation === "boundedCount") {
      const count = stepLabels.filter((labels) => (labels & property.label) !== 0).length;
      return findCountMismatch(property.unit, reason, count);
    }
    if (expectation === "boundedTime") {
      const findMismatch = (labels: readonly number[]): string | null =>
        findCountMismatch(property.unit, reason, countRecoveryTicks(labels, states, isStable));
      return (
        findMismatch(stepLabels) ?? findMismatch(removeStableTime(stepLabels, states, isStable))
      );
    }
    if (keepsTicking(cluster, states.at(-1) ?? cluster.initial[0]))
      return `a counterexample for ${name} must end in a cycle or a deadlock`;
    const expected = expectation === "alwaysReachable" ? violation : timeDeadlockViolationText;
    return reason === expected ? null : `the recorded reason should be "${expected}"`;
  }
  const end = loop + (steps.length - loop) / loopIterations;
  const [cycle, cycleStates] = [stepLabels.slice(loop, end), states.slice(loop, end + 1)];
  if (isFair && hasLabel(edgeLabelFlags.collision)(cycle)) return unfairCycleText;
  const isRefuted =
    isRefutedByCycle(property, cycle, cycleStates, canChange) ||
    (submitsWrite(property) && dropsLastWrite(trace, stepLabels, states));
  if (!isRefuted) return `the cycle does not violate ${name}`;
  return reason === violation ? null : `the recorded reason should be "${violation}"`;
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
  { steps }: Trace,
  stepLabels: readonly number[],
  states: readonly ModelClusterState[],
): boolean {
  const write = steps.findLastIndex(({ action }) => action.kind === "propose");
  if (write === -1 || hasLabel(faultOrRepairLabels)(stepLabels.slice(write))) return false;
  const linked = listMembersLinkedToLeader(states[write]!.localStates).map(({ node }) => node);
  const leader = linked.find(({ role }) => role === "leader");
  const writer = linked.find(({ id }) => id === steps[write]!.action.member);
  if (leader === undefined || writer === undefined || !knowsLeader(writer)) return false;
  return states.slice(write).every(({ localStates }) => {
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
  { steps, network }: Trace,
  cluster: ClusterTransitionSystem,
  states: readonly ModelClusterState[],
): readonly number[] {
  const { hashOf } = createUnreducedStateMachine(cluster);
  return steps.map(({ action, hash }, i) => {
    const { edgeLabels } = listEnabledSteps(cluster, states[i]!).find(
      ({ step }) => isJsonEqual(step.action, action) && hashOf(step.after) === hash,
    )!;
    const collides = assumesFairTimeouts(network) && isCollision(states[i]!, edgeLabels);
    return edgeLabels | (collides ? edgeLabelFlags.collision : 0);
  });
}

const isCollision = ({ localStates }: ModelClusterState, edgeLabels: number): boolean =>
  (edgeLabels & edgeLabelFlags.timeout) !== 0 && localStates.some(awaitsElectionMessage);

const hasLabel =
  (label: number) =>
  (stepLabels: readonly number[]): boolean =>
    stepLabels.some((labels) => (labels & label) !== 0);

/** The maximum number of states that {@link canLeaderChange} explores. */
const maxStates = 20_000;

/**
 * Tests whether the leader can change or lose its quorum without a fault, restart or heal, and, if
 * timeouts are fair, without a collision. This runs a search, so it is expensive.
 */
function canLeaderChange(
  cluster: ClusterTransitionSystem,
  from: ModelClusterState,
  hasFairTimeouts: boolean,
): boolean {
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
    hasLabel(leaderChangeLabels)(cycle) || states.some(({ localStates }) => !goal(localStates));
  switch (property.expectation) {
    case "boundedCount":
      return hasLabel(property.label)(cycle);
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

/**
 * Compares a witness's actual count with the count stated in its `reason`. Returns a description of
 * the mismatch, or null if they agree.
 */
function findCountMismatch(unit: string, reason: string, count: number): string | null {
  return new RegExp(`\\b${count} ${unit}s?(?!\\w)`).test(reason)
    ? null
    : `the trace has ${count} ${unit}${count === 1 ? "" : "s"}, which does not match the recorded reason`;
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
