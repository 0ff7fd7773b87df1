// Based on etcd-io/raft#169: a member that loses a campaign waits one election timeout longer.

import type { VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const countedVotes = result.events.some(({ kind }) => kind === "tally");
    if (!countedVotes || result.node.role !== "follower") return result;
    const timeout = result.node.timeout + rules.electionTick;
    return { ...result, node: { ...result.node, timeout } };
  },
};
