// A follower that accepts an append acknowledges its whole log (etcd-io/raft 5fac53b undone).
import { isMessage, lastEntry } from "quorate";

export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (
      !isMessage(input, "MsgApp") ||
      input.message.term < node.term ||
      input.message.index < node.commit
    )
      return result;
    const { index } = lastEntry(result.node);
    return { ...result, sent: result.sent.map((m) => (m.reject ? m : { ...m, index })) };
  },
};
