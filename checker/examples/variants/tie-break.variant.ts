// Based on tikv/raft-rs#420: if two pre-candidates have equal logs, each grants its pre-vote only
// to a member with a higher ID.

import type { VariantModule } from "quorate";

import { variant as priority } from "./priority.variant.ts";

export const variant: VariantModule = {
  extends: "etcd-3.4+prevote",
  step(node, input, rules, base) {
    const isPreVote = input.kind === "deliver" && input.message.type === "MsgPreVote";
    if (isPreVote && node.role === "preCandidate") return priority.step(node, input, rules, base);
    return base(node, input, rules);
  },
};
