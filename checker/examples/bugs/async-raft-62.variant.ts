// Based on async-raft#62: in joint consensus, a leader commits with one majority of the old and new
// voters together. That need not include a majority of the old ones.

import { commitTo, termAt, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.6+joint+append-time",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { role, membership, progress, term } = result.node;
    if (role !== "leader" || !membership?.outgoing) return result;
    const all = new Set([...membership.voters, ...membership.outgoing.voters]);
    const matches = progress.filter(({ id }) => all.has(id)).map(({ match }) => match);
    const index = matches.sort((a, b) => b - a)[Math.floor(all.size / 2)]!;
    return termAt(result.node, index) === term ? commitTo(result, index, input, rules) : result;
  },
};
