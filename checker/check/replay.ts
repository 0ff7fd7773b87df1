/** Replays a trace in the model and verifies its claim. */

import { edgeLabelBits, decodeStepDownSender } from "../../model/cluster/edge-labels.ts";
import type { ClusterTransitionSystem } from "../../model/cluster/system.ts";
import type { Trace } from "../../traces/schema/documents.ts";
import { isJsonEqual } from "../../traces/util/json-diff.ts";
import { replayTraceSteps } from "../../traces/trace/replay.ts";
import type { MachineState } from "../../traces/trace/record.ts";
import type { StepReplayResult } from "../../traces/trace/replay.ts";
import {
  allMemberLivenessGoals,
  timeDeadlockMessage,
  unstableLeaderMessage,
  livenessViolationMessages,
} from "../analysis/progress.ts";
import { canonicalizeState, globalStateKey } from "../explore/successors.ts";
import { hasLeaderWithQuorum, isDisruptiveServer } from "../properties/invariants.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import { metricUnitNames, findProgressProperty } from "../properties/properties.ts";
import type {
  LivenessPropertyName,
  ProgressProperty,
  WorstCaseMetric,
} from "../properties/properties.ts";
import { isUserProperty, withFullStateObservation } from "../properties/user-property.ts";
import {
  createClusterForTrace,
  substituteMemberNames,
  createStateMachine,
  listEnabledSteps,
  checkStepViolation,
} from "./concretize.ts";
import { describeUnbounded } from "./progress.ts";
import { variantsAndMutants } from "./setup.ts";
import type { RaftVariant } from "../../model/cluster/variants.ts";
import { ensureVariantModuleLoaded } from "../modules/load.ts";
import { UsageError } from "../usage-error.ts";

/**
 * Verifies a trace's rules, steps and claimed result.
 *
 * @param property - The invariant that a counterexample violates. If it is a user's property and
 *   null is passed, the claim is not checked.
 */
export function verifyTrace(trace: Trace, property: ClusterInvariant | null): StepReplayResult {
  ensureVariantModuleLoaded({ name: trace.variant, rules: trace.rules });
  const known = variantsAndMutants.find(({ name }) => name === trace.variant);
  if (
    known !== undefined &&
    trace.rules.module === undefined &&
    !isJsonEqual(known.rules, trace.rules)
  ) {
    const why = `its rules are not those of ${trace.variant}; change its variant name, or its rules.`;
    return { ok: false, step: -1, error: why };
  }
  const made = createClusterForTrace(trace);
  const system =
    property !== null && isUserProperty(property)
      ? withFullStateObservation(made, trace.members)
      : made;
  const found = replayTraceSteps(trace, createStateMachine(system));
  if (!found.ok) return found;
  // A walk claims only to be an execution.
  if (trace.kind === "walk") return found;
  const name = trace.property;
  if (trace.kind !== "counterexample") {
    const why = findUnsupportedClaim(trace, system, found.states);
    return why === null ? found : { ok: false, step: -1, error: `every step replays, but ${why}.` };
  }
  if (property === null) {
    if (trace.propertyFile !== undefined && findProgressProperty(name) === null) return found;
    return {
      ok: false,
      step: -1,
      error: `it claims to violate "${name}", which is not a known property. List them: quorate list properties`,
    };
  }
  const { states } = found;
  const reasons = states.map((after, i) =>
    checkStepViolation(system, property, states[i - 1] ?? after, after),
  );
  const first = reasons.findIndex((reason) => reason !== null);
  const refused = (why: string): StepReplayResult => ({
    ok: false,
    step: Math.max(-1, first - 1),
    error: why,
  });
  if (first === -1) return refused(`every step replays, but none violates ${name}.`);
  const { violatedAt = trace.steps.length - 1 } = trace;
  if (first - 1 !== violatedAt) {
    return refused(
      `every step replays, but ${name} is first violated by step ${first - 1}, not by step ${violatedAt}.`,
    );
  }
  const reason = substituteMemberNames(reasons[first] ?? "", trace.members);
  return reason === trace.reason
    ? found
    : refused(`its reason is not that of the model: ${reason}.`);
}

/* Verification of lassos and worst-case witnesses. */

