// SAFE: a leader drops a joint change that keeps fewer than half of the voters.
// Source: the precaution that etcd-io/raft issue 372 asks about.
// Going from a, b and c to c alone is refused, and takes two changes instead. Joint consensus does not
// need this, but a dropped request changes nothing, and smaller steps still reach every membership.
import { appliedMembership, ignore, isMessage } from "quorate";

export const variant = {
  extends: "etcd-3.6+joint",
  step(node, input, rules, base) {
    const change = isMessage(input, "MsgProp") ? input.message.entries[0]?.change : input.change;
    if (node.role !== "leader" || change?.kind !== "enterJoint") return base(node, input, rules);
    const { voters } = appliedMembership(node, rules);
    const leaving = change.changes.filter(
      ({ kind, member }) => kind !== "addVoter" && voters.includes(member),
    );
    return 2 * leaving.length > voters.length ? ignore(node) : base(node, input, rules);
  },
};
