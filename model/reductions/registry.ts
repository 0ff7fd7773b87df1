/**
 * Lists the state-space reductions, each with the option that disables it. A reduction is used only
 * if `selectReductions` returns it, so reports name exactly the reductions that were applied.
 */

import type { SearchConfig, SearchConfigOverrides } from "#model/cluster/config.ts";
import { startsWithDownMember, type Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import {
  isReductionApplicable,
  mayTermsDiverge,
  type SoundnessArgumentName,
} from "./applicability.ts";
import { createStableLeaderReduction } from "./stable-leader.ts";
import { computeSymmetryClasses } from "./symmetry.ts";

/** The values of the option `noReduction`, and what each changes in the configuration. */
export const reductionSwitches = {
  "lazy-timeouts": { timeouts: "eager" },
  "term-normalization": { termNormalization: false },
  symmetry: { symmetry: false },
  "partial-order": { por: false },
  abstraction: { abstraction: "none" },
} satisfies Record<string, SearchConfigOverrides>;
export type ReductionSwitch = keyof typeof reductionSwitches;
export const reductionSwitchNames = Object.keys(reductionSwitches) as ReductionSwitch[];

interface Model extends SearchConfig {
  readonly rules: RaftRules;
  readonly scenario: Scenario;
}

interface ReductionDefinition {
  readonly description: string;
  /** The value of `noReduction` that disables the reduction. */
  readonly option: ReductionSwitch;
  /** The soundness argument that must cover the model. It is absent if none is needed. */
  readonly argument?: SoundnessArgumentName;
  /** Tests whether the reduction is requested and its remaining preconditions hold. */
  readonly isEnabled: (model: Model) => boolean;
}

const allowsAbstraction = ({ reductions: { abstraction }, scenario }: Model): boolean =>
  (abstraction === "progress" || abstraction === "safety") && !mayTermsDiverge(scenario);

const definitions = {
  "lazy timeouts": {
    description: "Draws a random timeout only when its value is first needed.",
    option: "lazy-timeouts",
    isEnabled: ({ reductions, network }) =>
      reductions.timeouts === "lazy" && network.timers !== "free",
  },
  "term normalization": {
    description: "Merges states that differ only in the numbering of terms and log indexes.",
    option: "term-normalization",
    argument: "renumbering",
    isEnabled: ({ reductions }) => reductions.termNormalization,
  },
  symmetry: {
    description: "Merges states that differ only by a permutation of members.",
    option: "symmetry",
    argument: "symmetry",
    isEnabled: ({ reductions, rules, scenario }) =>
      reductions.symmetry === true &&
      computeSymmetryClasses(rules.members.length, scenario).length > 0,
  },
  "partial order": {
    description: "Explores only one order of independent deliveries.",
    // This option also disables checker/core/exhaustive/delivery-order.ts.
    option: "partial-order",
    argument: "partialOrder",
    isEnabled: ({ reductions }) => reductions.por,
  },
  "unread values": {
    description:
      "Discards terms of entries, commit indexes and timers that cannot affect a verdict.",
    option: "abstraction",
    argument: "stableTimers",
    isEnabled: (model) =>
      allowsAbstraction(model) &&
      model.reductions.termNormalization &&
      model.network.dup === 0 &&
      model.network.delay !== "async",
  },
  "stable leader": {
    description: "Explores only one order of deliveries once the leader can no longer change.",
    option: "abstraction",
    argument: "stableTimers",
    isEnabled: (model) =>
      allowsAbstraction(model) && createStableLeaderReduction(model.rules, model) !== null,
  },
  "down members": {
    description: "Ignores the state of members that stay down, so that a livelock is a cycle.",
    option: "abstraction",
    argument: "renumbering",
    isEnabled: ({ reductions, scenario, scenario: { budgets, steps = [] } }) =>
      reductions.abstraction === "progress" &&
      reductions.termNormalization &&
      budgets.crashes + budgets.restarts + (budgets.reconfigurations ?? 0) + steps.length === 0 &&
      startsWithDownMember(scenario),
  },
  "finished reads": {
    description: "Ends an execution once none of its reads can be stale.",
    option: "abstraction",
    isEnabled: ({ reductions }) => reductions.abstraction === "reads",
  },
  "dead messages": {
    description:
      "Drops messages that can no longer have an effect. Applies only if timers may expire at any time.",
    option: "abstraction",
    argument: "deadMessages",
    isEnabled: ({ reductions, network }) =>
      network.timers === "free" && reductions.abstraction !== "none",
  },
} satisfies Record<string, ReductionDefinition>;

export type ReductionName = keyof typeof definitions;

export const reductionRegistry: Readonly<Record<ReductionName, ReductionDefinition>> = definitions;

/** Returns the reductions that the configuration requests and that are sound for this model. */
export function selectReductions(setup: ModelSetup): ReductionName[] {
  const model = {
    ...setup.searchConfig,
    rules: resolveSetupRules(setup),
    scenario: setup.scenario,
  };
  return (Object.keys(reductionRegistry) as ReductionName[]).filter((name) => {
    const { argument, isEnabled } = reductionRegistry[name];
    return (argument === undefined || isReductionApplicable(argument, setup)) && isEnabled(model);
  });
}
