// A design with its own claim and its own starts. Member 3 (sn-2) is a witness: it votes and
// acknowledges entries, but never leads. That is safe, because Raft obliges no member to campaign.
//
//   quorate check witness-design.variant.ts --skip EventuallyRecovers
//
// That trap is the price of any witness that neither leads nor passes entries on. While one member is
// down, the leader commits with the witness. If the leader then crashes and that member returns, only
// the witness has the entry, so it must refuse its vote. If it did not count toward commits instead, no
// write would commit while one member is down. The starts below exclude such a cluster, but executions
// lead there. That option hides any other trap too.

import {
  appliedMembership,
  ignore,
  isMessage,
  lastEntry,
  termAt,
  update,
  type VariantModule,
  type VariantNode,
} from "quorate";

const witness = 3;

export const variant: VariantModule = {
  extends: "etcd-3.6",
  invariants: [
    {
      name: "WitnessNeverLeads",
      description: "The witness never becomes the leader.",
      checkState: ({ members }) =>
        members[witness - 1]?.role === "leader" ? "the witness leads" : null,
    },
  ],
  // The witness does not lead, is not the only voter, and is ahead of no other member.
  allowsStart(nodes, rules) {
    const self = nodes[witness - 1];
    if (self === undefined) return true;
    const { term, index } = lastEntry(self);
    const isBehind = (other: VariantNode) =>
      other.commit < self.commit || (index > other.log.base.last && termAt(other, index) !== term);
    const { voters } = appliedMembership(self, rules);
    return self.role !== "leader" && voters.some((id) => id !== witness) && !nodes.some(isBehind);
  },
  step(node, input, rules, base) {
    if (node.id !== witness) return base(node, input, rules);
    if (isMessage(input, "MsgTimeoutNow")) return ignore(node);
    if (input.kind !== "tick") return base(node, input, rules);
    // The timer still advances, so that the witness's lease expires. The cap keeps the states finite.
    const electionElapsed = Math.min(node.electionElapsed + 1, rules.electionTick);
    return update(ignore(node), { electionElapsed });
  },
};
