// STUCK: in a cluster whose membership can change, a member never applies an entry.
import { ignore, update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (node.applied === undefined) return base(node, input, rules);
    if (input.kind === "resumeApply") return ignore(node);
    return update(base({ ...node, isApplyPaused: true }, input, rules), { isApplyPaused: true });
  },
};
