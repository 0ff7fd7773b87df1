// Based on ClickHouse/NuRaft#134: while no leader is known, a pre-vote is granted without comparing
// logs. A member with a stale log can then raise the term again and again.

import { isMessage, lastEntry, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "raft-basic",
  step(node, input, rules, base) {
    if (!isMessage(input, "MsgPreVote") || node.lead !== 0) return base(node, input, rules);
    // Make the candidate's log look equal to the member's own.
    const { term, index } = lastEntry(node);
    return base(node, { ...input, message: { ...input.message, logTerm: term, index } }, rules);
  },
};
