// Based on tikv/raft-rs#361: if the logs are equal, a member does not vote for a candidate of lower
// priority. Here the priority is the member ID.
//
// It can get stuck during a membership change: a new voter that has not yet applied its promotion
// never campaigns, but outranks the only other survivor. EventuallyRecovers seldom samples this.

import { isMessage, lastEntry, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    /* c8 ignore next -- tie-break.variant.ts passes only pre-votes to this step. */
    if (!isMessage(input, "MsgVote", "MsgPreVote")) return base(node, input, rules);
    const { from, logTerm, index } = input.message;
    const end = lastEntry(node);
    const isTie = logTerm === end.term && index === end.index;
    if (!isTie || from > node.id) return base(node, input, rules);
    // Make the candidate's log look shorter, so that base() rejects it. Then restore the real index
    // in the log lines.
    const result = base(node, { ...input, message: { ...input.message, index: index - 1 } }, rules);
    const events = result.events.map((event) =>
      /* c8 ignore next -- In tie-break.variant.ts, every event has an index. */
      "messageIndex" in event ? { ...event, messageIndex: index } : event,
    );
    return { ...result, events };
  },
};
