// A snapshot that the transport has sent counts as acknowledged.
import { isMessage } from "quorate";

export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const peer =
      isMessage(input, "MsgSnapStatus") &&
      !input.message.reject &&
      node.progress.find(({ id }) => id === input.message.from);
    if (peer?.state !== "snapshot") return base(node, input, rules);
    return base(
      node,
      {
        ...input,
        message: {
          ...input.message,
          type: "MsgAppResp",
          term: node.term,
          index: peer.pendingSnapshot,
        },
      },
      rules,
    );
  },
};
