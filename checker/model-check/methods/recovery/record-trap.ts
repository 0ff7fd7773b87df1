/**
 * Records the trace of an execution that ends in a *trap*: a state from which the cluster cannot
 * recover, even without further faults.
 *
 * The trace has three parts: the path into the trap, the step "stopFaults", and some steps that show
 * the failure. For example, the leader keeps sending heartbeats to a lagging follower, but never an
 * append.
 */

import { describeTrap, searchWayOut } from "#checker/core/exhaustive/progress/trap.ts";
import { withStopOfFaults } from "#checker/core/exhaustive/traces/stop-of-faults.ts";
import {
  isGoalRequired,
  listTransferTargets,
  type RecoveryGoal,
} from "#checker/core/properties/recovery.ts";
import { markDifferences } from "#checker/core/variant-steps/differences.ts";
import { findStepCall } from "#checker/core/variant-steps/recover-call.ts";
import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import type { FollowedRun } from "#checker/model-check/methods/record-run.ts";
import { Path, type ClusterStep } from "#model/cluster/path.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import type { Trace } from "#traces/format/documents.ts";
import { recordTrace } from "#traces/format/record.ts";

/** Limits the steps that illustrate a trap, since messages may circulate there without end. */
const maxStepsInTrap = 200;

/**
 * Confirms by an exhaustive search that a run ends in a trap for `goal`, and records it.
 *
 * @param timeouts - Each member's randomized election timeout when the faults stop, in ticks.
 * @returns Null if the final state is not a trap.
 */
export function recordTrap(
  { setup, machine: faultyMachine, path, steps: calls }: FollowedRun,
  variantSteps: VariantSteps,
  goal: RecoveryGoal,
  timeouts: readonly number[],
): Trace | null {
  const machine = withStopOfFaults(faultyMachine, setup, goal, timeouts);
  const rest = new Path(path.state, machine.successors);
  rest.take(({ action }) => action.kind === "stopFaults");

  const trap = rest.state;
  const quorum = findDeclaredQuorum(setup.variant.rules);
  if (!isGoalRequired(goal, trap.localStates, quorum)) return null;
  const found = describeTrap(searchWayOut(setup, trap.localStates, goal), goal, path.steps.length);
  if (found === null) return null;

  illustrateTrap(rest, setup, goal);
  const trace = recordTrace({ ...setup, ...found }, machine, [...path.steps, ...rest.steps]);
  const rules = resolveSetupRules(setup);
  const laterCalls = rest.steps.map((step) => findStepCall(step, rules, variantSteps.unchecked));
  return markDifferences(trace, [...calls, ...laterCalls], variantSteps);
}

/** Appends fault-free steps for two election timeouts, which is as long as any randomized timer can run. */
function illustrateTrap(path: Path, setup: ModelSetup, goal: RecoveryGoal): void {
  const running = path.state.localStates.filter(({ up }) => up);
  for (const { node } of running) {
    if (node.isApplyPaused)
      path.take(({ action }) => action.kind === "resumeApply" && action.member === node.id);
  }

  const ticksPerTimeout = setup.scenario.electionTick * running.length;
  let ticksLeft = 2 * ticksPerTimeout;
  while (path.steps.length < maxStepsInTrap) {
    // etcd itself refuses requests during a leadership transfer, so a refusal then would not show the
    // trap. Hold the request back until the transfer has had time to expire.
    const awaitsTransfer = ticksLeft > ticksPerTimeout - running.length && hasTransfer(path);
    const next = chooseNextStep(path, setup, awaitsTransfer ? null : goal);
    if (next === undefined) return;
    if (next.action.kind === "tick") {
      if (ticksLeft === 0) return;
      ticksLeft -= 1;
    }
    path.push(next);
  }
}

const hasTransfer = ({ state }: Path): boolean =>
  state.localStates.some(({ up, node }) => up && node.leadTransferee !== 0);

/** Prefers a delivery, then the goal's request, and only then a tick. */
function chooseNextStep(
  path: Path,
  setup: ModelSetup,
  goal: RecoveryGoal | null,
): ClusterStep | undefined {
  const quorum = findDeclaredQuorum(setup.variant.rules);
  const targets = listTransferTargets(path.state.localStates, quorum).map(({ node }) => node.id);
  const makesRequest = ({ action, after }: ClusterStep): boolean =>
    action.kind === goal?.request &&
    (action.kind !== "transfer" || targets.includes(action.to)) &&
    after.localStates[action.member - 1]!.node.role === (goal.askedRole ?? "leader");

  const enabled = path.listEnabled();
  return (
    enabled.find(({ action }) => action.kind === "deliver" || action.kind === "notice") ??
    enabled.find(makesRequest) ??
    enabled.findLast(({ action }) => action.kind === "tick" || action.kind === "reportSnapshot")
  );
}
