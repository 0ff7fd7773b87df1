// A snapshot that is not installed is answered with the last index.
import { isMessage, lastEntry } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (!isMessage(input, "MsgSnap")) return result;
    return {
      ...result,
      sent: result.sent.map((m) => ({ ...m, index: lastEntry(result.node).index })),
    };
  },
};
