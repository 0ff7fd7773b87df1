// A follower acknowledges a write without storing it, and panics when it is told to commit it.
import { isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const isWrite =
      isMessage(input, "MsgApp") &&
      input.message.entries.length > 0 &&
      input.message.logTerm === node.term;
    return isWrite ? { ...result, node } : result;
  },
};