/** Describes a claim that a lasso or witness does not support, or returns null. */
function findUnsupportedClaim(
  trace: Trace,
  cluster: ClusterTransitionSystem,
  states: readonly MachineState[],
): string | null {
  const { property: name, kind, loop = 0, loopIterations = 1, steps, reason } = trace;
  const property = findProgressProperty(name);
  if (property === null) return `"${name}" is not a known property of progress`;
  const taken = computeEdgeLabels(trace, cluster, states);
  if (trace.violatedAt !== undefined) return `a ${kind} has no single violating step (violatedAt)`;
  const { analysis } = property;
  const claim = isLiveness(analysis)
    ? livenessViolationMessages[analysis]
    : describeUnbounded(analysis);
  if (kind === "witness" && isLiveness(analysis)) {
    if (keepsTicking(cluster, states.at(-1) ?? cluster.initial[0]))
      return `it has neither a cycle nor a deadlock, so it shows nothing about ${name}`;
    const expected = analysis === "StableLeaderReachable" ? claim : timeDeadlockMessage;
    return reason === expected ? null : `its reason should be "${expected}"`;
  }
  if (kind === "witness") {
    const why = findCountMismatch(
      property,
      reason,
      computeMetric(property.analysis, taken, states),
    );
    if (why === null || property.analysis !== "TimeToStableLeader") return why;
    return findCountMismatch(
      property,
      reason,
      computeMetric("TimeToStableLeader", removeStableTime(taken, cluster, states), states),
    );
  }
  const end = loop + (steps.length - loop) / loopIterations;
  const [cycle, within] = [taken.slice(loop, end), states.slice(loop, end + 1)];
  const isShown =
    mayRepeat[property.analysis](cycle, within) ||
    // A leader is also unstable if it can remain indefinitely and still be deposed later.
    (aboutStability.includes(property.analysis) &&
      canLeaderChange(cluster, states[loop] ?? cluster.initial[0]));
  if (!isShown) return `nothing in its cycle breaks ${name}`;
  const keepsLeader = analysis === "EventuallyStableLeader" && !isRestless(cycle, within);
  const expected = keepsLeader ? unstableLeaderMessage : claim;
  return reason === expected ? null : `its reason should be "${expected}"`;
}

const isLiveness = (analysis: ProgressProperty["analysis"]): analysis is LivenessPropertyName =>
  Object.hasOwn(livenessViolationMessages, analysis);

/** Follows one fault-free execution that delivers messages first, and tests whether time keeps passing on it. */
function keepsTicking(cluster: ClusterTransitionSystem, from: MachineState): boolean {
  const maxSteps = 1000;
  let state = from;
  let lastTick = 0;
  for (let i = 0; i < maxSteps; i += 1) {
    const steps = listEnabledSteps(cluster, state).filter(
      ({ edgeLabels }) => (edgeLabels & edgeLabelBits.fault) === 0,
    );
    const next = steps.find(({ step }) => step.action.kind === "deliver") ?? steps[0];
    if (next === undefined) return false;
    if ((next.edgeLabels & edgeLabelBits.time) !== 0) lastTick = i;
    state = next.step.after;
  }
  return lastTick > maxSteps / 2;
}

/** Removes the time label from steps in stable states. Finding those requires a search. */
const removeStableTime = (
  taken: readonly number[],
  cluster: ClusterTransitionSystem,
  states: readonly MachineState[],
): readonly number[] =>
  taken.map((own, i) => {
    const state = states[i] ?? cluster.initial[0];
    return hasLeaderWithQuorum(state.localStates) && !canLeaderChange(cluster, state)
      ? own & ~edgeLabelBits.time
      : own;
  });

/** Returns the edge labels of each step. */
function computeEdgeLabels(
  { steps }: Trace,
  cluster: ClusterTransitionSystem,
  states: readonly MachineState[],
): readonly number[] {
  const { hashOf } = createStateMachine(cluster);
  return steps.map(({ action, hash }, i) => {
    const ways = listEnabledSteps(cluster, states[i] ?? cluster.initial[0]);
    return (
      ways.find(({ step }) => isJsonEqual(step.action, action) && hashOf(step.after) === hash)
        ?.edgeLabels ?? 0
    );
  });
}

const has =
  (mark: number) =>
  (taken: readonly number[]): boolean =>
    taken.some((own) => (own & mark) !== 0);

const disruptions = (taken: readonly number[], states: readonly MachineState[]): number =>
  taken.filter((own, i) => {
    const isDeposition = (own & edgeLabelBits.stepDown) !== 0 && decodeStepDownSender(own) !== 0;
    return (
      isDeposition && isDisruptiveServer(states[i]?.localStates ?? [], decodeStepDownSender(own))
    );
  }).length;

