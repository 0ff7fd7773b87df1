/**
 * Records a simulated or random run as a trace, which can be saved, replayed and viewed.
 *
 * A run is already a list of the model's actions. But a trace also needs what an exhaustive search
 * tracks: inboxes, timeouts that are not yet chosen, and fault budgets. So we take the run's actions
 * again, in a model whose budgets are just large enough. If the run has two restarts and delivers one
 * message twice, its trace gets the bounds `crashes: 2`, `restarts: 2` and `dup: 1`.
 */

import { isEqual, omit, pickBy, sumBy, uniq, uniqWith } from "es-toolkit";

import { createUnreducedStateMachine } from "#checker/core/exhaustive/traces/concretize.ts";
import { markDifferences } from "#checker/core/variant-steps/differences.ts";
import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import type { ClusterActionKind } from "#model/cluster/actions.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { Path, listEnabledSteps } from "#model/cluster/path.ts";
import { budgetDefinitions, zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { stepNode } from "#model/raft/step.ts";
import type { Writable } from "#model/raft/update.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import type { Trace } from "#traces/format/documents.ts";
import { recordTrace } from "#traces/format/record.ts";
import { followStep, type RunStep } from "./follow-step.ts";

/** A run as a path of the model. */
export interface FollowedRun {
  /** The run's setup, with the budgets that its faults and requests need. */
  readonly setup: ModelSetup;
  /** The model of that setup, in the two forms needed to confirm a violation and to record a trace. */
  readonly cluster: ClusterTransitionSystem;
  readonly machine: ReturnType<typeof createUnreducedStateMachine>;
  /** The steps that the model was asked to take, and the path of those that it has taken. */
  readonly steps: readonly RunStep[];
  readonly path: Path;
}

/**
 * Takes the steps of a run, up to the first one that the bounds of the model forbid.
 *
 * @param follow - Extends the path by a step, and returns whether the model has that step.
 */
export function followRun<Step extends RunStep>(
  start: ModelSetup,
  steps: readonly Step[],
  follow: (path: Path, step: Step) => boolean = followStep,
): FollowedRun {
  const setup = allowFaults(start, steps);
  const cluster = createReducedCluster(setup, stepNode);
  // To list the enabled crashes, the model tries out a module's restarts, which is slow. Most steps are
  // ticks and deliveries, so for those we use a model that has no fault targets.
  const faultless = createReducedCluster(
    { ...setup, scenario: { ...setup.scenario, targets: [] } },
    stepNode,
  );
  const path: Path = new Path(cluster.initial[0], (state, member) => {
    const kind = steps[path.steps.length]?.action.kind;
    const isTickOrDelivery = kind === "tick" || kind === "deliver";
    return listEnabledSteps(isTickOrDelivery ? faultless : cluster, state, member);
  });
  for (const step of steps) if (!follow(path, step)) break;
  return { setup, cluster, machine: createUnreducedStateMachine(cluster), path, steps };
}

/** Records the path, or its first `length` steps, and marks where the variant differs from its base. */
export function recordFollowed(
  { setup, machine, path, steps }: FollowedRun,
  { claim, reason }: Pick<Trace, "claim" | "reason">,
  variantSteps: VariantSteps,
  length?: number,
): Trace {
  const trace = recordTrace({ ...setup, claim, reason }, machine, path.steps.slice(0, length));
  return markDifferences(trace, steps, variantSteps);
}

/** Returns `setup` with just the faults and requests that `steps` need. */
export function allowFaults(setup: ModelSetup, steps: readonly RunStep[]): ModelSetup {
  const count = (kind: ClusterActionKind): number =>
    steps.filter(({ action }) => action.kind === kind).length;
  const spent = budgetDefinitions.map(
    ({ name, action }) => [name, action && count(action)] as const,
  );
  const needed = {
    ...Object.fromEntries(spent),
    partitions: count("isolate") + count("cut") + count("pause"),
    heals: count("heal"),
    // A snapshot can be reported only in a scenario with compactions.
    compactions: Math.max(count("compact"), Math.sign(count("reportSnapshot"))),
    // This budget also makes the members track their membership, as they did in the run.
    reconfigurations: Math.max(count("change"), setup.scenario.budgets.reconfigurations ?? 0),
  };
  const scenario: Writable<Scenario> = omit(setup.scenario, ["appliesLate", "snapshotIndexes"]);
  scenario.budgets = { ...zeroFaultBudgets, ...pickBy(needed, Boolean) };
  if (count("pauseApply") > 0) scenario.appliesLate = true;

  const cutLinks = steps.flatMap(({ action }) =>
    action.kind === "cut" ? { from: action.member, ...action.link! } : [],
  );
  if (cutLinks.length > 0) scenario.flappingLinks = uniqWith(cutLinks, isEqual);

  const snapshotIndexes = steps.flatMap(({ action }) =>
    action.kind === "compact" ? (action.index ?? []) : [],
  );
  if (snapshotIndexes.length > 0) scenario.snapshotIndexes = uniq(snapshotIndexes);

  const survivals = steps.map((_, position) => findSurvivedOutage(steps, position));
  if (survivals.some(({ crash }) => crash)) scenario.messagesOutliveCrashes = true;
  if (survivals.some(({ downtime }) => downtime)) scenario.queuesWhileDown = true;

  // A message that is never delivered stays in its channel, so a channel must be able to hold them all.
  const sent = sumBy(steps, ({ call }) => call?.result.sent.length ?? 0);
  const { network, bounds } = setup.searchConfig;
  const searchConfig = overrideSearchConfig(setup.searchConfig, {
    dup: count("duplicate"),
    loss: network.loss + count("lose"),
    capacity: bounds.capacity + sent,
  });
  return { variant: setup.variant, scenario, searchConfig };
}

/**
 * Says what a delivered message has survived: a `crash` of its receiver after it was sent, or `downtime`
 * of its receiver when it was sent. The model drops such messages unless the scenario allows them.
 */
function findSurvivedOutage(steps: readonly RunStep[], position: number) {
  const { action } = steps[position]!;
  if (!("message" in action) || action.kind === "lose") return { crash: false, downtime: false };
  const sending = steps.findIndex(({ call }) => call?.result.sent.includes(action.message));
  const since = steps
    .slice(sending, position)
    .filter((step) => step.action.member === action.member)
    .map((step) => step.action.kind)
    .filter((kind) => kind === "crash" || kind === "losePower" || kind === "restart");
  return { crash: since.some((kind) => kind !== "restart"), downtime: since[0] === "restart" };
}
