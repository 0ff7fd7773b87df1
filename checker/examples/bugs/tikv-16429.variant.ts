// Based on tikv/tikv#16429: an idle follower hibernates, and a vote request does
// not wake it. If it is the only electable member, no leader is elected.

import type { VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.4+prevote",
  step(node, input, rules, base) {
    const isHibernating = node.role === "follower" && node.lead !== 0 && node.electionElapsed === 0;
    if (isHibernating && input.kind === "tick") return { node, sent: [], events: [] };
    return base(node, input, rules);
  },
};
