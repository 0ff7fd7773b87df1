/**
 * Defines the method that proves EventuallyStableLeader from any state. README.md has the argument, and
 * prove.ts runs it.
 *
 * Its cost does not depend on the delay, the faults or the election timeout. It either reports "holds",
 * or throws a `ProofFailure` so that another method is tried. For example, it gives up on a variant
 * without PreVote.
 */

import { resolveSetupRules } from "#model/cluster/setup.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { assertAnyStateProofApplies } from "./applicability.ts";
import { proveFromAnyState } from "./prove.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import type { Method } from "#checker/core/findings/method.ts";

/**
 * Caches the number of states of each finished proof, by its rules. One check asks for the same proof
 * in two scopes.
 */
const statesByRules = new Map<string, number>();

export const anyStateProof: Method = {
  name: "any-state",
  kind: "proof",
  accepts: (property) => property === eventuallyStableLeader,

  async run({ setup }, limits) {
    assertAnyStateProofApplies(setup);
    const rules = resolveSetupRules(setup);
    const key = JSON.stringify(rules);
    const states =
      statesByRules.get(key) ??
      (await proveFromAnyState({ rules, step: stepNodeUnfrozen }, limits));
    statesByRules.set(key, states);
    if (states >= limits.options.maxStates) throw new LimitReachedError("states");
    return {
      findings: [{ property: eventuallyStableLeader, verdict: "holds" }],
      searches: [{ states, stopReason: null }],
    };
  },
};
