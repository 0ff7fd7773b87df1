/** Reads the arguments that several functions of the library share. */

import type { VariantFile } from "#traces/format/input-files.ts";
import {
  modelOptionSchemas,
  nameOrDocumentSchema,
  type ModelOptions,
} from "#checker/check/options/schema.ts";
import { parseVariantDocument } from "#checker/check/options/variant-files.ts";
import { resolveVariant } from "#checker/check/options/setup.ts";
import { createOptionsValidator } from "#checker/check/options/options-validator.ts";
import { loadVariantModuleObject } from "#checker/variants/load.ts";
import type { VariantModule } from "#checker/variants/types.ts";

/** The model to check: protocol rules, initial state, network, faults and bounds. */
export interface ModelConfig extends ModelOptions {
  /** A name from {@link variants}, the path of a module or JSON file, or the contents of either. */
  readonly variant: string | VariantFile | VariantModule;
}

export const modelSchemas = { variant: nameOrDocumentSchema, ...modelOptionSchemas };

export const stringSchema = { type: "string" };

/** Returns a function that merges two arguments. The first may be a variant alone, and the second wins. */
export function createArgumentReader<Config extends ModelConfig>(schemas: Record<string, object>) {
  const validateConfig = createOptionsValidator("config", schemas, ["variant"]);
  const validateOptions = createOptionsValidator("options", schemas);
  return (given: Config | ModelConfig["variant"], options: Partial<Config>): Config => {
    const isVariant = typeof given === "string" || "extends" in Object(given);
    const config = (isVariant ? { variant: given } : given) as Config;
    return { ...validateConfig(config), ...validateOptions(options) };
  };
}

/**
 * Resolves a variant that is given as a name, a path, a module or an object. An object is validated
 * in the same way as a variant file.
 */
export function toVariant(variant: ModelConfig["variant"]) {
  if (typeof variant === "string") return resolveVariant(variant);
  // Treat a bare step function or an imported namespace as a module too, so that the error message
  // explains what a module must look like.
  if (
    typeof variant === "function" ||
    ["step", "storage", "quorum", "timing", "variant"].some((field) => field in Object(variant))
  )
    return loadVariantModuleObject(variant, resolveVariant);
  return parseVariantDocument(variant);
}
