// The leader ignores read requests "from an older term". A forwarded one always has term 0.
import { ignore, isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step: (node, input, rules, base) =>
    node.role === "leader" && isMessage(input, "MsgReadIndex") && input.message.term < node.term
      ? ignore(node)
      : base(node, input, rules),
};
