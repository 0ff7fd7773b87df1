// Based on tikv/tikv#16429: an idle follower hibernates, and a vote request does
// not wake it. If it is the only electable member, no leader is elected.

import { ignore, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.4+prevote",
  step(node, input, rules, base) {
    const isHibernating = node.role === "follower" && node.lead !== 0 && node.electionElapsed === 0;
    return isHibernating && input.kind === "tick" ? ignore(node) : base(node, input, rules);
  },
};
