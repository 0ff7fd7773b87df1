/**
 * Loads variants that are defined by code: a module file, a mutant, or an object passed to the API.
 * A file takes four steps, of which compile.ts, parse.ts and registry.ts have the details:
 *
 * 1. `compileModule` bundles the file and its imports into a script, and hashes their sources.
 * 2. `parseScript` runs the script, and validates the fields of the module that it exports.
 * 3. `describeVariant` returns the plain data, with the hash, by which tasks and traces refer to the module.
 * 4. `registerModule` stores the module's functions under that hash, and `loadVariant` attaches them.
 *
 * Loading a variant runs its code, so only variants that the user specifies may be loaded. Traces
 * and queued jobs are untrusted, so they identify a module only by its hash.
 * `ensureVariantModuleLoaded` looks up that hash among the mutants and the loaded modules.
 */

import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";

import { watchModuleVariables } from "#checker/core/properties/user-code/purity.ts";
import { getVariantSteps, resolveModule } from "#checker/core/variant-steps/loaded-module.ts";
import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import {
  findMistakeInFunctions,
  listDeclaredNames,
} from "#checker/model-check/modules/lint/lint.ts";
import { findMutantModule } from "#checker/model-check/modules/mutants.ts";
import type { VariantModule } from "#checker/model-check/modules/types.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { readFields, toPlainData } from "#traces/util/plain-data.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { compileModule, hashSourceTexts } from "./compile.ts";
import { hashRollout } from "./join-variants.ts";
import {
  parseScript,
  describeVariant,
  parseObject,
  formatStep,
  type ResolveBase,
  type ModuleSource,
} from "./parse.ts";
import { registerModule, findCompiledModule, type CompiledModule } from "./registry.ts";
import { ensureJoined } from "./rollout-modules.ts";

/** For each object that has been loaded, its hash, and a test of whether it has changed since. */
const loadedObjects = new WeakMap<object, { hash: string; findChange: () => string | null }>();

/**
 * Returns the key under which a module's source is stored with `setEnvironmentData`. Node copies
 * that data to every worker thread that is started afterward.
 */
const sourceKey = (hash: string) => `quorate module ${hash}`;

/**
 * Loads a module's file.
 *
 * @throws UsageError if the code cannot be compiled or is not a valid variant.
 */
export function loadVariantModuleFile(file: string, resolveBase: ResolveBase): RaftVariant {
  const { script, hash } = compileModule(file);
  const parsed = parseScript({ file, script });
  const variant = describeVariant(parsed, hash, resolveBase);
  registerModule(parsed, hash);
  setEnvironmentData(sourceKey(hash), { file, script } satisfies ModuleSource);
  return loadVariant(variant);
}

/** Loads a module that was passed as an object. It can run only on the calling thread. */
export function loadVariantModuleObject(
  module: VariantModule<unknown>,
  resolveBase: ResolveBase,
): RaftVariant {
  const fields = toPlainData(module, "variant");
  const mistake = findMistakeInFunctions(fields, listDeclaredNames(fields));
  if (mistake !== null) throw new UsageError(`variant: ${mistake}.`);

  const parsed = parseObject("variant", module);
  const findChange = watchModuleVariables(() => ({ module, ...readFields(module, "variant") }));
  const hash = chooseObjectHash(module);
  const variant = describeVariant(parsed, hash, resolveBase);
  registerModule(parsed, hash);
  loadedObjects.set(module, { hash, findChange });
  return loadVariant(variant);
}

/**
 * Chooses the hash of a module object, which has no file to hash. An object that is loaded again
 * keeps its hash unless its values have changed.
 */
function chooseObjectHash(module: VariantModule<unknown>): string {
  const earlier = loadedObjects.get(module);
  if (earlier !== undefined && earlier.findChange() === null) return earlier.hash;

  // Closures with the same source text can behave differently, so rehash until the hash is unused.
  let hash = hashSourceTexts([formatStep(module)]);
  while (findCompiledModule(hash) !== undefined) hash = hashSourceTexts([hash]);
  return hash;
}

/**
 * Makes the module of a variant available on this thread.
 *
 * @returns The module, or null if the variant has built-in rules.
 * @throws UsageError if no module with the variant's hash has been loaded.
 */
export function ensureVariantModuleLoaded({
  name,
  rules,
  rollout,
}: Pick<RaftVariant, "name" | "rules" | "rollout">): CompiledModule | null {
  const hash = rules.module;
  if (hash === undefined) return null;
  if (rollout !== undefined && hashRollout(rollout) === hash)
    return ensureJoined(name, rollout, hash, ensureVariantModuleLoaded);
  const loaded = findCompiledModule(hash);
  if (loaded !== undefined) return loaded;
  const mutant = findMutantModule(hash);
  if (mutant !== undefined) return registerModule(parseObject(name, mutant), hash);
  const source = getEnvironmentData(sourceKey(hash)) as ModuleSource | undefined;
  if (source !== undefined) return registerModule(parseScript(source), hash);
  throw new UsageError(
    `the variant module ${name} (hash ${hash}) is not loaded. Specify the module with --variant.`,
  );
}

/**
 * Returns a variant with the code of its module, if it has one, so that a model can be built from it.
 *
 * @throws UsageError if no module with the variant's hash has been loaded.
 */
export function loadVariant(variant: RaftVariant): RaftVariant {
  if (ensureVariantModuleLoaded(variant) === null) return variant;
  return { ...variant, rules: resolveModule(variant.rules) };
}

/**
 * Returns the forms of a variant's step function, whether it is built in or a module.
 *
 * @throws UsageError if the variant's module has not been loaded.
 */
export function loadVariantSteps(variant: RaftVariant): VariantSteps {
  ensureVariantModuleLoaded(variant);
  return getVariantSteps(variant);
}
