/** An execution that departs from a trace. Nothing here knows the page or needs Node.js. */

import { mapValues, omit, pick } from "es-toolkit";

import { createUnreducedCluster } from "../../model/cluster/cluster.ts";
import { overrideSearchConfig } from "../../model/cluster/config.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "../../model/cluster/system.ts";
import type { RaftVariant } from "../../model/cluster/variants.ts";
import { computeMaxElectionTimeout } from "../../model/raft/election.ts";
import type { Trace } from "../../traces/format/documents.ts";
import {
  diffStates,
  recordsAction,
  type ClusterStepWithOutputs,
  type ModelClusterState,
} from "../../traces/format/record.ts";
import { isJsonEqual } from "../../traces/util/json-diff.ts";
import {
  findFirstViolation,
  listEnabledSteps,
  readSetup,
} from "../methods/exhaustive/concrete-steps.ts";
import { linearizableReadsInvariant } from "../properties/invariants.ts";
import { safetyProperties } from "../properties/properties.ts";
import { UsageError } from "../usage-error.ts";

/** The model that takes the steps from index `from` on. Each switch of the variant begins one. */
interface Stage {
  readonly from: number;
  readonly setup: ModelSetup;
  readonly cluster: ClusterTransitionSystem;
  readonly start: ModelClusterState;
}

export interface Branch {
  readonly trace: Trace;
  readonly stages: readonly Stage[];
  readonly steps: readonly ClusterStepWithOutputs[];
  /** The number of steps that it has in common with the trace. */
  readonly shared: number;
}

/** What a branch adds to each budget that a move spends, and to the capacity of a channel. */
const allowance = 1000;

/** Returns the model of a trace with room for every move. Its own mostly allows no further fault. */
function widenSetup(trace: Trace): ModelSetup {
  const { variant, scenario, searchConfig } = readSetup(trace);
  const { soloCampaigns, ...budgets } = scenario.budgets;
  for (const name of ["crashes", "restarts", "partitions", "heals", "proposals"] as const)
    budgets[name] += allowance;
  return {
    variant,
    scenario: {
      ...omit(scenario, ["unlimitedFaults"]),
      name: "what-if",
      description: `A branch of a trace in the scenario ${scenario.name}.`,
      budgets,
      targets: trace.members.map((_, i) => i + 1),
      // Only a flapping link can heal.
      ...(scenario.broken && { flappingLinks: scenario.flappingLinks ?? scenario.broken }),
    },
    searchConfig: overrideSearchConfig(searchConfig, {
      loss: trace.network.loss + allowance,
      capacity: trace.bounds.capacity + allowance,
      maxCampaigns: null,
      abstraction: "none",
      termNormalization: false,
    }),
  };
}

/**
 * Repeats the steps of a trace, or those of a trap before its faults stop.
 *
 * @throws UsageError, with a reason for the reader, if the trace cannot branch.
 */
export function openBranch(trace: Trace): Branch {
  if (trace.network.timers === "free")
    throw new UsageError("Its search counted no ticks, so the members' timers are unknown.");
  const setup = widenSetup(trace);
  const cluster = createUnreducedCluster(setup);
  const [start] = cluster.initial;
  const steps: ClusterStepWithOutputs[] = [];
  for (const recorded of trace.steps) {
    if (recorded.action.kind === "stopFaults") break;
    const before = steps.at(-1)?.after ?? start;
    const actor = trace.members.findIndex(({ name }) => name === recorded.member);
    // The hashes cover the budgets, so the changes must select among the outcomes of an action.
    const found = listEnabledSteps(cluster, before, actor).find(
      ({ step: { action, after } }) =>
        recordsAction(recorded, action, trace.members) &&
        isJsonEqual(diffStates(before, after, trace.members).members, recorded.changes.members),
    );
    if (found === undefined)
      throw new UsageError(`The model in this page does not repeat step ${steps.length + 1}.`);
    steps.push(found.step);
  }
  return { trace, stages: [{ from: 0, setup, cluster, start }], steps, shared: steps.length };
}

/** Returns the state at the end of a branch, and the model that goes on from it. */
export function getTip({ stages, steps }: Branch) {
  const { from, setup, cluster, start } = stages.at(-1)!;
  return { setup, cluster, state: steps.length > from ? steps.at(-1)!.after : start };
}

/** Keeps the first steps of a branch, and a switch that follows them at once. */
export const cutBranch = ({ trace, stages, steps, shared }: Branch, count: number): Branch => ({
  trace,
  stages: stages.filter(({ from }) => from <= count),
  steps: steps.slice(0, count),
  shared: Math.min(shared, count),
});

export const extendBranch = (branch: Branch, steps: readonly ClusterStepWithOutputs[]): Branch => ({
  ...branch,
  steps: [...branch.steps, ...steps],
});

/**
 * Lets every member go on under other rules, without a restart. If they leave a module, they lose
 * its state, and their timeouts return to etcd's range.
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
  const localStates = state.localStates.map((member, i) => {
    if (variant.rules.module === old.variant.rules.module) return member;
    const { own, maxTimeout, ...node } = member.node;
    const timeout = Math.min(node.timeout, computeMaxElectionTimeout(cluster.memberRules[i]!));
    return { ...member, node: { ...node, timeout } };
  });
  const stage = { from: branch.steps.length, setup, cluster, start: { ...state, localStates } };
  return { ...branch, stages: [...branch.stages, stage] };
}

/** Returns the first violation of each safety invariant, earliest first. */
export function listViolations({ stages, steps }: Branch): Pick<Trace, "claim" | "reason">[] {
  const { cluster, start } = stages[0]!;
  const states = [start, ...steps.map(({ after }) => after)];
  return [...safetyProperties, linearizableReadsInvariant]
    .flatMap((invariant) => findFirstViolation(cluster, invariant, states) ?? [])
    .sort((a, b) => (a.claim.step ?? -1) - (b.claim.step ?? -1));
}
