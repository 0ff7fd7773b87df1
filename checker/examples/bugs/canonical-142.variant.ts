// Based on canonical/raft#142: a member rejects a pre-vote if it has voted for another member in
// the current term. After a leader crashes, its voters therefore reject each other.

import { isMessage, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "raft-basic",
  step(node, input, rules, base) {
    if (!isMessage(input, "MsgPreVote")) return base(node, input, rules);
    const { from, term } = input.message;
    if (node.vote === 0 || node.vote === from || term <= node.term) return base(node, input, rules);
    // base() rejects a request for the term in which the member has already voted.
    return base(node, { ...input, message: { ...input.message, term: node.term } }, rules);
  },
};
