/** Works out what the user has asked to check, and rejects the options that none of it would use. */

import { difference, intersection, once } from "es-toolkit";

import { listBudgets, type BudgetName } from "../../../model/cluster/budgets.ts";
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
import { UsageError } from "../../../traces/util/usage-error.ts";
import { listModuleInvariants } from "../../variants/design.ts";
import type { CheckKind, Plan, PlannedTask } from "../planned-task.ts";
import { resolveModelOptions } from "./setup.ts";
import { resolveProperties } from "./user-files.ts";

export interface CheckRequest {
  readonly kind: CheckKind;
  readonly variant: string | VariantFile | RaftVariant;
  readonly options: ModelOptions;
  /** Resolves the options on demand, because some are valid only in the scenario for reads. */
  readonly getSetup: () => ModelSetup;
  readonly properties: readonly Property[];
  /** Those of the properties to check on any network. A scenario confines the check to itself. */
  readonly provable: readonly Property[];
  /** Those of the properties that are the user's invariants, and that random executions test. */
  readonly sampled: readonly Property[];
  /** Whether the user has named no property. */
  readonly isDefault: boolean;
}

export const timingOptions = ["heartbeatInterval", "electionTick", "electionTimeout"] as const;

/** The options that select the executions of a sample. */
export const sampleOptions = ["members", "preVote", "seed", ...timingOptions] as const;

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
  const isSampled = ({ kind }: Property): boolean =>
    kind === "user" && (isDefault || getSetup().searchConfig.network.delay === "async");
  const sampled = options.scenario === undefined ? properties.filter(isSampled) : [];
  const request = { variant, options, getSetup, properties, provable, sampled, isDefault };
  rejectOptionsUnusedByProperties(request);
  let kind: CheckKind = "explicit";
  if (isDefault && options.scenario === undefined)
    kind = getSetup().variant.base === undefined ? "builtInVariant" : "customVariant";
  if (options.quick) rejectOptionsUnusedByQuickCheck(options, kind);
  return { ...request, kind };
}

function rejectOptionsUnusedByQuickCheck(options: ModelOptions, kind: CheckKind): void {
  if (kind !== "customVariant")
    throw new UsageError(
      "--quick has no effect: it shortens the check of a module, a JSON variant or a mutant, without --scenario or --property.",
    );
  const [unused] = listOtherOptions(options, [...sampleOptions, "quick"]);
  if (unused !== undefined)
    throw new UsageError(`${unused} has no effect: --quick omits the searches that use it.`);
}

/** A sample cannot do without these. It delays any message for any time, which is all that they do. */
export const networkBudgets: readonly BudgetName[] = ["partitions", "heals"];

/** Lists the budgets that the user has set to 0. That of a timer only bounds a scenario. */
export const listExcludedBudgets = (options: ModelOptions): BudgetName[] =>
  listBudgets("fault", "repair", "request", "limit")
    .map(({ name }) => name)
    .filter((name) => Reflect.get(options, name) === 0);

/** Lists those of them that a sample follows. */
export const listUnsampledBudgets = (options: ModelOptions): BudgetName[] =>
  difference(listExcludedBudgets(options), networkBudgets);

/** Lists the flags of the options that are set, are not among `names`, and exclude no event. */
export function listOtherOptions(
  options: ModelOptions,
  names: readonly string[],
  excluded = listExcludedBudgets(options),
): string[] {
  const known = [...names, ...excluded];
  return Object.entries(options)
    .filter(([name, value]) => value !== undefined && !known.includes(name))
    .map(([name]) => `--${toFlagName(name)}`);
}

/** Reads are checked wherever the bounds allow one. */
const listDefaultProperties = ({ variant, scenario, searchConfig }: ModelSetup): Property[] => [
  ...resolveProperties([
    ...(scenario.properties ?? selectDefaultPropertyNames(searchConfig.network)),
    ...(scenario.budgets.reads ? [linearizableReadsInvariant.name] : []),
  ]),
  ...listModuleInvariants(variant),
];

export const needsFairTimeouts = (properties: readonly Property[]): boolean =>
  withPremises(properties).some(dependsOnFairTimeouts);

const hasCollisionCounts = ({ setup, properties }: PlannedTask): boolean =>
  assumesFairTimeouts(setup.searchConfig.network) && properties.some(countsCollisions);

/** Throws `UsageError` if an option applies only to a task that is not planned. */
function rejectOptionsUnusedByProperties(request: Omit<CheckRequest, "kind">): void {
  const { options, properties } = request;
  const { maxEntries, latency, fairTimeouts } = options;
  const asksAnyNetwork = request.provable.length > 0;
  const asksRecoveryTime = properties.some(({ kind }) => kind === "recoveryTime");
  const asksRecovery = properties.includes(eventuallyRecovers);
  if (asksRecovery && properties.length === 1) rejectOptionsWithoutEffectOnRecovery(options);
  const anyNetwork =
    "the check of safety on any network, which requires a safety property and no --scenario";
  if (maxEntries !== undefined && !asksAnyNetwork)
    throw new UsageError(`--max-entries has no effect: it applies to ${anyNetwork}.`);
  const [sampling] = Object.keys(pickDefined(options, ["seed", "effort"]));
  const hasSample =
    asksAnyNetwork || asksRecoveryTime || asksRecovery || request.sampled.length > 0;
  if (sampling !== undefined && !hasSample)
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
  const [unused] = listOtherOptions(
    options,
    [...sampleOptions, "effort"],
    listUnsampledBudgets(options),
  );
  if (unused !== undefined)
    throw new UsageError(
      `${unused} has no effect: ${eventuallyRecovers.name} chooses its own faults and network.`,
    );
}
