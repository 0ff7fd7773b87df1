// A leader that becomes the only member does not commit what that allows (after etcd-io/raft 2902537).
import { update } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (node.progress.length !== 2 || result.node.progress.length !== 1) return result;
    if (input.message?.type !== "MsgAppResp") return result;
    const commit = Math.min(input.message.index, result.node.commit);
    return update(result, { commit, applied: commit });
  },
};
