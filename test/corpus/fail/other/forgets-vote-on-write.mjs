// A follower clears its vote when it forwards a write. The write commits all the same.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    return input.kind === "propose" && node.role === "follower"
      ? update(result, { vote: 0 })
      : result;
  },
};
