// etcd 3.4, but every write is dropped, also by the leader.
import { ignore, isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.4",
  step: (node, input, rules, base) =>
    input.kind === "propose" || isMessage(input, "MsgProp")
      ? ignore(node)
      : base(node, input, rules),
};
