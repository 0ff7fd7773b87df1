// A sole voter wins an election within one tick, and does not record that it voted for itself.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const wins = node.role === "follower" && result.node.role === "leader";
    return wins ? update(result, { vote: 0 }) : result;
  },
};
