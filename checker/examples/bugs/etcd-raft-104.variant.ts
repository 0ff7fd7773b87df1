// Based on the proposed etcd-io/raft#104: a commit index beyond the end of the log is cut to that
// end, instead of causing a panic.

import { isMessage, lastEntry, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.7",
  step(node, input, rules, base) {
    if (!isMessage(input, "MsgHeartbeat")) return base(node, input, rules);
    const commit = Math.min(input.message.commit, lastEntry(node).index);
    return base(node, { ...input, message: { ...input.message, commit } }, rules);
  },
};
