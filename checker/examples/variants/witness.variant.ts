// Based on lni/dragonboat#92: member 1 is a witness, which votes and acknowledges entries but never
// campaigns.
//
// It can get stuck, so it violates EventuallyRecovers: if the leader crashes while only the witness
// has its last entry, the witness refuses its vote to the other survivor forever.

import { ignore, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.4+prevote",
  step(node, input, rules, base) {
    if (node.id !== 1 || input.kind !== "tick") return base(node, input, rules);
    // The timer still advances, so that the witness's leader lease expires. The cap keeps the
    // number of states finite.
    const electionElapsed = Math.min(node.electionElapsed + 1, rules.electionTick);
    return ignore({ ...node, electionElapsed });
  },
};
