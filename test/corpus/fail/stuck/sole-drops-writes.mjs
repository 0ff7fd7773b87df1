// A cluster of one drops every write. A sole voter that has other members beside it does not.
import { ignore } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const isWrite = input.kind === "propose" && input.change === undefined;
    return isWrite && rules.members.length === 1 ? ignore(node) : base(node, input, rules);
  },
};
