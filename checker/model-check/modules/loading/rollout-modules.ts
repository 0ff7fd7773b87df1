/** Registers the module of a rollout, which joins two variants (see join-variants.ts). */

import { registerVariantModuleTransitions } from "#checker/core/variant-steps/loaded-module.ts";
import type { Rollout, RaftVariant } from "#model/cluster/variants/variants.ts";
import { joinVariants } from "./join-variants.ts";
import { findCompiledModule, type CompiledModule } from "./registry.ts";

/** For the module of each rollout, those of the two variants that it has joined. */
const joinedModules = new WeakMap<CompiledModule, readonly (CompiledModule | null)[]>();

/**
 * Returns the module of a rollout. An object that is loaded again keeps its hash, although a variable of its
 * closure may have changed. The variants are then joined again, or the rollout would answer from stale caches.
 */
export function ensureJoined(
  name: string,
  rollout: Rollout,
  hash: string,
  ensureLoaded: (variant: RaftVariant) => CompiledModule | null,
): CompiledModule {
  const ends = [rollout.from, rollout.to].map(ensureLoaded);
  const known = findCompiledModule(hash);
  if (known && joinedModules.get(known)!.every((end, i) => end === ends[i])) return known;

  const joined = joinVariants(name, rollout, ensureLoaded);
  const module = { ...joined, statements: [], unusedProperties: [], file: name, script: null };
  joinedModules.set(module, ends);
  registerVariantModuleTransitions(hash, module);
  return module;
}
