// Based on canonical/raft#196, which the first fix of canonical/raft#142 caused: a pre-candidate
// clears its vote so that it can grant pre-votes. It may then vote again in the same term.

import { update, type VariantModule } from "quorate";

import { variant as canonical142 } from "./canonical-142.variant.ts";

export const variant: VariantModule = {
  extends: "raft-basic",
  step(node, input, rules, base) {
    const result = canonical142.step!(node, input, rules, base);
    return result.node.role === "preCandidate" ? update(result, { vote: 0 }) : result;
  },
};
