// Based on etcd-io/raft#167: rejecting a vote request does not reset the election timer.
// Safety does not depend on timers, and a member that cannot win no longer delays one that can.

import { update, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const rejected = result.sent.some(({ type, reject }) => type === "MsgVoteResp" && reject);
    if (!rejected || node.role === "leader") return result;
    return update(result, { electionElapsed: node.electionElapsed });
  },
};
