// Based on hashicorp/raft#697: a follower that installs a snapshot keeps entries that conflict with
// it. It then rejects the following entries, and the leader sends the snapshot again.

import { isMessage, lastEntry, update, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.4+prevote",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (!isMessage(input, "MsgSnap")) return result;
    if (lastEntry(node).index < input.message.index) return result;
    return update(result, { log: node.log });
  },
};
