// STUCK: a member ignores a snapshot that lists it only among the outgoing voters.
// Source: etcd-io/etcd issue 12631.
// Of the voters a, b and c, c lags behind a's compacted log while a joint change replaces it with d.
// Then b stops. The old half needs c, which ignores every snapshot, so a never commits again.
import { isMessage } from "quorate";

export const variant = {
  extends: "etcd-3.6+joint",
  step(node, input, rules, base) {
    if (!isMessage(input, "MsgSnap")) return base(node, input, rules);
    const { voters = [], learners = [], outgoing } = input.message.membership ?? {};
    if (!outgoing || [...voters, ...learners].includes(node.id)) return base(node, input, rules);
    // etcd ignores a snapshot that ends at the commit index.
    return base(node, { ...input, message: { ...input.message, index: node.commit } }, rules);
  },
};
