// Based on tikv/raft-rs#420: if two pre-candidates have equal logs, each grants its pre-vote only
// to a member with a higher ID.

import { isMessage, type VariantModule } from "quorate";

import { variant as priority } from "./priority.variant.ts";

export const variant: VariantModule = {
  extends: "etcd-3.4+prevote",
  step(node, input, rules, base) {
    const isRival = isMessage(input, "MsgPreVote") && node.role === "preCandidate";
    return isRival ? priority.step(node, input, rules, base) : base(node, input, rules);
  },
};
