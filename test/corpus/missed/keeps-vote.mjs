// A classic slip: a leader that learns of a higher term does not clear its vote. It starts no campaign by that.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const r = base(node, input, rules);
    return node.role === "leader" && r.node.term > node.term && r.node.vote === 0
      ? update(r, { vote: node.vote })
      : r;
  },
};
