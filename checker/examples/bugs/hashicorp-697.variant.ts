// Based on hashicorp/raft#697: a follower that installs a snapshot keeps entries that conflict with
// it. It then rejects the following entries, and the leader sends the snapshot again.
//
// The model has no state machine beside the log, so here such a snapshot changes nothing at all.

import { isMessage, lastEntry, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.4+prevote",
  step(node, input, rules, base) {
    const keepsLog = isMessage(input, "MsgSnap") && lastEntry(node).index >= input.message.index;
    if (!keepsLog) return base(node, input, rules);
    // etcd ignores a snapshot that ends at its commit index.
    return base(node, { ...input, message: { ...input.message, index: node.commit } }, rules);
  },
};
