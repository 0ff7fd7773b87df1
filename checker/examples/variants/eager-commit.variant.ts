// Based on etcd-io/raft#140: heartbeats carry the leader's commit index, without capping it at the
// follower's match index.

import type { VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const sent = result.sent.map((message) =>
      message.type === "MsgHeartbeat" ? { ...message, commit: result.node.commit } : message,
    );
    return { ...result, sent };
  },
};
