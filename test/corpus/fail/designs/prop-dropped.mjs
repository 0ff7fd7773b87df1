// Control: the leader drops every write that comes as etcd's MsgProp.
import { ignore, isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step: (node, input, rules, base) =>
    isMessage(input, "MsgProp") ? ignore(node) : base(node, input, rules),
};
