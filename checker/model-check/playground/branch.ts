/**
 * A *branch* is an execution that begins like a trace, and then takes the steps that a reader chooses.
 *
 * Those steps may need another model than the trace's. For example, the reader keeps 14 steps, turns on
 * PreVote, and later lets a member time out while votes are still in flight, which a synchronous network
 * forbids. That branch has three *stages*, each with its own model: the trace's, one with PreVote, and one
 * whose network is *wider*, meaning that it allows more delay or clock skew.
 *
 * Branches are immutable. Nothing here depends on the page or on Node.js.
 */

import { mapValues, omit, pick, unionBy } from "es-toolkit";

import { readSetup } from "#checker/core/exhaustive/traces/concrete-steps.ts";
import { findViolations, type Violation } from "#checker/core/judge/invariants.ts";
import { linearizableReadsInvariant } from "#checker/core/properties/invariants.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { overrideSearchConfig, type NetworkModel } from "#model/cluster/config.ts";
import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import { startPath, type ClusterStep } from "#model/cluster/path.ts";
import { listScenarioMembers } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem, ClusterState } from "#model/cluster/system.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { mayLoseWrites } from "#model/raft/disk.ts";
import { computeMaxElectionTimeout } from "#model/raft/election.ts";
import type { Trace } from "#traces/format/documents.ts";
import { diffStates, recordsAction } from "#traces/format/record.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** The model that takes the steps from index `from` on. */
interface Stage {
  /** How it differs from the stage before: by a switch of the variant, or by a wider network. */
  readonly change?: "variant" | "network";
  readonly from: number;
  readonly setup: ModelSetup;
  readonly cluster: ClusterTransitionSystem;
  readonly start: ClusterState;
}

export interface Branch {
  readonly trace: Trace;
  readonly stages: readonly Stage[];
  readonly steps: readonly ClusterStep[];
  /** The number of steps that it has in common with the trace. */
  readonly shared: number;
}

/** The amount that a branch adds to each fault budget, and to the capacity of a channel. No reader will use it up. */
const extraBudget = 1000;

/** Returns the model of a trace with larger budgets. The trace itself has usually used up all of its faults. */
function widenSetup(trace: Trace): ModelSetup {
  const { variant, scenario, searchConfig } = readSetup(trace);
  const budgets = { ...scenario.budgets };
  // A missed tick can be repeated only under the limit that caused it.
  if (!trace.steps.some(({ action }) => action.kind === "missedTick")) delete budgets.soloCampaigns;
  for (const name of ["crashes", "restarts", "partitions", "heals", "proposals"] as const)
    budgets[name] += extraBudget;
  if (mayLoseWrites(variant.rules)) budgets.powerLosses = (budgets.powerLosses ?? 0) + extraBudget;
  if (findModule(variant.rules)?.inputs) budgets.inputs = (budgets.inputs ?? 0) + extraBudget;

  // Only a flapping link can be cut or healed. Those of the trace keep their direction.
  const ids = listScenarioMembers(scenario).map(({ node }) => node);
  const flappingLinks = unionBy(
    [...(scenario.flappingLinks ?? []), ...(scenario.broken ?? [])],
    ids.flatMap((from) =>
      ids.filter((to) => to !== from).map((to) => ({ from, to, oneWay: false })),
    ),
    ({ from, to }) => `${from} ${to}`,
  );
  return {
    variant,
    scenario: {
      ...omit(scenario, ["unlimitedFaults", "sparesLeaders"]),
      name: "what-if",
      description: `A branch of a trace in the scenario ${scenario.name}.`,
      budgets,
      targets: ids,
      flappingLinks,
    },
    searchConfig: overrideSearchConfig(searchConfig, {
      loss: trace.network.loss + extraBudget,
      capacity: trace.bounds.capacity + extraBudget,
      maxCampaigns: null,
      abstraction: "none",
      termNormalization: false,
    }),
  };
}

/**
 * Replays the steps of a trace. If the trace stops its faults at some step, the branch ends there.
 *
 * @throws UsageError, with a reason for the reader, if the trace cannot branch.
 */
