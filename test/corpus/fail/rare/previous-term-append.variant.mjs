// A follower without a leader still takes entries from the previous term, and acknowledges them in that term.
import { isMessage, update } from "quorate";

export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const isLate =
      isMessage(input, "MsgApp") &&
      input.message.term === node.term - 1 &&
      node.role === "follower" &&
      node.lead === 0;
    if (!isLate) return base(node, input, rules);
    return update(base({ ...node, term: node.term - 1 }, input, rules), {
      term: node.term,
      lead: 0,
    });
  },
};
