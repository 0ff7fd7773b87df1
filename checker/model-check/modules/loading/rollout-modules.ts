/**
 * Registers the module of a rolling upgrade, which joins an old and a new variant (see
 * join-variants.ts).
 */

import { registerVariantModuleTransitions } from "#checker/core/variant-steps/loaded-module.ts";
import type { Rollout, RaftVariant } from "#model/cluster/variants/variants.ts";
import { joinVariants } from "./join-variants.ts";
import { findCompiledModule, type CompiledModule } from "./registry.ts";

/**
 * For each joined module, the old and the new module that it was built from. Null stands for a
 * built-in variant.
 */
const joinedModules = new WeakMap<CompiledModule, readonly (CompiledModule | null)[]>();

/**
 * Returns the module of a rolling upgrade, and builds it if necessary.
 *
 * A module object that is loaded again keeps its hash, although a variable in its closure may have
 * changed. So we join the variants again whenever either has been reloaded. Otherwise, the upgrade
 * would use stale cached transitions.
 */
export function ensureJoined(
  name: string,
  rollout: Rollout,
  hash: string,
  ensureLoaded: (variant: RaftVariant) => CompiledModule | null,
): CompiledModule {
  const parts = [rollout.from, rollout.to].map(ensureLoaded);
  const registered = findCompiledModule(hash);
  if (registered && joinedModules.get(registered)!.every((part, i) => part === parts[i]))
    return registered;

  const joined = joinVariants(name, rollout, ensureLoaded);
  const module = { ...joined, statements: [], unusedProperties: [], file: name, script: null };
  joinedModules.set(module, parts);
  registerVariantModuleTransitions(hash, module);
  return module;
}
