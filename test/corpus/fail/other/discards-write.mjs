// A leader that gets a write resigns instead of storing it. The next leader commits only its empty entry.
import { ignore, isMessage, stepDown } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const isWrite = (input.kind === "propose" && !input.change) || isMessage(input, "MsgProp");
    return isWrite && node.role === "leader"
      ? stepDown(ignore(node), input, rules)
      : base(node, input, rules);
  },
};