export function openBranch(trace: Trace): Branch {
  if (trace.network.timers === "free")
    throw new UsageError("Its search counted no ticks, so the members' timers are unknown.");
  const setup = widenSetup(trace);
  const cluster = createUnreducedCluster(setup);
  const path = startPath(cluster);
  const { initial: start, steps } = path;
  for (const recorded of trace.steps) {
    if (recorded.action.kind === "stopFaults") break;
    const actor = trace.members.findIndex(({ name }) => name === recorded.member);
    // The hashes cover the budgets, so the changes must select among the outcomes of an action.
    const matches = ({ action, before, after }: ClusterStep): boolean =>
      recordsAction(recorded, action, trace.members) &&
      isJsonEqual(diffStates(before, after, trace.members).members, recorded.changes.members);
    if (!path.take(matches, start.localStates[actor]!.node.id))
      throw new UsageError(`The model in this page does not repeat step ${steps.length + 1}.`);
  }
  return { trace, stages: [{ from: 0, setup, cluster, start }], steps, shared: steps.length };
}

/** Returns the state at the end of a branch, and the model that continues from it. */
export function getTip({ stages, steps }: Branch) {
  const { from, setup, cluster, start } = stages.at(-1)!;
  return { setup, cluster, state: steps.length > from ? steps.at(-1)!.after : start };
}

/**
 * Keeps the first `count` steps of a branch. A switch of the variant right after them stays, because it is
 * a move of its own. A wider network there does not, because it served only the steps that are dropped.
 */
export const cutBranch = ({ trace, stages, steps, shared }: Branch, count: number): Branch => ({
  trace,
  stages: stages.filter(({ from, change }) =>
    change === "network" ? from < count : from <= count,
  ),
  steps: steps.slice(0, count),
  shared: Math.min(shared, count),
});

export const extendBranch = (branch: Branch, steps: readonly ClusterStep[]): Branch => ({
  ...branch,
  steps: [...branch.steps, ...steps],
});

const hasSwitch = ({ stages }: Branch): boolean =>
  stages.some(({ change }) => change === "variant");

export const hasMessages = ({ localStates }: ClusterState): boolean =>
  localStates.some(({ inbox, up, paused }) => inbox.length > 0 && up && paused === undefined);

type Bounds = Pick<NetworkModel, "delay" | "skew">;

function changeNetwork(branch: Branch, network: Bounds): Branch {
  const { setup: old, state: start } = getTip(branch);
  const setup = { ...old, searchConfig: overrideSearchConfig(old.searchConfig, network) };
  const cluster = createUnreducedCluster(setup);
  const stage = { change: "network", from: branch.steps.length, setup, cluster, start } as const;
  return { ...branch, stages: [...branch.stages, stage] };
}

/**
 * Extends a branch by the steps that `plan` takes when neither delay nor skew hinders it. If the
 * branch's network forbids them, it is widened as far as they need.
 */
export function extendOnWiderNetwork(
  branch: Branch,
  plan: (branch: Branch) => readonly ClusterStep[],
): Branch {
  const { setup, state } = getTip(branch);
  const current = pick(setup.searchConfig.network, ["delay", "skew"]);

  // A trial run on a very wide network shows how much delay and skew the steps need.
  const widest = {
    delay: raiseBound(current.delay, extraBudget),
    skew: raiseBound(current.skew, extraBudget),
  };
  const needed = fitNetwork(current, state, plan(changeNetwork(branch, widest)));
  if (isJsonEqual(needed, current)) return extendBranch(branch, plan(branch));

  const widened = changeNetwork(branch, needed);
  const extended = extendBranch(widened, plan(widened));
  assertCanBeSaved(extended);
  return extended;
}

const raiseBound = (bound: NetworkModel["delay"], ticks: number) =>
  bound === "async" ? bound : Math.max(bound === "sync" ? 0 : bound, ticks);

