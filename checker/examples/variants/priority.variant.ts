// Based on tikv/raft-rs#361: if the logs are equal, a member does not vote for a candidate of lower
// priority. Here the priority is the member ID.

import type { VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    /* c8 ignore next -- tie-break.variant.ts passes only messages to this step. */
    if (input.kind !== "deliver") return base(node, input, rules);
    const { type, from, logTerm, index } = input.message;
    const end = node.log.runs.at(-1) ?? node.log.base;
    const isTie =
      (type === "MsgVote" || type === "MsgPreVote") && logTerm === end.term && index === end.last;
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
