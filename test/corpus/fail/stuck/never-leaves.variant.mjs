// STUCK: a leader never leaves joint consensus by itself, although the change says that it should.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6+joint",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (!result.events.some(({ kind }) => kind === "leavingJoint")) return result;
    // Take the step again with the automatic proposal blocked.
    const blocked = base(
      { ...node, pendingConfIndex: result.node.log.runs.at(-1).last },
      input,
      rules,
    );
    return update(blocked, { pendingConfIndex: node.pendingConfIndex });
  },
};
