/** Works out what the user has asked to check, and rejects the options that none of it would use. */

import { intersection, once } from "es-toolkit";

import { assumesFairTimeouts } from "../../../model/cluster/collisions.ts";
import type { ModelSetup } from "../../../model/cluster/setup.ts";
import type { RaftVariant } from "../../../model/cluster/variants.ts";
import type { VariantFile } from "../../../traces/format/documents.ts";
import { pickDefined, toFlagName, type ModelOptions } from "../../../traces/format/options.ts";
import { linearizableReadsInvariant } from "../../properties/invariants.ts";
import {
  countsCollisions,
  dependsOnFairTimeouts,
  safetyProperties,
  selectDefaultPropertyNames,
  withPremises,
  type Property,
} from "../../properties/properties.ts";
import { eventuallyRecovers } from "../../properties/recovery.ts";
import { UsageError } from "../../usage-error.ts";
import type { Plan, PlanItem } from "../plan-item.ts";
import { resolveModelOptions } from "./setup.ts";
import { resolveProperties } from "./user-files.ts";

/**
 * A check is "narrow" if the user has named a property or a scenario. Otherwise it is the default
 * check of a "release", or of a "change" to one: a module, a JSON variant, a mutant or a checkout.
 */
export type CheckKind = "narrow" | "release" | "change";

export interface CheckRequest {
  readonly kind: CheckKind;
  readonly variant: string | VariantFile | RaftVariant;
  readonly options: ModelOptions;
  /** Resolves the options on demand, because some are valid only in the scenario for reads. */
  readonly getSetup: () => ModelSetup;
  readonly properties: readonly Property[];
  /** Those of the properties to check on any network. A scenario confines the check to itself. */
  readonly provable: readonly Property[];
  /** Whether the user has named no property. */
  readonly isDefault: boolean;
}

export const timingOptions = ["heartbeatInterval", "electionTick", "electionTimeout"] as const;

/** @throws UsageError if an option is invalid, or applies to none of the properties. */
export function parseRequest(
  variant: CheckRequest["variant"],
  options: ModelOptions,
  named: readonly Property[],
): CheckRequest {
  const getSetup = once(() => resolveModelOptions(variant, options));
  const isDefault = named.length === 0;
  const properties = isDefault ? listDefaultProperties(getSetup()) : named;
  const provable = options.scenario === undefined ? intersection(properties, safetyProperties) : [];
  const request = { variant, options, getSetup, properties, provable, isDefault };
  rejectOptionsUnusedByProperties(request);
  if (!isDefault || options.scenario !== undefined) return { ...request, kind: "narrow" };
  return { ...request, kind: getSetup().variant.base === undefined ? "release" : "change" };
}

/** Reads are checked wherever the bounds allow one. */
const listDefaultProperties = ({ scenario, searchConfig }: ModelSetup): readonly Property[] =>
  resolveProperties([
    ...(scenario.properties ?? selectDefaultPropertyNames(searchConfig.network)),
    ...(scenario.budgets.reads ? [linearizableReadsInvariant.name] : []),
  ]);

export const needsFairTimeouts = (properties: readonly Property[]): boolean =>
  withPremises(properties).some(dependsOnFairTimeouts);

const hasCollisionCounts = ({ setup, properties }: PlanItem): boolean =>
  assumesFairTimeouts(setup.searchConfig.network) && properties.some(countsCollisions);

/** Throws `UsageError` if an option applies only to a question that is not asked. */
function rejectOptionsUnusedByProperties(request: Omit<CheckRequest, "kind">): void {
  const { options, properties } = request;
  const { maxEntries, latency, fairTimeouts } = options;
  const asksAnyNetwork = request.provable.length > 0;
  const asksRecoveryTime = properties.some(({ kind }) => kind === "recovery");
  const asksRecovery = properties.includes(eventuallyRecovers);
  if (asksRecovery && properties.length === 1) rejectOptionsWithoutEffectOnRecovery(options);
  const anyNetwork =
    "the check of safety on any network, which requires a safety property and no --scenario";
  if (maxEntries !== undefined && !asksAnyNetwork)
    throw new UsageError(`--max-entries has no effect: it applies to ${anyNetwork}.`);
  const [sampling] = Object.keys(pickDefined(options, ["seed", "effort"]));
  if (sampling !== undefined && !asksAnyNetwork && !asksRecoveryTime && !asksRecovery)
    throw new UsageError(
      `--${sampling} has no effect: it applies to RecoveryTime and to ${anyNetwork}.`,
    );
  if (latency !== undefined && !asksRecoveryTime) {
    throw new UsageError(
      "--latency has no effect: it applies to --property RecoveryTime. Other properties take --delay N.",
    );
  }
  if (fairTimeouts === false && !needsFairTimeouts(properties)) {
    throw new UsageError(
      "--no-fair-timeouts has no effect: none of these properties assumes fair timeouts.",
    );
  }
}

/** Throws `UsageError` if an option applies only to a search that will not run. */
export function rejectOptionsUnusedBySearches(options: ModelOptions, plan: Plan): void {
  const inScenarios = plan.filter(
    ({ scope, role }) => scope.kind === "scenario" && role !== "added",
  );
  if (options.noReduction !== undefined && inScenarios.length === 0) {
    throw new UsageError(
      "--no-reduction has no effect: it applies to the exact search of a scenario, " +
        "which RecoveryTime does not use, and which --network async runs only with --scenario.",
    );
  }
  if (options.collisions !== undefined && !inScenarios.some(hasCollisionCounts)) {
    throw new UsageError(
      "--collisions has no effect: it applies to worst cases with --delay N and fair timeouts.",
    );
  }
}

function rejectOptionsWithoutEffectOnRecovery(options: ModelOptions): void {
  const effective: readonly string[] = ["members", "preVote", "seed", "effort", ...timingOptions];
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || effective.includes(name)) continue;
    throw new UsageError(
      `--${toFlagName(name)} has no effect: ${eventuallyRecovers.name} chooses its own faults and network.`,
    );
  }
}
