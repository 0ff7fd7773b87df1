// Unsafe: a leader votes for the target of its transfer without comparing their logs. The target can lack a
// committed entry only if it acts on an earlier transfer, which the leader has given up.
import { isMessage } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const isFromTarget = isMessage(input, "MsgVote") && input.message.from === node.leadTransferee;
    if (!isFromTarget) return base(node, input, rules);
    const message = { ...input.message, logTerm: input.message.term };
    return base(node, { ...input, message }, rules);
  },
};
