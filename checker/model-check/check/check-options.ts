/**
 * Defines and validates the options of a check, such as `--property`, `--skip` and `--effort`. The
 * command line and the library share them. They extend the options of a model, such as `--members`
 * (see options/schema.ts).
 */

import { camelCase, kebabCase, omit } from "es-toolkit";
import { Type } from "typebox";

import type { SearchLimitOptions } from "#checker/core/default-limits.ts";
import type { UserProperty } from "#checker/core/properties/user-code/user-property.ts";
import { createOptionsValidator } from "#checker/model-check/options/options-validator.ts";
import {
  formatOptionName,
  modelOptionSchemas,
  searchLimitOptionSchemas,
  settingNames,
  type ModelOptions,
} from "#checker/model-check/options/schema.ts";
import { parseSettingValue } from "#checker/model-check/options/set-option.ts";
import { createIntegerSchema, createRangeSchema } from "#traces/format/shared-types.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** What to check, and in which model. A scenario, a fault or a delay limits the check to one scenario. */
export interface CheckRequestOptions extends Omit<ModelOptions, "noReduction">, SearchLimitOptions {
  /**
   * The only properties to check: built-in names, the groups "safety" and "liveness", custom
   * properties, or the paths of files that export some. Each must be decided.
   */
  readonly properties?: readonly (string | UserProperty)[];
  /** Adds `ElectionRounds:n` to `properties`. */
  readonly maxRounds?: number;
  /**
   * The names of properties or groups to skip. Properties that depend on a skipped one are skipped
   * too.
   */
  readonly skip?: readonly string[];
  /** Runs only the first searches of the suite. Default: false. */
  readonly quick?: boolean;
  /** Multiplies the number of random steps, and the size at which a search of the suite gives up. Default: 1. */
  readonly effort?: number;
  /** The seed of the random searches and simulations. Default: 1. */
  readonly seed?: number;
  /** The mean one-way latency of simulations, in milliseconds. Default for `RecoveryTime`: 10. */
  readonly latency?: number;
  /**
   * How many entries a log may gain in the proof on any network. Default: 2, or 1 for 7 members. In a scenario
   * with a delay: one more than its writes, and at least 2 for up to three members.
   */
  readonly maxEntries?: number;
}

export const checkOptionSchemas: Record<keyof CheckRequestOptions, object> = {
  ...omit(modelOptionSchemas, ["noReduction"]),
  ...searchLimitOptionSchemas,
  properties: Type.Array(Type.Unknown(), {
    description: "an array of one or more properties",
    minItems: 1,
  }),
  maxRounds: createIntegerSchema("a whole number, such as 0 or 2", 0),
  skip: Type.Array(Type.String(), { description: "an array of property names" }),
  quick: Type.Boolean(),
  effort: createRangeSchema(1, 1000),
  seed: createRangeSchema(0, 2 ** 31 - 1),
  latency: Type.Number({ description: "0 to 60000 milliseconds", minimum: 0, maximum: 60_000 }),
  maxEntries: createIntegerSchema("a positive integer", 1),
};

/** The flags of the command, apart from `--property` and those about its output and its threads. */
export const flagNames = [
  "maxRounds",
  "skip",
  "quick",
  "effort",
  "seed",
  "members",
  "heartbeatInterval",
  "electionTimeout",
  "electionTick",
  "latency",
  "scenario",
  "set",
  "delay",
  "crashes",
  "restarts",
  "proposals",
  "loss",
  "maxEntries",
  "maxStates",
  "maxSeconds",
] as const;

export const validateCheckOptions = createOptionsValidator(
  "options",
  checkOptionSchemas,
  [],
  formatOptionName,
);

/**
 * Turns those items of `set` that name a fault or a bound into options, so that `{ set: ["dup=1"] }`
 * becomes `{ dup: 1 }`. The items about members remain (see set-option.ts).
 *
 * @throws UsageError if a value is invalid, or is given twice.
 */
export function convertSettingsToOptions({
  set = [],
  ...others
}: CheckRequestOptions): CheckRequestOptions {
  const options: Record<string, unknown> = { ...others };
  const remaining: string[] = [];
  for (const item of set) {
    const [, field = "", text = ""] = /^([\w-]+)=(.*)$/.exec(item) ?? [];
    const name = camelCase(field);
    if (!settingNames.includes(name)) remaining.push(item);
    else if (name in options)
      throw new UsageError(`--set ${item}: ${name} is set twice; expected one value.`);
    else options[name] = parseSettingValue(text);
  }
  if (remaining.length > 0) options["set"] = remaining;
  return validateCheckOptions(options);
}

/**
 * Formats options as texts such as "members=5", for a row's label or a headline.
 *
 * @param remarks - A text to append to an option, by the option's name.
 */
export function describeOptions(
  options: CheckRequestOptions,
  remarks: Record<string, string> = {},
): string[] {
  const withRemark = (item: string) => item + (remarks[camelCase(item.split("=")[0]!)] ?? "");
  return Object.entries(options).map(([name, value]) => {
    const text = toPlainLine(String(name === "set" ? options.set?.map(withRemark) : value));
    if (name === "set" || name === "scenario") return text;
    const isTime = ["heartbeatInterval", "electionTimeout", "latency"].includes(name);
    return `${kebabCase(name)}=${text}${isTime ? "ms" : (remarks[name] ?? "")}`;
  });
}
