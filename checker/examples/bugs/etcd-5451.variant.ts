// Based on a draft of etcd#5451: a member does not answer a leader with a lower term. The others
// ignore its vote requests because of their leases, so it never rejoins.

import type { VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    if (input.kind !== "deliver") return base(node, input, rules);
    const { type, term } = input.message;
    const isFromOldLeader = (type === "MsgApp" || type === "MsgHeartbeat") && term < node.term;
    return isFromOldLeader ? { node, sent: [], events: [] } : base(node, input, rules);
  },
};
