// Based on hashicorp/raft#697: a follower that installs a snapshot keeps entries that conflict with
// it. It then rejects the following entries, and the leader sends the snapshot again.

import type { VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.4+prevote",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (input.kind !== "deliver" || input.message.type !== "MsgSnap") return result;
    const { last } = node.log.runs.at(-1) ?? node.log.base;
    if (last < input.message.index) return result;
    return { ...result, node: { ...result.node, log: node.log } };
  },
};
