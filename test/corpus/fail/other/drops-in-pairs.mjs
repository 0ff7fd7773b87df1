// Own bug: in a cluster of two, the leader drops every write.
import { ignore } from "quorate";
export const variant = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    const isProp = input.kind === "propose" || input.message?.type === "MsgProp";
    return isProp && node.role === "leader" && rules.members.length === 2
      ? ignore(node)
      : base(node, input, rules);
  },
};
