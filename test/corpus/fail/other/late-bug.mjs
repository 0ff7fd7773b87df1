// etcd 3.4, but a new leader forgets its vote.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    const r = base(node, input, rules);
    return r.node.role === "leader" ? update(r, { vote: 0 }) : r;
  },
};
