// Based on ClickHouse/NuRaft#134: while no leader is known, a pre-vote is granted without comparing
// logs. A member with a stale log can then raise the term again and again.

import type { VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "raft-basic",
  step(node, input, rules, base) {
    const isPreVote = input.kind === "deliver" && input.message.type === "MsgPreVote";
    if (!isPreVote || node.lead !== 0) return base(node, input, rules);
    // Make the candidate's log look equal to the member's own.
    const { term, last } = node.log.runs.at(-1) ?? node.log.base;
    return base(
      node,
      { ...input, message: { ...input.message, logTerm: term, index: last } },
      rules,
    );
  },
};
