// STUCK: a server that has fallen behind in applying its log never catches up.
import { ignore } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step: (node, input, rules, base) =>
    input.kind === "resumeApply" ? ignore(node) : base(node, input, rules),
};
