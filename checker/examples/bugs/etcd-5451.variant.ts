// Based on a draft of etcd#5451: a member does not answer a leader with a lower term. The others
// ignore its vote requests because of their leases, so it never rejoins.

import { ignore, isMessage, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const isStale = isMessage(input, "MsgApp", "MsgHeartbeat") && input.message.term < node.term;
    return isStale ? ignore(node) : base(node, input, rules);
  },
};