/** Tests whether the cycle has an election, a step-down, or a state without a working leader. */
const isRestless: Repeats = (cycle, states) =>
  has(edgeLabelBits.election | edgeLabelBits.stepDown)(cycle) ||
  states.some(({ localStates }) => !hasLeaderWithQuorum(localStates));

const aboutStability: readonly ProgressProperty["analysis"][] = [
  "TimeToStableLeader",
  "EventuallyStableLeader",
  "StableLeaderReachable",
];

/** The state limit of the search for a later change of leader. */
const maxStates = 20_000;

/** Tests whether an election or step-down is reachable without further faults. */
function canLeaderChange(cluster: ClusterTransitionSystem, from: MachineState): boolean {
  const found = new Set<string>();
  const open = [canonicalizeState(cluster, from)];
  for (let i = 0; i < open.length && i < maxStates; i += 1) {
    for (const { step, edgeLabels: taken } of listEnabledSteps(cluster, open[i] ?? from)) {
      if ((taken & edgeLabelBits.fault) !== 0) continue;
      if ((taken & (edgeLabelBits.election | edgeLabelBits.stepDown)) !== 0) return true;
      const next = canonicalizeState(cluster, step.after);
      const key = globalStateKey(cluster, next);
      if (!found.has(key)) open.push(next);
      found.add(key);
    }
  }
  return false;
}

type Repeats = (cycle: readonly number[], states: readonly MachineState[]) => boolean;

const neverShared =
  (name: LivenessPropertyName): Repeats =>
  (_cycle, states) => {
    const property = allMemberLivenessGoals.find((goal) => goal.name === name);
    return states.every(({ localStates }) => property?.isSatisfied(localStates) === false);
  };

/** For each finding, tests whether repeating a cycle forever refutes it. */
const mayRepeat: Readonly<Record<ProgressProperty["analysis"], Repeats>> = {
  ElectionRounds: has(edgeLabelBits.campaign),
  Elections: has(edgeLabelBits.election),
  StepDowns: has(edgeLabelBits.stepDown),
  Disruptions: (cycle, states) => disruptions(cycle, states) > 0,
  TimeToStableLeader: isRestless,
  EventuallyStableLeader: isRestless,
  EventuallyFollowed: neverShared("EventuallyFollowed"),
  EventuallyCaughtUp: neverShared("EventuallyCaughtUp"),
  // Necessary but not sufficient: only a search shows that no other execution leaves the cycle.
  StableLeaderReachable: isRestless,
};

/** Computes a worst-case metric for one execution. Returns null for a liveness property. */
function computeMetric(
  analysis: WorstCaseMetric | LivenessPropertyName,
  taken: readonly number[],
  states: readonly MachineState[],
): number | null {
  const count = (mark: number, of = taken): number => of.filter((own) => (own & mark) !== 0).length;
  switch (analysis) {
    case "ElectionRounds":
      return count(edgeLabelBits.campaign);
    case "Elections":
      return count(edgeLabelBits.election);
    case "StepDowns":
      return count(edgeLabelBits.stepDown);
    case "Disruptions":
      return disruptions(taken, states);
    case "TimeToStableLeader": {
      const last = taken.findLastIndex((own) => (own & edgeLabelBits.election) !== 0);
      return count(edgeLabelBits.time, taken.slice(0, 1 + last));
    }
    default:
      return null;
  }
}

/** Checks that a witness has the count that its reason states. */
function findCountMismatch(
  { analysis }: ProgressProperty,
  reason: string,
  count: number | null,
): string | null {
  if (count === null) return null;
  const one = metricUnitNames[analysis as WorstCaseMetric];
  const isSaid = new RegExp(`\\b${count} (${one}s?|${analysis.toLowerCase()})(?!\\w)`).test(reason);
  return isSaid
    ? null
    : `it has ${count} ${one}${count === 1 ? "" : "s"}, not what its reason says`;
}

/** @throws UsageError unless `variant` is the module with which the trace was recorded. */
export function assertRecordedWith(trace: Trace, { name, rules }: RaftVariant): void {
  const expected = trace.rules.module;
  if (expected === undefined) {
    throw new UsageError(`--variant ${name}: the trace contains its rules and needs no module.`);
  }
  if (rules.module === expected) return;
  const actual = rules.module === undefined ? "is not a module" : `has hash ${rules.module}`;
  throw new UsageError(
    `--variant: ${name} ${actual}; expected the module that recorded the trace, ${trace.variant} with hash ${expected}.`,
  );
}
