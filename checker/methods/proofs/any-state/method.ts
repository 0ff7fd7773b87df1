/**
 * Decides EventuallyStableLeader with the proof from any state (see methods/proofs/any-state), whose cost
 * does not depend on the delay, the faults or the election timeout. It only reports "holds".
 */

import { resolveSetupRules } from "../../../../model/cluster/setup.ts";
import { stepNodeUnfrozen } from "../../../../model/raft/step.ts";
import { assertAnyStateProofApplies } from "./applicability.ts";
import { proveFromAnyState } from "./prove.ts";
import { completeEvidence } from "../../../properties/evidence.ts";
import { eventuallyStableLeader } from "../../../properties/progress-properties.ts";
import type { Method } from "../../method.ts";

export const anyStateProof: Method = {
  name: "any-state",
  kind: "proof",
  scopes: ["anyState", "scenario"],

  plan: ({ properties }) => [properties.filter((property) => property === eventuallyStableLeader)],

  async run({ setup }, budget) {
    assertAnyStateProofApplies(setup);
    const rules = resolveSetupRules(setup);
    const states = await proveFromAnyState({ rules, step: stepNodeUnfrozen }, budget);
    return {
      findings: [{ property: eventuallyStableLeader, ...completeEvidence }],
      searches: [{ states, stopReason: null }],
    };
  },
};
