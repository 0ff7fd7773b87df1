/**
 * Converts a failing random execution into a trace that can be saved and replayed.
 *
 * The random search takes shortcuts that a trace cannot. For example, it may deliver a message twice,
 * or never. The model has an explicit action and a budget for each of these. So we run the execution
 * again, make such actions explicit, and let ../record-run.ts take the same steps in the model.
 */

import { basename } from "node:path";

import { maxBy } from "es-toolkit";

import { findViolations } from "#checker/core/judge/invariants.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import {
  withObservationFor,
  isUserProperty,
} from "#checker/core/properties/user-code/user-property.ts";
import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import { followStep, type RunStep } from "#checker/model-check/methods/follow-step.ts";
import {
  recordFollowed,
  followRun,
  allowFaults,
  type FollowedRun,
} from "#checker/model-check/methods/record-run.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { startPath } from "#model/cluster/path.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import type { ConcreteTimeoutStepFunction } from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import { stepNode } from "#model/raft/step.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import type { Trace } from "#traces/format/documents.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { ScheduleRunner } from "./runner.ts";
import type { FailingExecution } from "./shrinking/candidate.ts";

/**
 * Runs a counterexample in a model whose fault budgets are just large enough for it.
 *
 * @returns For each of `properties` that the model violates, the trace up to its first violation.
 *   The steps in which the variant differs from its base are marked.
 */
export function recordCounterexamples(
  counterexample: FailingExecution,
  properties: readonly ClusterInvariant[],
  variantSteps: VariantSteps,
): Map<ClusterInvariant, Trace> {
  const followed = followWhilePossible(counterexample, variantSteps.checked);
  const observed = withObservationFor(properties, followed.cluster);
  const traces = new Map<ClusterInvariant, Trace>();
  for (const { invariant, ...found } of findViolations(observed, followed.path, properties)) {
    if (isUserProperty(invariant))
      found.claim = { ...found.claim, propertyFile: basename(invariant.origin) };
    traces.set(invariant, recordFollowed(followed, found, variantSteps, found.claim.step));
  }
  return traces;
}

/**
 * Takes an execution's steps in the model, and then crashes the members in `failure.down`.
 *
 * @throws Error if the model lacks one of the steps.
 */
export function followSchedule(
  failure: FailingExecution,
  step: ConcreteTimeoutStepFunction,
): FollowedRun {
  const followed = followWhilePossible(failure, step);
  const { length } = followed.path.steps;
  if (length < followed.steps.length) throw new Error(`the model cannot repeat step ${length}`);
  return followed;
}

/** Like {@link followSchedule}, but the path ends before the first step that the model lacks. */
function followWhilePossible(
  failure: FailingExecution,
  step: ConcreteTimeoutStepFunction,
): FollowedRun {
  const { setup, isTimed } = failure.runner.start;
  const steps = listRunSteps(failure, step);
  const crashes = failure.down
    .filter((member) => failure.execution.members[member - 1]!.up)
    .map((member): RunStep => ({ action: { kind: "crash", member } }));
  return followRun(setup, [...(isTimed ? addLosses(setup, steps) : steps), ...crashes]);
}

/**
 * Runs an execution again, and lists the model's steps. A delivery whose message arrives again later
 * becomes a "duplicate".
 */
export function listRunSteps(
  { runner: { start, rules }, execution }: FailingExecution,
  step: ConcreteTimeoutStepFunction,
): RunStep[] {
  const steps: RunStep[] = [];
  // Keep testing the violated invariant, so that a timeout ends at the same tick as before, and a final
  // panic is allowed.
  const properties = execution.violated === null ? [] : [execution.violated];
  new ScheduleRunner(start, step, properties, (each) => steps.push(each)).run(execution.schedule);

  // If the variant's network never duplicates, equal messages must each have been sent separately.
  if (!supports(rules, "duplicates")) return steps;
  return steps.map(({ action, call }, i) =>
    action.kind === "deliver" && arrivesAgain(action.message, steps.slice(i + 1))
      ? { action: { ...action, kind: "duplicate" }, call }
      : { action, call },
  );
}

/** Tests whether later steps deliver a message before they send another copy of it. */
function arrivesAgain(message: Message, later: readonly RunStep[]): boolean {
  for (const { action, call } of later) {
    if (action.kind === "deliver" && isJsonEqual(action.message, message)) return true;
    if (call?.result.sent.some((sent) => isJsonEqual(sent, message))) return false;
  }
  return false;
}

/**
 * Inserts explicit "lose" actions, for an execution with a bound on message delay.
 *
 * The search simply never delivers a message that is too old. But the model does not let the receiver
 * tick until that message is gone. So we take the steps once with unlimited losses, and add a loss
 * wherever a tick is blocked.
 */
function addLosses(setup: ModelSetup, steps: readonly RunStep[]): RunStep[] {
  const { searchConfig, ...faulty } = allowFaults(setup, steps);
  const lossy = overrideSearchConfig(searchConfig, { loss: searchConfig.bounds.capacity });
  const path = startPath(createReducedCluster({ ...faulty, searchConfig: lossy }, stepNode));

  const withLosses: RunStep[] = [];
  for (const step of steps) {
    const { kind, member } = step.action;
    // The report of a snapshot takes the place of a tick.
    const isTick = kind === "tick" || kind === "reportSnapshot";
    while (!followStep(path, step) && isTick) {
      const oldest = maxBy(path.state.localStates[member - 1]!.inbox, ({ age }) => age);
      if (oldest === undefined) break;
      const loss: RunStep = { action: { kind: "lose", member, message: oldest.message } };
      if (!followStep(path, loss)) break;
      withLosses.push(loss);
    }
    withLosses.push(step);
  }
  return withLosses;
}
