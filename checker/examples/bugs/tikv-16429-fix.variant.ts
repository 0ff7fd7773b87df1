// Based on the fix of tikv/tikv#16429: a vote or pre-vote request wakes a hibernating follower.
//
// It can still get stuck, so it violates EventuallyRecovers: if the leader crashes while all followers
// hibernate, none of them sends a request. This module has nothing else that wakes them.

import { isMessage, update, type VariantModule } from "quorate";

import { variant as hibernating } from "./tikv-16429.variant.ts";

export const variant: VariantModule = {
  extends: "etcd-3.4+prevote",
  step(node, input, rules, base) {
    const result = hibernating.step!(node, input, rules, base);
    if (!isMessage(input, "MsgVote", "MsgPreVote") || result.node.electionElapsed > 0)
      return result;
    return update(result, { electionElapsed: 1 });
  },
};
