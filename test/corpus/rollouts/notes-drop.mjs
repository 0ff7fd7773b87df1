// Correct: a follower refuses writes, and notes for its metrics that it has.
import { ignore, update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  own: { dropped: false },
  init: () => ({}),
  step(node, input, rules, base) {
    if (input.kind === "propose" && node.role !== "leader")
      return update({ ...ignore(node), error: "not the leader" }, { own: { dropped: true } });
    return base(node, input, rules);
  },
};
