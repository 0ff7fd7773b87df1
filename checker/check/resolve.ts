/**
 * Turns user input into the models to check. The command line, the JavaScript API and sweeps all
 * use these functions, so they share one schema and one set of defaults. An option that would have
 * no effect is a usage error.
 */

import type { SearchConfigOverrides } from "../../model/cluster/config.ts";
import type { RaftVariant } from "../../model/cluster/variants.ts";
import type { VariantFile } from "../../traces/format/documents.ts";
import { budgetFieldSchemas } from "../../traces/format/model-schema.ts";
import { modelOptionSchemas } from "../../traces/format/options.ts";
import type { ModelOptions } from "../../traces/format/options.ts";
import { selectDefaultPropertyNames } from "../properties/properties.ts";
import { UsageError } from "../usage-error.ts";
import { rejectIneffectiveOptions, rejectUndecidableProperties } from "./ineffective-options.ts";
import { toFlagName } from "./flags.ts";
import { rejectUnsoundReductions } from "./plan.ts";
import type { RequestedProperties } from "../properties/properties.ts";
import { buildModelSetup } from "./setup.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import { resolveProperties } from "./user-files.ts";
import { createOptionsValidator } from "./options-validator.ts";

/** A model and the properties to check on it. */
export interface CheckRequest {
  readonly setup: ModelSetup;
  readonly requested: RequestedProperties;
}

const validateModelOptions = createOptionsValidator(
  "options",
  modelOptionSchemas,
  [],
  (name) => `--${toFlagName(name)}`,
);

/** Returns the fields of `options` that are among `names` and have a value. */
export const pickDefined = (options: object, names: readonly string[]): object =>
  Object.fromEntries(
    Object.entries(options).filter(([name, value]) => names.includes(name) && value !== undefined),
  );

/** Separates the model options from a command's other flags, such as `--format`. */
export const pickModelOptions = (options: object): ModelOptions =>
  pickDefined(options, Object.keys(modelOptionSchemas));

/**
 * Validates the options and applies them to the variant and the scenario.
 *
 * @param defaults - The default options of the calling command. They override the scenario but,
 *   unlike `options`, are not rejected if they have no effect.
 * @throws UsageError if an option is unknown, malformed, contradictory or without effect.
 */
export function resolveModelOptions(
  variant: string | VariantFile | RaftVariant,
  options: ModelOptions,
  defaults: ModelOptions = {},
): ModelSetup {
  const given = validateModelOptions(options);
  if (given.network !== undefined && given.delay !== undefined && given.network !== given.delay) {
    throw new UsageError(
      `--network ${given.network} conflicts with --delay ${given.delay}. Specify only one of them.`,
    );
  }
  const merged = { ...defaults, ...given };
  const delay = given.delay ?? given.network ?? defaults.delay ?? defaults.network;
  const searchConfig: SearchConfigOverrides = {
    ...pickDefined(merged, ["order", "loss", "dup", "skew", "capacity", "maxCampaigns"]),
    ...pickDefined(merged, ["timeouts", "termNormalization", "por", "symmetry"]),
    ...(delay !== undefined && { delay }),
    ...(merged.abstraction === false && { abstraction: "none" }),
  };
  const budgets = pickDefined(merged, Object.keys(budgetFieldSchemas));
  const setup = buildModelSetup(variant, { ...merged, budgets, searchConfig }, "sync");
  rejectIneffectiveOptions(setup, given, defaults);
  const isRequired = given.termNormalization === true && setup.variant.rules.module !== undefined;
  return isRequired ? { ...setup, requiresTermNormalization: true } : setup;
}

/**
 * Groups the properties by the model on which they must be checked, and returns one request per
 * model. Unless a scenario is given, properties of linearizable reads are checked in the "reads"
 * scenario, and all other properties are checked in the default scenario. A property is therefore
 * checked on the same model regardless of which other properties are requested.
 *
 * @param properties - The properties to check, or null for the default properties.
 * @throws UsageError if the options are invalid, or a property cannot be decided under them.
 */
export function resolveCheckRequests(
  variant: string | VariantFile | RaftVariant,
  options: ModelOptions,
  properties: RequestedProperties | null,
): CheckRequest[] {
  const request = (
    requested: RequestedProperties | null,
    defaults: ModelOptions = {},
  ): CheckRequest => {
    const setup = resolveModelOptions(variant, options, defaults);
    requested ??= resolveProperties(selectDefaultPropertyNames(setup.searchConfig.network));
    rejectUndecidableProperties(setup, requested);
    rejectUnsoundReductions(requested, setup, options);
    return { setup, requested };
  };
  if (properties === null || options.scenario !== undefined) return [request(properties)];

  const { progress } = properties;
  const reads = properties.properties.filter(({ kind }) => kind === "reads");
  const others = properties.properties.filter(({ kind }) => kind !== "reads");
  const requests: CheckRequest[] = [];
  if (others.length + progress.length > 0) requests.push(request({ properties: others, progress }));
  if (reads.length > 0)
    requests.push(request({ properties: reads, progress: [] }, { scenario: "reads" }));
  return requests;
}
