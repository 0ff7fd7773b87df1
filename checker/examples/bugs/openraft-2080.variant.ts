// Based on openraft#2080: followers honor the leader lease, but a leader that has lost its quorum
// does not step down. One follower that still hears from it can block every election.

import type { VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "raft-basic",
  step(node, input, rules, base) {
    // CheckQuorum enables the lease when a message arrives, and the step-down when a leader ticks.
    return base(node, input, { ...rules, checkQuorum: input.kind === "deliver" });
  },
};
