/**
 * Decides EventuallyStableLeader with the proof from any state (see methods/proofs/any-state), whose cost
 * does not depend on the delay, the faults or the election timeout. It only reports "holds".
 */

import { resolveSetupRules } from "../../../../model/cluster/setup.ts";
import { stepNodeUnfrozen } from "../../../../model/raft/step.ts";
import { isAnyStateProofApplicable } from "./applicability.ts";
import { proveFromAnyState } from "./prove.ts";
import { completeEvidence } from "../../../properties/evidence.ts";
import { eventuallyStableLeader } from "../../../properties/progress-properties.ts";
import type { Method } from "../../method.ts";

export const anyStateProof: Method = {
  name: "any-state",

  plan: ({ setup, properties }) =>
    properties.includes(eventuallyStableLeader) && isAnyStateProofApplicable(setup)
      ? [[eventuallyStableLeader]]
      : [],

  async run({ setup: { variant, scenario } }, budget) {
    const rules = resolveSetupRules({ variant, scenario });
    const { states, failure } = await proveFromAnyState({ rules, step: stepNodeUnfrozen }, budget);
    if (failure !== null) return { findings: [], searches: [] };
    return {
      findings: [{ property: eventuallyStableLeader, ...completeEvidence }],
      searches: [{ states, stopReason: null }],
    };
  },
};