/** Raises the bounds of a network until it allows these steps from `start`. */
function fitNetwork(network: Bounds, start: ClusterState, steps: readonly ClusterStep[]): Bounds {
  let { delay, skew } = network;
  let before = start;
  for (const { action, after } of steps) {
    const ages = after.localStates.flatMap(({ inbox }) => inbox.map(({ age }) => age));
    // On a synchronous network, ticks and changes of links wait for the messages in flight.
    const waits = ["tick", "missedTick", "pause"].includes(action.kind) || "link" in action;
    if (waits && hasMessages(before)) delay = raiseBound(delay, Math.max(0, ...ages));
    skew = raiseBound(skew, Math.max(...after.shared.clocks));
    before = after;
  }
  return { delay, skew };
}

/**
 * Throws `UsageError` if a wider network has made it impossible to save a branch as a trace. One that
 * switches its variant is exempt, since it may be impossible anyway.
 */
function assertCanBeSaved(branch: Branch): void {
  if (!hasSwitch(branch)) mergeStages(branch);
}

/**
 * Replays a branch in its last variant and on its last network, because a trace has only one of each.
 *
 * @throws UsageError if they forbid a step. A wider network is slower to report on a lost snapshot.
 */
export function mergeStages(branch: Branch): Branch {
  const { setup, cluster } = getTip(branch);
  const path = startPath(cluster);
  const { initial: start, steps } = path;
  for (const { action, after } of branch.steps) {
    const actor = action.member - 1;
    const keyOf = ({ localStates }: ClusterState) => nodeStateKey(localStates[actor]!.node);
    const matches = (step: ClusterStep): boolean =>
      isJsonEqual(step.action, action) && keyOf(step.after) === keyOf(after);
    if (path.take(matches, action.member)) continue;
    throw new UsageError(
      hasSwitch(branch)
        ? `A trace has one variant, and step ${steps.length + 1} differs in ${setup.variant.name}. To keep this branch, press “Save page”. To get a trace instead, go to step ${steps.length} and switch there. That replaces all later steps of this branch, so save the page first.`
        : `That needs a wider network, which forbids step ${steps.length + 1}.`,
    );
  }
  return { ...branch, stages: [{ from: 0, setup, cluster, start }], steps };
}

/**
 * Switches every member to another variant, without a restart. If they leave a module, they lose
 * its custom state, and their timeouts return to etcd's range. Before the first step, the branch begins in
 * the variant's own initial state instead, so that it can be saved as a trace.
 *
 * @param keptOverrides - Which of the scenario's settings for single members stay in force.
 */
export function switchVariant(
  branch: Branch,
  variant: RaftVariant,
  keptOverrides: "timers" | "allButPreVote",
): Branch {
  const { setup: old, state } = getTip(branch);
  const memberOverrides = mapValues(old.scenario.memberOverrides ?? {}, (rules) =>
    keptOverrides === "timers" ? pick(rules, ["electionTick"]) : omit(rules, ["preVote"]),
  );
  const setup = { ...old, variant, scenario: { ...old.scenario, memberOverrides } };
  const cluster = createUnreducedCluster(setup);
  if (branch.steps.length === 0)
    return { ...branch, stages: [{ from: 0, setup, cluster, start: cluster.initial[0] }] };

  const localStates = state.localStates.map((member, i) => {
    if (variant.rules.module === old.variant.rules.module) return member;
    const { own, maxTimeout, undrawn, ...node } = member.node;
    const timeout = Math.min(node.timeout, computeMaxElectionTimeout(cluster.memberRules[i]!));
    return { ...member, node: { ...node, timeout } };
  });
  const [from, start] = [branch.steps.length, { ...state, localStates }];

  // A switch that is replaced before any step has been taken needs no stage.
  const stages = branch.stages.filter((stage) => stage.change !== "variant" || stage.from < from);
  if (isJsonEqual(stages.at(-1)!.cluster.memberRules, cluster.memberRules))
    return { ...branch, stages };
  return { ...branch, stages: [...stages, { change: "variant", from, setup, cluster, start }] };
}

/** Returns the first violation of each safety invariant, earliest first. */
export function listViolations({ stages, steps }: Branch): Violation[] {
  const { cluster, start } = stages[0]!;
  const invariants = [...safetyProperties, linearizableReadsInvariant];
  return findViolations(cluster, { initial: start, steps }, invariants);
}
