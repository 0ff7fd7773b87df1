// STUCK: a leader leaves joint consensus by itself only when it applies an entry after the joint change.
// So an idle cluster stays joint. Any write, or a new leader's entry, hides that.
import { update } from "quorate";

export const variant = {
  extends: "etcd-3.6+joint",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const leaves = result.events.some(({ kind }) => kind === "leavingJoint");
    const { applied, log } = result.node;
    if (!leaves || !log.runs.some(({ change, last }) => change && last === applied)) return result;
    const blocked = base({ ...node, pendingConfIndex: applied + 1 }, input, rules);
    return update(blocked, { pendingConfIndex: node.pendingConfIndex });
  },
};
