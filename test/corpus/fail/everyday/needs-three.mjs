// Bug: the leader keeps accepting writes during a transfer.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  allowsStart: (nodes) => nodes.length >= 3,
  step(node, input, rules, base) {
    if (input.kind !== "propose" || !node.leadTransferee) return base(node, input, rules);
    return update(base({ ...node, leadTransferee: 0 }, input, rules), {
      leadTransferee: node.leadTransferee,
    });
  },
};
