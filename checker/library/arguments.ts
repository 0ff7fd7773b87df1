/**
 * Validates and normalizes the arguments that several functions of the library share.
 *
 * Scripts may be plain JavaScript, so nothing can be assumed about an argument. They may also write
 * options as on the command line: `{ electionTimeout: "1s" }` means the same as `{ electionTimeout:
 * 1000 }`.
 */

import { isFunction, mapValues } from "es-toolkit";

import { createOptionsValidator } from "#checker/model-check/options/options-validator.ts";
import {
  modelOptionSchemas,
  nameOrDocumentSchema,
  type ModelOptions,
} from "#checker/model-check/options/schema.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { parseVariantDocument } from "#checker/model-check/options/variant-files.ts";
import { loadVariantModuleObject } from "#checker/model-check/modules/loading/load.ts";
import type { VariantModule } from "#checker/model-check/modules/types.ts";
import type { VariantFile } from "#traces/format/input-files.ts";
import { parseDurationMs } from "#traces/util/duration.ts";
import { hasFields } from "#traces/util/json-diff.ts";
import { readFields } from "#traces/util/plain-data.ts";

/** The model to check: protocol rules, initial state, network, faults and bounds. */
export interface ModelConfig extends ModelOptions {
  /** A name from {@link variants}, the path of a module or JSON file, or the contents of either. */
  readonly variant: string | VariantFile | VariantModule;
}

export const modelSchemas = { variant: nameOrDocumentSchema, ...modelOptionSchemas };

export const stringSchema = { type: "string" };

const splitList = (text: string) => text.split(",");
const parseMs = (text: string) => (/^0(m?s)?$/.test(text) ? 0 : parseDurationMs(text, "ms"));

/** The options that may be written as on the command line. A parser returns null for malformed text. */
const textParsers = {
  set: splitList,
  skip: splitList,
  property: splitList,
  heartbeatInterval: parseMs,
  electionTimeout: parseMs,
  latency: parseMs,
  maxSeconds(text: string) {
    const ms = parseDurationMs(text, "s");
    return ms === null ? null : ms / 1000;
  },
};

/** Options whose lists and times may also be text, as in `{ set: "mn-1.term=153", electionTimeout: "1s" }`. */
export type WithText<Options> = {
  [Name in keyof Options]: Options[Name] | (Name extends keyof typeof textParsers ? string : never);
};

/** Parses the options that are given as text. A malformed one stays as it is, for the schema to reject. */
export function parseTexts(options: object): object {
  if (!hasFields(options)) return options;
  return mapValues(readFields(options, "options"), (value: unknown, name) => {
    if (typeof value !== "string" || !Object.hasOwn(textParsers, name)) return value;
    return textParsers[name as keyof typeof textParsers](value) ?? value;
  });
}

/**
 * Returns a function that validates and merges two arguments. The first may be just a variant, and the
 * second overrides it.
 */
export function createArgumentReader<Config extends ModelConfig>(schemas: Record<string, object>) {
  const validateConfig = createOptionsValidator("config", schemas, ["variant"]);
  const validateOptions = createOptionsValidator("options", schemas);
  return (
    given: WithText<Config> | ModelConfig["variant"],
    options: Partial<WithText<Config>>,
  ): Config => {
    const isVariant = typeof given === "string" || "extends" in Object(given);
    const config = isVariant ? { variant: given } : given;
    return {
      ...validateConfig(parseTexts(config)),
      ...validateOptions(parseTexts(options)),
    } as Config;
  };
}

/**
 * Resolves a variant that is given as a name, a path, a module or an object. An object is validated
 * in the same way as a variant file.
 */
export function toVariant(variant: ModelConfig["variant"]) {
  if (typeof variant === "string") return resolveVariant(variant);

  // Treat a bare step function, an imported namespace or a misspelled step as a module too, so that the
  // error message explains what a module must look like.
  const looksLikeModule =
    typeof variant === "function" ||
    ["step", "storage", "quorum", "timing", "variant"].some((field) => field in Object(variant)) ||
    (hasFields(variant) && Object.values(readFields(variant, "variant")).some(isFunction));
  if (looksLikeModule) return loadVariantModuleObject(variant, resolveVariant);
  return parseVariantDocument(variant);
}
