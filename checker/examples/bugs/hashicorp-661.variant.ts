// Based on hashicorp/raft#661: a repeated vote is granted without comparing logs. The library
// persists the term and the vote in two writes, so a crash can make a first request look repeated.

import { isMessage, lastEntry, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "raft-basic",
  step(node, input, rules, base) {
    if (!isMessage(input, "MsgVote")) return base(node, input, rules);
    const { message } = input;
    const isRepeat = message.term === node.term && message.from === node.vote;
    if (!isRepeat) return base(node, input, rules);
    // Make the candidate's log look equal to the member's own.
    const { term, index } = lastEntry(node);
    return base(node, { ...input, message: { ...message, logTerm: term, index } }, rules);
  },
};
