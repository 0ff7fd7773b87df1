// Based on scylladb#10618: a voter that a joint change demotes still campaigns, but does not count
// its own vote, which the majority of the old voters may need.

import { update, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.6+joint+append-time",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { id, membership, votes } = result.node;
    if (votes.length === 0 || !membership?.outgoing?.learners.includes(id)) return result;
    return update(result, { votes: votes.filter(({ from }) => from !== id) });
  },
};
