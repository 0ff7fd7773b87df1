/**
 * Groups properties into searches and selects the state-space reductions for each search. A
 * reduction is sound only if no property of the search distinguishes the states that it merges.
 * This file decides which reductions the properties allow. model/reductions/registry.ts then omits
 * those that do not apply to the model.
 */

import {
  overrideSearchConfig,
  defaultMaxCampaignsWithoutNormalization,
} from "../../model/cluster/config.ts";
import type {
  SearchConfigOverrides,
  SearchConfig,
  ReductionOptions,
} from "../../model/cluster/config.ts";
import { getScenarioClusterSettings } from "../../model/cluster/scenarios.ts";
import type { ReductionName } from "../../model/reductions/registry.ts";
import { reductionRegistry, selectReductions } from "../../model/reductions/registry.ts";
import type { ClusterInvariant, InvariantCategory } from "../properties/invariants.ts";
import type { RequestedProperties } from "../properties/properties.ts";
import type { ModelOptions } from "../../traces/format/options.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import { toFlagName } from "./flags.ts";
import { UsageError } from "../usage-error.ts";

/** The properties that one search checks, and the configuration with which it runs. */
export interface PlannedSearch extends RequestedProperties {
  readonly searchConfig: SearchConfig;
}

/**
 * Enables the reductions for safety invariants. Symmetry reduction is sound because these
 * invariants compare members only with each other or with their earlier state.
 */
const withSafetyReductions = (searchConfig: SearchConfig): SearchConfig =>
  enableReductions(searchConfig, { symmetry: true, abstraction: "safety" });
/**
 * Enables the reductions for properties that bound the number of campaigns or step-downs. Symmetry
 * reduction is sound because the counts do not refer to particular members. No abstraction is
 * enabled, because none is known to preserve the counts.
 */
const withCounterReductions = (searchConfig: SearchConfig): SearchConfig =>
  enableReductions(searchConfig, { symmetry: true });
/**
 * Enables the reductions for LinearizableReads. Symmetry reduction is sound because the property
 * compares log indexes and refers to no particular member.
 */
const withReadReductions = (searchConfig: SearchConfig): SearchConfig =>
  enableReductions(searchConfig, { symmetry: true, abstraction: "reads" });
/**
 * Enables the reductions for liveness properties and worst cases. Symmetry reduction is disabled
 * because a cycle in the symmetry-reduced graph may correspond to an execution that ends with the
 * members permuted instead of returning to its first state.
 */
export const withProgressReductions = (searchConfig: SearchConfig): SearchConfig =>
  enableReductions(searchConfig, { symmetry: false, abstraction: "progress" });

/** Enables reductions, except those that the user has disabled. */
const enableReductions = (
  searchConfig: SearchConfig,
  reductions: SearchConfigOverrides,
): SearchConfig =>
  overrideSearchConfig(searchConfig, {
    ...reductions,
    ...(searchConfig.reductions.symmetry === false && { symmetry: false }),
    ...(searchConfig.reductions.abstraction === "none" && { abstraction: "none" }),
  });

/** Disables abstraction, which a trace is recorded without. */
export const withoutAbstraction = (searchConfig: SearchConfig): SearchConfig =>
  overrideSearchConfig(searchConfig, { abstraction: "none" });

/** Disables partial-order reduction, which can add needless steps to a counterexample. */
export const withoutPartialOrder = (searchConfig: SearchConfig): SearchConfig =>
  overrideSearchConfig(searchConfig, { por: false });

/**
 * Disables term normalization, partial-order reduction, symmetry and abstraction, without adding a
 * bound on campaigns. The over-approximating searches and random walks need concrete states.
 */
export const withoutStateSpaceReductions = (searchConfig: SearchConfig): SearchConfig =>
  overrideSearchConfig(searchConfig, {
    termNormalization: false,
    por: false,
    symmetry: false,
    abstraction: "none",
  });

/**
 * Selects the reductions for a Markov chain. Partial-order reduction is disabled because the chain
 * uses a fixed schedule. If each append carries only one entry, term normalization is disabled too,
 * because a normalized state does not record how many entries a member lacks.
 */
export const withMarkovChainReductions = (
  searchConfig: SearchConfig,
  { oneEntryPerAppend = false },
): SearchConfig =>
  overrideSearchConfig(searchConfig, {
    por: false,
    termNormalization: !oneEntryPerAppend,
    symmetry: false,
  });

/**
 * Tests whether the options allow the term-by-term search (see proofs/async-safety.ts), which
 * requires abstraction, symmetry reduction and term normalization.
 */
export const allowsTermByTermSearch = ({
  abstraction,
  symmetry,
  termNormalization,
}: ModelOptions): boolean => ![abstraction, symmetry, termNormalization].includes(false);

