// No member ever raises its commit index.
import { update } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step: (node, input, rules, base) => update(base(node, input, rules), { commit: node.commit }),
};
