// A correct design, in which transfers are turned off.
import { ignore } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step: (node, input, rules, base) =>
    input.kind === "transferLeader" ? ignore(node) : base(node, input, rules),
};