/**
 * Disables term normalization. Without it, a livelock has infinitely many states, so this function
 * also limits the number of campaigns if no limit is set.
 */
export const withoutTermNormalization = (searchConfig: SearchConfig): SearchConfig =>
  overrideSearchConfig(searchConfig, {
    termNormalization: false,
    maxCampaigns: searchConfig.bounds.maxCampaigns ?? defaultMaxCampaignsWithoutNormalization,
  });

/**
 * Configures the model to count campaigns or step-downs up to `max + 1`, which is enough to detect
 * a violation. For campaigns, `--max-campaigns` is used instead if it is lower.
 */
function withCounter(
  searchConfig: SearchConfig,
  { counter, max }: NonNullable<ClusterInvariant["bound"]>,
): SearchConfig {
  if (counter === "stepDowns")
    return overrideSearchConfig(searchConfig, { countedStepDowns: max + 1 });
  return overrideSearchConfig(searchConfig, {
    maxCampaigns: Math.min(max + 1, searchConfig.bounds.maxCampaigns ?? Infinity),
  });
}

/** Groups the properties into searches, and chooses the reductions of each. */
export function planSearches(
  { properties, progress }: RequestedProperties,
  searchConfig: SearchConfig,
): readonly PlannedSearch[] {
  const searches: PlannedSearch[] = [];
  const add = (requested: Partial<RequestedProperties>, config: SearchConfig): void => {
    const search = { properties: [], progress: [], ...requested, searchConfig: config };
    if (search.properties.length + search.progress.length > 0) searches.push(search);
  };
  const ofKind = (kind: InvariantCategory) =>
    properties.filter((property) => property.kind === kind);
  const catchUp = progress.filter(({ analysis }) => analysis === "EventuallyCaughtUp");

  add({ properties: ofKind("safety") }, withSafetyReductions(searchConfig));
  add({ properties: ofKind("reads") }, withReadReductions(searchConfig));
  add(
    { progress: progress.filter((property) => !catchUp.includes(property)) },
    withProgressReductions(searchConfig),
  );
  // Check catch-up without the progress abstraction, which merges stable states whose logs differ.
  add({ progress: catchUp }, withoutAbstraction(withProgressReductions(searchConfig)));
  // A counter multiplies the number of states, so each property that needs a counter is checked in
  // a separate search.
  for (const property of properties) {
    if (property.bound !== undefined)
      add(
        { properties: [property] },
        withCounter(withCounterReductions(searchConfig), property.bound),
      );
  }
  add({ properties: ofKind("user") }, withoutStateHidingReductions(searchConfig));
  return searches;
}

/** Disables every reduction that could hide a state from a user-defined property. */
export const withoutStateHidingReductions = (searchConfig: SearchConfig): SearchConfig =>
  withoutStateSpaceReductions(withoutTermNormalization(searchConfig));

/** Returns the reductions that a search of this setup applies. */
export function listAppliedReductions({
  variant,
  scenario,
  searchConfig,
}: ModelSetup): ReductionName[] {
  return selectReductions(
    { ...variant.rules, ...getScenarioClusterSettings(scenario) },
    scenario,
    searchConfig,
  );
}

/**
 * Returns the reduction options of a setup, with every reduction that does not apply to the setup
 * marked as disabled.
 */
export function resolveEffectiveReductions(setup: ModelSetup): Required<ReductionOptions> {
  const used = new Set(listAppliedReductions(setup).map((name) => reductionRegistry[name].option));
  const { timeouts, abstraction = "safety" } = setup.searchConfig.reductions;
  return {
    timeouts,
    termNormalization: used.has("termNormalization"),
    por: used.has("por"),
    symmetry: used.has("symmetry"),
    abstraction: used.has("abstraction") ? abstraction : "none",
  };
}

/** Throws `UsageError` if the user requires a reduction that one of the searches cannot use. */
export function rejectUnsoundReductions(
  requested: RequestedProperties,
  setup: ModelSetup,
  given: ModelOptions,
): void {
  for (const name of ["termNormalization", "por", "symmetry", "abstraction"] as const) {
    if (given[name] !== true) continue;
    for (const { properties, progress, searchConfig } of planSearches(
      requested,
      setup.searchConfig,
    )) {
      if (
        listAppliedReductions({ ...setup, searchConfig }).some(
          (used) => reductionRegistry[used].option === name,
        )
      )
        continue;
      const names = [...properties, ...progress].map((property) => property.name).join(", ");
      throw new UsageError(
        `--${toFlagName(name)}: this reduction is not known to be sound for ${names} in this model; remove the option.`,
      );
    }
  }
}
