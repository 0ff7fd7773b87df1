// Based on tikv/raft-rs#420: if two pre-candidates have equal logs, each grants its pre-vote only
// to a member with a higher ID.
//
// It can get stuck during a membership change: the survivor with the higher ID may have no quorum in
// the membership that it has applied, but still outranks the other. A sample seldom finds this.

import { isMessage, type VariantModule } from "quorate";

import { variant as priority } from "./priority.variant.ts";

export const variant: VariantModule = {
  extends: "etcd-3.4+prevote",
  step(node, input, rules, base) {
    const isRival = isMessage(input, "MsgPreVote") && node.role === "preCandidate";
    return isRival ? priority.step!(node, input, rules, base) : base(node, input, rules);
  },
};
