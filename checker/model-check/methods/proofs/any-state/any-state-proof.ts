/**
 * Decides EventuallyStableLeader with the proof from any state (see methods/proofs/any-state), whose cost
 * does not depend on the delay, the faults or the election timeout. It only reports "holds".
 */

import { resolveSetupRules } from "#model/cluster/setup.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { assertAnyStateProofApplies } from "./applicability.ts";
import { proveFromAnyState } from "./prove.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import type { Method } from "#checker/core/findings/method.ts";

/** The sizes of the finished proofs, by their rules. A check asks for the same proof in two scopes. */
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
